package funds

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/project"
)

// This file handles the allocations (grants of money for a period) of archived projects.

// IsArchived reports whether the allocation's project is archived. Such an allocation still pays for usage and still
// ends, but gets no more money from its source, and sends no reminders.
func (a *Allocation) IsArchived(r kv.Reader) bool {
	return project.IsArchived(r, a.Project.Path) && a.Project.Find(r) != nil
}

// PrepareToResume reports whether a project's allocations missed a reminder, a transfer or a renewal while the project
// was archived. It advances automatic renewals past the periods that have ended in the meantime.
func PrepareToResume(tx *command.Tx, projectNodeID uint64) (missed bool) {
	for _, a := range slices.Collect(AllocationsOfProject(tx, projectNodeID)) {
		switch {
		case tx.Time < a.End:
			awaitsReminder := a.WarnedEnd != a.End && a.Due == a.End
			missed = missed || awaitsReminder || !a.Missing.IsZero()
		case a.renews():
			a.Renewal.skipTo(tx.Time)
			a.Store(tx)
			missed = true
		}
	}
	return missed
}

// skipTo advances the renewal so that the next period to be granted is the one that ends after now. If the last period
// has ended, it stops the renewals.
func (r *Renewal) skipTo(now int64) {
	if r.Until <= now {
		*r = Renewal{}
		return
	}
	for next := *r; next.PeriodEnd() <= now; next.Elapsed += next.Months {
		r.Elapsed = next.Elapsed
	}
}
