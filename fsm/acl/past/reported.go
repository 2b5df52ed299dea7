package past

import (
	"cmp"
	"slices"
	"strings"

	"acquired/fsm/acl"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	"acquired/fsm/tree/tenure"
)

// Reported is a path or a login by which a provider, such as Slurm, identified a user in a usage record. The name
// may have changed hands since. Package tenure records who held it in each period.
type Reported struct {
	Name string
	// At is a time in the period for which the name was reported.
	At int64
	// Person is the principal that the name meant. Its id (NodeID) is 0 if that principal is unknown.
	Person tree.Ref
	// WasAnother is set if the person is unknown, but is known not to be the name's holder in that period.
	WasAnother bool
}

// AsReported marks a name without a known person, because it may be somebody else's by now.
func AsReported(name string) string {
	if name == "" {
		return ""
	}
	return name + " (as reported)"
}

// Now returns a text to show beside the reported name if that name would mislead a reader today. It returns "" if
// the name still identifies the same person, or if the person is gone and nobody has taken the name.
func (n Reported) Now(r kv.Reader, names *acl.Names) string {
	today := Find(r, n.Person)
	switch {
	case today != nil && leadsTo(r, n.Name, today), today == nil && !n.wasTaken(r):
		return ""
	case n.Person.NodeID == 0 || !names.Known(n.Person.Current(r)):
		return AsReported(names.In(n.Name))
	}
	return Show(r, names, n.Person)
}

// Show returns the name under which the usage is added up. A former login becomes the person's present one.
func (n Reported) Show(r kv.Reader, names *acl.Names) string {
	now := n.Now(r, names)
	if now == "" {
		return names.In(n.Name)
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
	isHeld := PresentHolder(r, n.Name).NodeID != 0
	period := tenure.At(r, n.Name, n.At)
	if period.IsPresent() {
		return isHeld && (n.WasAnother || n.Person.NodeID != 0)
	}
	return isHeld || !tenure.IsVacant(r, n.Name) || period.Until != tenure.Present(r, n.Name).Since
}

// leadsTo reports whether a reader would take the name to mean the person today. The person must hold the name. A
// Unix name is still misleading if another user has it as a path in a directory where the person is or was: for
// example, if /user/lee has the Unix name "ada" and /user/ada exists.
func leadsTo(r kv.Reader, name string, person *tree.Node) bool {
	if PresentHolder(r, name).NodeID != person.NodeID {
		return false
	}
	if tenure.IsPath(name) || strings.EqualFold(name, person.Path.Base()) {
		return true
	}
	paths := tree.Ref{Path: person.Path, NodeID: person.NodeID}.Paths(r)
	return !slices.ContainsFunc(paths, func(p path.Path) bool { return tree.Find(r, p.Parent()+"/"+path.Path(name)) != nil })
}
