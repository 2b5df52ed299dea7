package console_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	pb "acquired/proto/acquired/v1"
	web "acquired/server/console"
)

// These tests open a form, let somebody else change the same object, and then submit the form. Every action is in one
// of three classes: it opens with stored values in its fields, it has a rival in formRivals, or it is listed in
// formsThatLoseNothing.

// formRivals has the forms that overwrite a stored value without having it in a field. Each is raced against the form
// that it names here, which somebody else fills in with other values.
var formRivals = map[string]rival{
	"set-quota":           {form: "change-quota", mine: []string{"resource", "/resource/ports"}},
	"increase-allocation": {form: "increase-allocation"},
	"reduce-allocation":   {form: "increase-allocation"},
	"set-payer":           {form: "change-payer", mine: []string{"most", "77", "end", ""}},
	"end-payer":           {form: "change-payer"},
	"set-tiers":           {form: "change-price", mine: []string{"free", "5 core-hours", "from", "2000-06-01"}},
	"remove-cap":          {form: "set-cap"},
	"withdraw-prices":     {form: "change-future-price"},
	"remove-member":       {form: "change-member"},
	"grant-permission":    {form: "grant-permission", mine: []string{"end", "2004-06-30"}},
	"remove-project":      {form: "archive-project"},
}

// A rival is a form that changes the same object as another.
type rival struct {
	form string
	// mine are pairs of names and values that replace the samples in the other form.
	mine []string
}

// formsThatLoseNothing lists the other forms, under the reason why no concurrent change is lost through them.
var formsThatLoseNothing = map[string][]string{
	"it creates something, and is refused if that exists": {
		"create-project", "request-project", "create-user", "create-resource", "open-account", "create-drive", "create-folder",
		"separate-folder", "renew-allocation", "restore-file", "add-member", "rename-file", "move-file",
	},
	"it adds to a list": {
		"grant-allocation", "grant-role", "create-access-key", "create-service-key", "add-ssh-key", "share-file", "publish-file",
		"invite-guest", "deny-permission", "restore-version", "grant-this-role", "adopt-share",
	},
	"it removes what it names, in whatever state that is": {
		"revoke-role", "revoke-access-key", "remove-ssh-key", "revoke-invitation", "revoke-permission", "remove-denial", "end-share",
		"remove-file", "remove-caps", "cancel-job", "cancel-allocation", "discard-usage", "leave-project", "end-logins", "log-out-user", "reset-two-factor",
		"remove-recipient", "remove-drive", "remove-from-trash", "remove-version", "extend-share",
		"remove-payer", "remove-resource", "close-account",
	},
	"it is refused if the user is a member already, or has been renamed or removed":   {"join-project", "rename-user", "remove-user"},
	"it is refused if the trash has grown: see TestEmptyingSparesWhatWasTrashedLater": {"empty-trash"},
	"it needs a size with a unit: see TestAFixedSizeIsShownAndChanged":                {"resize-drive"},
	"it switches one thing on or off": {
		"add-deputy", "remove-deputy", "archive-project", "unarchive-project", "disable-user", "freeze-account", "unfreeze-account",
	},
	"it is refused if the members have changed, or if there is a recent review": {"review-project"},
	"it moves money, which the API checks against what is left": {
		"pay-debts", "give-credit", "undo-credit", "prepay-drive", "refund-job", "refund-slurm-job", "undo-slurm-refund", "move-charges",
	},
	"it sets a value that it has not read":                                 {"set-password", "add-price", "correct-price", "ask-for-project-review", "waive-project-review"},
	"it changes no setting":                                                {"invitation-link", "lend-key", "retry-job", "retry-usage", "mail-statements"},
	"it needs a disabled user: see TestEnablingDoesNotUndoALaterDisabling": {"enable-user", "unlock-user"},
	"the fixture has no renewal: see TestARenewalLinkIsNotOverwritten":     {"link-allocation"},
}

// unracedFields have no second valid value in the fixture, or say which object the form edits.
var unracedFields = []string{"set-cap.asset", "set-cap.member"}

// racingCentre has a second administrator.
type racingCentre struct {
	*filledCentre
	rita *browser
	// serial makes each typed value new.
	serial int
}

