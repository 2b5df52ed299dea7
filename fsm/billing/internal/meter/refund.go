package meter

import (
	"math/big"
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/posting"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	"acquired/fsm/ledger"
	pb "acquired/proto/acquired/v1"
)

// One purchase can pay for many items, such as the jobs of one submission. A capture records what the purchase paid for
// one month. This file tracks how much of each item has been refunded. The amounts are stored here because both the
// item's own domain and a void can refund it, and because records outlive jobs. A "part" is 10^-9 of a minor unit.

// Item is one of the things that a purchase paid for.
type Item struct {
	// Purchase is the name of the purchase.
	Purchase string
	// ID names the item. Group is the ID of the item that it is part of, such as a task's array, or zero.
	ID, Group command.ID
}

func (it *Item) fields(f kv.Fields) kv.Fields {
	return f.Text(&it.Purchase).With(it.ID.Fields, it.Group.Fields)
}

// itemRefunds has amounts in parts: 10^-9 of a minor unit, as priceplan.Version.Cost returns them.
type itemRefunds struct {
	key itemKey
	// total is what was given back for the item, or for its members.
	total money.Amount
	// unmatched is the amount that Item.Refund has returned, and that no void has offset yet. A void refunds that much
	// less, so that the same cost is not refunded twice.
	unmatched money.Amount
}

func (x *itemRefunds) fields(f kv.Fields) kv.Fields {
	return f.Text(&x.key.purchase).With(x.key.id.Fields).Amount(&x.total, &x.unmatched)
}

type itemKey struct {
	purchase string
	id       command.ID
}

// AppendKey implements kv.Key.
func (k itemKey) AppendKey(b []byte) []byte {
	return k.id.AppendKey(kv.StringKey(k.purchase).AppendKey(b))
}

var refundedItems = kv.NewTable(&schema.Tables, "usage/refunded_item", (*itemRefunds).fields,
	func(x itemRefunds) itemKey { return x.key }, 0).Filtered()

// refundRows returns the row of the item, followed by that of its group if it has one.
func (it Item) refundRows(r kv.Reader) (rows []itemRefunds) {
	for _, id := range [...]command.ID{it.ID, it.Group} {
		if id != (command.ID{}) {
			row, _ := refundedItems.Get(r, itemKey{it.Purchase, id})
			row.key = itemKey{it.Purchase, id}
			rows = append(rows, row)
		}
	}
	return rows
}

func wholeUnits(parts money.Amount) money.Amount {
	return money.FromBig(new(big.Int).Div(parts.Big(), schema.Pow10(9)))
}

// Refunded returns how much of the item's cost was given back, in minor units.
func (it Item) Refunded(r kv.Reader) money.Amount {
	total := it.refundRows(r)[0].total
	if total.IsZero() {
		return total
	}
	return funds.RoundAsPaid(funds.CapturesOf(r, it.Purchase), total)
}

// Refundable returns how much can still be refunded, in minor units. The costs of the item and of
// its group are in parts.
func (it Item) Refundable(r kv.Reader, cost, groupCost money.Amount) money.Amount {
	captures := funds.CapturesOf(r, it.Purchase)
	left := money.Max
	costs := [...]money.Amount{cost, groupCost}
	for i, row := range it.refundRows(r) {
		refundable := schema.SubOrZero(funds.RoundAsPaid(captures, costs[i]), funds.RoundAsPaid(captures, row.total))
		left = schema.MinAmount(left, refundable)
	}
	return limitRefund(captures, left)
}

// Refund returns an amount, which must be Refundable, to the accounts that paid. If it returns an
// error, the command must be refused.
func (it Item) Refund(tx *command.Tx, amount money.Amount, cause *posting.Cause) ([]*pb.Credited, error) {
	parts := money.FromBig(new(big.Int).Mul(amount.Big(), schema.Pow10(9)))
	rows := it.refundRows(tx)
	rows[0].unmatched = schema.AddAmounts(rows[0].unmatched, parts)
	for _, row := range rows {
		row.total = schema.AddAmounts(row.total, parts)
		refundedItems.Put(tx.Tx, row)
	}
	return refundPurchase(tx, it.Purchase, amount, cause)
}

// refundVoided gives back the cost of some of the item's usage, in parts, less what Refund has already
// given for the item or its group. Fractions of a minor unit add up over the voids of a group.
func (it Item) refundVoided(tx *command.Tx, cost money.Amount, cause *posting.Cause) ([]*pb.Credited, error) {
	var before, after money.Amount // of the last row, which is the group's if there is one
	for _, row := range it.refundRows(tx) {
		matched := schema.MinAmount(cost, row.unmatched)
		cost = schema.SubOrZero(cost, matched)
		before = row.total
		after = schema.AddAmounts(row.total, cost)
		row.total = after
		row.unmatched = schema.SubOrZero(row.unmatched, matched)
		refundedItems.Put(tx.Tx, row)
	}
	captures := funds.CapturesOf(tx, it.Purchase)
	amount := schema.SubOrZero(funds.RoundAsPaid(captures, after), funds.RoundAsPaid(captures, before))
	amount = limitRefund(captures, amount)
	return refundPurchase(tx, it.Purchase, amount, cause)
}

// limitRefund caps an amount at the most that a purchase's captures can give back: the money that they have paid, plus
// their credits, which then move to other charges.
func limitRefund(captures []funds.Capture, amount money.Amount) money.Amount {
	var most money.Amount
	for _, c := range captures {
		most = schema.AddAmounts(most, c.Paid(), c.Credited())
	}
	return schema.MinAmount(amount, most)
}

// refundPurchase refunds the latest captures first.
func refundPurchase(tx *command.Tx, name string, amount money.Amount, cause *posting.Cause) (credits []*pb.Credited, err error) {
	refundForCap(tx, name, amount)
	captures := funds.CapturesOf(tx, name)
	for i := range slices.Backward(captures) {
		c := &captures[i]
		part := schema.MinAmount(amount, c.Paid())
		if part.IsZero() {
			continue
		}
		more, err := c.Refund(tx, part, cause)
		if err != nil {
			return nil, err
		}
		credits = append(credits, more...)
		amount = schema.SubOrZero(amount, part)
	}
	for _, c := range slices.Backward(captures) {
		more, rest, err := c.MoveCredits(tx, amount, cause)
		if err != nil {
			return nil, err
		}
		credits = append(credits, more...)
		amount = rest
	}
	return credits, nil
}

// ShowCredits adds up the refunds of each account, and hides the accounts that the caller may not View.
func ShowCredits(tx *command.Tx, credits []*pb.Credited) (shown []*pb.Credited) {
	type accountAsset struct{ account, asset string }
	var sums schema.Tally[accountAsset]
	for _, c := range credits {
		sums.Add(accountAsset{c.Account, c.Asset}, schema.ParseMinorUnits(c.Amount))
	}
	names := acl.NamesFor(tx, &tx.Caller, tx.Time)
	for _, key := range sums.Keys {
		amount := schema.FormatSigned(sums.Sums[key], ledger.ScaleOf(tx, key.asset))
		shown = append(shown, &pb.Credited{Account: names.Of(path.Path(key.account)), Amount: amount, Asset: key.asset})
	}
	return shown
}
