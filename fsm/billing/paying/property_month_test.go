package paying

import (
	"slices"
	"strconv"
)

// fundedMonth draws a March in which several grants pay for the lab, one after another, and then its corrections.
// All prices have fractions of a cent.
type fundedMonth struct {
	*script
	how      funding
	resource string
	// handover is when the second grant begins.
	handover hours
	// sharing has the accounts of the payer with shares, if there is one.
	sharing     []string
	hasTwoPlans bool
}

// funding is a way in which the grants follow each other.
type funding int

const (
	byDates funding = iota
	backdated
	// withGap leaves the days after the handover due.
	withGap
	// datedAllocation pays until the handover.
	datedAllocation
	// inTurn has one payer, whose first account runs out.
	inTurn
	// smallAllocation runs out, and leaves the rest to the payers.
	smallAllocation
	// smallBudget leaves the last days due.
	smallBudget
	fundings
)

// runsOut reports whether a further charge competes for the money that a refund frees.
func (how funding) runsOut() bool { return how >= inTurn }

func drawFundedMonth(s *script, how funding, resource string) *fundedMonth {
	f := &fundedMonth{script: s, how: how, resource: resource, handover: march + hours(8+s.IntN(12))*day}
	f.hasTwoPlans = resource == slurm && !how.runsOut() && s.oneIn(2)
	for _, account := range []string{"usd-a", "usd-b", "usd-c", "eur-a"} {
		f.add(deposit{account, 5000 * dollar})
	}
	before, after := f.drawFunds(how)
	for _, one := range before {
		f.add(one)
	}
	if resource == cluster {
		f.addQueuedJobs()
	} else {
		f.addRecords()
	}
	for _, one := range after {
		f.add(one)
	}
	if f.oneIn(2) { // March closes
		f.add(wait{31 * day})
		f.add(wait{9 * day})
	}
	return f
}

// drawFunds returns the steps that come before the usage, and those after it.
func (f *fundedMonth) drawFunds(how funding) (before, after []step) {
	first := setPayer{Project: lab, Accounts: []string{"usd-a"}, Budget: unlimited, Start: march + day, End: f.handover}
	second := setPayer{Project: lab, Accounts: []string{"usd-b"}, Budget: unlimited, Start: f.handover}
	switch f.IntN(5) {
	case 0:
		first.Accounts, first.Shares = []string{"usd-a", "usd-c"}, []cents{56, 44}
		f.sharing = first.Accounts
	case 1:
		second.Accounts, second.Shares = []string{"usd-b", "usd-c"}, []cents{25, 75}
		f.sharing = second.Accounts
	case 2:
		second.Accounts, second.Shares = []string{"usd-a", "usd-b", "usd-c"}, []cents{7, 61, 32}
		f.sharing = second.Accounts
	}
	allocation := grant{ID: "award", Project: lab, Asset: "USD", Amount: 3000 * dollar, Start: march, End: f.handover}
	switch how {
	case backdated:
		ended := setPayer{Project: lab, Accounts: []string{"usd-c"}, Budget: unlimited, Start: march, End: march + day}
		return []step{ended}, []step{first, second}
	case withGap:
		return []step{first}, nil
	case datedAllocation:
		return []step{allocation, second}, nil
	case inTurn:
		both := setPayer{Project: lab, Accounts: []string{"usd-a", "usd-b"}, Budget: unlimited, Start: march}
		return []step{drain{"usd-a", f.amount(200)}, both}, nil
	case smallBudget:
		second.Budget = 100*dollar + f.amount(200)
	case smallAllocation:
		allocation.Amount, allocation.End = f.amount(200), may
		return []step{allocation, first, second}, nil
	}
	return []step{first, second}, nil
}

func (f *fundedMonth) addQueuedJobs() {
	for range 6 {
		id, length := f.id(), hours(f.quantity(12))
		f.add(startJob{id, lab, length})
		f.add(wait{4 * day})
		f.add(endJob{id, length})
	}
}

// addRecords reports the month at its end, in any order. With Slurm, another project has jobs too, and pays in EUR.
func (f *fundedMonth) addRecords() {
	f.add(setPayer{Project: solo, Accounts: []string{"eur-a"}, Budget: unlimited, Start: march})
	f.add(setPayer{Project: solo, Accounts: []string{"eur-b"}, Budget: unlimited, Start: f.handover})
	if f.hasTwoPlans {
		f.add(addGPUPlan{})
	}
	for end := april - hour; f.m.now < end; {
		f.add(wait{end - f.m.now})
	}
	for n := range 10 {
		u := use{ID: strconv.Itoa(100 + n), Project: lab, Resource: f.resource, Quantity: 4 + f.quantity(40)}
		u.Ago, u.Lasted = hours(f.IntN(9))*3*day+hours(n+1), pick(f.drawer, 0, 0, 0, 2*day)
		switch {
		case f.resource == machine:
			f.add(unsettled{setLevel{ID: u.ID, Project: lab, Ago: u.Ago, Level: 3 + f.quantity(5)}})
		case f.resource == slurm:
			u.Project = pick(f.drawer, lab, lab, lab, solo)
			f.add(unsettled{importJob{u}})
		default:
			f.add(unsettled{pick[step](f.drawer, u, u, importUse{u})})
		}
	}
	for n := 0; f.hasTwoPlans && n < 3; n++ {
		f.add(unsettled{gpuJob{use{ID: strconv.Itoa(200 + n), Ago: hours(f.IntN(24)) * day, Quantity: f.quantity(40)}}})
	}
	settled := []step{settle{Project: lab}}
	f.add(either{first: settled, second: settled}) // so that shortening a history keeps it
}

