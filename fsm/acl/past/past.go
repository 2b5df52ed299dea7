// Package past resolves and displays the people whom stored rows refer to. A person's rows stay theirs after a
// rename, and are never attributed to somebody who later gets the same path or login.
package past

import (
	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/system"
	"acquired/fsm/tree"
	"acquired/fsm/tree/tenure"
)

// A tree.Ref identifies a person by a path and by NodeID, a unique id that survives renames. A tenure is a recorded
// period in which one person held a path or login. The acl.Names arguments redact the paths that the reader may not
// View.

// Show returns a person's present path, or the last path followed by " (removed)". A reference without a NodeID, such
// as that of an operator who has no node, is shown unchanged, unless a user could be mistaken for the operator.
func Show(r kv.Reader, names *acl.Names, person tree.Ref) string {
	if person.NodeID == 0 {
		return showWithoutID(r, names, person.Path)
	}
	if n := Find(r, person); n != nil {
		return names.Of(n.Path)
	}
	last := tenure.LastKnown(r, person).Path
	if !names.Known(last) {
		return names.Of(last)
	}
	return string(last) + " (removed)"
}

// showWithoutID marks the first operator while a user has the same path.
func showWithoutID(r kv.Reader, names *acl.Names, p path.Path) string {
	if p != tree.FirstOperator {
		return names.Of(p)
	}
	var hasNamesake bool
	kv.MeterOf(r).Uncounted(func() { // some commands show people too, and earlier formats did not have these reads
		hasNamesake = system.CurrentFormat(r) >= tree.SeparateOperatorFormat && identity.IsPrincipal(tree.Find(r, p))
	})
	if hasNamesake && names.Known(p) {
		return string(p) + " (cluster operator)"
	}
	return names.Of(p)
}

// Find returns the person's node, or nil. Unlike tree.Ref.Find, it also works if the stored path comes from a
// rename that a restore has undone.
func Find(r kv.Reader, person tree.Ref) *tree.Node {
	if n := person.Find(r); n != nil || person.NodeID == 0 {
		return n
	}
	for period := range tenure.OfHolder(r, person.NodeID) {
		if n := period.Holder.Find(r); n != nil {
			return n
		}
	}
	return nil
}

// AllNames hides nobody. It is for a caller who has been authorized to see everything.
func AllNames(r kv.Reader) *acl.Names { return acl.NamesFor(r, &command.Caller{Operator: true}, 0) }

// Now is like Show, for a response field that accompanies the stored path. It returns "" if the result would only
// repeat that path.
func Now(r kv.Reader, names *acl.Names, person tree.Ref) string {
	shown := Show(r, names, person)
	if shown == names.Of(person.Path) {
		return ""
	}
	return shown
}

// IfRemoved is like Now, for responses that already show the person's present path. It returns "" for a person who
// was only renamed.
func IfRemoved(r kv.Reader, names *acl.Names, person tree.Ref) string {
	person.Path = person.Current(r)
	return Now(r, names, person)
}

// Author returns the name for a response that has only one field for the person. It follows renames, and marks a
// removed person as removed only if somebody else has taken the path.
func Author(r kv.Reader, names *acl.Names, person tree.Ref) string {
	person.Path = person.Current(r)
	return unlessTaken(r, names, person)
}

// AuthorAt is like Author, for a path that was stored without an id at the log time nanos. If no node has the path
// today, the path is shown as it was stored.
func AuthorAt(v *command.ReadView, names *acl.Names, p path.Path, nanos int64) string {
	if p == "" || tree.Find(v, p) == nil {
		return names.Of(p)
	}
	return unlessTaken(v, names, At(v, p, nanos))
}

func unlessTaken(r kv.Reader, names *acl.Names, person tree.Ref) string {
	if person.NodeID != 0 && tree.Find(r, person.Path) == nil {
		return names.Of(person.Path)
	}
	return Show(r, names, person)
}

// At returns who had a path at a log time. Before the history of permissions starts, that is its oldest known holder.
func At(v *command.ReadView, p path.Path, nanos int64) tree.Ref {
	if !identity.IsPrincipalPath(p) {
		return tree.Ref{Path: p}
	}
	period := tenure.At(v, string(p), nanos)
	switch {
	case period.Since == 0: // the path may have changed hands before tenures were recorded
		if person := inHistory(v, p, kv.EndOf(nanos-1)); person.NodeID != 0 && !predates(period.Holder, person) {
			return person
		}
		if period.IsPresent() {
			return inHistory(v, p, kv.EndOf(nanos))
		}
	case period.IsPresent():
		return tree.RefTo(v, p)
	}
	return tree.Ref{Path: p, NodeID: period.Holder.NodeID}
}

// predates reports whether the first recorded holder of a path is older than the holder that the history shows. If
// so, the history does not reach back far enough. Ids grow over time.
func predates(first, other tree.Ref) bool { return first.NodeID != 0 && first.NodeID < other.NodeID }

func inHistory(v *command.ReadView, p path.Path, m kv.Moment) tree.Ref {
	return tree.RefTo(v.Past(m, m).At(m), p)
}

// Holder returns who had a path or a login at a time according to the recorded tenures, or a zero Ref. A login
// means the user with that Unix name. If there is none, it means /user/LOGIN, provided that this user has no Unix
// name.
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