func startRacingCentre(t *testing.T) *racingCentre {
	c := &racingCentre{filledCentre: startFilledCentre(t)}
	c.Principal("/user/rita", "/role/admin", "/role/cloudadmin")
	operations := []string{"Read", "Write", "Admin", "Spend", "UseRole"}
	check(t)(c.Operator().Permission.Grant(t.Context(), &pb.GrantPermissionRequest{Path: "/", Operations: operations, To: []string{"/user/rita"}}))
	c.rita = logIn(t, c.Cluster, "/user/rita")
	return c
}

// open returns the form at an address, as one of the administrators sees it.
func (c *racingCentre) open(t testing.TB, b *browser, address string) shownForm {
	t.Helper()
	p := b.get(address)
	forms := p.shownForms(t, "post")
	if p.status != http.StatusOK || len(forms) != 1 {
		t.Fatalf("%s does not open: got status %d and %q", address, p.status, p.messages(t))
	}
	return forms[0]
}

// edit returns the form with a valid value in one field that it has not had before, or else with another of its options.
// Amounts and last days grow, and first days go back.
func (c *racingCentre) edit(f shownForm, name string) shownForm {
	c.serial++
	field, stored := f.field(name), f.values.Get(name)
	value := fmt.Sprint(1000 + c.serial)
	switch {
	case field.kind == "checkbox" && stored != "":
		value = ""
	case field.kind == "checkbox":
		value = "on"
	case field.kind == "select":
		others := slices.DeleteFunc(slices.Clone(field.options), func(option string) bool { return option == stored })
		value = others[c.serial%len(others)]
	case field.kind == "date" && name == "start":
		value = time.Now().AddDate(0, 0, -c.serial).Format(time.DateOnly)
	case field.kind == "date":
		value = time.Now().AddDate(2, 0, c.serial).Format(time.DateOnly)
	case name == "email" || name == "help_address":
		value += "@example.org"
	case name == "pools":
		value = "/account/pools-" + value
		c.Make(value + "/note")
	case name == "project_review_months":
		value = fmt.Sprint(13 + c.serial%40)
	case name == "overdraft":
		value += "000"
	}
	return f.with(name, value)
}

// wantConflict checks that a form was refused because of Rita's change, and returns it as it has come back.
func wantConflict(t testing.TB, p page, sent shownForm) (back shownForm, isConflict bool) {
	t.Helper()
	p.wantPlainMessages(t)
	forms := p.shownForms(t, "post")
	if p.status != http.StatusConflict || len(forms) != 1 || !strings.Contains(forms[0].refusal, "you opened this form, rita changed the ") {
		t.Errorf("got status %d and %q, want a conflict that names rita", p.status, p.messages(t))
		return shownForm{}, false
	}
	for _, field := range sent.fields {
		typed := sent.values.Get(field.name)
		if got := forms[0].values.Get(field.name); typed != sent.values.Get("was."+field.name) && got != typed {
			t.Errorf("%s came back as %q, want the typed %q", field.name, got, typed)
		}
	}
	return forms[0], true
}

func TestEveryFormIsClassed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startFilledCentre(t)
		c.crawl(t)
		classes := make(map[string]int)
		for name := range formRivals {
			classes[name]++
		}
		for _, names := range formsThatLoseNothing {
			for _, name := range names {
				classes[name]++
			}
		}
		for _, declared := range web.DeclaredForms() {
			f, _ := c.openAt(t, c.addressOf(declared))
			if len(editedFields(f)) > 0 {
				classes[declared.Name]++
			}
			if n := classes[declared.Name]; n != 1 {
				t.Errorf("%s is in %d classes, want 1: give its action a function current, or list it in formRivals or formsThatLoseNothing", declared.Name, n)
			}
			delete(classes, declared.Name)
		}
		for name := range classes {
			t.Errorf("%s is listed, but is no form", name)
		}
	})
}

