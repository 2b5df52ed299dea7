package connector

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

// This file plans which Slurm users to block, unblock and add. A block sets a user's job limits to 0, after their
// original values have been saved. Large changes are held, which means that they wait for "slurm confirm".

// leaver is an association whose user must not start jobs.
type leaver struct {
	*association
	waiting []*job
}

func (l *leaver) tasks() (n int) {
	for _, j := range l.waiting {
		n += int(j.allTasks)
	}
	return n
}

// findLeavers returns the associations to block, and the number of users who can submit to enforced accounts.
func (r *round) findLeavers() (leavers []*leaver, active int) {
	waiting := make(map[associationKey][]*job)
	for i := range r.jobs {
		if r.layout.isArchived(r.jobs[i].key.account) {
			continue // the block keeps the job waiting, and cancelling it could not be undone
		}
		if chain := r.accounts.chain(r.jobs[i].key); r.jobs[i].pending() && len(chain) > 0 {
			waiting[chain[0].key] = append(waiting[chain[0].key], &r.jobs[i])
		}
	}
	users := make(map[string]bool)
	for _, name := range slices.Sorted(maps.Keys(r.accounts)) {
		p, orphan := r.layout.owners[name], r.layout.isOrphan(name)
		enforced := p != nil && p.enforced
		r.saved.setManaged(name, enforced || orphan)
		switch {
		case orphan:
			r.layout.problem("the account %s has no project, so its users are blocked (blocking many users requires confirmation)", name)
		case enforced && p.HiddenMembers > 0:
			r.layout.problem("the connector may not View %d members of %s, so it blocks nobody in the account", p.HiddenMembers, p.Path)
		case len(r.accounts[name].userAssociations()) == 0:
			// Nobody can submit to an account that only groups others, such as a former top account.
		case !enforced && r.layout.belowTop(name) && r.layout.chargedFor(name) == nil:
			r.layout.problem("the account %s has no project, so its jobs are neither charged nor limited", name)
		}
		for _, user := range r.accounts[name].userAssociations() {
			if (enforced || orphan) && !user.planned && !user.cannotSubmit() {
				users[user.key.user] = true
			}
			if r.layout.wishFor(user) == wantBlocked {
				leavers = append(leavers, &leaver{user, waiting[user.key]})
			}
		}
	}
	return leavers, len(users)
}

// holdFor decides whether the new leavers of this round need confirmation: heldBlock for their blocks and jobs,
// heldJobs for their jobs only, or "" for neither. Leavers from earlier rounds do not count, so that a pending
// confirmation does not keep other users from being blocked.
func (r *round) holdFor(leavers []*leaver, active int) string {
	users, tasks := make(map[string]bool), 0
	for _, l := range leavers {
		if r.saved.originals[l.key].hasBlock() || r.isDecided(l.key) {
			continue
		}
		if tasks += l.tasks(); !l.cannotSubmit() {
			users[l.key.user] = true
		}
	}
	// Blocks need confirmation if they exceed --max-blocks, or affect at least 3 users and more than half of the active
	// users, or affect both of only 2 active users.
	switch n := len(users); {
	case n > r.MaxBlocks, n >= 3 && 2*n > active, n == 2 && active == 2:
		return heldBlock
	case tasks > r.MaxCancels:
		return heldJobs
	}
	return ""
}

// planBlocks blocks the users who are no members, and cancels their waiting jobs. It deletes nobody.
func (r *round) planBlocks(c *changes) {
	leavers, active := r.findLeavers()
	hold := r.holdFor(leavers, active)
	for _, l := range leavers {
		isNew := !r.saved.originals[l.key].hasBlock()
		r.keepJobLimits(l.association)
		if r.isDecided(l.key) {
			r.saved.setHeld(l.key, "")
		} else if isNew {
			r.saved.setHeld(l.key, hold)
		}
		o := r.saved.originals[l.key]
		// An older block can have waiting jobs too: the project was archived, or the block was only now confirmed.
		if o.held == "" && r.mayBeDroppedMember(l) {
			r.saved.setHeld(l.key, heldJobs)
			o.untilResume = true
		}
		// Drop a hold that has nothing left to confirm.
		if len(l.waiting) == 0 && (o.held == heldJobs || o.held == heldBlock && l.isBlocked()) {
			r.saved.setHeld(l.key, "")
		}
		if !l.isBlocked() {
			block := newChange(actionBlock, l.key, r.whyBlocked(l.key.account))
			for _, limit := range blockLimits {
				block.set = append(block.set, limit+"=0")
			}
			block.Held = o.held == heldBlock
			c.blocks = append(c.blocks, block)
		}
		if len(l.waiting) > 0 {
			cancel := newChange(actionCancel, l.key, "")
			for _, j := range l.waiting {
				cancel.jobs = append(cancel.jobs, j.id)
			}
			cancel.Detail, cancel.Held = count(l.tasks(), "waiting job")+": "+strings.Join(cancel.jobs, ","), o.held != ""
			if o.untilResume {
				cancel.untilResume = true
				r.layout.problem(`a backup was restored, so the waiting jobs of %s are not cancelled until you run acquired cluster resume: to keep them, add the member again first`, l.key)
			}
			c.cancels = append(c.cancels, cancel)
		}
	}
}

