package acl

import (
	"errors"
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
)

// This file prevents lockouts. An orphan is a node on which no principal has both View and Admin. A
// command is refused if it turns a node into an orphan, unless an operator forces it.

// MaxReviewed is the maximum number of existing nodes that one search for lockouts examines. A command
// that needs more is refused.
const MaxReviewed = 100_000

// errOrphansFound rolls a command's changes back, so that the state before them can be examined.
var errOrphansFound = errors.New("acl: the state before is looked at")

// keepAdministrators calls apply, and refuses its changes if they leave a node without an administrator
// that had one before. It ignores the nodes that apply creates or removes, and the future starts and
// expiries of rules and roles. With force, nothing is checked.
//
// Usually the new state has no orphans, and one call suffices. Otherwise the changes are rolled back to
// see whether those nodes were orphans already, and if so are applied again. So apply must make the same
// changes each time that it is called.
func keepAdministrators(tx *command.Tx, force bool, apply func(*lockoutGuard) error) error {
	if force {
		return apply(nil)
	}
	guard := newLockoutGuard()
	orphans, err := guard.tryChanges(tx, apply)
	if slices.ContainsFunc(orphans, guard.isCrowded) {
		// The shortcut for crowded directories may have missed orphans, so search again without it.
		guard = newLockoutGuard()
		guard.needsEveryGrant = true
		orphans, err = guard.tryChanges(tx, apply)
	}
	if err != errOrphansFound {
		return err
	}
	if err := checkAlreadyOrphans(tx, orphans); err != nil {
		return err
	}
	return apply(nil)
}

// lockoutGuard records the changes of a command that could remove an administrator's access, so that
// findOrphans only has to search the affected subtrees. Changes reported to a nil guard are ignored.
//
// A node's old path is the one that it had before the command, and its new path is the current one.
type lockoutGuard struct {
	// oldPaths maps the new path of each moved node to its old path. A created node maps to "".
	oldPaths map[path.Path]path.Path
	// newPaths maps the old path of each moved node to its new path. A removed node maps to "".
	newPaths map[path.Path]path.Path
	// changedPaths lists the old paths of the nodes whose rules for Admin or View have changed, or may
	// now have a different effect. isChanged is the same as a set.
	changedPaths []path.Path
	isChanged    map[path.Path]bool
	// affectedRoles lists all roles of the principals that lost a role or were removed. isAffectedRole is
	// the same as a set.
	affectedRoles  []path.Path
	isAffectedRole map[path.Path]bool
	// removedPrincipal is set if the command removed a principal that existed before it.
	removedPrincipal bool
	// reviewed counts the nodes examined so far, for the MaxReviewed limit.
	reviewed int
	// crowded lists the top-level directories that are searched as a whole, because a subject has over
	// manyGrants there. This shortcut can rule out orphans, but cannot find all of them.
	crowded []path.Path
	// needsEveryGrant disables that shortcut.
	needsEveryGrant bool
}

func newLockoutGuard() *lockoutGuard {
	return &lockoutGuard{
		oldPaths: make(map[path.Path]path.Path), newPaths: make(map[path.Path]path.Path),
		isChanged: make(map[path.Path]bool), isAffectedRole: make(map[path.Path]bool),
	}
}

// tryChanges calls apply and searches the result for orphans. If there are any, it rolls the changes
// back, and returns the orphans' old paths with errOrphansFound.
func (g *lockoutGuard) tryChanges(tx *command.Tx, apply func(*lockoutGuard) error) (orphans []path.Path, err error) {
	savedEntry := *tx.Entry
	err = tx.Step(func() (err error) {
		if err := apply(g); err != nil {
			return err
		}
		orphans, err = g.findOrphans(tx)
		if err == nil && len(orphans) > 0 {
			return errOrphansFound
		}
		return err
	})
	if err == errOrphansFound {
		*tx.Entry = savedEntry // Step rolls back the tables, but not the log entry's counters
	}
	return orphans, err
}

// oldPath returns the path that the node at p had before the command, or "" if the command created it.
func (g *lockoutGuard) oldPath(p path.Path) path.Path {
	if oldPath, ok := g.oldPaths[p]; ok {
		return oldPath
	}
	return p
}

// newPath returns the current path of the node that was at oldPath, or "" if the command removed it.
func (g *lockoutGuard) newPath(oldPath path.Path) path.Path {
	if p, ok := g.newPaths[oldPath]; ok {
		return p
	}
	return oldPath
}

