package acl

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/fsm/tree/grants"
	"acquired/fsm/tree/policy"
	"acquired/proto/fault"
)

// This file finds the orphans that a command would leave behind. An orphan is a node without an
// administrator: no principal has both View and Admin on it. keepAdministrators, in lockout.go, calls
// findOrphans on the state after the command, and then checkAlreadyOrphans on the state before it.
//
// Checking every node would be too slow, so the search is limited to the subtrees that the command affects,
// and to the nodes there with rules of their own. For example, if /data/lab holds a million files without
// rules, they all have the same administrators, and one check covers them all.

// orphanSearch searches one state of the tree for orphans.
type orphanSearch struct {
	tx    *command.Tx
	guard *lockoutGuard
	// orphans lists the orphans found so far, by the paths that they had before the command.
	orphans []path.Path
	// clauseResults caches the results of anyoneMeetsClauses, keyed by the contents of the policies for View
	// and Admin. A hit reduces the work charged to the command, which must be equal on all servers. Pointers
	// would not do as keys, because servers can differ in which policies share a pointer.
	clauseResults map[[2]string]bool
	// reviewedGrants is the set of paths that reviewGrantsBelow has visited.
	reviewedGrants map[path.Path]bool
}

// checkAlreadyOrphans runs on the state before a command. It refuses the command if any of the given nodes
// has an administrator there, because the command would then cause a lockout. The fault only names a path
// that the caller may View.
func checkAlreadyOrphans(tx *command.Tx, orphans []path.Path) error {
	s := orphanSearch{tx: tx, clauseResults: make(map[[2]string]bool)}
	caller := subjectOf(tx, tx.Time, &tx.Caller)
	slices.Sort(orphans)
	hasHiddenLockout := false
	for _, p := range orphans {
		if !s.hasAdministrator(p, onNode) {
			continue
		}
		if caller.mayView(p) {
			return fault.Conflict.New("this change would leave %s without an administrator: only an operator may force it", p).With("path", string(p))
		}
		hasHiddenLockout = true
	}
	if hasHiddenLockout {
		return fault.Conflict.New("this change would leave part of the tree without an administrator: only an operator may force it")
	}
	return nil
}

// findOrphans runs on the state after a command, and returns the old paths of the orphans in the affected
// subtrees. Some might have been orphans before. Of a directory's children without rules of their own, it
// returns only one, because they all have the same administrators.
func (g *lockoutGuard) findOrphans(tx *command.Tx) ([]path.Path, error) {
	s := orphanSearch{tx: tx, guard: g, clauseResults: make(map[[2]string]bool), reviewedGrants: make(map[path.Path]bool)}
	roots := s.subtreesAtRisk()
	for _, root := range roots {
		s.review(root)
		for p := range tree.ClausesBelow(tx, root) {
			s.review(p)
			if g.reviewed > MaxReviewed {
				break
			}
		}
		for p := range grants.Denials.PathsBelow(tx, root) {
			s.review(p)
		}
	}
	if tx.Format >= grants.Format {
		s.reviewChanged(roots)
	}
	if g.reviewed > MaxReviewed {
		return nil, fault.Exhausted.New("cannot check that every path keeps an administrator, because the change affects more than %d paths: change a smaller subtree, or ask an operator to force it", MaxReviewed)
	}
	return s.orphans, nil
}

// reviewChanged reviews the nodes whose rules changed and that now have no clauses. findOrphans scans for
// clauses and denials, so it would miss a node whose last rule was removed. The subtree roots are skipped,
// because they have been reviewed already.
func (s *orphanSearch) reviewChanged(roots []path.Path) {
	for _, oldPath := range s.guard.changedPaths {
		p := s.guard.newPath(oldPath)
		_, isRoot := slices.BinarySearch(roots, p)
		if p != "" && !isRoot && len(tree.Clauses(s.tx, p)) == 0 {
			s.review(p)
		}
	}
}

// subtreesAtRisk returns the sorted roots of the subtrees in which the command might have caused orphans:
// where it changed rules, and where access depends on an affected role (see lockoutGuard.affectedRoles).
func (s *orphanSearch) subtreesAtRisk() (roots []path.Path) {
	if s.guard.removedPrincipal {
		// If no principal without denials is left, even a node that is open to everyone can be an orphan.
		anyPrincipal := principalSearch{r: s.tx, now: s.tx.Time, excludeDenied: true}
		if !anyPrincipal.anyMatch() {
			return []path.Path{path.Root}
		}
	}
	for _, oldPath := range s.guard.changedPaths {
		if p := s.guard.newPath(oldPath); p != "" {
			roots = append(roots, p)
		}
	}
	onlyRulesChanged := len(s.guard.affectedRoles) == 0 && !s.guard.removedPrincipal
	if (s.tx.Format >= grants.Format && onlyRulesChanged) || s.anyoneHoldsAffectedRoles() {
		return subtreeRoots(roots)
	}
	// Find the nodes that depended on a principal that was removed or lost a role. Unless it had a grant,
	// that principal held a role from every role set that applies to such a node, including the deepest set.
	// All its roles count as affected, so it is enough to examine the clauses that name those roles.
	for _, role := range s.guard.affectedRoles {
		for p := range tree.ClausesNaming(s.tx, role) {
			if !s.guard.countReviewed() {
				return nil
			}
			existedBefore := s.guard.oldPath(p) != ""
			if existedBefore && (!s.anyoneMeetsClauses(p, onNode) || !s.anyoneMeetsClauses(p, onChildren)) {
				roots = append(roots, p)
			}
			// Even if p still has administrators, a denial could lock them out of a descendant.
			roots = slices.AppendSeq(roots, grants.Denials.PathsBelow(s.tx, p))
		}
	}
	roots = append(roots, s.grantedToAffectedGroups()...)
	return subtreeRoots(roots)
}

