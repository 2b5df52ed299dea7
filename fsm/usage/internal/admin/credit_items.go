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
)

// creditedItems implements creditedBills.
type creditedItems struct {
	*crediting
	opened []*item.Bill
}

func (c *creditedItems) add(row *bill.Bill) {
	b := settle.Open(c.tx, row)
	b.Trim()
	c.opened = append(c.opened, b)
}

func (c *creditedItems) paidOrDue() (all []bill.Debt) {
	for _, b := range c.opened {
		for _, d := range b.SumByAsset(func(it *item.Item) *big.Int { return schema.Add(it.Paid(), it.Due()) }) {
			all = bill.AddDebt(all, d)
		}
	}
	return all
}

func (c *creditedItems) cover(d bill.Debt) (rest *big.Int) {
	rest = d.Amount
	newestFirst := c.newestFirst(d.Asset)
	for _, it := range newestFirst {
		amount := schema.Min(rest, it.Due())
		it.of.Credit(it.Item, amount, c.cause.Reason)
		rest = schema.Sub(rest, amount)

		c.note("", d.Asset, amount)
		p := it.of.NewPosting(posting.Credit, d.Asset, amount)
		p.UsageMonth, p.Reason = it.UsageMonth(), c.cause.Reason
		c.cause.Post(c.tx, p)
	}
	for _, it := range newestFirst {
		amount := schema.Min(rest, it.Paid())
		it.of.Credit(it.Item, amount, c.cause.Reason)
		rest = schema.Sub(rest, amount)
	}
	return rest
}

// billItem is an item with its bill.
type billItem struct {
	*item.Item
	of *item.Bill
}

func (c *creditedItems) newestFirst(asset string) (all []billItem) {
	for _, b := range c.opened {
		for _, it := range slices.Backward(b.Items) {
			if b.FundsOf(it).Asset == asset {
				all = append(all, billItem{it, b})
			}
		}
	}
	slices.SortStableFunc(all, func(a, b billItem) int { return cmp.Compare(b.Key.LastDay, a.Key.LastDay) })
	return all
}

func (c *creditedItems) settle() error {
	for _, b := range c.opened {
		b.Explain(item.Explanation{Reason: c.cause.Reason})
		if err := settle.Items(c.tx, b, c.cause); err != nil {
			return err
		}
		for _, refund := range b.Refunded {
			c.note(refund.Account.Path, refund.Asset, refund.Amount)
		}
	}
	return nil
}
