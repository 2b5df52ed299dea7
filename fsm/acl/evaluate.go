package acl

import (
	"math"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/worklimit"
	"acquired/fsm/tree"
	"acquired/fsm/tree/policy"
	"acquired/proto/fault"
)

// This file evaluates permissions for a subject, which is the principal being checked. A node's clauses (access
// rules) and those that it inherits are compiled into one policy for each operation. These policies, called its
// Rights, are cached in the node.

// check reports whether the subject may perform the operation on a path, and whether it may View the
// path.
func (s *subject) check(o command.Operation, p path.Path) (allowed, visible bool) {
	return s.checkNode(o, tree.Find(s.r, p))
}

// checkNode is like check, but takes the path's node, which is nil if the path does not exist.
func (s *subject) checkNode(o command.Operation, n *tree.Node) (allowed, visible bool) {
	switch {
	case n == nil, s.disabled:
		return false, false
	case s.operator:
		return true, true
	// The access key's limits forbid the operation, but the path may still be visible.
	case s.limits != nil && !s.limits.Allows(s.r, o, n.Path):
		return false, o != command.View && s.mayView(n.Path)
	}
	rights := rightsOf(s.r, n, s.now)
	allowed, visible = s.decide(o, n.Path, rights)
	switch {
	case visible && (s.suppose(o, n.Path, rights) || allowed):
		return true, true
	// An auditor can see every path, whatever the rules say.
	case s.hasAudit():
		return auditorMay(o, n.Path), true
	}
	return false, visible
}

// mayView reports whether the path exists and the subject may View it.
func (s *subject) mayView(p path.Path) bool {
	_, visible := s.check(command.View, p)
	return visible
}

// wouldAllow is like check, but the path need not exist: a missing path is judged by the rules that it
// would inherit. A clause can name a role that has no node, for example. It ignores s.disabled and s.limits.
func (s *subject) wouldAllow(o command.Operation, p path.Path) bool {
	if s.operator {
		return true
	}
	rights := rightsAt(s.r, p, s.now)
	allowed, visible := s.decide(o, p, rights)
	if visible && (s.suppose(o, p, rights) || allowed) {
		return true
	}
	return s.hasAudit() && auditorMay(o, p)
}

// mayKnowName reports whether a response may reveal a path to the subject. The path must be the
// subject's own, or one that it could View. It need not exist.
func (s *subject) mayKnowName(p path.Path) bool {
	return p == s.principal || s.wouldAllow(command.View, p)
}

// require returns a fault unless the subject may perform the operation on the path. For an operation
// that changes something, it also enforces two-person rules.
func (s *subject) require(o command.Operation, p path.Path) error {
	if !s.limits.Allows(s.r, o, p) {
		return s.limits.Refusal(s.r, p)
	}
	allowed, visible := s.check(o, p)
	switch {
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

// refuseCreation returns the fault for a subject that may not create a node below p. To avoid revealing hidden
// directories, it checks the nearest visible ancestor instead. If the subject has the permission on that ancestor,
// the fault only says that the name of the first hidden directory is taken.
func (s *subject) refuseCreation(o command.Operation, p path.Path) error {
	taken := path.Path("")
	for p != path.Root && !s.mayView(p) {
		taken, p = p, p.Parent()
	}
	if err := s.require(o, p); err != nil || taken == "" {
		return err
	}
	return fault.Exists.New("%s already exists", taken).With("path", string(taken))
}

func (s *subject) denied(o command.Operation, p path.Path) error {
	return fault.Denied.New("%s may not %s %s", s.principal, o, p).With("operation", o.String()).With("path", string(p))
}

// rightsAt returns the policies that apply to a path. A missing path inherits them from its nearest
// ancestor.
func rightsAt(r kv.Reader, p path.Path, now int64) *policy.Rights {
	n := tree.Nearest(r, p)
	rights := rightsOf(r, n, now)
	if n.Path != p {
		return rights.Below
	}
	return rights
}

// rightsOf returns the policies that apply to a node. It charges the same work whether or not they are
// cached, because the servers' caches differ.
func rightsOf(r kv.Reader, n *tree.Node, now int64) *policy.Rights {
	meter := kv.MeterOf(r)
	rights := findRights(r, meter, n, tree.ClausesStamp(r), now)
	if meter != nil {
		meter.Charge(costOfCheck(n, rights.Source))
	}
	return rights
}

// findRights returns a node's cached policies, or derives them from its parent's policies and caches them. stamp is
// a value that changes whenever any clause does. The cached policies stay valid until the stamp changes, or until
// one of their clauses starts or expires.
func findRights(r kv.Reader, meter *worklimit.Meter, n *tree.Node, stamp uint64, now int64) *policy.Rights {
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
		chargeSources(meter, stamp, source) // charge first, so that the budget can prevent the work
		rights = applyClauses(rights, clauses, now)
		rights.Source, rights.Below.Source = source, source
	}
	n.Memo.Rights.Store(rights)
	return rights
}

// applyClauses combines the policies that a node inherits with its own clauses. The result's Below holds
// the policies that its children inherit, which leave out local clauses.
func applyClauses(above *policy.Rights, clauses []tree.Clause, now int64) *policy.Rights {
	below := *above
	below.Below = &below
	rights := &policy.Rights{Below: &below}
	// Collect the role sets first, so that each operation's policy is built only once. Nil means no
	// clause.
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
	// Other clauses may have been in force earlier, so the result is only valid from now on.
	below.From = now
	rights.Stamp, rights.From, rights.Until = below.Stamp, below.From, below.Until
	rights.Index()
	below.Index()
	return rights
}

// appendNames appends sets of roles. It never returns nil, so a clause without sets still counts as a
// clause.
func appendNames(names [][]string, sets [][]path.Path) [][]string {
	if names == nil {
		names = make([][]string, 0, len(sets))
	}
	return append(names, namesOf(sets)...)
}
