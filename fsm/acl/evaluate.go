package acl

import (
	"math"

	"acquired/fsm/command"
	"acquired/fsm/internal/budget"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/policy"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// check says whether the subject may do the operation at the path, and whether
// it may View it.
func (s *subject) check(o command.Operation, p path.Path) (allowed, visible bool) {
	return s.checkNode(o, tree.Find(s.r, p))
}

// checkNode is check for a path whose node was looked up; nil is none.
func (s *subject) checkNode(o command.Operation, n *tree.Node) (allowed, visible bool) {
	switch {
	case n == nil, s.disabled:
		return false, false
	case s.operator:
		return true, true
	}
	rights := rightsOf(s.r, n, s.now)
	visible = s.closure.May(command.View, rights)
	switch {
	case visible && (s.suppose(o, n.Path, rights) || s.closure.May(o, rights)):
		return true, true
	case s.isAuditor():
		return auditorMay(o, n.Path), true
	}
	return false, visible
}

// sees says whether the path exists and the subject may View it.
func (s *subject) sees(p path.Path) bool {
	_, visible := s.check(command.View, p)
	return visible
}

// meets says whether the subject could do the operation at a path, whether or not
// there is a node: it is how a role is judged that something names and that does
// not exist.
func (s *subject) meets(o command.Operation, p path.Path) bool {
	if s.operator {
		return true
	}
	rights := rightsAt(s.r, p, s.now)
	return s.closure.May(command.View, rights) && (s.suppose(o, p, rights) || s.closure.May(o, rights)) || s.isAuditor() && auditorMay(o, p)
}

// knows says whether the subject may be told a name: it may View what has it or, when
// nothing has it, could. Its own name it knows.
func (s *subject) knows(p path.Path) bool { return p == s.principal || s.meets(command.View, p) }

// need returns nil when the subject may do the operation at the path.
func (s *subject) need(o command.Operation, p path.Path) error {
	switch allowed, visible := s.check(o, p); {
	case allowed && o != command.View && o != command.Read && o != command.Audit:
		s.notePermitted(o)
		return s.checkSecond(o, p)
	case allowed:
		return nil
	case visible:
		return s.denied(o, p)
	}
	return command.NotFound(p)
}

// notePermitted sets Caller.Permitted, unless the operation only reads.
func (s *subject) notePermitted(o command.Operation) {
	if s.permitted != nil && o != command.Anyone && o != command.View && o != command.Read {
		*s.permitted = true
	}
}

// refusalAbove says why the subject may not do the operation in a directory in which it wants
// to make something: what it would be told if there were none of what it may not View. If it
// may make that, the name is taken.
func (s *subject) refusalAbove(o command.Operation, p path.Path) error {
	taken := path.Path("")
	for p != path.Root && !s.sees(p) {
		taken, p = p, p.Parent()
	}
	if err := s.need(o, p); err != nil || taken == "" {
		return err
	}
	return fault.Exists.New("%s exists", taken).With("path", string(taken))
}

func (s *subject) denied(o command.Operation, p path.Path) error {
	return fault.Denied.New("%s may not %s %s", s.principal, o, p).With("operation", o.String()).With("path", string(p))
}

// rightsAt gives the policies of a path, whether or not there is a node.
func rightsAt(r kv.Reader, p path.Path, now int64) *policy.Rights {
	n := tree.Nearest(r, p)
	rights := rightsOf(r, n, now)
	if n.Path != p {
		return rights.Below
	}
	return rights
}

// rightsOf gives the policies of a node. It charges the same work whether or not they are cached.
func rightsOf(r kv.Reader, n *tree.Node, now int64) *policy.Rights {
	meter := kv.MeterOf(r)
	rights := findRights(r, meter, n, tree.ClausesStamp(r), now)
	if meter != nil {
		meter.Charge(costOfCheck(n, rights.Source))
	}
	return rights
}

func findRights(r kv.Reader, meter *budget.Meter, n *tree.Node, stamp uint64, now int64) *policy.Rights {
	if rights := n.Memo.Rights.Load(); rights.Valid(stamp, now) {
		chargeSources(meter, stamp, rights.Source)
		return rights
	}
	var parent *tree.Node
	var clauses []tree.Clause
	meter.Uncounted(func() { parent, clauses = tree.Find(r, n.Path.Parent()), tree.Clauses(r, n.Path) })
	var rights *policy.Rights
	if n.Path == path.Root {
		rights = &policy.Rights{Stamp: stamp, From: now, Until: math.MaxInt64}
		rights.Below = rights
	} else {
		rights = findRights(r, meter, parent, stamp, now).Below
	}
	if len(clauses) > 0 {
		source := sourceOf(n, clauses, rights.Source)
		chargeSources(meter, stamp, source) // before the work is done
		rights = narrow(rights, clauses, now)
		rights.Source, rights.Below.Source = source, source
	}
	n.Memo.Rights.Store(rights)
	return rights
}

// narrow gives the policies of a node that has clauses, below one whose children
// begin with those of above.
func narrow(above *policy.Rights, clauses []tree.Clause, now int64) *policy.Rights {
	below := *above
	below.Below = &below
	rights := &policy.Rights{Below: &below}
	// Each policy is made once, from the sets of all its clauses. Nil is no clause.
	var inherited, local [command.OperationCount][][]string
	for i := range clauses {
		c := &clauses[i]
		if at, ok := c.Boundary(now); ok {
			below.Until = min(below.Until, at)
		}
		switch {
		case !c.InForce(now):
		case c.Local:
			local[c.Operation] = appendNames(local[c.Operation], c.Sets)
		default:
			inherited[c.Operation] = appendNames(inherited[c.Operation], c.Sets)
		}
	}
	for o := range below.Self {
		if inherited[o] != nil {
			below.Self[o] = policy.And(below.Self[o], inherited[o]...)
		}
		rights.Self[o] = below.Self[o]
		if local[o] != nil {
			rights.Self[o] = policy.And(rights.Self[o], local[o]...)
		}
	}
	// What begins now did not hold before, and so it is for what ended.
	below.From = now
	rights.Stamp, rights.From, rights.Until = below.Stamp, below.From, below.Until
	rights.Index()
	below.Index()
	return rights
}

// appendNames appends sets of roles. The result is not nil.
func appendNames(names [][]string, sets [][]path.Path) [][]string {
	if names == nil {
		names = make([][]string, 0, len(sets))
	}
	return append(names, namesOf(sets)...)
}
