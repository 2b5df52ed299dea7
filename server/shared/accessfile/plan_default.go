package accessfile

import (
	"slices"

	"acquired/fsm/core/path"
	"acquired/proto/fault"
)

// This file plans default marks. A clause (an access rule) that is marked as a default does not bind the holder of a
// grant, whereas a strict clause binds everybody. Older files have no marks, so a load of such a file takes them from
// the cluster.

// statedFields records whether a file uses default marks and denials. A file from before format 7 cannot state
// either, so their absence from it is not a request to remove them.
type statedFields struct{ defaults, denials bool }

func (u Universe) statedFields() (s statedFields) {
	for i := range u.Nodes {
		n := &u.Nodes[i]
		s.defaults = s.defaults || slices.ContainsFunc(n.Clauses, func(c Clause) bool { return c.Default || c.Strict })
		s.denials = s.denials || s.defaults || n.Denials != nil || len(n.Grants) > 0
	}
	return s
}

func (it *item) isDefault() bool { return it.pb.GetClause().GetIsDefault() }

func (it *item) operation() string { return it.pb.GetClause().GetOperation() }

// inheritMarks handles a Replace with a file that states no default marks. Each clause of the file (wanted) gets the
// mark of the cluster's clause (have) that it repeats or replaces. A clause that repeats none is taken to replace the
// cluster's clauses for the same operation that the file does not repeat.
func (p *planner) inheritMarks(at path.Path, wanted, have []item) error {
	if p.mode != Replace || p.states.defaults || !slices.ContainsFunc(have, func(h item) bool { return h.isDefault() }) {
		return nil
	}
	replaced := slices.Clone(have)
	var edited []*item
	for i := range wanted {
		want := &wanted[i]
		same := slices.IndexFunc(replaced, func(h item) bool { return sameKey(want, &h) && want.operation() == h.operation() })
		if same < 0 {
			same = slices.IndexFunc(replaced, func(h item) bool { return sameContent(want, &h) })
		}
		if same >= 0 {
			p.inheritMark(at, want, replaced[same].isDefault())
			replaced = slices.Delete(replaced, same, same+1)
		} else if want.tag == tagClause {
			edited = append(edited, want)
		}
	}
	for _, want := range edited {
		replaces := func(isDefault bool) bool {
			return slices.ContainsFunc(replaced, func(h item) bool { return h.operation() == want.operation() && h.isDefault() == isDefault })
		}
		if replaces(true) && replaces(false) {
			const format = "%s: the file replaces both a default and a strict clause for %s: say which clauses are defaults, with default: true"
			return fault.Conflict.New(format, at, want.operation()).With("path", string(at))
		}
		// If the file has more new clauses for the operation than it replaces defaults, one of the new clauses is an
		// additional restriction, which must not become a default. So none of them inherits the mark.
		isOfKind := func(it *item) bool { return it.operation() == want.operation() }
		defaults := slices.DeleteFunc(slices.Clone(replaced), func(h item) bool { return !isOfKind(&h) })
		written := slices.DeleteFunc(slices.Clone(edited), func(it *item) bool { return !isOfKind(it) })
		if replaces(true) && len(written) > len(defaults) {
			p.removedMarks.add(at, want.text)
			continue
		}
		p.inheritMark(at, want, replaces(true))
	}
	return nil
}

func (p *planner) inheritMark(at path.Path, want *item, isDefault bool) {
	if isDefault {
		p.keptMarks.add(at, want.text)
		want.pb.GetClause().IsDefault = new(true)
		want.text += defaultText(true)
	}
}

// match plans an item that the cluster has already, possibly with another default mark.
func (p *planner) match(at path.Path, want, was *item) {
	differs := want.isDefault() != was.isDefault()
	if differs && p.mode == Replace {
		p.overwrite(at, want, was)
		return
	}
	if differs && p.states.defaults {
		p.note(at, "the file has "+want.text+", but the cluster has "+was.text+": change the mark with --replace or acl mark-default")
	}
	p.keep(at, was)
}

// stateMark sets IsDefault to an explicit false on a strict clause if its node has a default clause, because the
// cluster would otherwise copy the default mark. On other nodes there is no mark to copy, so the field stays unset.
func (p *planner) stateMark(at path.Path, it *item) {
	have := p.have[at]
	if it.tag != tagClause || it.isDefault() || have == nil {
		return
	}
	removesMark := false
	for _, h := range have.items {
		if !h.isDefault() {
			continue
		}
		it.pb.GetClause().IsDefault = new(false)
		removesMark = removesMark || p.mode == Replace && h.operation() == it.operation() && !p.wantsDefault(at, h.operation())
	}
	if removesMark {
		p.removedMarks.add(at, it.text)
	}
}

// wantsDefault reports whether a node keeps a default clause for an operation.
func (p *planner) wantsDefault(at path.Path, operation string) bool {
	isIt := func(c Clause) bool { return c.Default && c.Operation.String() == operation }
	return !p.states.defaults || slices.ContainsFunc(p.want[at].Clauses, isIt)
}
