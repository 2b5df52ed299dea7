package report

import (
	"math/big"

	"acquired/fsm/calendar"
	"acquired/fsm/ledger"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/posting"
	"acquired/fsm/usage/internal/schema"
	"acquired/fsm/usage/internal/settle"
)

// nearbyMonths is how far a statement looks beyond its months, for corrections that were billed in one
// month and posted to the file of an earlier one, which was still open.
const nearbyMonths = 3

// postedProject adds one project to a statement that follows the monthly files.
type postedProject struct {
	*statement
	of tree.Ref
	// from and before are the statement's months with the nearby ones.
	from, before int64
	// unposted starts as the corrections that were billed. Each posting takes its part out.
	unposted schema.Tally[billedCorrection]
	// named counts the corrections that have their own lines.
	named int
}

func (s *statement) addFromPostings(of tree.Ref) {
	p := &postedProject{statement: s, of: of, from: s.month, before: min(s.end, s.v.Time)}
	for range nearbyMonths {
		p.from, _ = calendar.Month(max(p.from-1, 0))
		_, p.before = calendar.Month(min(p.before, s.v.Time))
	}
	p.readBills()
	for month := p.from; month < p.before; _, month = calendar.Month(month) {
		p.readExpenses(month)
	}
	for month := p.from; month < min(p.end, p.before); _, month = calendar.Month(month) {
		p.readFile(month)
	}
	p.addUnposted()
}

func (s *statement) covers(month int64) bool { return s.month <= month && month < s.end }

func (p *postedProject) readBills() {
	charged := make(map[schema.BillKey][]billRow)
	for b := range bill.Table.Between(p.v, schema.FirstBillKey(p.of.Born, 0), schema.FirstBillKey(p.of.Born, p.end)) {
		if b.Key.Month >= p.end {
			continue
		}
		p.known = true
		p.readCredits(&b)
		if b.Key.Month < p.from && b.Next == 0 { // whatever is owed keeps its bill scheduled
			continue
		}
		for _, row := range billRows(p.v, &b, p.told) {
			if row.Asset == "" { // the plan has no prices
				continue
			}
			p.readLines(&b, row)
			p.addOwed(&b, row)
			if p.covers(b.Key.Month) && !row.Uncharged {
				charged[b.Key] = append(charged[b.Key], row)
			}
		}
	}
	if len(charged) > 0 {
		p.addConsumers(p.of.Born, charged)
	}
}

func (p *postedProject) readCredits(b *bill.Bill) {
	for w := range b.WaiversBefore(p.v, p.before) {
		if w.Key.Kind == bill.Credited {
			credit := billedCorrection{w.Key.Month, w.Key.Asset, b.ResourcePath, schema.MonthName(b.Key.Month), w.Key.Reason}
			p.unposted.Add(credit, schema.Sub(nil, w.Amount))
		}
	}
}

func (p *postedProject) readLines(b *bill.Bill, row billRow) {
	p.listBill(b.Key, row, func(l statementLine, amount *big.Int) {
		if l.kind == kindCorrection {
			p.unposted.Add(billedCorrection{month: b.Key.Month, asset: row.Asset, resource: b.ResourcePath, period: l.period}, amount)
		} else if p.covers(b.Key.Month) {
			p.asset(row.Asset).add(l, amount)
		}
	})
}

// addOwed adds what is owed today. Usage that only waits for the next settlement is no debt.
func (p *postedProject) addOwed(b *bill.Bill, row billRow) {
	a := p.asset(row.Asset)
	due := schema.ParseMinorUnits(row.Due)
	if due.Sign() > 0 && settle.IsOverdue(p.v, b) {
		a.overdue.Add(&a.overdue, due)
	}
	if row.RefundDue != "" {
		a.refundDue.Add(&a.refundDue, schema.ParseMinorUnits(row.RefundDue))
	}
}

func (p *postedProject) readExpenses(month int64) {
	for e := range ledger.ExpensesOf(p.v, p.of, month) {
		p.known = true
		usedIn := month
		if e.Kind == kindStorage { // a month of prepaid storage is paid on the first day of the next
			usedIn, _ = calendar.Month(e.Day - 1)
		}
		switch {
		case e.Refund:
			l, amount := p.lineOfExpense(&e, month)
			p.unposted.Add(billedCorrection{month: month, asset: e.Asset, resource: e.Resource, reason: l.reason}, amount)
		case p.covers(usedIn):
			p.asset(e.Asset).add(p.lineOfExpense(&e, usedIn))
		}
	}
}

func (p *postedProject) readFile(month int64) {
	var corrections []datedPosting
	for one := range posting.OfProject(p.v, month, p.of.Born) {
		if p.covers(month) {
			p.addPosting(one)
		}
		if isCorrection(&one) {
			corrections = append(corrections, dated(p.v, one))
		}
	}
	p.addCorrections(corrections)
}

// addPosting adds a payment, a refund or a write-off.
func (p *postedProject) addPosting(one posting.Posting) {
	l := p.lineOfPosting(one)
	if one.Kind == posting.WriteOff {
		l.reason = one.Reason
	}
	p.asset(one.Asset).add(l, schema.Sub(nil, one.Amount))
}

func (p *postedProject) lineOfPosting(one posting.Posting) statementLine {
	row := describePosting(p.v, p.told, one)
	return statementLine{
		kind: row.Kind, project: row.Project, resource: row.Resource, period: row.UsageMonth,
		account: row.Account, costCode: row.CostCode, allocation: row.Allocation,
	}
}
