package bill

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/project"
)

// This file settles bills as formats 1 and 2 did,
// so that old logs replay to the same state. Do not change what it does.

func (b *Bill) settleFormat2(tx *command.Tx) (left money.Amount) {
	if !schema.IsSameNode(tx, b.ProjectPath, b.Key.Project) || !schema.IsSameNode(tx, b.ResourcePath, b.Key.Resource) {
		b.Schedule(tx, 0) // nobody is left to pay, or to be told that something stopped
		return left
	}
	versions, even := priceplan.VersionsOf(tx, b.Key.Resource, b.Key.Plan), true
	if b.FindPayer(tx) {
		owed := owed(b.LineUsages(tx, versions, tx.Time), b.Payer.Asset)
		if more, ok := owed.Sub(b.Paid()); ok {
			left, _ = more.Sub(b.collect(tx, versions, more))
		} else {
			less, _ := b.Paid().Sub(owed)
			b.giveBack(tx, versions, less)
		}
		even = owed == b.Paid()
	}
	b.scheduleNext(tx, versions, even)
	return left
}

// FindPayer reports whether somebody pays. Who has paid something pays the whole bill.
func (b *Bill) FindPayer(r kv.Reader) bool {
	if b.Paid().IsZero() {
		of, payer, ok := project.PayerOf(r, b.ProjectPath, b.ResourcePath, b.Key.Month)
		if ok {
			b.Of, b.Payer, b.Moved = of, payer, make([]money.Amount, len(payer.Accounts))
		}
	}
	return len(b.Payer.Accounts) > 0
}

// giveBack moves an amount back to the accounts that paid, to the last first.
func (b *Bill) giveBack(tx *command.Tx, versions priceplan.Versions, amount money.Amount) {
	from, ok := versions.PaidTo(b.Payer.Asset)
	if !ok {
		return
	}
	var moved money.Amount
	b.Moved = slices.Clone(b.Moved)
	for i, to := range slices.Backward(b.Payer.Accounts) {
		rest, _ := amount.Sub(moved)
		if rest.Cmp(b.Moved[i]) > 0 {
			rest = b.Moved[i]
		}
		if rest.IsZero() {
			continue
		}
		part := b.pay(tx, from, to, rest)
		moved, _ = moved.Add(part)
		b.Moved[i], _ = b.Moved[i].Sub(part)
	}
	funds.Unspend(tx, b.Of, b.Key.Month, moved)
}

// owed is the sum of a bill. Nobody is paid for using less than nothing.
func owed(all []LineUsage, asset string) money.Amount {
	sum := new(big.Int)
	for i := range all {
		sum.Add(sum, all[i].Amount(asset))
	}
	return schema.ClampToAmount(sum)
}
