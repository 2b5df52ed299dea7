package settle

import (
	"acquired/fsm/acl"
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/posting"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/worklimit"
	"acquired/fsm/ledger"
	pb "acquired/proto/acquired/v1"
)

// dueChangesFormat is the first format in which corrections report how they change what is due.
const dueChangesFormat = 6

// costOfReplay is the work of repeating one change of the log entry in an overlay.
const costOfReplay = 6

// DueChangesSince reports how a correction has changed the debts and owed refunds of bills since mark, an earlier
// position in the transaction. It returns nil if no bill has changed. It does at most a BillingStep of work. A large
// correction that has already used half of its work budget gets an incomplete report instead of a refusal.
func DueChangesSince(tx *command.Tx, mark int) *pb.DueChanges {
	if tx.Format < dueChangesFormat {
		return nil
	}
	keys := billsChangedSince(tx, mark)
	if len(keys) == 0 {
		return nil
	}
	work := kv.MeterOf(tx)
	if work.StepDone() && work.HalfUsed() {
		return &pb.DueChanges{Incomplete: true}
	}
	changes := &pb.DueChanges{}
	changes.Incomplete = !work.Within(worklimit.BillingStep, func() {
		c := &comparison{tx: tx, earlier: stateAtMark(tx, mark)}
		for _, key := range keys {
			changes.Bills = append(changes.Bills, c.compareBill(key)...)
		}
	})
	return changes
}

// stateAtMark returns the state at a mark, and counts the work of restoring it.
func stateAtMark(tx *command.Tx, mark int) *kv.Tx {
	kv.MeterOf(tx).Charge(tx.CountedChanges(mark) * costOfReplay)
	return tx.AsOf(mark)
}

// billsChangedSince returns the changed bills, including those that only have new usage and are not settled yet.
func billsChangedSince(tx *command.Tx, mark int) (keys []schema.BillKey) {
	seen := make(map[schema.BillKey]bool)
	add := func(key schema.BillKey) {
		if !seen[key] {
			seen[key] = true
			keys = append(keys, key)
		}
	}
	for _, row := range bill.Table.ChangedSince(tx.Tx, mark) {
		if row != nil {
			add(row.Key)
		}
	}
	for _, line := range bill.Lines.ChangedSince(tx.Tx, mark) {
		if line != nil {
			add(schema.BillKey{Month: line.Key.Month, ProjectPlanKey: line.Key.ProjectPlanKey})
		}
	}
	return keys
}

// A comparison reads bills before a command, after it, and after their next settlement.
type comparison struct {
	tx      *command.Tx
	earlier kv.Reader
	// trial accumulates the simulated settlements, so that two bills cannot spend the same money. It is never committed.
	trial *command.Tx
}

func (c *comparison) summarize(r kv.Reader, key schema.BillKey) *bill.Summary {
	row, exists := bill.Table.Get(r, key)
	if !exists {
		return &bill.Summary{}
	}
	return readBill(r, c.tx.Format, &row, priceplan.VersionsOf(r, key.Resource, key.Plan), c.tx.Time).Summary()
}

func (c *comparison) compareBill(key schema.BillKey) (changes []*pb.DueChange) {
	before := c.summarize(c.earlier, key)
	after := c.summarize(c.tx, key)
	for _, old := range before.Balances {
		after.BalanceIn(old.Asset) // a reassignment can take the bill out of an asset
	}
	hasGrown := false
	for _, updated := range after.Balances {
		old := before.BalanceIn(updated.Asset)
		due := updated.Due.Cmp(old.Due)
		refundDue := updated.RefundDue.Cmp(old.RefundDue)
		if due == 0 && refundDue == 0 {
			continue
		}
		hasGrown = hasGrown || due > 0 || refundDue > 0
		row, _ := bill.Table.Get(c.tx, key)
		names := acl.NamesFor(c.tx, &c.tx.Caller, c.tx.Time)
		change := &pb.DueChange{
			Project: names.Of(row.ProjectPath), Resource: names.Of(row.ResourcePath),
			Plan: key.Plan, Month: schema.MonthName(key.Month), Asset: updated.Asset,
		}
		change.Due, change.RefundDue = c.formatDifferences(old, &updated)
		changes = append(changes, change)
	}
	if hasGrown {
		c.addNextSettlement(key, after, changes)
	}
	return changes
}

func (c *comparison) formatDifferences(old, updated *bill.Balance) (due, refundDue string) {
	scale := ledger.ScaleOf(c.tx, updated.Asset)
	due = schema.FormatSigned(schema.Sub(updated.Due, old.Due), scale)
	refundDue = schema.FormatSigned(schema.Sub(updated.RefundDue, old.RefundDue), scale)
	return due, refundDue
}

// addNextSettlement tries the settlement of a bill, to name the accounts that will pay or be refunded.
func (c *comparison) addNextSettlement(key schema.BillKey, unsettled *bill.Summary, changes []*pb.DueChange) {
	if c.trial == nil {
		tx := c.tx
		c.trial = &command.Tx{
			Tx: stateAtMark(tx, tx.Changes()), Index: tx.Index + 1, Time: tx.Time, Caller: tx.Caller, Format: tx.Format,
			Entry: new(command.Entry), Commands: tx.Commands, Hooks: tx.Hooks,
		}
	}
	row, _ := bill.Table.Get(c.trial, key)
	run := Run{Cause: &posting.Cause{}}
	run.One(c.trial, &row)
	run.Each(c.trial, negativeBillsBeside(c.trial, key))
	postings := run.Cause.Describe(c.trial)
	settled := c.summarize(c.trial, key)
	for _, change := range changes {
		expected := &pb.ExpectedSettlement{}
		for _, p := range postings {
			if p.Asset == change.Asset && p.FileMonth != "" {
				expected.Postings = append(expected.Postings, p)
			}
		}
		if len(expected.Postings) > 0 {
			expected.Due, expected.RefundDue = c.formatDifferences(unsettled.BalanceIn(change.Asset), settled.BalanceIn(change.Asset))
			change.NextSettlement = expected
		}
	}
}

// negativeBillsBeside returns the scheduled bills of other months that would pass their credit to a bill.
func negativeBillsBeside(tx *command.Tx, key schema.BillKey) (keys []schema.BillKey) {
	for _, row := range bill.OfProject(tx, key.Project) {
		isOtherMonth := row.Key.ProjectPlanKey == key.ProjectPlanKey && row.Key != key
		if isOtherMonth && row.Next != 0 && Open(tx, &row).IsNegative() {
			keys = append(keys, row.Key)
		}
	}
	return keys
}
