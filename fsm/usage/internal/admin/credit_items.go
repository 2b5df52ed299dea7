package admin

import (
	"cmp"
	"math/big"
	"slices"

	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/item"
	"acquired/fsm/usage/internal/posting"
	"acquired/fsm/usage/internal/schema"
	"acquired/fsm/usage/internal/settle"
	pb "acquired/proto/acquired/v1"
)

// billItem is an item with its bill.
type billItem struct {
	*item.Item
	of *item.Bill
}

// billAsset is one asset of a bill.
type billAsset struct {
	bill  *item.Bill
	asset string
}

func (c *crediting) giveOnItems(req *pb.CreditRequest) error {
	var opened []*item.Bill
	var paidOrDue []bill.Debt
	for _, row := range c.rows {
		b := settle.Open(c.tx, &row)
		b.Trim()
		opened = append(opened, b)
		for _, d := range b.SumByAsset(c.creditable) {
			paidOrDue = bill.AddDebt(paidOrDue, d)
		}
	}
	wanted, err := c.amountsFor(req, paidOrDue)
	if err != nil {
		return err
	}
	for _, d := range wanted {
		if err := c.giveRest(d, c.coverItems(opened, d)); err != nil {
			return err
		}
	}
	for _, b := range opened {
		b.Explain(item.Explanation{Reason: c.cause.Reason})
		if err := settle.Items(c.tx, b, c.cause); err != nil {
			return err
		}
		for _, refund := range b.Refunded {
			c.note(refund.Account.Path, refund.Asset, refund.Amount)
			c.unrefunded.Add(billAsset{b, refund.Asset}, schema.Sub(nil, refund.Amount))
		}
	}
	for _, key := range c.unrefunded.Keys { // the settlement has spent that money on the bill's other debts
		if amount := c.unrefunded.Sums[key]; amount.Sign() > 0 {
			c.noteCancelled(key.bill, key.bill.Key.Month, key.asset, amount)
		}
	}
	return nil
}

// noteCancelled reports a debt that the credit has cancelled.
func (c *crediting) noteCancelled(b *item.Bill, usageMonth int64, asset string, amount *big.Int) {
	c.note("", asset, amount)
	p := b.NewPosting(posting.Credit, asset, amount)
	p.UsageMonth, p.Reason = usageMonth, c.cause.Reason
	c.cause.Post(c.tx, p)
}

// creditable returns how much of an item the credit may cover.
func (c *crediting) creditable(it *item.Item) *big.Int {
	if c.day != 0 && !it.EndsOn(c.day) {
		return new(big.Int)
	}
	return schema.Add(it.Paid(), it.Due())
}

// coverItems cancels debts and then replaces payments, and returns what is left of the amount.
func (c *crediting) coverItems(bills []*item.Bill, d bill.Debt) (rest *big.Int) {
	var newestFirst []billItem
	for _, b := range bills {
		for _, it := range slices.Backward(b.ItemsIn(d.Asset)) {
			if c.creditable(it).Sign() > 0 {
				newestFirst = append(newestFirst, billItem{it, b})
			}
		}
	}
	slices.SortStableFunc(newestFirst, func(a, b billItem) int { return cmp.Compare(b.Key.LastDay, a.Key.LastDay) })

	rest = d.Amount
	for _, it := range newestFirst {
		amount := schema.Min(rest, it.Due())
		it.of.Credit(it.Item, amount, c.cause.Reason)
		rest = schema.Sub(rest, amount)
		c.noteCancelled(it.of, it.UsageMonth(), d.Asset, amount)
	}
	for _, it := range newestFirst {
		amount := schema.Min(rest, it.Paid())
		it.of.Credit(it.Item, amount, c.cause.Reason)
		rest = schema.Sub(rest, amount)
		c.unrefunded.Add(billAsset{it.of, d.Asset}, amount)
	}
	return rest
}
