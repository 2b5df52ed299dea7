package acl

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/worklimit"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	"acquired/fsm/tree/grants"
	"acquired/fsm/tree/policy"
	"acquired/proto/fault"
)

// MaxCompared is the maximum number of paths, and of principals, that a simulation lists in each state.
const MaxCompared = 1 << 20

// comparison finds the operations that principals gain and lose between two states, for Simulate and
// Preview.
//
// Checking every principal on every path would be too slow. So paths with the same rules form a part, and
// parts that differ only in the grants and denials of individual principals form a group. The difference
// is computed once for each group and combination of roles. A principal is only evaluated on its own in
// the parts where a grant or denial names it.
type comparison struct {
	before, after side
	scope         changeScope
	operations    operationSet   // the operations to compare
	principals    []comparedPath // the principals that may be affected, sorted
	groups        []*group       // the paths that may be affected, if the caller may View them
	own           ownParts       // the parts in which rules name individual principals
	// differenceCache caches the results of groupDifferences.
	differenceCache map[heldRoles][]groupDifference
	// meter, if not nil, is charged for the computation. That reads few records, and would otherwise
	// escape the budget.
	meter *worklimit.Meter
}

// costOfComparing is the work charged for comparing one principal's operations in one part.
const costOfComparing = 16

// heldRoles are a principal's roles in both states. They are nil for a state in which it does not exist.
type heldRoles struct{ before, after *policy.Closure }

// groupDifference holds the operations that principals with the same roles gain and lose in a group.
type groupDifference struct {
	group        *group
	gained, lost operationSet
}

// difference holds the operations that a principal gains and loses on the paths of a part.
type difference struct {
	part         *part
	gained, lost operationSet
	// isOwn is set if a grant or denial there names the principal.
	isOwn bool
}

// newComparison prepares to compare the state v with tx, in which the changes have been applied. It lists
// the principals and paths that are in scope and match the page's filters.
func newComparison(v *command.ReadView, tx *command.Tx, scope changeScope, page *simulationPage) (*comparison, error) {
	c := &comparison{
		before:          newSide(v, v.Time, &v.Caller),
		after:           newSide(tx, v.Time, &v.Caller),
		scope:           scope,
		operations:      page.operations,
		differenceCache: make(map[heldRoles][]groupDifference),
	}
	principalRoots := subtreeRoots(slices.Concat(scope.roles, scope.subjects))
	if len(scope.clauses) > 0 { // a changed clause can affect any principal
		principalRoots = []path.Path{tree.Users, tree.Workloads}
	}
	principalRoots = intersectSubtrees(principalRoots, page.principalsUnder)
	var ok bool
	c.principals, ok = c.listNodes(principalRoots, identity.IsPrincipal)
	if !ok {
		return nil, fault.Exhausted.New("the change affects more than %d principals: limit the comparison to the principals below one path", MaxCompared)
	}
	paths, ok := c.listPaths(page.pathsUnder)
	if !ok {
		return nil, fault.Exhausted.New("the change affects more than %d paths: limit the comparison to one subtree", MaxCompared)
	}
	c.groupPaths(paths)
	c.skipTo(page.principal)
	return c, nil
}

// listPaths returns the moved subtree if the scope has one, and otherwise the affected paths in the given
// subtree. It returns false if they exceed MaxCompared.
func (c *comparison) listPaths(under path.Path) ([]comparedPath, bool) {
	all := func(*tree.Node) bool { return true }
	if c.scope.movedTo != "" {
		return listBothStates(c.after.r, nil, []path.Path{c.scope.movedTo}, all, MaxCompared)
	}
	return c.listNodes(intersectSubtrees(c.affectedSubtrees(), under), all)
}

// listNodes calls listBothStates, and avoids the second scan if both states have the same nodes.
func (c *comparison) listNodes(roots []path.Path, include func(*tree.Node) bool) ([]comparedPath, bool) {
	after := c.after.r
	if !c.scope.changesNodes {
		after = nil
	}
	return listBothStates(c.before.r, after, roots, include, MaxCompared)
}

// skipTo drops the principals that sort before the given one, which earlier pages have covered.
func (c *comparison) skipTo(principal path.Path) {
	for len(c.principals) > 0 && c.principals[0].path < principal {
		c.principals = c.principals[1:]
	}
}

// affectedSubtrees returns the roots of the subtrees in which the access of c.principals may differ.
func (c *comparison) affectedSubtrees() []path.Path {
	paths := slices.Concat(c.scope.clauses, c.scope.permissions)
	// Gaining or losing a role matters wherever a rule names that role. It is enough to search the old
	// state, because new rules are in scope already.
	seenRoles := make(map[path.Path]bool)
	for _, principal := range c.principals {
		if !coveredBy(c.scope.roles, principal.path) {
			continue
		}
		if !principal.existsBefore || !principal.existsAfter {
			return []path.Path{path.Root} // it gains or loses all of its access
		}
		paths = append(paths, c.rulesOfReplaced(principal.path)...)
		for _, role := range changedRoles(c.before.r, c.after.r, principal.path, c.before.caller.now) {
			if seenRoles[role] {
				continue
			}
			seenRoles[role] = true
			paths = slices.AppendSeq(paths, tree.ClausesNaming(c.before.r, role))
			paths = append(paths, pathsNaming(c.before.r, role)...)
		}
	}
	// Creating, removing or renaming a role matters wherever that role has grants.
	for _, root := range intersectSubtrees(c.scope.clauses, tree.Roles) {
		for _, state := range []kv.Reader{c.before.r, c.after.r} {
			for role := range tree.Subtree(state, root, "") {
				paths = append(paths, c.rulesOfReplaced(role.Path)...)
			}
		}
	}
	return subtreeRoots(paths)
}

