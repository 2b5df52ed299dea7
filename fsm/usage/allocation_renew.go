package usage

import (
	"errors"
	"slices"

	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/money"
	"acquired/fsm/notify"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/schema"
	"acquired/proto/fault"
)

// renewal makes an allocation grant its amount again when it ends. Each period is an allocation of its
// own, to which the renewal moves on. The zero value does not renew.
type renewal struct {
	// months is the length of a period, and elapsed the number of months from first to this period's end.
	months, elapsed int64
	// first is the start of the first period, and until the end of the last.
	first, until int64
	amount       money.Amount
}

func (r *renewal) fields(f kv.Fields) kv.Fields {
	return f.Int(&r.months, &r.elapsed, &r.first, &r.until).Amount(&r.amount)
}

const (
	renewMonthly = "month"
	renewYearly  = "year"
	renewNone    = "none"
)

func monthsOfRenewal(name string) (int64, error) {
	switch name {
	case "":
		return 0, nil
	case renewMonthly:
		return 1, nil
	case renewYearly:
		return 12, nil
	}
	return 0, fault.Invalid.New("renew %s: it must be %q or %q", fault.Quote(name), renewMonthly, renewYearly)
}

// name returns the period if another one follows that which ends at a time.
func (r *renewal) name(end int64) string {
	switch {
	case r.months == 0 || end >= r.until:
		return ""
	case r.months == 1:
		return renewMonthly
	}
	return renewYearly
}

func (a *allocation) renews() bool { return !a.cancelled && a.renewal.name(a.end) != "" }

// periodEnd returns the same day and time as first, elapsed months later, or the last day of a shorter month.
func (r *renewal) periodEnd() int64 {
	month, next := calendar.Month(r.first)
	offset := r.first - month
	for range r.elapsed {
		month, next = calendar.Month(next)
	}
	return min(r.until, month+offset, next-calendar.Day+offset%calendar.Day)
}

// startRenewals shortens a new allocation to its first period.
func (a *allocation) startRenewals(name string, now int64) error {
	months, _ := monthsOfRenewal(name)
	if months == 0 {
		return nil
	}
	a.renewal = renewal{months: months, elapsed: months, first: a.start, until: a.end}
	a.end = a.renewal.periodEnd()
	if a.end <= now {
		return fault.Invalid.New("the first %s of the allocation ended at %s: choose a later start", name, calendar.Format(a.end))
	}
	return nil
}

// renew grants the next period of an allocation that has ended. The caller stores the allocation.
func (a *allocation) renew(tx *command.Tx) {
	tx.RecordChanges()
	tx.Note(schema.NoteAbout("renew allocation "+a.name()+" of "+string(a.project.Path), string(a.project.Path)))
	next := &allocation{
		project: a.project, resources: a.resources, description: a.description, carryOver: a.carryOver, audited: true,
		created: a.end, start: a.end, renewal: a.renewal, missing: a.renewal.amount,
		older: usageSample{at: a.end}, newer: usageSample{at: a.end},
	}
	next.renewal.elapsed += next.renewal.months
	next.end = next.renewal.periodEnd()
	a.renewal = renewal{}
	a.store(tx)
	err := tx.Step(func() error {
		if !isOpen(tx, a.source) {
			return fault.Conflict.New("its source is closed")
		}
		if err := next.checkRoom(tx); err != nil {
			return err
		}
		return next.openAccount(tx, string(a.source.Path))
	})
	if f, ok := errors.AsType[*fault.Fault](err); ok {
		tx.Note(&command.Note{What: "the renewal failed: " + f.Message})
		a.tellOfRenewal(tx, "could not be renewed", f.Message)
		return
	}
	if next.fetchMissing(tx); !next.missing.IsZero() {
		next.tellOfRenewal(tx, "could not be renewed in full", "its source lacks "+next.format(next.missing)+", which is fetched as soon as it is there")
	}
	next.update(tx)
}

// fetchMissing moves what a renewal still lacks from the source, as far as that has it.
func (a *allocation) fetchMissing(tx *command.Tx) {
	moved := a.transfer(tx, "Grant to", a.source, a.account, a.missing)
	if !moved.IsZero() {
		tx.RecordChanges()
		tx.Note(schema.NoteAbout("the cluster funds the renewed allocation "+a.name()+" with "+a.format(moved), string(a.project.Path)))
	}
	a.granted, a.missing = schema.AddAmounts(a.granted, moved), schema.SubOrZero(a.missing, moved)
}

func (a *allocation) tellOfRenewal(tx *command.Tx, what, reason string) {
	tellManager(tx, a.project.Path, notify.AllocationLow, "Allocation "+a.name()+" of "+string(a.project.Path)+" "+what,
		"Ask the administrator of its source.", notify.Detail{Key: "allocation", Value: a.name()}, notify.Detail{Key: "reason", Value: reason})
}

// renewAllocations grants the next periods of a project's allocations that have ended. Their remainders stay.
func renewAllocations(tx *command.Tx, of tree.Ref) {
	for _, a := range slices.Collect(allocationsOfProject(tx, of.Born)) {
		if tx.Time >= a.end && a.renews() && of.Find(tx) != nil {
			a.renew(tx)
		}
	}
}
