package admin

import (
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/item"
	"acquired/fsm/usage/internal/settle"
	pb "acquired/proto/acquired/v1"
)

func (c *crediting) giveOnItems(req *pb.CreditRequest) error {
	giving := settle.Credit{Crediting: item.Crediting{Credit: c.credit}, Cause: c.cause, Report: c.note}
	var room []bill.Debt
	for _, row := range c.rows {
		b := settle.OpenToCredit(c.tx, &row)
		giving.Bills = append(giving.Bills, b)
		for _, d := range giving.Room(b) {
			room = bill.AddDebt(room, d)
		}
	}
	wanted, err := c.amountsFor(req, room)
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
