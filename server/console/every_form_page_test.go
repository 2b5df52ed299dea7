package console_test

import (
	"cmp"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/net/html"
)

// This file reads and submits the forms of a page as a browser does.

// shownForm is a form on a page.
type shownForm struct {
	method, action string
	// values are what submitting the form untouched sends.
	values url.Values
	// order has the names of all controls.
	order []string
	// fields are those that the user can edit.
	fields []shownField
	// refusal is the text of its error messages.
	refusal string
}

type shownField struct {
	name string
	// kind is the type of an input, "select" or "textarea".
	kind              string
	required, invalid bool
	// options are the values of a select element or of checkboxes.
	options []string
}

// isTyped reports whether the user types the field's value, and does not choose it.
func (f shownField) isTyped() bool { return len(f.options) == 0 }

func attributeOf(n *html.Node, name string) (value string, found bool) {
	for _, a := range n.Attr {
		if a.Key == name {
			return a.Val, true
		}
	}
	return "", false
}

func textBelow(n *html.Node) (text string) {
	for below := range n.Descendants() {
		if below.Type == html.TextNode {
			text += below.Data
		}
	}
	return text
}

// elements returns the elements of the page's main part that have a tag.
func (p page) elements(t testing.TB, tag string) (found []*html.Node) {
	t.Helper()
	_, main, _ := strings.Cut(p.html, `<main id="main">`)
	root, err := html.Parse(strings.NewReader(main))
	if err != nil {
		t.Fatal(err)
	}
	for n := range root.Descendants() {
		if n.Type == html.ElementNode && n.Data == tag {
			found = append(found, n)
		}
	}
	return found
}

// shownForms returns the forms of the page's main part that have a method.
func (p page) shownForms(t testing.TB, method string) (forms []shownForm) {
	t.Helper()
	for _, element := range p.elements(t, "form") {
		f := shownForm{values: url.Values{}}
		f.method, _ = attributeOf(element, "method")
		f.action, _ = attributeOf(element, "action")
		for n := range element.Descendants() {
			f.add(n)
		}
		if f.method == method {
			forms = append(forms, f)
		}
	}
	return forms
}

func (f *shownForm) add(n *html.Node) {
	if class, _ := attributeOf(n, "class"); class == "refusal" || class == "alert" {
		f.refusal += textBelow(n)
	}
	name, hasName := attributeOf(n, "name")
	if !hasName || n.Data == "button" {
		return
	}
	kind, _ := attributeOf(n, "type")
	value, _ := attributeOf(n, "value")
	field := shownField{name: name, kind: cmp.Or(kind, n.Data)}
	_, field.required = attributeOf(n, "required")
	_, field.invalid = attributeOf(n, "aria-invalid")
	isSent := true
	switch field.kind {
	case "textarea":
		value = textBelow(n)
	case "select":
		field.options, value = optionsBelow(n)
	case "checkbox", "radio":
		value = cmp.Or(value, "on")
		field.options = []string{value}
		_, isSent = attributeOf(n, "checked")
	}
	if !slices.Contains(f.order, name) {
		f.order = append(f.order, name)
	}
	if isSent {
		f.values.Add(name, value)
	}
	if field.kind != "hidden" && f.field(name).name == "" {
		f.fields = append(f.fields, field)
	}
}

func optionsBelow(n *html.Node) (options []string, chosen string) {
	for option := range n.Descendants() {
		if option.Type != html.ElementNode {
			continue
		}
		value, hasValue := attributeOf(option, "value")
		if !hasValue {
			value = textBelow(option)
		}
		if _, selected := attributeOf(option, "selected"); selected || options == nil {
			chosen = value
		}
		options = append(options, value)
	}
	return options, chosen
}

// field returns the zero value if the form has no such field.
func (f shownForm) field(name string) shownField {
	if i := slices.IndexFunc(f.fields, func(field shownField) bool { return field.name == name }); i >= 0 {
		return f.fields[i]
	}
	return shownField{}
}

// with returns a copy of the form with another value in one field.
func (f shownForm) with(name, value string) shownForm {
	f.values = maps.Clone(f.values)
	f.values.Set(name, value)
	return f
}

// sendForm submits a form of the page at a path, and confirms its consequences if it asks for that.
func (b *browser) sendForm(path string, f shownForm) page {
	b.t.Helper()
	target := cmp.Or(f.action, path)
	if f.method == "get" {
		var pairs []string
		for _, name := range f.order {
			if f.values.Has(name) {
				pairs = append(pairs, url.Values{name: f.values[name]}.Encode())
			}
		}
		return b.get(target + "?" + strings.Join(pairs, "&"))
	}
	sent := b.read(b.PostForm(console+target, f.values))
	for _, input := range hiddenInput.FindAllStringSubmatch(sent.html, -1) {
		if input[1] == "confirmed" && f.values.Get("confirmed") == "" {
			return b.sendForm(path, f.with("confirmed", input[2]))
		}
	}
	return sent
}

// wantFormBack checks that a refused form has come back with its values and an error, and returns it.
func (p page) wantFormBack(t testing.TB, sent shownForm) shownForm {
	t.Helper()
	forms := p.shownForms(t, sent.method)
	i := slices.IndexFunc(forms, func(f shownForm) bool { return f.action == sent.action && f.refusal != "" })
	if i < 0 {
		t.Errorf("the form did not come back with an error: got status %d and %q", p.status, p.messages(t))
		return shownForm{}
	}
	back := forms[i]
	for name, typed := range sent.values {
		// A project review comes back with the present members, and so with their version.
		// A request comes back with the unseen paths that it has warned of.
		if name == "once" || name == "unseen" || name == "members_version" || sent.field(name).kind == "password" {
			continue
		}
		if got, want := strings.Join(back.values[name], ","), strings.Join(typed, ","); got != strings.TrimSpace(want) && got != want {
			t.Errorf("%s came back as %.60q, want %.60q", name, got, want)
		}
	}
	return back
}

// messages returns the page's errors, warnings and confirmations.
func (p page) messages(t testing.TB) (messages []string) {
	t.Helper()
	for _, n := range p.elements(t, "p") {
		class, _ := attributeOf(n, "class")
		around, _ := attributeOf(n.Parent, "class")
		if around == "card" || slices.Contains([]string{"refusal", "alert", "notice", "warning"}, class) {
			messages = append(messages, textBelow(n))
		}
	}
	return messages
}

var (
	// A message may suggest these commands, because they set up what the console has no form for.
	wholeCommand = regexp.MustCompile(`acquired (queue (create|change)|quota set|price put)\b.*`)
	notForPeople = regexp.MustCompile(`\b\d{18,19}\b|\d\dT\d\d:\d\d|unix_nanos|[ (]--[a-z]|acquired [a-z]+ [a-z]|scancel|\d{5,} bytes|` +
		`(?i:\b(leaf|clauses?|backers?|share \d+\.\d+)\b)|plan basic|keep others`)
)

// wantPlainMessages checks that no message of the page has a raw instant or size, a command, a flag or an internal word.
func (p page) wantPlainMessages(t testing.TB) {
	t.Helper()
	for _, message := range p.messages(t) {
		if found := notForPeople.FindString(wholeCommand.ReplaceAllString(message, "")); found != "" {
			t.Errorf("a message has %q: %s", found, message)
		}
	}
}