// noteCreation records that a node was created.
func (g *lockoutGuard) noteCreation(p path.Path) {
	if g != nil {
		g.oldPaths[p] = ""
	}
}

// noteMove records that a node is renamed or moved.
func (g *lockoutGuard) noteMove(from, to path.Path) {
	if g == nil {
		return
	}
	oldPath := g.oldPath(from)
	delete(g.oldPaths, from)
	g.oldPaths[to] = oldPath
	if oldPath != "" {
		g.newPaths[oldPath] = to
	}
}

// noteRemoval records that a node is about to be removed.
func (g *lockoutGuard) noteRemoval(tx *command.Tx, n *tree.Node) {
	if g == nil {
		return
	}
	oldPath := g.oldPath(n.Path)
	if oldPath != "" && identity.IsPrincipal(n) {
		g.noteRoleLoss(tx, n.Path)
		g.removedPrincipal = true
	}
	delete(g.oldPaths, n.Path)
	if oldPath != "" {
		g.newPaths[oldPath] = ""
	}
}

// noteRuleChange records that a node's rules for an operation are changing. Only Admin and View matter.
func (g *lockoutGuard) noteRuleChange(p path.Path, o command.Operation) {
	if g == nil || (o != command.Admin && o != command.View) {
		return
	}
	oldPath := g.oldPath(p)
	if oldPath != "" && !g.isChanged[oldPath] {
		g.isChanged[oldPath] = true
		g.changedPaths = append(g.changedPaths, oldPath)
	}
}

// notePermissionLoss records that grants on a node are about to be revoked, or denials added.
func (g *lockoutGuard) notePermissionLoss(p path.Path, operations []command.Operation) {
	for _, o := range operations {
		g.noteRuleChange(p, o)
	}
}

// noteClauseReplacement records that a clause is about to be replaced, unless that can only add access.
func (g *lockoutGuard) noteClauseReplacement(now int64, p path.Path, before, after *tree.Clause) {
	if g != nil && !widens(now, before, after) {
		g.noteRuleChange(p, before.Operation)
		g.noteRuleChange(p, after.Operation)
	}
}

// widens reports whether the new clause is certain to allow everything that the old one allows right now.
func widens(now int64, before, after *tree.Clause) bool {
	if before.Operation != after.Operation || before.Local != after.Local || !before.InForce(now) || !after.InForce(now) {
		return false
	}
	if before.Default && !after.Default {
		return false
	}
	// A principal that satisfied the old clause holds a role of every old set. So it also holds a role
	// of any new set that contains an old one.
	for _, newSet := range after.Sets {
		isSubset := func(oldSet []path.Path) bool { return containsAllRoles(newSet, oldSet) }
		if !slices.ContainsFunc(before.Sets, isSubset) {
			return false
		}
	}
	return true
}

// containsAllRoles reports whether a set, which parseClause has sorted, contains all the roles.
func containsAllRoles(sortedSet, roles []path.Path) bool {
	for _, role := range roles {
		if _, found := slices.BinarySearch(sortedSet, role); !found {
			return false
		}
	}
	return true
}

// noteRoleLoss records that the principals at and below p are about to lose a role. It records their
// other roles and their grants too, because those may only give access together with the lost role.
func (g *lockoutGuard) noteRoleLoss(tx *command.Tx, p path.Path) {
	if g == nil || !canHoldRoles(p) || g.oldPath(p) == "" {
		return
	}
	g.addAffectedRoles(identity.HeldRoles(tx, p, tx.Time))
	g.noteGrantsOf(tx, p)
	for n := range tree.Descendants(tx, p, "") {
		if !g.countReviewed() {
			return
		}
		g.noteGrantsOf(tx, n.Path)
		for _, role := range identity.Applied(tx, n.Path) {
			g.addAffectedRoles([]path.Path{role.Role})
		}
	}
}

// countReviewed counts one examined node, and reports whether the total is still within MaxReviewed.
// If it is not, findOrphans refuses the command.
func (g *lockoutGuard) countReviewed() bool {
	g.reviewed++
	return g.reviewed <= MaxReviewed
}

func (g *lockoutGuard) addAffectedRoles(roles []path.Path) {
	for _, role := range roles {
		if !g.isAffectedRole[role] {
			g.isAffectedRole[role] = true
			g.affectedRoles = append(g.affectedRoles, role)
		}
	}
}
