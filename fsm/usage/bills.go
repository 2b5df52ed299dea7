package usage

import (
	"cmp"
	"iter"

	"acquired/fsm/acl"
	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/money"
	"acquired/fsm/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Bills lists what is owed for a month, and what was paid.
var Bills = command.DefineQuery(&Commands, "usage.bills", maySeeBills, listBills)

func maySeeBills(_ kv.Reader, req *pb.UsageBillsRequest) ([]command.Need, error) {
	if _, err := command.Lines(req.Limit); err != nil {
		return nil, err
	}
	if _, err := keyAt(req.Cursor, (*billCursor).fields); err != nil {
		return nil, err
	}
	if req.MonthUnixNanos < 0 {
		return nil, fault.Invalid.New("the month is before 1970")
	}
	return mayReadSome(req.Project, "")
}

// billCursor is the bill that was given last, by the path of its project.
type billCursor struct {
	project path.Path
	bill    billKey
}

func (c *billCursor) fields(f kv.Fields) kv.Fields { return f.Path(&c.project).With(c.bill.fields) }

func listBills(v *command.Reading, req *pb.UsageBillsRequest) (*pb.UsageBillsResponse, error) {
	most, _ := command.Lines(req.Limit)
	in, _ := scopeOf(req.Project, "")
	if err := in.find(v); err != nil {
		return nil, err
	}
	after, _ := keyAt(req.Cursor, (*billCursor).fields)
	month, _ := calendar.Month(cmp.Or(req.MonthUnixNanos, v.Time))
	res, told, reads := &pb.UsageBillsResponse{}, acl.NamesFor(v, &v.Caller, v.Time), acl.MayOne(v, &v.Caller, v.Time, command.Read)
	last := after
	for n := range from(v, cmp.Or(in.project, tree.Projects), after.project) {
		for b := range bills.From(v, billKey{month: month, planOf: planOf{project: n.Born}}) {
			if b.key.project != n.Born || b.key.month != month {
				break
			}
			if n.Path == after.project && string(b.key.AppendKey(nil)) <= string(after.bill.AppendKey(nil)) || !reads(b.projectPath) && !reads(b.resourcePath) {
				continue
			}
			if len(res.Bills) == most {
				res.Cursor = cursorAt(last.fields)
				return res, nil
			}
			last = billCursor{n.Path, b.key}
			res.Bills = append(res.Bills, b.describe(v, told))
		}
	}
	if len(res.Bills) == 0 && req.Cursor == "" {
		return res, in.refuse(v)
	}
	return res, nil
}

// from gives the nodes at and below a path, beginning with one of them if it is named.
func from(r kv.Reader, top, first path.Path) iter.Seq[*tree.Node] {
	return func(yield func(*tree.Node) bool) {
		if n := tree.Find(r, first); n != nil && !yield(n) {
			return
		}
		tree.Subtree(r, top, first)(yield)
	}
}

// describe gives the bill as it is now.
func (b *bill) describe(v *command.Reading, told *acl.Names) *pb.UsageBill {
	all := versionsOf(v, b.key.resource, b.key.plan)
	lines, scale := b.shares(v, all, v.Time), uint8(0)
	shown := &pb.UsageBill{
		Project: told.Of(b.projectPath), Resource: told.Of(b.resourcePath), Plan: b.key.plan, Month: calendar.Format(b.key.month)[:7],
	}
	if b.findPayer(v) {
		shown.Payer, shown.Asset, scale = told.Of(b.of), b.payer.Asset, b.payer.Scale
	} else {
		for i := range lines {
			if prices := lines[i].metric.prices; len(prices) > 0 {
				shown.Asset = prices[0].asset
				scale = lines[i].plan.revenue[lines[i].plan.revenueIn(shown.Asset)].scale
				break
			}
		}
	}
	sum := owed(lines, shown.Asset)
	due, _ := sum.Sub(b.paid())
	if b.paid().Cmp(sum) > 0 || shown.Payer == "" {
		due = money.Amount{}
	}
	shown.Amount, shown.Paid, shown.Due = sum.Format(scale), b.paid().Format(scale), due.Format(scale)
	for i := range lines {
		shown.Lines = append(shown.Lines, lines[i].describe(shown.Asset, scale))
	}
	return shown
}

func (s *share) describe(asset string, scale uint8) *pb.UsageLine {
	l := &pb.UsageLine{
		Metric: s.key.metric, Quantity: decimal(s.metric.units(s.n, s.plan.digits)), Unit: s.metric.unit, Price: "0", Correction: s.key.late != 0,
	}
	if i := s.metric.priceIn(asset); i >= 0 {
		l.Price = trimmed(s.metric.prices[i].amount.Format(priceScale))
	}
	amount := s.amount(asset)
	l.Amount = money.Signed{Negative: amount.Sign() < 0, Amount: money.FromBig(amount.Abs(amount))}.Format(scale)
	return l
}