// rulesOfReplaced handles a path p whose node is created, removed or replaced by the changes. It returns the paths
// with grants or denials that name the old or the new node, or nil if both are the same node. Such rules belong to
// a node, and do not pass to another node that takes its path.
func (c *comparison) rulesOfReplaced(p path.Path) []path.Path {
	if !c.scope.changesNodes || tree.RefTo(c.before.r, p) == tree.RefTo(c.after.r, p) {
		return nil
	}
	return slices.Concat(pathsNaming(c.before.r, p), pathsNaming(c.after.r, p))
}

// pathsNaming returns the paths with grants or denials for a subject.
func pathsNaming(r kv.Reader, subject path.Path) (paths []path.Path) {
	n := tree.Find(r, subject)
	if n == nil {
		return nil
	}
	for _, t := range grants.Tables {
		for rule := range t.Naming(r, n.NodeID) {
			paths = append(paths, rule.At.Path)
		}
	}
	return paths
}

// authorizingSide returns the state in which the caller's permissions on a principal are checked. That is
// the old state if the path exists there, so that a caller cannot learn more by simulating a change.
func (c *comparison) authorizingSide(principal comparedPath) *side {
	if tree.Find(c.before.r, principal.path) != nil { // even if it was a directory
		return &c.before
	}
	return &c.after
}

// mayAsk reports whether the caller may ask about a principal's access.
func (c *comparison) mayAsk(principal comparedPath) bool {
	return principal.path == c.before.caller.principal || c.authorizingSide(principal).may(command.Read, principal.path)
}

// partSelection selects whether differences returns all parts of a group, or one as an example.
type partSelection bool

const (
	everyPart        partSelection = true
	firstOfEachGroup partSelection = false
)

// differences returns the parts in which a principal gains or loses an operation. It also sets hasLoss on
// the groups and parts in which it finds a loss.
func (c *comparison) differences(principal comparedPath, selection partSelection) (found []difference) {
	held := c.heldRolesOf(principal)
	own, isOwn := c.ownPartsOf(principal)
	// Where no rule names the principal, its roles alone decide.
	for _, diff := range c.groupDifferences(held) {
		for _, p := range diff.group.parts {
			if isOwn[p] {
				continue
			}
			c.meter.Charge(1)
			found = append(found, difference{part: p, gained: diff.gained, lost: diff.lost})
			if selection == firstOfEachGroup {
				break
			}
		}
	}
	if len(own) == 0 {
		return found
	}
	before, after := c.subjectsOf(principal.path, held)
	for _, p := range own {
		gained, lost := c.changeAt(p, before, after)
		if gained != 0 || lost != 0 {
			found = append(found, difference{part: p, gained: gained, lost: lost, isOwn: true})
			p.hasLoss = p.hasLoss || lost != 0
		}
	}
	return found
}

// ownPartsOf returns the parts in which a grant or denial names the principal, as a list and as a set.
func (c *comparison) ownPartsOf(principal comparedPath) ([]*part, map[*part]bool) {
	if c.own.under == nil {
		return nil, nil
	}
	oldID := tree.RefTo(c.before.r, principal.path).NodeID
	newID := tree.RefTo(c.after.r, principal.path).NodeID
	return c.own.lookup(oldID, newID)
}

// maxCachedDifferences is the size at which differenceCache is cleared.
const maxCachedDifferences = 4096

// groupDifferences returns the groups in which access differs for a principal that has the given roles,
// and no grants or denials of its own.
func (c *comparison) groupDifferences(held heldRoles) []groupDifference {
	found, ok := c.differenceCache[held]
	if ok {
		return found
	}
	before, after := c.subjectsOf("", held)
	for _, g := range c.groups {
		gained, lost := c.changeAt(g.parts[0], before, after)
		if gained != 0 || lost != 0 {
			found = append(found, groupDifference{group: g, gained: gained, lost: lost})
			g.hasLoss = g.hasLoss || lost != 0
		}
	}
	if len(c.differenceCache) == maxCachedDifferences {
		clear(c.differenceCache)
	}
	c.differenceCache[held] = found
	return found
}

// subjectsOf returns a principal as a subject of each state, or nil where it does not exist.
func (c *comparison) subjectsOf(principal path.Path, held heldRoles) (before, after *subject) {
	subjectIn := func(s *side, closure *policy.Closure) *subject {
		if closure == nil {
			return nil
		}
		return &subject{r: s.r, now: s.caller.now, principal: principal, closure: closure}
	}
	return subjectIn(&c.before, held.before), subjectIn(&c.after, held.after)
}

// changeAt returns the operations that a principal gains and loses in a part.
func (c *comparison) changeAt(p *part, before, after *subject) (gained, lost operationSet) {
	c.meter.Charge(costOfComparing)
	allowedBefore := allowedAt(before, p.before) & c.operations
	allowedAfter := allowedAt(after, p.after) & c.operations
	return allowedAfter &^ allowedBefore, allowedBefore &^ allowedAfter
}

// heldRolesOf returns a principal's roles in both states. It only reads the new state if they may differ.
func (c *comparison) heldRolesOf(principal comparedPath) (held heldRoles) {
	now := c.before.caller.now
	if principal.existsBefore {
		held.before = identity.Held(c.before.r, tree.Find(c.before.r, principal.path), now)
		held.after = held.before
	}
	if !coveredBy(c.scope.roles, principal.path) {
		return held
	}
	held.after = nil
	if principal.existsAfter {
		var names []string
		for _, role := range identity.HeldRoles(c.after.r, principal.path, now) {
			names = append(names, string(role))
		}
		held.after = policy.NewClosure(names)
	}
	return held
}
