package bill

import (
	"slices"

	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/tree"
)

// This file has the rest of how format 3 settles and prices bills, so that old logs replay to
// the same state. Do not change what it does.

// HasOldCredit reports whether the bill is negative. Before format 3, such a bill counted as settled.
func (b *Bill) HasOldCredit(tx *command.Tx) bool {
	return b.HasPayer() && b.Paid().IsZero() && b.Payable(tx, priceplan.VersionsOf(tx, b.Key.Resource, b.Key.Plan), tx.Time).Sign() < 0
}

// Paid is what the payer paid, less what it got back.
func (b *Bill) Paid() (sum money.Amount) {
	for _, a := range b.Moved {
		sum, _ = sum.Add(a)
	}
	for _, p := range b.Payments {
		sum, _ = sum.Add(p.amount)
	}
	return sum
}

// collect moves an amount from the payer to who earned it, as far as it goes.
func (b *Bill) collect(tx *command.Tx, versions priceplan.Versions, amount money.Amount) (moved money.Amount) {
	to, ok := versions.PaidTo(b.Payer.Asset)
	if !ok || !funds.IsOpen(tx, to) {
		return moved
	}
	if most := funds.Left(tx, b.Of, &b.Payer, b.Key.Month); most.Cmp(amount) < 0 {
		amount = most
	}
	b.Moved = slices.Clone(b.Moved)
	for i, from := range b.Payer.Accounts {
		rest, _ := amount.Sub(moved)
		if rest.IsZero() {
			break
		}
		part := b.pay(tx, from, to, rest)
		moved, _ = moved.Add(part)
		b.Moved[i], _ = b.Moved[i].Add(part)
	}
	funds.Spend(tx, b.Of, b.Key.Month, moved)
	return moved
}

// pay moves as much of an amount as there is. Nobody else can write the name of the step.
func (b *Bill) pay(tx *command.Tx, from, to project.Paying, amount money.Amount) money.Amount {
	if !funds.IsOpen(tx, from) || !funds.IsOpen(tx, to) {
		return money.Amount{}
	}
	b.Steps++
	var description string
	if tx.Format >= 3 {
		revenue, _ := priceplan.VersionsOf(tx, b.Key.Resource, b.Key.Plan).PaidTo(b.Payer.Asset)
		description = b.Purpose(from == revenue)
	}
	moved, err := ledger.PayFor(tx, b.StepName(b.Steps), description, []path.Path{from.Path}, to.Path, amount)
	if err != nil { // such as a ceiling of who is paid
		return money.Amount{}
	}
	return moved
}

// SettleFormat3 returns what is still due.
func (b *Bill) SettleFormat3(tx *command.Tx) (left money.Amount) {
	if tx.Format < 3 {
		return b.settleFormat2(tx)
	}
	removed := !schema.IsSameNode(tx, b.ProjectPath, b.Key.Project)
	if !schema.IsSameNode(tx, b.ResourcePath, b.Key.Resource) {
		b.Schedule(tx, 0) // nobody is left to be told that something stopped
		return left
	}
	versions := priceplan.VersionsOf(tx, b.Key.Resource, b.Key.Plan)
	outstanding := b.reconcile(tx, versions)
	if removed { // only a refund is worth another try
		var next int64
		if outstanding.Sign() < 0 && !b.Paid().IsZero() {
			next = tx.Time + calendar.Day
		}
		b.Schedule(tx, next)
		return left
	}
	left = schema.ClampToAmount(outstanding)
	var due string
	if !left.IsZero() {
		due = left.Format(b.Payer.Scale) + " " + b.Payer.Asset
	}
	b.warnIfUnpaid(tx, due)
	b.scheduleNext(tx, versions, outstanding.Sign() == 0)
	return left
}

// scheduleNext writes a bill that was just settled, with the time of its next settlement, and opens the
// next month's bill if that is needed. A bill is even if nothing is owed either way.
func (b *Bill) scheduleNext(tx *command.Tx, versions priceplan.Versions, even bool) {
	var next int64
	_, over := calendar.Month(b.Key.Month)
	runs := b.runs(tx, versions, tx.Time < over)
	switch {
	case !even && tx.Time < over+schema.ClosingPolicyOf(tx, b.Key.Month).Slack:
		next = tx.Time + schema.Hour
	case !even:
		next = tx.Time + calendar.Day
	case tx.Time < over && (runs || !b.HasPayer()):
		next = min(tx.Time+calendar.Day, over)
	}
	b.Schedule(tx, next)
	b.OpenNext(tx, versions)
}

// Items returns the contents of the bill at a time: its own lines as they were when its month
// closed, and then the corrections of earlier months.
func (b *Bill) Items(r kv.Reader, versions priceplan.Versions, at int64, asset string) (list []Item) {
	for _, s := range b.LineUsages(r, versions, at) {
		list = append(list, Item{s.ID(), s.Quantity, s.Amount(asset), s.Metric.UnitPrice(asset), s.Key.Late})
	}
	var last LineID
	for c := range CorrectionsOf(r, b.Key) {
		it := &list[slices.IndexFunc(list, func(it Item) bool { return it.LineID == c.Key.LineID })]
		it.Quantity, it.Amount = schema.Sub(it.Quantity, c.Quantity), schema.Sub(it.Amount, c.Amount)
		if c.Key.LineID != last {
			it.Price, last = c.OldPrice, c.Key.LineID
		}
	}
	for c := range correctionsByBill.Scan(r, b.Key, nil, false) {
		list = append(list, Item{c.Key.LineID, c.Quantity, c.Amount, c.NewPrice, UsageMonth(c.Key.Corrected.Month, c.Key.Late)})
	}
	return list
}

func hasCorrections(r kv.Reader, key schema.BillKey) bool {
	for range CorrectionsOf(r, key) {
		return true
	}
	for range correctionsByBill.Scan(r, key, nil, false) {
		return true
	}
	return false
}

// Currency returns the asset of the bill's payer or, without one, that of its first price.
func (b *Bill) Currency(shares []LineUsage) (asset string, scale uint8) {
	if b.HasPayer() {
		return b.Payer.Asset, b.Payer.Scale
	}
	return FirstCurrency(shares)
}

// OverdueFormat3 returns a month that ended before a time, and whose bill is still unpaid.
func OverdueFormat3(r kv.Reader, of, resource path.Path, endedBefore, now int64) (month int64, ok bool) {
	p, used := tree.RefTo(r, of), tree.RefTo(r, resource)
	last, _ := calendar.Month(endedBefore)
	for b := range Table.Between(r, schema.FirstBillKey(p.NodeID, 0), schema.FirstBillKey(p.NodeID, last)) {
		if b.Key.Resource != used.NodeID || b.HasPayer() && b.Next == 0 { // a bill is settled until it is even
			continue
		}
		versions := priceplan.VersionsOf(r, used.NodeID, b.Key.Plan)
		if b.HasPayer() {
			if b.Outstanding(schema.ClampToAmount(b.Payable(r, versions, now)).Big()).Sign() > 0 {
				return b.Key.Month, true
			}
			continue
		}
		_, over := calendar.Month(b.Key.Month)
		if _, funded := funds.FundsOf(r, of, resource, b.Key.Plan, now); !funded && versions.At(over-1) != nil && len(versions.At(over-1).Revenue) > 0 {
			return b.Key.Month, true
		}
	}
	return 0, false
}
