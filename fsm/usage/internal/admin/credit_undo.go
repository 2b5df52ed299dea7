package admin

import (
	"math/big"
	"slices"

	"acquired/fsm/command"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/item"
	"acquired/fsm/usage/internal/schema"
	"acquired/fsm/usage/internal/settle"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// givenCredit is what a credit covers of an item or a capture.
type givenCredit struct {
	item.CreditPart
	asset string
	scale uint8
	// undo takes back an amount of it.
	undo func(*big.Int) error
}

// undo takes back credits in the reverse of the order in which they were given, so that undoing 450 of 500
// has the same result as a credit of 50.
func (c *crediting) undo(req *pb.CreditRequest) error {
	given := c.creditsOfCaptures()
	var opened []*item.Bill
	for _, row := range slices.Backward(c.rows) {
		if row.Exists(c.tx) { // a removed project is never charged again
			b := settle.Open(c.tx, &row)
			b.Trim()
			opened = append(opened, b)
		}
	}
	given = append(given, c.creditsOfBills(opened)...)
	slices.SortStableFunc(given, func(a, b givenCredit) int { return item.LatestFirst(a.CreditPart, b.CreditPart) })
	wanted, err := c.amountsToUndo(req, given)
	if err != nil {
		return err
	}
	for _, d := range wanted {
		c.tx.Note(&command.Note{What: d.String()})
		if err := undoInOrder(given, d); err != nil {
			return err
		}
	}
	for _, b := range opened {
		b.Price()
		b.Trim()
	}
	settle.ShareSpareCredits(c.tx, opened, c.cause)
	for _, b := range opened {
		_ = settle.Items(c.tx, b, c.cause) // it causes no refund
	}
	return nil
}

func undoInOrder(given []givenCredit, d bill.Debt) error {
	rest := d.Amount
	for _, one := range given {
		amount := schema.Min(rest, one.Amount)
		if one.asset != d.Asset || amount.Sign() == 0 {
			continue
		}
		if err := one.undo(amount); err != nil {
			return err
		}
		rest = schema.Sub(rest, amount)
	}
	return nil
}

func (c *crediting) creditsOfCaptures() (given []givenCredit) {
	for _, capture := range c.captures {
		if len(capture.Credits) == 0 || capture.Purpose.Project.Find(c.tx) == nil {
			continue
		}
		for i, credit := range capture.Credits {
			part := item.CreditPart{Credit: credit.Credit, Amount: credit.Refunds.Sum()}
			undo := func(amount *big.Int) error { return capture.UndoCredit(c.tx, i, amount, c.cause) }
			given = append(given, givenCredit{part, capture.Asset, capture.Scale, undo})
		}
	}
	return given
}

// creditsOfBills returns those for the requested day or month, oldest item first.
func (c *crediting) creditsOfBills(bills []*item.Bill) (given []givenCredit) {
	var lastDays []uint32
	for _, b := range bills {
		for _, it := range b.Items {
			own := b.FundsOf(it)
			for _, part := range it.CreditParts() {
				if !c.selects(it, part) {
					continue
				}
				undo := func(amount *big.Int) error {
					b.ChangeCredit(it, part, schema.Sub(nil, amount), c.cause.Reason)
					b.Explain(item.Explanation{Reason: c.cause.Reason, Charges: true})
					return nil
				}
				at, _ := slices.BinarySearch(lastDays, it.Key.LastDay+1)
				lastDays = slices.Insert(lastDays, at, it.Key.LastDay)
				given = slices.Insert(given, at, givenCredit{part, own.Asset, own.Scale, undo})
			}
		}
	}
	return given
}

// selects reports whether a credit is for the requested day or month. One from before format 6 may be for either.
func (c *crediting) selects(it *item.Item, part item.CreditPart) bool {
	if part.IsRecorded() {
		return part.Day == c.credit.Day
	}
	return c.credit.Day == 0 || it.EndsOn(c.credit.Day)
}

// amountsToUndo returns how much the request takes back in each asset.
func (c *crediting) amountsToUndo(req *pb.CreditRequest, given []givenCredit) (all []bill.Debt, err error) {
	for _, one := range given {
		if req.Asset == "" || req.Asset == one.asset {
			all = bill.AddDebt(all, bill.Debt{Asset: one.asset, Scale: one.scale, Amount: one.Amount})
		}
	}
	period := creditedPeriod(req, schema.MonthName(c.month))
	switch {
	case len(all) == 0:
		return nil, fault.NotFound.New("%s has no credit for %s %s that can be taken back: name the month or day that the credit was given for",
			req.Project, req.Resource, period)
	case req.Amount == "":
		return all, nil
	case len(all) > 1:
		return nil, fault.Invalid.New("%s has credits in %s and in %s: name the asset of the amount", req.Project, all[0].Asset, all[1].Asset)
	}
	amount, err := settle.ParseCredit(req.Amount, all[0].Scale)
	if err != nil {
		return nil, err
	}
	if amount.Big().Cmp(all[0].Amount) > 0 {
		return nil, fault.Insufficient.New("cannot take back %s %s: the credits of %s for %s %s are only %s",
			amount.Format(all[0].Scale), all[0].Asset, req.Project, req.Resource, period, all[0].String())
	}
	all[0].Amount = amount.Big()
	return all, nil
}
