package admin

import (
	"cmp"
	"math/big"
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/item"
	"acquired/fsm/billing/internal/posting"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/billing/internal/settle"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	"acquired/fsm/ledger"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Credit gives back some or all of what a project was charged for a resource in a month, or takes a credit back.
var Credit = command.Since(4, command.Audited(command.Define(&schema.Commands, "usage.credit", mayCredit, credit), noteCredit))

func mayCredit(_ kv.Reader, req *pb.CreditRequest) ([]command.Need, error) {
	_, err := schema.ParseProject(req.Project)
	if err = cmp.Or(err, schema.CheckMonth(req.MonthUnixNanos), schema.CheckLabel("reason", req.Reason, 1)); err != nil {
		return nil, err
	}
	if req.DayUnixNanos < 0 {
		return nil, fault.Invalid.New("the day must not be before 1970")
	}
	if req.Undo && req.RefundTo != "" {
		return nil, fault.Invalid.New("a refund account cannot be given when undoing a credit, because nothing is refunded")
	}
	if req.Amount != "" {
		if err := money.Check(req.Amount); err != nil {
			return nil, err
		}
	}
	return schema.NeedAdmin(req.Resource)
}

func noteCredit(req *pb.CreditRequest) *command.Note {
	period := creditedPeriod(req, schema.DescribeMonth(req.MonthUnixNanos))
	verb := "credit "
	if req.Undo {
		verb = "undo the credit of "
	}
	what := verb + req.Project + " for " + req.Resource + " " + period + ": " + req.Reason
	return schema.NoteAbout(what, req.Resource, req.Project)
}

// creditedPeriod returns a phrase such as "in 2027-01" or "on 2027-01-12 (billed in 2027-01)".
func creditedPeriod(req *pb.CreditRequest, month string) string {
	if req.DayUnixNanos == 0 {
		return "in " + month
	}
	billedIn := cmp.Or(req.MonthUnixNanos, req.DayUnixNanos)
	return "on " + schema.DayName(req.DayUnixNanos) + " (billed in " + schema.MonthName(billedIn) + ")"
}

// crediting holds the state of one Credit command: the charges that it can cover, and the amounts that it has given.
// The charges are bills (rows), and payments that jobs and prepaid storage made without a bill (captures).
type crediting struct {
	tx       *command.Tx
	cause    *posting.Cause
	month    int64
	rows     []bill.Bill
	captures []funds.Capture
	given    schema.Tally[fundedBy]
	credit   funds.Credit
}

func credit(tx *command.Tx, req *pb.CreditRequest) (*pb.CreditResponse, error) {
	month, _ := calendar.Month(cmp.Or(req.MonthUnixNanos, req.DayUnixNanos, tx.Time))
	cause, err := posting.NewCause(tx, req.Reason, req.RefundTo)
	if err != nil {
		return nil, err
	}
	c := &crediting{tx: tx, cause: cause, month: month}
	c.credit = funds.Credit{Plan: req.Plan, Day: funds.CreditedDay(req.DayUnixNanos), Moves: req.Amount != ""}
	if tx.Format >= item.CorrectionFormat {
		c.credit.ID = tx.NewID()
	}
	if err := c.apply(req); err != nil {
		return nil, err
	}
	res := &pb.CreditResponse{Index: tx.Index, Postings: cause.Describe(tx)}
	names := acl.NamesFor(tx, &tx.Caller, tx.Time)
	for _, key := range c.given.Keys {
		credited := &pb.Credited{Amount: schema.FormatSigned(c.given.Sums[key], ledger.ScaleOf(tx, key.asset)), Asset: key.asset}
		if key.account != "" {
			credited.Account = names.Of(key.account)
		}
		res.Credits = append(res.Credits, credited)
	}
	return res, nil
}

func (c *crediting) apply(req *pb.CreditRequest) error {
	if req.Undo {
		return c.undo(req)
	}
	if err := c.findCharges(req); err != nil {
		return err
	}
	if c.tx.Format < item.Format {
		return c.giveFormat4(req)
	}
	return c.giveOnItems(req)
}

func (c *crediting) findCharges(req *pb.CreditRequest) error {
	resource, err := schema.FindResource(c.tx, req.Resource)
	if err != nil {
		return err
	}
	for _, nodeID := range bill.ProjectsAt(c.tx, req.Project) {
		c.rows = append(c.rows, bill.InMonth(c.tx, nodeID, resource.NodeID, req.Plan, c.month)...)
		c.captures = append(c.captures, c.credit.CapturesFor(c.tx, nodeID, resource.NodeID, c.month)...)
	}
	funds.SortCaptures(c.captures)
	return nil
}

// amountsFor returns how much the request credits in each asset. all has the paid and unpaid charges of the bills, to
// which amountsFor adds the payments of the captures.
func (c *crediting) amountsFor(req *pb.CreditRequest, all []bill.Debt) ([]bill.Debt, error) {
	for _, one := range c.captures {
		all = bill.AddDebt(all, bill.Debt{Asset: one.Asset, Scale: one.Scale, Amount: one.Paid().Big()})
	}
	hasCharges := len(all) > 0
	all = slices.DeleteFunc(all, func(d bill.Debt) bool { return req.Asset != "" && d.Asset != req.Asset })
	period := creditedPeriod(req, schema.MonthName(c.month))
	switch {
	case !hasCharges && c.credit.Day != 0 && c.tx.Format >= creditFieldFormat:
		refusal := fault.NotFound.New("%s has no usage of %s that ended %s and can be credited by day: leave out the day or, if the usage was reported late, choose the month in which it was billed", req.Project, req.Resource, period)
		return nil, refusal.With("field", "day")
	case len(all) == 0 && req.Asset != "":
		return nil, fault.NotFound.New("%s has no charges in %s for %s %s that can be credited",
			req.Project, fault.Quote(req.Asset), req.Resource, period)
	case len(all) == 0 && c.credit.Day != 0:
		return nil, fault.NotFound.New("%s has no usage of %s that ended %s and can be credited by day: leave out --day or, if the usage was reported late, add --month with the month in which it was billed", req.Project, req.Resource, period)
	case len(all) == 0:
		return nil, fault.NotFound.New("%s has no charges for %s %s that can be credited", req.Project, req.Resource, period)
	case req.Amount == "":
		return all, nil
	case len(all) > 1:
		return nil, fault.Invalid.New("%s was charged in both %s and %s: specify which asset to credit", req.Project, all[0].Asset, all[1].Asset)
	}
	amount, err := settle.ParseCredit(req.Amount, all[0].Scale)
	switch {
	case err != nil:
		return nil, err
	case amount.Big().Cmp(all[0].Amount) > 0:
		return nil, c.aboutAmount(fault.Insufficient.New("cannot credit %s %s: the paid and outstanding charges of %[4]s for %[5]s %[6]s total only %[3]s",
			amount.Format(all[0].Scale), all[0].Asset, all[0].String(), req.Project, req.Resource, period))
	}
	all[0].Amount = amount.Big()
	return all, nil
}

// creditFieldFormat is the first format in which the refusal of a credit's day or amount names that field, and no flag.
const creditFieldFormat = 10

func (c *crediting) aboutAmount(refusal *fault.Fault) error {
	if c.tx.Format < creditFieldFormat {
		return refusal
	}
	return refusal.With("field", "amount")
}

// giveRest refunds the latest payments of jobs and storage with rest, the part of the credit d that the bills did not
// use.
func (c *crediting) giveRest(d bill.Debt, rest *big.Int) error {
	refunds, _, err := c.credit.Refund(c.tx, c.captures, d.Asset, rest, c.cause)
	if err != nil {
		return err
	}
	for _, given := range refunds {
		c.note(path.Path(given.Account), d.Asset, schema.ParseMinorUnits(given.Amount))
	}
	c.tx.Note(&command.Note{What: d.String()})
	return nil
}

func (c *crediting) note(account path.Path, asset string, amount *big.Int) {
	if amount.Sign() > 0 {
		c.given.Add(fundedBy{account, asset}, amount)
	}
}
