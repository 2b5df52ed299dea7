package usage

import (
	"cmp"
	"math/big"
	"slices"
	"strings"

	"acquired/fsm/acl"
	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/ledger"
	"acquired/fsm/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Statement returns what a project was charged and paid in a month. Charges come from its bills and
// payments from the ledger's journal.
var Statement = command.DefineQuery(&Commands, "usage.statement", maySeeStatement, statementOf)

// maxStatementLines bounds the lines and subtotals of a statement together.
const maxStatementLines = 15_000

// maySeeStatement leaves the check to the body, because a removed project still has statements.
func maySeeStatement(_ kv.Reader, req *pb.UsageStatementRequest) ([]command.Need, error) {
	if req.MonthUnixNanos < 0 {
		return nil, fault.Invalid.New("the month is before 1970")
	}
	return mayReadSome(req.Project, "")
}

// statement is a statement that is being added up.
type statement struct {
	v          *command.Reading
	told       *acl.Names
	reads      *acl.History
	month, end int64
	assets     map[string]*assetStatement
	codes      []string
	// known reports that the caller may read the project, or a removed one that has bills or expenses.
	known bool
}

func statementOf(v *command.Reading, req *pb.UsageStatementRequest) (*pb.UsageStatementResponse, error) {
	in, _ := scopeOf(req.Project, "")
	top := cmp.Or(in.project, tree.Projects)
	s := &statement{v: v, told: acl.NamesFor(v, &v.Caller, v.Time), reads: acl.HistoryFor(v), assets: make(map[string]*assetStatement)}
	if s.month, s.end = calendar.Month(cmp.Or(req.MonthUnixNanos, v.Time)); s.month > v.Time {
		return nil, fault.Invalid.New("the month %s has not begun", monthName(s.month))
	}
	if tree.Find(v, top) != nil {
		if err := in.refuse(v); err != nil {
			return nil, err
		}
		s.known = true
	}
	for n := range tree.Subtree(v, top, "") {
		s.addProject(n.Born)
	}
	for born := range removedProjects(v, top, 0) {
		s.addProject(born)
	}
	s.addExpenses(top)
	if !s.known {
		return nil, command.NotFound(top)
	}
	res := &pb.UsageStatementResponse{Project: string(top), Month: monthName(s.month), Provisional: s.month >= openSince(v, v.Time)}
	slices.Sort(s.codes)
	size := 0
	for _, code := range s.codes {
		a := s.assets[code]
		if size += len(a.lines.keys) + len(a.byPerson.keys) + len(a.byResource.keys); size > maxStatementLines {
			return nil, fault.Exhausted.New("the statement of %s has more than %d lines: ask for each of its subprojects", top, maxStatementLines)
		}
		if len(a.lines.keys) > 0 || a.opening.Sign() != 0 {
			res.Assets = append(res.Assets, a.describe(code))
		}
	}
	return res, nil
}

func (s *statement) asset(code string) *assetStatement {
	if s.assets[code] == nil {
		s.assets[code], s.codes = &assetStatement{scale: ledger.ScaleOf(s.v, code)}, append(s.codes, code)
	}
	return s.assets[code]
}

// addProject adds the bills of a project up to the month.
func (s *statement) addProject(born uint64) {
	charged := make(map[planOf]*bill) // the month's bills that have a payer
	for b := range bills.Between(s.v, billKey{planOf: planOf{project: born}}, billKey{s.end, planOf{project: born}}) {
		if b.key.month > s.month || !s.reads.Reads(tree.Ref{Path: b.projectPath, Born: born}) {
			continue
		}
		s.known = true
		shown := b.describe(s.v, s.told)
		s.addPayments(&b, shown)
		s.addWriteOffs(&b, shown)
		switch {
		case shown.Asset == "": // the plan has no prices
		case b.key.month == s.month:
			s.addBill(shown, b.hasPayer())
			if b.hasPayer() {
				charged[b.key.planOf] = &b
			}
		case b.hasPayer():
			a := s.asset(shown.Asset)
			a.opening.Add(&a.opening, minorUnits(shown.Amount))
		}
	}
	if len(charged) > 0 {
		s.addConsumers(born, charged)
	}
}

func (s *statement) addBill(b *pb.UsageBill, charged bool) {
	a, rest := s.asset(b.Asset), minorUnits(b.Amount)
	line := func(kind string) statementLine {
		if !charged {
			kind = kindUncharged
		}
		return statementLine{kind: kind, project: b.Project, resource: b.Resource, plan: b.Plan, period: b.Month}
	}
	for i, of := range b.Lines {
		if of.Quantity == "0" && minorUnits(of.Amount).Sign() == 0 {
			continue
		}
		l := line(kindUsage)
		if of.Correction {
			l = line(kindCorrection)
			l.period = cmp.Or(of.CorrectedMonth, b.Month)
		}
		l.metric, l.quantity, l.unit, l.price, l.position = of.Metric, of.Quantity, of.Unit, of.Price, i
		a.add(l, minorUnits(of.Amount))
		rest.Sub(rest, minorUnits(of.Amount))
	}
	if rest.Sign() != 0 { // before format 3, a bill is never negative
		a.add(line(kindCorrection), rest)
	}
}

func (s *statement) addWriteOffs(b *bill, shown *pb.UsageBill) {
	for c := range b.writeOffsBefore(s.v, s.end) {
		if c.amount.Sign() != 0 {
			l := statementLine{kind: kindWriteOff, project: shown.Project, resource: shown.Resource, plan: shown.Plan, period: shown.Month, reason: c.reason}
			s.addAt(c.key.month, shown.Asset, l, minus(nil, c.amount))
		}
	}
}

// addPayments adds the ledger entries of a bill.
func (s *statement) addPayments(b *bill, shown *pb.UsageBill) {
	all := versionsOf(s.v, b.key.resource, b.key.plan)
	for step := uint64(1); step <= b.steps; step++ {
		for _, p := range ledger.PaymentsOf(s.v, b.stepName(step)) {
			if p.Time >= s.end {
				return
			}
			l := statementLine{kind: kindPayment, project: shown.Project, resource: shown.Resource, plan: shown.Plan, period: shown.Month, day: dayName(p.Time)}
			account, amount := p.Debit, minus(nil, p.Amount.Big())
			if all.isRefund(p) {
				l.kind, account, amount = kindRefund, p.Credit, p.Amount.Big()
			}
			l.account = s.told.Of(account)
			s.addAt(p.Time, p.Asset, l, amount)
		}
	}
}

// addAt adds a line or, for a time before the month, adds its amount to the opening balance.
func (s *statement) addAt(at int64, asset string, l statementLine, amount *big.Int) {
	if a := s.asset(asset); at < s.month {
		a.opening.Add(&a.opening, amount)
	} else {
		a.add(l, amount)
	}
}

// addExpenses adds the jobs and claims that were paid in the month. They never leave a balance.
func (s *statement) addExpenses(top path.Path) {
	for e := range ledger.Expenses(s.v, top, s.month) {
		if !s.reads.Reads(e.Project) {
			continue
		}
		s.known = true
		charge := statementLine{kind: e.Kind, project: string(e.Project.Path), resource: s.told.Of(e.Resource), plan: e.Plan, period: monthName(s.month)}
		payment, amount := charge, e.Amount.Big()
		payment.kind, payment.day, payment.account = kindPayment, dayName(e.Day), s.told.Of(e.Account)
		if e.Person.Path != "" {
			charge.person = s.told.Of(e.Person.Current(s.v))
		}
		if e.Refund {
			charge.kind, charge.reason, payment.kind, amount = kindCorrection, "refund for "+e.Kind, kindRefund, minus(nil, amount)
		}
		s.asset(e.Asset).add(charge, amount)
		s.asset(e.Asset).add(payment, minus(nil, amount))
	}
}

func dayName(nanos int64) string { return calendar.Format(nanos)[:len("2006-01-02")] }

// minorUnits reads an amount that was formatted with all digits of its asset. The empty text is 0.
func minorUnits(amount string) *big.Int {
	n, _ := new(big.Int).SetString(cmp.Or(strings.Replace(amount, ".", "", 1), "0"), 10)
	return n
}
