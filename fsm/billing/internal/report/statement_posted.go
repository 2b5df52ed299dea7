package report

import (
	"math/big"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/posting"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/billing/internal/settle"
	"acquired/fsm/core/calendar"
	"acquired/fsm/ledger"
	"acquired/fsm/tree"
)

// This file builds a statement from postings, the entries of the monthly files for the finance office. Charges come
// from bills and from expenses (payments without a bill), and payments come from the postings. Corrections come from
// notes, each of which describes one correction.

// earlierFiles is how far a statement looks back for refunds that were made in its months, but belong to
// a month that was still open.
const earlierFiles = 3

// postedProject adds one project to a statement that follows the monthly files.
type postedProject struct {
	*statement
	project tree.Ref
	// unexplained has the totals of the billed corrections, less the amounts of the notes that describe them.
	unexplained schema.Tally[billedCorrection]
	hasNotes    map[correctedCharge]bool
	withReasons []posting.Posting
	// named counts the corrections that have their own lines.
	named int
}

func (s *statement) addFromPostings(projectRef tree.Ref) {
	p := &postedProject{statement: s, project: projectRef, hasNotes: make(map[correctedCharge]bool)}
	p.readBills()
	month := s.month
	for range earlierFiles {
		month, _ = calendar.Month(max(month-1, 0))
		p.readNotes(month)
	}
	for month = s.month; month < s.end && month <= s.v.Time; _, month = calendar.Month(month) {
		p.readExpenses(month)
		p.readNotes(month)
		p.readFile(month)
	}
	p.readExpenses(month) // for the last month's prepaid storage
	p.addUnexplained()
}

func (s *statement) coversMonth(month int64) bool { return s.month <= month && month < s.end }

func (p *postedProject) readBills() {
	charged := newChargedBills()
	for b := range bill.Table.Between(p.v, schema.FirstBillKey(p.project.NodeID, 0), schema.FirstBillKey(p.project.NodeID, p.end)) {
		if b.Key.Month >= p.end {
			continue
		}
		p.known = true
		p.readWaivers(&b)
		// An earlier bill only matters if something is owed, and then it has a next settlement (b.Next).
		if b.Key.Month < p.month && b.Next == 0 {
			continue
		}
		for _, row := range billRows(p.v, &b, p.names) {
			if row.Asset == "" { // the plan has no prices
				continue
			}
			p.readLines(&b, row)
			p.addOwed(&b, row)
			if p.coversMonth(b.Key.Month) && !row.Uncharged {
				charged.add(b.Key, row)
			}
		}
	}
	if len(charged.keys) > 0 {
		p.addConsumers(p.project.NodeID, charged)
	}
}

func (p *postedProject) readWaivers(b *bill.Bill) {
	period := schema.MonthName(b.Key.Month)
	addWriteOff := func(month int64, asset, reason string, amount *big.Int) {
		if p.coversMonth(month) {
			l := statementLine{kind: kindWriteOff, project: string(p.project.Path), resource: p.names.Of(b.ResourcePath), period: period, reason: reason}
			p.addAt(month, asset, l, schema.Sub(nil, amount))
		}
	}
	for c := range b.WriteOffsBefore(p.v, p.end) {
		addWriteOff(c.Key.Month, b.Payer.Asset, c.Reason, c.Amount)
	}
	for w := range b.WaiversBefore(p.v, p.end) {
		if w.Key.Kind != bill.Credited {
			addWriteOff(w.Key.Month, w.Key.Asset, w.Key.Reason, w.Amount)
			continue
		}
		credited := correctedCharge{w.Key.Month, w.Key.Asset, b.ResourcePath, period}
		p.unexplained.Add(billedCorrection{credited, w.Key.Reason}, schema.Sub(nil, w.Amount))
	}
}

func (p *postedProject) readLines(b *bill.Bill, row billRow) {
	p.listBill(b.Key, row, func(l statementLine, amount *big.Int) {
		if l.kind == kindCorrection {
			charge := correctedCharge{b.Key.Month, row.Asset, b.ResourcePath, l.period}
			p.unexplained.Add(billedCorrection{charge, ""}, amount)
		} else if p.coversMonth(b.Key.Month) {
			p.assetPart(row.Asset).add(l, amount)
		}
	})
}

// addOwed adds a bill's overdue amount and the refund that it owes, as of today. Usage that is only waiting for the
// next settlement is not overdue.
func (p *postedProject) addOwed(b *bill.Bill, row billRow) {
	a := p.assetPart(row.Asset)
	due := schema.ParseMinorUnits(row.Due)
	if due.Sign() > 0 && settle.IsOverdue(p.v, b) {
		a.overdue.Add(&a.overdue, due)
	}
	if row.RefundDue != "" {
		a.refundDue.Add(&a.refundDue, schema.ParseMinorUnits(row.RefundDue))
	}
}

func (p *postedProject) readExpenses(month int64) {
	for e := range ledger.ExpensesOf(p.v, p.project, month) {
		p.known = true
		usedIn := month
		if e.Kind == kindStorage { // a month of prepaid storage is paid on the first day of the next
			usedIn, _ = calendar.Month(e.Day - 1)
		}
		l, amount := p.lineOfExpense(&e, usedIn)
		if l.kind == kindCorrection {
			p.unexplained.Add(billedCorrection{correctedCharge{month, e.Asset, e.Resource, ""}, e.Reason}, amount)
		} else if p.coversMonth(usedIn) {
			p.assetPart(e.Asset).add(l, amount)
		}
	}
}

// readFile adds a month's payments and refunds.
func (p *postedProject) readFile(month int64) {
	for entry := range posting.OfProject(p.v, month, p.project.NodeID) {
		if entry.Kind == posting.WriteOff {
			continue
		}
		row := describePosting(p.v, p.names, entry)
		p.assetPart(entry.Asset).add(statementLine{
			kind: row.Kind, project: row.Project, resource: row.Resource, period: row.UsageMonth,
			account: row.Account, costCode: row.CostCode, allocation: row.Allocation,
		}, schema.Sub(nil, entry.Amount))
		if entry.IsFromRestore() && entry.Kind != posting.Credit {
			p.addNote(kindAdjustment, p.noteOf(&entry, posting.Reassigned))
		} else if entry.Reason != "" {
			p.withReasons = append(p.withReasons, entry)
		}
	}
}