// TestEveryEditFormIsRaced races each field of every form against each field of the same form.
func TestEveryEditFormIsRaced(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startRacingCentre(t)
		c.crawl(t)
		time.Sleep(time.Second) // in virtual time, so that what the fixture has set is in the past
		for _, declared := range web.DeclaredForms() {
			if !declared.HasPrecondition {
				continue // it has no function current
			}
			isUnraced := func(name string) bool { return slices.Contains(unracedFields, declared.Name+"."+name) }
			fields := slices.DeleteFunc(editedFields(c.open(t, c.admin, c.addressOf(declared))), isUnraced)
			for _, hers := range fields {
				for _, mine := range fields {
					c.raceFields(namedTest{t, fmt.Sprintf("%s, %s against %s", declared.Name, mine, hers)}, c.addressOf(declared), hers, mine)
				}
			}
		}
	})
}

func (c *racingCentre) raceFields(t testing.TB, address, hers, mine string) {
	t.Helper()
	opened := c.open(t, c.admin, address)
	other := c.edit(c.open(t, c.rita, address), hers)
	sent := c.edit(opened, mine)
	if saved := c.rita.sendForm("", other); saved.status != http.StatusOK {
		t.Errorf("the other change is refused: %q", saved.messages(t))
		return
	}
	p := c.admin.sendForm("", sent)

	if excludeEachOther := hers == mine && sent.values.Get(mine) != other.values.Get(hers); excludeEachOther || p.status != http.StatusOK {
		back, isConflict := wantConflict(t, p, sent)
		if !isConflict {
			return
		}
		if !showsNewValue(p, other.values.Get(hers)) {
			t.Errorf("the conflict does not show the new value %q", other.values.Get(hers))
		}
		sent = back
		if p = c.admin.sendForm("", sent); p.status != http.StatusOK {
			t.Errorf("the second submission is refused: %q", p.messages(t))
			return
		}
	}
	if p = c.admin.sendForm("", sent); p.status != http.StatusOK {
		t.Errorf("submitting it twice is refused: %q", p.messages(t))
	}

	want := map[string]string{hers: other.values.Get(hers)}
	want[mine] = sent.values.Get(mine)
	stored := c.open(t, c.admin, address)
	for name, value := range want {
		// A price that is in use changes tomorrow.
		isScheduled := strings.HasPrefix(stored.values.Get("scheduled"), value+" from ")
		if got := stored.values.Get(name); plainNumber(got) != plainNumber(value) && !isScheduled {
			t.Errorf("%s is %q, want %q", name, got, value)
		}
	}
}

// showsNewValue reports whether a conflict shows a stored value beside its field, or as a scheduled price.
func showsNewValue(p page, value string) bool {
	text := strings.ToLower(strings.ReplaceAll(p.html, ",", ""))
	isOption := strings.Contains(text, `<option value="`+value+`"`) // shown by its label
	return strings.Contains(text, "stored now: "+value) || isOption && strings.Contains(text, "stored now: ") || strings.Contains(text, ">"+value+" from ")
}

// TestEveryFormThatOverwritesIsRaced races the forms of formRivals. Each is refused, so the fixture stays as it is.
func TestEveryFormThatOverwritesIsRaced(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, all := startRacingCentre(t), web.DeclaredForms()
		c.crawl(t)
		for _, declared := range all {
			r, hasRival := formRivals[declared.Name]
			if !hasRival {
				continue
			}
			named := namedTest{t, declared.Name}
			sent := fillIn(named, c.open(t, c.admin, c.addressOf(declared)))
			for pair := range slices.Chunk(r.mine, 2) {
				sent = sent.with(pair[0], pair[1])
			}
			rivalForm := all[slices.IndexFunc(all, func(form web.DeclaredForm) bool { return form.Name == r.form })]
			other := c.open(t, c.rita, c.addressOf(rivalForm))
			isUnraced := func(name string) bool { return slices.Contains(unracedFields, r.form+"."+name) }
			if edited := slices.DeleteFunc(editedFields(other), isUnraced); len(edited) > 0 {
				other = c.edit(other, edited[0])
			} else {
				other = fillIn(named, other)
			}
			if saved := c.rita.sendForm("", other); saved.status != http.StatusOK {
				named.Errorf("%s is refused: %q", r.form, saved.messages(t))
				continue
			}
			wantConflict(named, c.admin.sendForm("", sent), sent)
		}
	})
}

