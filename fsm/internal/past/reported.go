package past

import (
	"cmp"
	"slices"
	"strings"

	"acquired/fsm/acl"
	"acquired/fsm/identity"
	"acquired/fsm/internal/tenure"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
)

// Reported is a path or a login in usage that a provider has reported.
type Reported struct {
	Name string
	// At is a time in the name's period.
	At int64
	// Person is whom the name meant. It has no Born if that is nobody known.
	Person tree.Ref
	// WasAnother says that the unknown person is not the holder of the name's period.
	WasAnother bool
}

// AsReported marks a name without a known person, because it may be somebody else's by now.
func AsReported(name string) string {
	if name == "" {
		return ""
	}
	return name + " (as reported)"
}

// Now is like the function Now. It returns "" if a reader who looks up the name finds nobody else.
func (n Reported) Now(r kv.Reader, told *acl.Names) string {
	today := Find(r, n.Person)
	switch {
	case today != nil && leadsTo(r, n.Name, today), today == nil && !n.wasTaken(r):
		return ""
	case n.Person.Born == 0 || !told.Known(n.Person.Current(r)):
		return AsReported(told.In(n.Name))
	}
	return Show(r, told, n.Person)
}

// Show returns the name under which the usage is added up. A former login becomes the person's present one.
func (n Reported) Show(r kv.Reader, told *acl.Names) string {
	now := n.Now(r, told)
	if now == "" {
		return told.In(n.Name)
	}
	today := Find(r, n.Person)
	if today == nil || now != string(today.Path) || tenure.IsPath(n.Name) {
		return now
	}
	login := cmp.Or(identity.UnixName(r, today.Path), today.Path.Base())
	if leadsTo(r, login, today) {
		return login
	}
	return now
}

// wasTaken reports whether somebody has got the name since it was reported.
func (n Reported) wasTaken(r kv.Reader) bool {
	isHeld := PresentHolder(r, n.Name).Born != 0
	period := tenure.At(r, n.Name, n.At)
	if period.IsPresent() {
		return isHeld && (n.WasAnother || n.Person.Born != 0)
	}
	return isHeld || !tenure.IsVacant(r, n.Name) || period.Until != tenure.Present(r, n.Name).Since
}

// leadsTo is false for the Unix name of a person if another user's path ends in it, where hers does or did.
func leadsTo(r kv.Reader, name string, person *tree.Node) bool {
	if PresentHolder(r, name).Born != person.Born {
		return false
	}
	if tenure.IsPath(name) || strings.EqualFold(name, person.Path.Base()) {
		return true
	}
	paths := tree.Ref{Path: person.Path, Born: person.Born}.Paths(r)
	return !slices.ContainsFunc(paths, func(p path.Path) bool { return tree.Find(r, p.Parent()+"/"+path.Path(name)) != nil })
}
