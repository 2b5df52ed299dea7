package admin

import (
	"cmp"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/billing/internal/settle"
	"acquired/fsm/core/command"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// undo takes back credits, latest first.
func (c *crediting) undo(req *pb.CreditRequest) error {
	projectNode, badProject := schema.FindProject(c.tx, req.Project)
	resource, err := schema.FindResource(c.tx, req.Resource)
	if err = cmp.Or(badProject, err); err != nil {
		return err
	}
	undo, err := settle.OpenUndo(c.tx, projectNode.NodeID, resource.NodeID, c.month, c.cause)
	if err != nil {
		return err
	}
	given := undo.Select(req.Plan, func(g *settle.GivenCredit) bool { return c.matchesRequest(req, g) })
	wanted, err := c.amountsToUndo(req, settle.SumCredits(given))
	if err != nil {
		return err
	}
	unrecorded := slices.DeleteFunc(slices.Clone(given), (*settle.GivenCredit).IsRecorded)
	if err := checkUnrecorded(unrecorded, settle.SumCredits(given)[0], wanted[0]); err != nil {
		return err
	}
	for _, d := range wanted {
		c.tx.Note(&command.Note{What: d.String()})
		if err := undo.Take(given, d.Asset, d.Amount); err != nil {
			return err
		}
	}
	undo.Settle()
	return nil
}

// matchesRequest reports whether a credit was given for the requested day or month. A credit from before format 6 does
// not record which of the two it was for, so it matches only if the request names its day or an amount.
func (c *crediting) matchesRequest(req *pb.CreditRequest, g *settle.GivenCredit) bool {
	switch {
	case req.Asset != "" && req.Asset != g.Asset:
		return false
	case g.IsRecorded():
		return g.Day == c.credit.Day && g.Record == command.ID{}
	case c.credit.Day != 0:
		return g.Item.EndsOn(c.credit.Day)
	}
	return req.Amount != ""
}

// checkUnrecorded refuses to undo only a part of the credits from before format 6 if they cover several days, because
// those credits cannot be told apart.
func checkUnrecorded(unrecorded []*settle.GivenCredit, all, wanted bill.Debt) error {
	if len(unrecorded) == 0 || unrecorded[0].LastDay() == unrecorded[len(unrecorded)-1].LastDay() {
		return nil
	}
	left := schema.Sub(all.Amount, wanted.Amount)
	// The request is fine if it undoes all credits, or leaves enough that the old ones, which are undone last, stay
	// whole.
	if left.Sign() == 0 || left.Cmp(settle.SumCredits(unrecorded)[0].Amount) >= 0 {
		return nil
	}
	return fault.Conflict.New("cannot undo %s of credit: the credits from before format 6 cover several days and cannot be told apart; specify a day, or undo all %s and then give the correct credits again", wanted.String(), all.String())
}

// amountsToUndo returns how much the request takes back of the credits in each asset.
func (c *crediting) amountsToUndo(req *pb.CreditRequest, all []bill.Debt) ([]bill.Debt, error) {
	period := creditedPeriod(req, schema.MonthName(c.month))
	switch {
	case len(all) == 0:
		return nil, fault.NotFound.New("%s has no credit for %s %s that can be undone: specify the credit's amount, and the month or day that it was given for",
			req.Project, req.Resource, period)
	case req.Amount == "":
		return all, nil
	case len(all) > 1:
		return nil, fault.Invalid.New("%s has credits in both %s and %s: specify which asset to undo", req.Project, all[0].Asset, all[1].Asset)
	}
	amount, err := settle.ParseCredit(req.Amount, all[0].Scale)
	if err != nil {
		return nil, err
	}
	if amount.Big().Cmp(all[0].Amount) > 0 {
		return nil, c.aboutAmount(fault.Insufficient.New("cannot undo %s %s of credit: the credits of %s for %s %s total only %s",
			amount.Format(all[0].Scale), all[0].Asset, req.Project, req.Resource, period, all[0].String()))
	}
	all[0].Amount = amount.Big()
	return all, nil
}
