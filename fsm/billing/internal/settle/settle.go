package settle

import (
	"cmp"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/item"
	"acquired/fsm/billing/internal/posting"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// To settle a bill is to collect its debts from the project's funds, and to refund overpayments. A bill is "scheduled"
// when its Next field holds the time of its next settlement.

// Run settles bills for one command.
type Run struct {
	// Cause collects the postings. It may be nil.
	Cause *posting.Cause
	// Refusal is the fault of the first refund that could not move. A correction returns it, and so changes
	// nothing. Otherwise the refund stays owed.
	Refusal error

	// open are the bills that still have a debt or owe a refund, and changed says that any payment has changed.
	open    []schema.BillKey
	changed bool
	// hadNegative says that a bill may have passed its credit to others, which can reopen them.
	hadNegative bool
}

// All is [Run.All] for a command that is not a correction.
func All(tx *command.Tx, projectNode *tree.Node) (settled, due uint64, err error) {
	return new(Run).All(tx, tree.Ref{Path: projectNode.Path, NodeID: projectNode.NodeID})
}

// Each is [Run.Each] for a command that is not a correction.
func Each(tx *command.Tx, keys []schema.BillKey) (unpaid []schema.BillKey) {
	return new(Run).Each(tx, keys)
}

// One is [Run.One] for a command that is not a correction.
func One(tx *command.Tx, b *bill.Bill) (unpaid bool) { return new(Run).One(tx, b) }

// All settles the bills of a project until nothing changes. It returns the number of bills, and how many are still unpaid.
func (run *Run) All(tx *command.Tx, projectRef tree.Ref) (settled, due uint64, err error) {
	if tx.Format < item.Format {
		return settleAllFormat4(tx, projectRef)
	}
	keys, err := findUnsettled(tx, projectRef, wasOverlooked)
	if err != nil {
		return 0, 0, err
	}
	// A refund can free money for another bill, and a payment can give the revenue account the money for a
	// refund. Each further pass needs a refund that had waited for the one before.
	const maxPasses = 5
	settled = uint64(len(keys))
	for range maxPasses {
		run.open, run.changed = nil, false
		due = uint64(len(run.Each(tx, keys)))
		if !run.changed {
			break
		}
		keys = run.open
		if run.hadNegative {
			keys, err = findUnsettled(tx, projectRef, wasOverlooked)
			if err != nil {
				return 0, 0, err
			}
		}
	}
	return settled, due, nil
}

// findUnsettled returns a project's bills that are scheduled, or for which wasOverlooked is true. If a gauge has kept
// running into a later month, it also creates and returns the bill of that month.
func findUnsettled(tx *command.Tx, projectRef tree.Ref, wasOverlooked func(*command.Tx, *bill.Bill) bool) (keys []schema.BillKey, err error) {
	for b := range bill.Table.From(tx, schema.FirstBillKey(projectRef.NodeID, 0)) {
		if b.Key.Project != projectRef.NodeID {
			break
		}
		if b.Next != 0 || wasOverlooked(tx, &b) {
			keys = append(keys, b.Key)
		}
	}
	for i := 0; i < len(keys) && len(keys) <= bill.MaxSettled; i++ {
		b, _ := bill.Table.Get(tx, keys[i])
		if !schema.IsSameNode(tx, b.ResourcePath, b.Key.Resource) {
			continue
		}
		if next, opened := b.OpenNext(tx, priceplan.VersionsOf(tx, b.Key.Resource, b.Key.Plan)); opened {
			keys = append(keys, next)
		}
	}
	if len(keys) > bill.MaxSettled {
		return nil, fault.Exhausted.New("%s has too many bills to settle in one call: it has %d, and the limit is %d; the cluster settles them automatically every hour",
			projectRef.Path, len(keys), bill.MaxSettled)
	}
	return keys, nil
}

// Each settles bills, and returns those that are not paid in full.
func (run *Run) Each(tx *command.Tx, keys []schema.BillKey) (unpaid []schema.BillKey) {
	for _, key := range keys {
		b, _ := bill.Table.Get(tx, key)
		if run.One(tx, &b) {
			unpaid = append(unpaid, key)
		}
	}
	return unpaid
}

// Many is Each for the bills of many projects, which may be too much work for one command. Once it has done step units
// of work, it schedules the remaining bills for the next log entries, and returns false.
func (run *Run) Many(tx *command.Tx, keys []schema.BillKey, step int64) (all bool) {
	all = true
	work := kv.MeterOf(tx)
	workLimit := work.Used() + step
	for _, key := range keys {
		b, _ := bill.Table.Get(tx, key)
		if tx.Format < item.Format || work.Used() < workLimit {
			run.One(tx, &b)
		} else {
			b.Schedule(tx, tx.Time)
			all = false
		}
	}
	return all
}

// wasOverlooked reports whether a bill from before format 4 needs a settlement that is not scheduled.
func wasOverlooked(tx *command.Tx, b *bill.Bill) bool {
	lastOpen := schema.ClosesAt(tx, b.Key.Month)
	if tx.Time > lastOpen && !b.HasOldCredit(tx) {
		return false
	}
	if !item.HasHeader(tx, b.Key) {
		return wasOverlookedFormat4(tx, b)
	}
	header := item.HeaderOf(tx, b.Key)
	// A converted bill keeps format 4's rule: it stays free from the exact moment at which its month closes.
	if header.IsDividing || header.DividedUntil.End != 0 {
		lastOpen--
	}
	mayBecomeCharged := tx.Time <= lastOpen && header.IsFree()
	return mayBecomeCharged || b.HasOldCredit(tx) && Open(tx, b).IsNegative()
}

// One pays the amount due as far as the funds allow, and refunds overpayments. It reports whether
// something is still due.
func (run *Run) One(tx *command.Tx, b *bill.Bill) (unpaid bool) {
	if tx.Format < item.Format {
		return settleOneFormat4(tx, b)
	}
	if !schema.IsSameNode(tx, b.ResourcePath, b.Key.Resource) {
		// The resource was removed, so nobody can report that its usage has stopped. Stop settling the bill.
		b.Schedule(tx, 0)
		deleteSaleDebt(tx, b.Key)
		return false
	}
	if b.Next == 0 && tx.Time <= schema.ClosesAt(tx, b.Key.Month) {
		b.Schedule(tx, tx.Time) // only a scheduled bill begins to be charged: see chargeOnceFunded
	}
	items := Open(tx, b)
	run.hadNegative = run.hadNegative || items.IsNegative()
	run.Refusal = cmp.Or(run.Refusal, Items(tx, items, run.Cause))
	run.changed = run.changed || items.HasChanged
	unpaid = len(items.Debts()) > 0
	if unpaid || len(items.Refunds) > 0 {
		run.open = append(run.open, b.Key)
	}
	return unpaid
}
