package connector

import (
	"context"
	"maps"
	"slices"
	"strings"
)

// A Slurm coordinator can cancel an account's jobs, and lift their own block, so the connector removes that role from a
// user whom it blocks. Users who still manage the project keep the role, because Slurm shares coordinators among
// clusters.

// wasCoordinator is saved with an association of a user who has lost the role.
const wasCoordinator = "Coordinator"

// readCoordinators returns the coordinators of each account that the filter selects, including inherited coordinators.
func readCoordinators(ctx context.Context, filter ...string) (map[string][]string, error) {
	args := append([]string{"-nP", "show", "accounts", "WithCoord", "format=Account,Coordinators"}, filter...)
	rows, err := readTable(ctx, 2, "sacctmgr", args...)
	coordinators := make(map[string][]string)
	for _, row := range rows {
		if row[1] != "" {
			coordinators[row[0]] = strings.Split(row[1], ",")
		}
	}
	return coordinators, err
}

// isManagedBy reports whether a user is the manager or a deputy.
func (p *project) isManagedBy(user string) bool {
	return p != nil && slices.ContainsFunc(p.Managers, func(name string) bool { return strings.EqualFold(name, user) })
}

// mustNotCoordinate reports whether a user is blocked for having left the project, and does not manage it.
func (r *round) mustNotCoordinate(user *association) bool {
	o := r.saved.originals[user.key]
	isBlocked := o.hasBlock() && o.held != heldBlock && r.layout.wishFor(user) == wantBlocked
	p := r.layout.owners[user.key.account]
	hasLeft := p != nil && p.Barred == "" && !p.isManagedBy(user.key.user) // a closed project also blocks its members
	return isBlocked && hasLeft
}

// uncheckedLeavers returns one association of each blocked user who may be a coordinator. Slurm is slow to list
// coordinators, so r.noCoordinators remembers the users who are known not to have the role.
func (r *round) uncheckedLeavers() (unchecked []*association) {
	checked := make(map[associationKey]bool)
	for _, key := range r.saved.keys() {
		user := r.accounts.find(key)
		switch {
		case user == nil || !r.mustNotCoordinate(user) || user != r.accounts[key.account].users[key.user][0]:
		case r.noCoordinators[key]:
			checked[key] = true
		default:
			unchecked = append(unchecked, user)
		}
	}
	r.noCoordinators = checked
	return unchecked
}

func (r *round) planCoordinators(ctx context.Context, c *changes) error {
	for users := range slices.Chunk(r.uncheckedLeavers(), namesInAChange) {
		names := make(map[string]bool)
		for _, user := range users {
			names[user.key.account] = true
			names[r.accounts[user.key.account].parent] = true
		}
		listed, err := readCoordinators(ctx, "name="+strings.Join(slices.Sorted(maps.Keys(names)), ","))
		if err != nil {
			return err
		}
		for _, user := range users {
			r.planCoordinator(c, user, listed)
		}
	}
	return nil
}

func (r *round) planCoordinator(c *changes, user *association, listed map[string][]string) {
	account := user.key.account
	own := ownCoordinators(listed[account], listed[r.accounts[account].parent], nil)
	switch {
	case slices.Contains(own, user.userName):
		r.saved.keep(user.key, wasCoordinator, 1)
		c.coordinators = append(c.coordinators, newCoordinatorChange(actionRemoveCoordinator, user, r.whyBlocked(account)))
	case !slices.Contains(listed[account], user.userName): // an inherited role can hide the account's own
		r.noCoordinators[user.key] = true
	}
}

// planCoordinatorsBack restores the role if the user manages the project again, or the account is no longer enforced.
func (r *round) planCoordinatorsBack(c *changes) {
	for _, key := range r.saved.keys() {
		if !r.saved.originals[key].has(wasCoordinator) {
			continue
		}
		p := r.layout.owners[key.account]
		isEnforced := r.layout.isOrphan(key.account) || p != nil && p.enforced
		if !isEnforced || p.isManagedBy(key.user) {
			back := newCoordinatorChange(actionAddCoordinator, r.accounts.find(key), "as it was")
			back.done = func() { r.saved.forget(key, wasCoordinator) }
			c.coordinators = append(c.coordinators, back)
		}
	}
}

func newCoordinatorChange(action string, user *association, detail string) *Change {
	return newChange(action, associationKey{account: user.key.account, user: user.userName}, detail)
}

func coordinatorCalls(changes []*Change) (calls []*toolCall) {
	for _, c := range changes {
		verb := "add"
		if c.Action == actionRemoveCoordinator {
			verb = "delete"
		}
		calls = append(calls, sacctmgrCall([]*Change{c}, verb, "coordinator", "account="+c.Account, "names="+c.User))
	}
	return calls
}