// dayCorrection is a step, with the days whose usage it corrects.
type dayCorrection struct {
	step
	days span
}

func (f *fundedMonth) bill() billName { return billName{lab, f.resource, march} }

// drawForDay returns a correction of one record, job or day.
func (f *fundedMonth) drawForDay() dayCorrection {
	if f.resource == cluster {
		p := pick(f.drawer, filter(f.m.purchases, func(p *purchase) bool { return p.cost() > 0 })...)
		return dayCorrection{refundJob{ID: p.of.id, Amount: pick(f.drawer, 0, 0, p.cost()/3)}, span{p.lastUse, p.lastUse}.days()}
	}
	records := filter(f.m.recordsOf(f.m.project(lab), f.resource), func(r *record) bool { return r.id != "" })
	if len(records) == 0 {
		return dayCorrection{step: settle{Project: lab}}
	}
	i := min(f.IntN(len(records)+2), len(records)-1) // a month's credit starts with the last
	r, whole := records[i], void{ID: records[i].id}
	days := span{r.last, r.last}.days()
	hasRoom := slices.ContainsFunc(r.bill.items, func(it *item) bool { return it.time.last.midnight() == days.last && it.creditable() > 4*dollar })
	switch {
	case hasRoom && f.oneIn(5):
		return dayCorrection{credit{Bill: f.bill(), Asset: "USD", Amount: f.amount(1), Day: r.last}, days}
	case f.resource == slurm && r.item.writtenOff == 0 && f.oneIn(4):
		return dayCorrection{refundSlurmJob{whole, cents(f.quantity(33) * r.amount)}, days}
	case f.resource == slurm && f.isCredited(r): // undoing its import may be refused
		return dayCorrection{pick[step](f.drawer, refundSlurmJob{void: whole}, moveSlurmJob{whole, solo}), days}
	case f.resource == slurm:
		return dayCorrection{pick[step](f.drawer, refundSlurmJob{void: whole}, moveSlurmJob{whole, solo}, undoImport{whole}), days}
	case f.resource != machine:
		return dayCorrection{whole, days}
	case i+1 < len(records):
		return dayCorrection{whole, span{r.last, records[i+1].last}.days()}
	case f.m.levelAt(r.bill.project, f.m.now) > 0 && f.oneIn(2):
		return dayCorrection{stop{Project: lab, Ago: f.m.now - r.last - hour}, span{days.first, may}}
	}
	return dayCorrection{whole, span{days.first, may}}
}

// isCredited reports whether a job's item has a credit, or the job a partial refund, which the model lacks.
func (f *fundedMonth) isCredited(r *record) bool {
	return r.item.credited > 0 || slices.ContainsFunc(f.history, func(s step) bool {
		refund, ok := s.(refundSlurmJob)
		return ok && refund.ID == r.id
	})
}

// payersOf returns the accounts that have paid for some days, or are to pay if their cost rises.
func (f *fundedMonth) payersOf(days span) (names []string) {
	isWithinDays := dayCorrection{days: days}.includes
	for _, p := range f.m.purchases {
		for _, payment := range p.payments {
			if isWithinDays(p.lastUse) {
				names = append(names, payment.account.name)
			}
		}
	}
	for _, b := range f.m.billsOf(f.m.project(lab), f.resource) {
		for _, it := range filter(b.items, func(it *item) bool { return isWithinDays(it.time.last) }) {
			names = append(names, f.payersOfItem(b, it)...)
		}
	}
	return names
}

func (f *fundedMonth) payersOfItem(b *bill, it *item) (names []string) {
	for _, c := range it.covers {
		for i, a := range c.accounts() {
			if c.paid[i] > 0 {
				names = append(names, a.name)
			}
		}
	}
	for _, from := range f.m.sourcesOf(b, it) {
		for _, a := range from.accounts() {
			if it.isGauge() && !slices.Contains(names, a.name) { // a void can raise its level
				names = append(names, a.name)
			}
		}
	}
	return names
}

// cost returns what was paid, less the refunds that are no credits.
func (p *purchase) cost() cents { return p.paid() + total(p.credits, amountOfPart) }