func TestARenewalLinkIsNotOverwritten(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, must := startRacingCentre(t), check(t)
		api := c.As("/user/rita")
		grant := &pb.GrantAllocationRequest{Project: "/project/p", Source: "/account/grant", Amount: "9000", EndUnixNanos: inDays(300), Renews: "none"}
		must(api.Allocation.Grant(t.Context(), grant))
		grant.StartUnixNanos, grant.EndUnixNanos = inDays(300), inDays(600)
		must(api.Allocation.Grant(t.Context(), grant))

		sent := c.open(t, c.admin, "/do/link-allocation?project=/project/p&allocation=3").with("renews", "1")
		other := c.open(t, c.rita, "/do/link-allocation?project=/project/p&allocation=3").with("renews", "2")
		c.rita.sendForm("", other).says(t, "Changed allocation 3")
		refused := c.admin.sendForm("", sent)
		refused.want(t, http.StatusConflict, "Stored now: 2")
		back, _ := wantConflict(t, refused, sent)
		c.admin.sendForm("", back).says(t, "Changed allocation 3")
	})
}

func TestEnablingDoesNotUndoALaterDisabling(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startRacingCentre(t)
		enable := c.open(t, c.admin, "/do/enable-user?principal=/user/ann")
		unlock := c.open(t, c.admin, "/do/unlock-user?principal=/user/ann")
		check(t)(c.As("/user/rita").Identity.Disable(t.Context(), &pb.DisableRequest{Principal: "/user/ann"}))
		c.admin.sendForm("", unlock).want(t, http.StatusConflict, "is disabled")
		back, _ := wantConflict(t, c.admin.sendForm("", enable), enable)
		c.admin.sendForm("", back).says(t, "Enabled ann")
	})
}

func TestTwoPricesAreEditedSideBySide(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startRacingCentre(t)
		prices := []*pb.PriceChange{{Price: "4 EUR per call", Metric: "calls"}, {Price: "5 EUR per hour", Metric: "seconds"}}
		check(t)(c.Operator().Usage.SetPrice(t.Context(), &pb.SetPriceRequest{Resource: "/resource/ports", Revenue: "/account/revenue", Prices: prices}))
		const address = "/do/change-price?resource=/resource/ports&plan=basic&asset=EUR&metric="
		first := c.open(t, c.admin, address+"calls").with("price", "7").with("from", "2000-06-01")
		second := c.open(t, c.admin, address+"seconds").with("price", "8").with("from", "2000-06-01")
		c.admin.sendForm("", first).says(t, "Saved the price of calls")
		c.admin.sendForm("", second).says(t, "Saved the price of seconds")
		c.admin.get(address+"calls").says(t, "Scheduled 7 from 1 Jun 2000")
	})
}

func TestATemporaryGrantStaysTemporary(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startRacingCentre(t)
		grant := &pb.GrantPermissionRequest{Path: "/data/wide", Operations: []string{"Write"}, To: []string{"/user/ann"}, EndUnixNanos: inDays(7)}
		check(t)(c.Operator().Permission.Grant(t.Context(), grant))
		const refusal = "/user/ann has Write on /data/wide only until"
		grant.EndUnixNanos = 0
		if _, err := c.As("/user/rita").Permission.Grant(t.Context(), grant); err == nil || !strings.Contains(err.Error(), refusal) {
			t.Errorf("got %v, want %q", err, refusal)
		}
		if _, err := c.As("/user/stranger").Permission.Grant(t.Context(), grant); err == nil || strings.Contains(err.Error(), "until") {
			t.Errorf("a stranger got %v, want a refusal that does not reveal the grant", err)
		}
		sent := c.open(t, c.admin, "/do/grant-permission?path=/data/wide").with("to", "/user/ann").with("operations", "Write")
		refused := c.admin.sendForm("", sent)
		refused.want(t, http.StatusConflict, "has Write on /data/wide only until")
		c.admin.sendForm("", refused.wantFormBack(t, sent).with("remove_end", "on")).says(t, "and now has no end")
	})
}
