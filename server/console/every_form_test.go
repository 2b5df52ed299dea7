package console_test

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	pb "acquired/proto/acquired/v1"
	web "acquired/server/console"
)

// These tests find the forms in the table of actions and in the templates, so they also cover a new one.

// namedTest starts its errors with what is being tested, because a bubble of synctest cannot have subtests.
type namedTest struct {
	testing.TB
	subject string
}

func (t namedTest) Errorf(format string, args ...any) {
	t.Helper()
	t.TB.Errorf("%s: %s", t.subject, fmt.Sprintf(format, args...))
}

// mistakesFor returns values that a user can enter in a field, and that no form accepts there.
func mistakesFor(field shownField) (mistakes []string) {
	switch field.kind {
	case "date", "month":
		mistakes = []string{"0202-01-01"}
	case "number":
		mistakes = []string{"-1"}
	case "password":
		mistakes = []string{"short"}
	}
	if field.isTyped() && field.required {
		mistakes = append(mistakes, " ")
	}
	return mistakes
}

// doubtfulFor returns values that some forms refuse in a field, and others accept.
func doubtfulFor(field shownField) []string {
	switch field.kind {
	case "date":
		return []string{"1980-01-01", "2199-01-01"}
	case "month":
		return []string{"1980-01", "2199-01"}
	case "text", "search", "input", "textarea":
		return []string{"-1", "no such <thing>"}
	}
	return nil
}

func TestEveryRefusedFormComesBack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startFilledCentre(t)
		c.crawl(t)
		stranger := logIn(t, c.Cluster, "/user/stranger")
		var filled []shownForm
		for _, declared := range web.DeclaredForms() {
			named := namedTest{t, declared.Name}
			if f, opened := c.openAt(named, c.addressOf(declared)); opened {
				filled = append(filled, fillIn(named, f))
			}
		}

		// These submissions change nothing. A stranger is refused even a form without fields.
		for _, f := range filled {
			named := namedTest{t, f.action + " by a stranger"}
			direct := f.with("once", "")
			direct.values.Del("mode")
			direct.values.Del("why")
			direct.values.Set("filled-by", "/user/stranger")
			for name := range direct.values {
				if strings.HasPrefix(name, "was.") || name == "tentative" {
					direct.values.Del(name)
				}
			}
			refused := stranger.sendForm("", direct)
			refused.wantFormBack(named, direct)
			refused.wantPlainMessages(named)

			for _, field := range f.fields {
				for _, mistake := range mistakesFor(field) {
					named, sent := namedTest{t, fmt.Sprintf("%s with %s=%q", f.action, field.name, mistake)}, f.with(field.name, mistake)
					refused := c.admin.sendForm("", sent)
					refused.wantPlainMessages(named)
					if back := refused.wantFormBack(named, sent); !back.field(field.name).invalid {
						named.Errorf("the error is not beside the field: %s", back.refusal)
					}
				}
			}
		}

		// These may be accepted, so the forms that take something away come last.
		slices.SortStableFunc(filled, func(a, b shownForm) int { return takesAway(a) - takesAway(b) })
		for _, f := range filled {
			for _, field := range f.fields {
				for _, value := range doubtfulFor(field) {
					c.wantResultOrFormBack(namedTest{t, fmt.Sprintf("%s with %s=%q", f.action, field.name, value)}, f.with(field.name, value))
				}
			}
			c.wantResultOrFormBack(namedTest{t, f.action}, f)
		}
	})
}

var removingAction = regexp.MustCompile(`^/do/(archive|cancel|close|deny|disable|discard|end|leave|log-out|remove|reset|revoke)-`)

// takesAway returns 1 for a form that removes what other forms need, and otherwise 0.
func takesAway(f shownForm) int {
	if removingAction.MatchString(f.action) {
		return 1
	}
	return 0
}

func (c *filledCentre) wantResultOrFormBack(t testing.TB, f shownForm) {
	t.Helper()
	// The form is sent again and again. Its precondition would refuse most values before anything else could.
	f = f.with("read-at", "")
	f.values.Del("read-at")
	p := c.admin.sendForm("", f)
	p.wantPlainMessages(t)
	if p.status != http.StatusOK {
		p.wantFormBack(t, f)
	}
}

// notEditForms are named like forms that edit, but rightly open without stored values.
var notEditForms = map[string]string{
	"set-password":        "a password cannot be read",
	"increase-allocation": "it takes a difference",
	"reduce-allocation":   "it takes a difference",
	"link-allocation":     "the allocation of the fixture renews none",
	"set-payer":           "change-payer edits one",
	"set-quota":           "change-quota edits one",
	"set-tiers":           "it shows the stored discounts, and says that it replaces them",
	"rename-user":         "its field takes the new login",
	"prepay-drive":        "it buys another term",
	"resize-drive":        "it shows the stored size, and requires a new one",

	"ask-for-project-review": "it sets a new deadline",
	"waive-project-review":   "it takes only a note",
}

// looksLikeEdit reports whether a form's name or API call suggests that it replaces stored values.
func looksLikeEdit(form web.DeclaredForm) bool {
	verb, _, _ := strings.Cut(form.Name, "-")
	switch {
	case verb == "set" || verb == "change" || verb == "edit":
		return true
	case verb == "add" || verb == "create" || verb == "grant" || removingAction.MatchString("/do/"+form.Name):
		return false
	}
	return strings.HasPrefix(form.Method, "Set") || strings.HasPrefix(form.Method, "Change") || strings.HasPrefix(form.Method, "Put")
}

