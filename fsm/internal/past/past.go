// Package past resolves and displays the people whom stored rows refer to. A rename keeps a person's past
// together, and whoever gets her path or login later has none of it.
package past

import (
	"acquired/fsm/acl"
	"acquired/fsm/command"
	"acquired/fsm/identity"
	"acquired/fsm/internal/tenure"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
)

// Show returns the path that a person has today, or her last one followed by " (removed)". A reference
// without a Born, such as that of an operator who has no node, is shown as it is.
func Show(r kv.Reader, told *acl.Names, person tree.Ref) string {
	if person.Born == 0 {
		return told.Of(person.Path)
	}
	if n := Find(r, person); n != nil {
		return told.Of(n.Path)
	}
	last := tenure.LastKnown(r, person).Path
	if !told.Known(last) {
		return told.Of(last)
	}
	return string(last) + " (removed)"
}

// Find is tree.Ref.Find, also for a path from a rename that a restore has undone.
func Find(r kv.Reader, person tree.Ref) *tree.Node {
	if n := person.Find(r); n != nil || person.Born == 0 {
		return n
	}
	for period := range tenure.OfHolder(r, person.Born) {
		if n := period.Holder.Find(r); n != nil {
			return n
		}
	}
	return nil
}

// AllNames hides nobody. It is for a caller who has been authorized to see everything.
func AllNames(r kv.Reader) *acl.Names { return acl.NamesFor(r, &command.Caller{Operator: true}, 0) }

// Now is Show for a field beside the stored path. It returns "" if that path says the same.
func Now(r kv.Reader, told *acl.Names, person tree.Ref) string {
	shown := Show(r, told, person)
	if shown == told.Of(person.Path) {
		return ""
	}
	return shown
}

// IfRemoved is Now for a field beside a path that follows renames.
func IfRemoved(r kv.Reader, told *acl.Names, person tree.Ref) string {
	person.Path = person.Current(r)
	return Now(r, told, person)
}

// Author is for a field that has no companion for Now. It follows renames, and marks a removed person only
// once her path is somebody else's.
func Author(r kv.Reader, told *acl.Names, person tree.Ref) string {
	person.Path = person.Current(r)
	return unlessTaken(r, told, person)
}

// AuthorAt is Author for a path that was stored without an id. That path stays until somebody else has it.
func AuthorAt(v *command.Reading, told *acl.Names, p path.Path, nanos int64) string {
	if p == "" || tree.Find(v, p) == nil {
		return told.Of(p)
	}
	return unlessTaken(v, told, At(v, p, nanos))
}

func unlessTaken(r kv.Reader, told *acl.Names, person tree.Ref) string {
	if person.Born == 0 || tree.Find(r, person.Path) == nil {
		return told.Of(person.Path)
	}
	return Show(r, told, person)
}

// At returns who had a path at a log time. Before the history of permissions starts, that is its oldest known holder.
func At(v *command.Reading, p path.Path, nanos int64) tree.Ref {
	if !identity.IsPrincipalPath(p) {
		return tree.Ref{Path: p}
	}
	period := tenure.At(v, string(p), nanos)
	switch {
	case period.Since == 0: // the path may have changed hands before tenures were recorded
		if person := inHistory(v, p, kv.EndOf(nanos-1)); person.Born != 0 && !predates(period.Holder, person) {
			return person
		}
		if period.IsPresent() {
			return inHistory(v, p, kv.EndOf(nanos))
		}
	case period.IsPresent():
		return tree.RefTo(v, p)
	}
	return tree.Ref{Path: p, Born: period.Holder.Born}
}

// predates is true if the history no longer reaches back to the first recorded holder.
func predates(first, other tree.Ref) bool { return first.Born != 0 && first.Born < other.Born }

func inHistory(v *command.Reading, p path.Path, m kv.Moment) tree.Ref {
	return tree.RefTo(v.Past(m, m).At(m), p)
}

// Holder returns who had a path or a login at a time, as far as tenures were recorded, or a zero Ref.
// Unless a login is somebody's Unix name, it means the user of that name who has none.
func Holder(r kv.Reader, name string, nanos int64) tree.Ref {
	if period := tenure.At(r, name, nanos); !period.IsPresent() {
		return period.Holder
	}
	return PresentHolder(r, name)
}

// PresentHolder is Holder for today.
func PresentHolder(r kv.Reader, name string) tree.Ref {
	p := path.Path(name)
	if !tenure.IsPath(name) {
		if named := identity.ByUnixName(r, name); named != "" {
			return tree.RefTo(r, named)
		}
		p = tree.Users + "/" + p
		if identity.UnixName(r, p) != "" {
			return tree.Ref{}
		}
	}
	if !identity.IsPrincipal(tree.Find(r, p)) {
		return tree.Ref{}
	}
	return tree.RefTo(r, p)
}
