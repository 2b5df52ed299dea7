package usage

import (
	"cmp"
	"math/big"
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/ledger"
	"acquired/fsm/money"
	"acquired/fsm/path"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Credit gives back some or all of what a project was charged for a resource in a month.
var Credit = command.Since(4, command.Audited(command.Define(&Commands, "usage.credit", mayCredit, credit), noteCredit))

func mayCredit(_ kv.Reader, req *pb.CreditRequest) ([]command.Need, error) {
	_, err := schema.ParseProject(req.Project)
	if err = cmp.Or(err, schema.CheckMonth(req.MonthUnixNanos), schema.CheckLabel("reason", req.Reason, 1)); err != nil {
		return nil, err
	}
	if req.Amount != "" {
		if err := money.Check(req.Amount); err != nil {
			return nil, err
		}
	}
	return schema.NeedAdmin(req.Resource)
}

func noteCredit(req *pb.CreditRequest) *command.Note {
	what := "credit " + req.Project + " for " + req.Resource + " in " + schema.DescribeMonth(req.MonthUnixNanos) + ": " + req.Reason
	return schema.NoteAbout(what, req.Resource, req.Project)
}

// crediting has the charges that a credit can draw on, and what it has given.
type crediting struct {
	tx       *command.Tx
	reason   string
	bills    []*billState
	captures []funds.Capture
	given    schema.Tally[fundedBy]
}

func credit(tx *command.Tx, req *pb.CreditRequest) (*pb.CreditResponse, error) {
	month, _ := calendar.Month(cmp.Or(req.MonthUnixNanos, tx.Time))
	c := &crediting{tx: tx, reason: req.Reason}
	if err := c.findCharges(req, month); err != nil {
		return nil, err
	}
	wanted, err := c.amountsFor(req, month)
	if err != nil {
		return nil, err
	}
	for _, d := range wanted {
		if err := c.give(d); err != nil {
			return nil, err
		}
		tx.Note(&command.Note{What: d.String()})
	}
	for _, st := range c.bills {
		st.payRefunds(tx)
		st.finish(tx)
	}
	res, told := &pb.CreditResponse{Index: tx.Index}, acl.NamesFor(tx, &tx.Caller, tx.Time)
	for _, to := range c.given.Keys {
		one := &pb.Credited{Amount: schema.FormatSigned(c.given.Sums[to], ledger.ScaleOf(tx, to.asset)), Asset: to.asset}
		if to.account != "" {
			one.Account = told.Of(to.account)
		}
		res.Credits = append(res.Credits, one)
	}
	return res, nil
}

func (c *crediting) findCharges(req *pb.CreditRequest, month int64) error {
	resource, err := schema.FindResource(c.tx, req.Resource)
	if err != nil {
		return err
	}
	for _, born := range projectsAt(c.tx, req.Project) {
		for _, b := range billsIn(c.tx, born, resource.Born, req.Plan, month) {
			c.bills = append(c.bills, b.evaluate(c.tx, plan.VersionsOf(c.tx, resource.Born, b.key.Plan), c.tx.Time))
		}
		for one := range funds.CapturesIn(c.tx, born, month) {
			if one.Resource == resource.Born && (req.Plan == "" || req.Plan == one.Purpose.Plan) {
				c.captures = append(c.captures, one)
			}
		}
	}
	slices.SortStableFunc(c.captures, func(a, b funds.Capture) int { return cmp.Compare(a.LastPaid, b.LastPaid) })
	return nil
}

// creditable returns what is paid or due in each asset.
func (c *crediting) creditable() (all []debt) {
	for _, st := range c.bills {
		for _, i := range st.oldestFirst() {
			p := &st.parts[i]
			all = addDebt(all, debt{p.funds.Asset, p.funds.Scale, schema.Add(st.dues(i).Sum(), p.paidByLane().Sum())})
		}
	}
	for _, one := range c.captures {
		all = addDebt(all, debt{one.Asset, one.Scale, one.Paid().Big()})
	}
	return all
}

func (p *part) paidByLane() (paid schema.Amounts) {
	for _, l := range p.lanes {
		paid = append(paid, l.total(paidRun))
	}
	return paid
}

// amountsFor returns how much the request credits in each asset.
func (c *crediting) amountsFor(req *pb.CreditRequest, month int64) ([]debt, error) {
	all := slices.DeleteFunc(c.creditable(), func(d debt) bool { return req.Asset != "" && d.asset != req.Asset })
	switch {
	case len(all) == 0 && req.Asset != "":
		return nil, fault.NotFound.New("%s has no charges in %s for %s in %s that can be credited", req.Project, fault.Quote(req.Asset), req.Resource, schema.MonthName(month))
	case len(all) == 0:
		return nil, fault.NotFound.New("%s has no charges for %s in %s that can be credited", req.Project, req.Resource, schema.MonthName(month))
	case req.Amount == "":
		return all, nil
	case len(all) > 1:
		return nil, fault.Invalid.New("%s was charged in %s and in %s: name the asset of the amount", req.Project, all[0].asset, all[1].asset)
	}
	amount, err := money.Parse(req.Amount, all[0].scale)
	switch {
	case err != nil:
		return nil, err
	case amount.IsZero():
		return nil, fault.Invalid.New("the amount must be more than 0")
	case amount.Big().Cmp(all[0].amount) > 0:
		return nil, fault.Insufficient.New("cannot credit %s %s: only %s of what %s was charged for %s in %s is paid or due",
			amount.Format(all[0].scale), all[0].asset, all[0].String(), req.Project, req.Resource, schema.MonthName(month))
	}
	all[0].amount = amount.Big()
	return all, nil
}

// give cancels debts, then refunds the latest payments of bills, and then those of jobs and storage.
func (c *crediting) give(d debt) error {
	rest := d.amount
	c.eachPart(d.asset, func(st *billState, i int) {
		cancelled := st.cancelDue(i, creditedRun, rest, c.reason)
		c.note("", d.asset, cancelled)
		rest = schema.Sub(rest, cancelled)
	})
	c.eachPart(d.asset, func(st *billState, i int) { rest = schema.Sub(rest, c.refundPart(st, i, rest)) })
	for i := range slices.Backward(c.captures) {
		one := &c.captures[i]
		amount := schema.Min(rest, one.Paid().Big())
		if one.Asset != d.asset || amount.Sign() == 0 {
			continue
		}
		credits, err := one.Refund(c.tx, money.FromBig(amount), c.reason)
		if err != nil {
			return err
		}
		for _, given := range credits {
			c.note(path.Path(given.Account), d.asset, schema.ParseMinorUnits(given.Amount))
		}
		rest = schema.Sub(rest, amount)
	}
	return nil
}

// eachPart calls do for the parts in an asset, newest first.
func (c *crediting) eachPart(asset string, do func(st *billState, i int)) {
	for _, st := range c.bills {
		for _, i := range slices.Backward(st.oldestFirst()) {
			if st.parts[i].funds.Asset == asset {
				do(st, i)
			}
		}
	}
}

// refundPart replaces up to a limit of a part's payments by a credit, and returns how much.
func (c *crediting) refundPart(st *billState, i int, limit *big.Int) *big.Int {
	p := &st.parts[i]
	paid := p.paidByLane()
	amount := schema.Min(limit, paid.Sum())
	if amount.Sign() == 0 {
		return amount
	}
	partial := st.partialFunds(i)
	for j, share := range paid.Apportion(amount) {
		for _, r := range st.giveBack(i, p.lanes[j].removeLatest(paidRun, share)) {
			c.note(r.account.Path, p.funds.Asset, r.amount)
			p.lanes[j].cover(creditFor(r, partial))
		}
	}
	st.noteRelief(creditedRun, p.funds.Asset, c.reason, amount)
	return amount
}

// creditFor returns the credit that replaces a payment. If partial funds made the payment, the credit
// names them, so that it is traced to the usage of their period and they do not pay for that again.
func creditFor(payment run, partial []datedAccounts) run {
	credit := run{kind: creditedRun, amount: payment.amount}
	if slices.ContainsFunc(partial, func(funds datedAccounts) bool { return funds.hasPaid(payment) }) {
		credit.paidBy = payment.paidBy
	}
	return credit
}

func (c *crediting) note(account path.Path, asset string, amount *big.Int) {
	if amount.Sign() > 0 {
		c.given.Add(fundedBy{account, asset}, amount)
	}
}