// TestEveryEditFormKeepsWhatIsStored: a form that edits opens with the stored values, and saving it untouched changes
// nothing.
func TestEveryEditFormKeepsWhatIsStored(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startFilledCentre(t)
		c.crawl(t)
		for _, declared := range web.DeclaredForms() {
			named, address := namedTest{t, declared.Name}, c.addressOf(declared)
			f, opened := c.openAt(named, address)
			if !opened || len(f.fields) == 0 {
				continue
			}
			if len(editedFields(f)) == 0 {
				if looksLikeEdit(declared) && notEditForms[declared.Name] == "" {
					named.Errorf("%s opens without the stored values: give the action a function current, or list it in notEditForms", address)
				}
				continue
			}
			c.wantNoChange(named, f)

			// Store the samples, and expect them when the form is opened again.
			changed := fillIn(named, f)
			saved := c.admin.sendForm("", changed)
			if saved.status != http.StatusOK {
				named.Errorf("the samples are refused: %q", saved.messages(t))
				continue
			}
			c.preferLinksOf(t, saved)
			again, opened := c.openAt(named, c.addressOf(declared))
			if !opened {
				continue
			}
			for _, name := range editedFields(again) {
				if got, want := again.values.Get(name), changed.values.Get(name); plainNumber(got) != plainNumber(want) {
					named.Errorf("%s opens with %q, want the stored %q", name, got, want)
				}
			}
			c.wantNoChange(named, again)
		}
	})
}

// plainNumber removes the formatting of a whole amount.
func plainNumber(text string) string {
	return strings.TrimSuffix(strings.ReplaceAll(text, ",", ""), ".00")
}

// editedFields returns the names of the fields that have a stored value.
func editedFields(f shownForm) (names []string) {
	for _, field := range f.fields {
		if f.values.Has("was." + field.name) {
			names = append(names, field.name)
		}
	}
	return names
}

// wantNoChange saves a form untouched, and checks that the audit log has no new line.
func (c *filledCentre) wantNoChange(t testing.TB, f shownForm) {
	t.Helper()
	newest := func() *pb.AuditLine {
		res, err := c.Operator().Ledger.Audit(t.Context(), &pb.AuditRequest{All: true, NewestFirst: true, Limit: 1})
		check(t)(res, err)
		return res.Lines[0]
	}
	before := newest()
	saved := c.admin.sendForm("", f)
	if after := newest(); saved.status != http.StatusOK || after.Index != before.Index {
		t.Errorf("saving it untouched gave status %d and %q, and the newest audit line is %q", saved.status, saved.messages(t), after.What)
	}
}

// TestEveryFilterKeepsItsPlace: a GET form stays on its page, with the parameters that it has no field for. If it is
// refused, it comes back with its values and the error beside the field.
func TestEveryFilterKeepsItsPlace(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startFilledCentre(t)
		c.crawl(t)
		unseen := filtersInTemplates(t)
		for address, p := range c.pages {
			at, _ := url.Parse(address) // crawl has parsed it
			unseen = slices.DeleteFunc(unseen, func(start string) bool { return strings.Contains(p.html, start) })
			for _, f := range p.shownForms(t, "get") {
				for name, want := range at.Query() {
					isPlace := f.field(name).name == "" && !strings.HasSuffix(name, "cursor")
					if f.action == "" && isPlace && !slices.Equal(f.values[name], want) {
						t.Errorf("%s: the form with %s sends %s=%q, want %q", address, f.fields[0].name, name, f.values[name], want)
					}
				}
				c.tryFilter(t, at.Path, f)
			}
		}
		for _, start := range unseen {
			t.Errorf("no page of the centre has the form with %s, so it needs a fixture", start)
		}
	})
}

func (c *filledCentre) tryFilter(t *testing.T, path string, f shownForm) {
	for _, field := range f.fields {
		if field.required && f.values.Get(field.name) == "" {
			f = f.with(field.name, "p")
		}
	}
	for _, field := range f.fields {
		for _, value := range append(mistakesFor(field), doubtfulFor(field)...) {
			named, sent := namedTest{t, fmt.Sprintf("%s with %s=%q", path, field.name, value)}, f.with(field.name, value)
			p := c.admin.sendForm(path, sent)
			p.wantPlainMessages(named)
			if p.status == http.StatusOK {
				continue
			}
			// Of two fields that contradict each other, either may have the error.
			back := p.wantFormBack(named, sent)
			if back.refusal != "" && !slices.ContainsFunc(back.fields, func(f shownField) bool { return f.invalid }) {
				named.Errorf("the error is beside no field: %s", back.refusal)
			}
		}
	}
}

// firstFilterField matches a GET form up to the name of its first field.
var firstFilterField = regexp.MustCompile(`(?s)<form[^>]*method="get".*?(<label[^{]*? name="\w+")`)

// filtersInTemplates returns a text that identifies each GET form.
func filtersInTemplates(t *testing.T) (starts []string) {
	names, err := filepath.Glob("templates/*.html")
	check(t)(names, err)
	for _, name := range names {
		if filepath.Base(name) == "sso.html" { // it comes before the login
			continue
		}
		text, err := os.ReadFile(name)
		check(t)(text, err)
		found := firstFilterField.FindAllSubmatch(text, -1)
		if want := strings.Count(string(text), `method="get"`); len(found) != want {
			t.Errorf("recognized %d of the %d GET forms in %s", len(found), want, name)
		}
		for _, match := range found {
			starts = append(starts, string(match[1]))
		}
	}
	return starts
}
