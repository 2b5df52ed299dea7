package admin

import (
	"cmp"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file writes off debts as format 3 did, so that old logs replay to the same state.
// Do not change what it does.

func writeOffFormat3(tx *command.Tx, req *pb.WriteOffRequest) (*pb.WriteOffResponse, error) {
	resource, err := schema.FindResource(tx, req.Resource)
	if err != nil {
		return nil, err
	}
	month, _ := calendar.Month(cmp.Or(req.MonthUnixNanos, tx.Time))
	var found []bill.Bill
	at, _ := path.Parse(req.Project)
	if n := tree.Find(tx, at); n != nil {
		found = slices.Collect(bill.Table.Between(tx, schema.BillKey{Month: month, ProjectPlanKey: schema.ProjectPlanKey{Project: n.NodeID, Resource: resource.NodeID}}, schema.BillKey{
			Month:          month,
			ProjectPlanKey: schema.ProjectPlanKey{Project: n.NodeID, Resource: resource.NodeID + 1},
		}))
	}
	res := &pb.WriteOffResponse{Index: tx.Index}
	for _, b := range found {
		if req.Plan != "" && req.Plan != b.Key.Plan {
			continue
		}
		amount := schema.OrZero(b.WrittenOff)
		if req.Undo {
			b.AddWriteOff(tx, schema.Sub(nil, amount))
			b.WriteOffReason = ""
		} else if amount = b.SettleFormat3(tx).Big(); amount.Sign() > 0 {
			b.WriteOffReason = req.Reason
			b.AddWriteOff(tx, amount)
		}
		if amount.Sign() > 0 {
			b.SettleFormat3(tx)
			one := &pb.WrittenOff{Plan: b.Key.Plan, Month: schema.MonthName(month), Amount: schema.FormatSigned(amount, b.Payer.Scale), Asset: b.Payer.Asset}
			res.Bills = append(res.Bills, one)
			tx.Note(&command.Note{What: one.Amount + " " + one.Asset + " of plan " + one.Plan + " in " + one.Month})
		}
	}
	if len(res.Bills) == 0 {
		state := "that its payer cannot pay"
		if req.Undo {
			state = "that was written off"
		}
		return nil, fault.NotFound.New("%s has no bill for %s in %s %s", at, resource.Path, schema.MonthName(month), state)
	}
	return res, nil
}
