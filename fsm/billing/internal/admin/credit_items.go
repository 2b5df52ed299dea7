package admin

import (
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/item"
	"acquired/fsm/billing/internal/settle"
	pb "acquired/proto/acquired/v1"
)

// giveOnItems gives a credit from format 5, in which a bill is divided into items that are paid separately. In each
// asset, the credit goes to the bills first, and any rest to the payments that were made without a bill.
func (c *crediting) giveOnItems(req *pb.CreditRequest) error {
	giving := settle.Credit{Crediting: item.Crediting{Credit: c.credit}, Cause: c.cause, Report: c.note}
	var creditable []bill.Debt
	for _, row := range c.rows {
		b := settle.OpenToCredit(c.tx, &row)
		giving.Bills = append(giving.Bills, b)
		for _, d := range giving.Room(b) {
			creditable = bill.AddDebt(creditable, d)
		}
	}
	wanted, err := c.amountsFor(req, creditable)
	if err != nil {
		return err
	}
	for _, d := range wanted {
		rest, err := giving.Give(c.tx, d.Asset, d.Amount)
		if err != nil {
			return err
		}
		if err := c.giveRest(d, rest); err != nil {
			return err
		}
	}
	return giving.Settle(c.tx)
}