// mayBeDroppedMember reports whether a leaver may have submitted jobs under a membership that a restore dropped.
func (r *round) mayBeDroppedMember(l *leaver) bool {
	before := time.Unix(0, r.firstPage.GetHoldJobsBeforeUnixNanos()).Unix()
	return slices.ContainsFunc(l.waiting, func(j *job) bool { return j.submit < before })
}

func (r *round) whyBlocked(account string) string {
	switch p := r.layout.owners[account]; {
	case p == nil:
		return "the account has no project"
	case p.Archived:
		return p.Path + " is archived"
	case p.Barred != "":
		return p.Path + " must not use this cluster"
	default:
		return "not an active member of " + p.Path
	}
}

// keepJobLimits saves the limits that a block overwrites. If an administrator sets a limit to a positive value during
// the block, that value replaces the saved one. A cleared limit is not saved, because it is an attempt to lift the
// block.
func (r *round) keepJobLimits(user *association) {
	o := r.saved.originals[user.key]
	unchanged := !o.hasBlock() || o.held == heldBlock
	for i, limit := range blockLimits {
		if value := user.jobs[i]; unchanged || value > 0 || !o.has(limit) {
			r.saved.keep(user.key, limit, value)
		}
	}
}

// planUnblocks puts back the limits of users who have returned, or whose account is no longer enforced.
func (r *round) planUnblocks(c *changes) {
	for _, key := range r.saved.keys() {
		if user := r.accounts.find(key); r.saved.originals[key].hasBlock() && r.layout.wishFor(user) == wantAsFound {
			r.planUnblock(c, user)
		}
	}
	for _, p := range r.layout.projects {
		for _, name := range slices.Sorted(maps.Keys(p.members)) {
			for _, user := range r.accounts[p.account].users[name] {
				if user.cannotSubmit() && !r.saved.originals[user.key].hasBlock() {
					r.layout.problem("%s is a member, but is blocked in Slurm, and the connector has no saved settings to restore: clear %s by hand",
						user.key, strings.Join(blockLimits[:], ", "))
				}
			}
		}
	}
}

func (r *round) planUnblock(c *changes, user *association) {
	o := r.saved.originals[user.key]
	unblock := newChange(actionUnblock, user.key, "")
	for i, limit := range blockLimits {
		if user.jobs[i] == 0 && o.has(limit) && o.settings[limit] != "0" && o.held != heldBlock {
			unblock.set = append(unblock.set, limit+"="+o.settings[limit])
		}
	}
	unblock.Detail = strings.Join(unblock.set, " ")
	unblock.done = func() {
		r.saved.setHeld(user.key, "")
		r.saved.forget(user.key, blockLimits[:]...)
	}
	if len(unblock.set) == 0 {
		unblock.done()
		return
	}
	c.unblocks = append(c.unblocks, unblock)
}

// planAdditions adds the planned accounts, parents first, and then the planned users. An association whose billing
// limit the connector manages starts with a limit of 0.
func (r *round) planAdditions(c *changes) {
	firstLimit := func(a *association) []string {
		first := a.limits()
		if r.saved.originals[a.key].has(billingLimit) {
			first[billingLimit] = "0"
		}
		return first.arguments()
	}
	children := r.accounts.children()
	for queue := []string{"root"}; len(queue) > 0; queue = append(queue[1:], children[queue[0]]...) {
		a := r.accounts[queue[0]]
		if a.planned {
			c.accounts = append(c.accounts, newChange(actionAddAccount, a.key, "below "+a.parent, append(firstLimit(&a.association), "parent="+a.parent)...))
		}
		others := sync.OnceValue(func() *peers { return r.layout.peersIn(a.key.account, "") })
		for _, user := range a.userAssociations() {
			if !user.planned {
				continue
			}
			detail := r.layout.owners[user.key.account].members[user.key.user].Principal
			if copied := user.limits(); len(copied) > 0 {
				detail += ", with " + strings.Join(copied.arguments(), " ")
			}
			add := newChange(actionAddMember, user.key, detail, firstLimit(user)...)
			add.note = r.noteOnPrivileges(user, others())
			if add.User = user.userName; add.Partition != "" {
				add.set = append(add.set, "partition="+add.Partition)
			}
			c.members = append(c.members, add)
		}
	}
	// Slurm makes the first account of a new user the default one.
	slices.SortStableFunc(c.members, func(a, b *Change) int { return cmp.Compare(r.fundsOf(b.Account), r.fundsOf(a.Account)) })
}

func (r *round) fundsOf(account string) uint64 {
	if p := r.layout.owners[account]; p != nil {
		return p.root.Allowance.GetFunds()
	}
	return 0
}