// anyoneHoldsAffectedRoles reports whether one principal without denials holds all the affected roles. If so,
// it can administer every node that those roles give access to. This is only a shortcut: it returns false if
// there are too many roles or holders to check quickly.
func (s *orphanSearch) anyoneHoldsAffectedRoles() bool {
	const maxRoles, maxHolders = 64, 64
	if len(s.guard.affectedRoles) > maxRoles {
		return false
	}
	search := principalSearch{r: s.tx, now: s.tx.Time, excludeDenied: true}
	var sets [][]string
	for _, role := range s.guard.affectedRoles {
		search.sets = append(search.sets, []path.Path{role})
		sets = append(sets, []string{string(role)})
	}
	search.policies = []*policy.Policy{policy.And(nil, sets...)}
	met, _ := search.searchHolders(maxHolders)
	return met
}

// review adds the node at p to the results if it is an orphan. If its children without rules of their
// own are orphans, it adds one of them. Nodes that the command created are ignored.
func (s *orphanSearch) review(p path.Path) {
	oldPath := s.guard.oldPath(p)
	if oldPath == "" || !s.guard.countReviewed() {
		return
	}
	if !s.hasAdministrator(p, onNode) {
		s.orphans = append(s.orphans, oldPath)
	}
	if tree.Find(s.tx, p).Kind == tree.Leaf || s.hasAdministrator(p, onChildren) {
		return
	}
	// The children inherit no administrator, so descendants with grants need a review too. They need none
	// otherwise, because grants only add access.
	s.reviewGrantsBelow(p)
	for n := range tree.Children(s.tx, p, "") {
		oldPath := s.guard.oldPath(n.Path)
		if oldPath == "" {
			continue
		}
		if !s.guard.countReviewed() {
			return
		}
		// Children that have or had rules of their own are reviewed separately.
		if !s.guard.isChanged[oldPath] && len(tree.Clauses(s.tx, n.Path)) == 0 && !grants.IsMarked(s.tx, n.Path) {
			s.orphans = append(s.orphans, oldPath)
			return
		}
	}
}

// onNode and onChildren are the values of the forChildren argument, which selects whose rules are evaluated.
const (
	onNode     = false // the node itself
	onChildren = true  // its children that have no rules of their own
)

// hasAdministrator reports whether any principal has View and Admin on a node, or on its children.
func (s *orphanSearch) hasAdministrator(p path.Path, forChildren bool) bool {
	if grants.ApplyTo(s.tx, p) {
		search := newPrincipalSearch(s.tx, s.tx.Time, p, forChildren, command.View, command.Admin)
		return search.anyMatch()
	}
	rights := s.rights(p, forChildren)
	hasClauses := rights.Self[command.View] != nil && rights.Self[command.Admin] != nil
	return hasClauses && s.anyoneMeetsClauses(p, forChildren)
}

// anyoneMeetsClauses reports whether any principal satisfies the clauses for View and Admin. An operation
// without clauses counts as satisfied. Where grants or denials apply, it returns hasAdministrator instead,
// which can be false although the clauses are satisfied. That only makes the search cover more nodes.
func (s *orphanSearch) anyoneMeetsClauses(p path.Path, forChildren bool) bool {
	if grants.ApplyTo(s.tx, p) {
		return s.hasAdministrator(p, forChildren)
	}
	rights := s.rights(p, forChildren)
	key := [2]string{rights.Self[command.View].Key(), rights.Self[command.Admin].Key()}
	met, ok := s.clauseResults[key]
	if !ok {
		search := newPrincipalSearch(s.tx, s.tx.Time, p, forChildren, command.View, command.Admin)
		search.policies = slices.DeleteFunc(search.policies, func(p *policy.Policy) bool { return p == nil })
		met = search.anyMatch()
		s.clauseResults[key] = met
	}
	return met
}

// rights returns the policies of a node, or those that its children inherit.
func (s *orphanSearch) rights(p path.Path, forChildren bool) *policy.Rights {
	rights := rightsOf(s.tx, tree.Find(s.tx, p), s.tx.Time)
	if forChildren {
		return rights.Below
	}
	return rights
}
