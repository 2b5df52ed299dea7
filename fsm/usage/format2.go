package usage

import (
	"math/big"
	"slices"

	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/money"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
	"acquired/proto/fault"
)

// This file settles bills, counts late gauges and changes plans as formats 1 and 2 did,
// so that old logs replay to the same state. Do not change what it does.

func settleAllFormat2(tx *command.Tx, of *tree.Node) (settled, due uint64, err error) {
	var keys []schema.BillKey
	for b := range bills.From(tx, schema.BillKey{ProjectPlanKey: schema.ProjectPlanKey{Project: of.Born}}) {
		if b.key.Project != of.Born {
			break
		}
		if b.next != 0 {
			keys = append(keys, b.key)
		}
	}
	if len(keys) > maxSettled {
		return 0, 0, fault.Exhausted.New("%s has %d bills to settle, and a call settles at most %d: the cluster does so every hour", of.Path, len(keys), maxSettled)
	}
	unpaid := settleEach(tx, keys)
	return uint64(len(keys)), uint64(len(unpaid)), nil
}

func (b *bill) settleFormat2(tx *command.Tx) (left money.Amount) {
	if !schema.IsSameNode(tx, b.ProjectPath, b.key.Project) || !schema.IsSameNode(tx, b.ResourcePath, b.key.Resource) {
		b.schedule(tx, 0) // nobody is left to pay, or to be told that something stopped
		return left
	}
	versions, even := plan.VersionsOf(tx, b.key.Resource, b.key.Plan), true
	if b.findPayer(tx) {
		owed := owed(b.shares(tx, versions, tx.Time), b.payer.Asset)
		if more, ok := owed.Sub(b.paid()); ok {
			left, _ = more.Sub(b.collect(tx, versions, more))
		} else {
			less, _ := b.paid().Sub(owed)
			b.giveBack(tx, versions, less)
		}
		even = owed == b.paid()
	}
	b.scheduleNext(tx, versions, even)
	return left
}

// findPayer says whether somebody pays. Who has paid something pays the whole bill.
func (b *bill) findPayer(r kv.Reader) bool {
	if b.paid().IsZero() {
		of, payer, ok := project.PayerOf(r, b.ProjectPath, b.ResourcePath, b.key.Month)
		if ok {
			b.of, b.payer, b.moved = of, payer, make([]money.Amount, len(payer.Accounts))
		}
	}
	return len(b.payer.Accounts) > 0
}

// giveBack moves an amount back to the accounts that paid, to the last first.
func (b *bill) giveBack(tx *command.Tx, versions plan.Versions, amount money.Amount) {
	from, ok := versions.PaidTo(b.payer.Asset)
	if !ok {
		return
	}
	var moved money.Amount
	b.moved = slices.Clone(b.moved)
	for i, to := range slices.Backward(b.payer.Accounts) {
		rest, _ := amount.Sub(moved)
		if rest.Cmp(b.moved[i]) > 0 {
			rest = b.moved[i]
		}
		if rest.IsZero() {
			continue
		}
		part := b.pay(tx, from, to, rest)
		moved, _ = moved.Add(part)
		b.moved[i], _ = b.moved[i].Sub(part)
	}
	funds.Unspend(tx, b.of, b.key.Month, moved)
}

// owed is the sum of a bill. Nobody is paid for using less than nothing.
func owed(all []share, asset string) money.Amount {
	sum := new(big.Int)
	for i := range all {
		sum.Add(sum, all[i].amount(asset))
	}
	return schema.ClampToAmount(sum)
}

// runOn has a gauge of which the news comes late count from the first open month on, if nothing
// else was said since.
func (c *counting) runOn(s *series, versions plan.Versions, version *plan.Version, quantities []*big.Int, end int64) {
	for i := range version.Metrics {
		m := &version.Metrics[i]
		if m.Function != plan.Gauge {
			continue
		}
		if last, ok := levelAt(c.tx, pointKey{s.id, m.Name, c.open}); !ok || last.key.from <= end {
			c.set(s, versions, m.Name, quantities[i], c.open)
		}
	}
}
