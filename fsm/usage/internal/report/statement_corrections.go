package report

import (
	"cmp"
	"math/big"
	"slices"

	"acquired/fsm/calendar"
	"acquired/fsm/kv"
	"acquired/fsm/ledger"
	"acquired/fsm/path"
	"acquired/fsm/usage/internal/item"
	"acquired/fsm/usage/internal/posting"
	"acquired/fsm/usage/internal/schema"
)

// Bills know how much was corrected, and postings know the jobs, reasons and accounts. A statement lists
// the postings, and then whatever was billed without moving money. Over time, its corrections therefore
// add up to those of the bills.

const (
	// maxNamedCorrections is how many postings of a project keep their reason and jobs. The rest are added up.
	maxNamedCorrections = 500
	maxNamedJobs        = 10
)

// billedCorrection identifies the corrections of one kind that were billed in a month.
type billedCorrection struct {
	month    int64
	asset    string
	resource path.Path
	// period is the corrected month. Refunds of charges without a bill have none.
	period string
	// reason is empty for a change of usage or price.
	reason string
}

// datedPosting is a posting with the time at which its money moved, and that time's month.
type datedPosting struct {
	posting.Posting
	time, madeIn int64
}

// isCorrection reports whether a posting moved money, other than to pay a bill.
func isCorrection(p *posting.Posting) bool {
	return p.Kind != posting.WriteOff && p.Reason != "" && p.Reason != item.ReasonDebt
}

// dated uses the start of the posting's file if its step is unknown.
func dated(r kv.Reader, p posting.Posting) datedPosting {
	one := datedPosting{Posting: p, time: p.FileMonth}
	for _, payment := range ledger.PaymentsOf(r, p.Step) {
		one.time = max(one.time, payment.Time)
	}
	one.madeIn, _ = calendar.Month(one.time)
	return one
}

// addCorrections adds those of one file, oldest first. Those that name jobs come last, so that a credit is
// not mistaken for the refund of a job with the same reason.
func (p *postedProject) addCorrections(all []datedPosting) {
	slices.SortStableFunc(all, func(a, b datedPosting) int {
		return cmp.Or(schema.CompareBool(len(a.Jobs) > 0, len(b.Jobs) > 0), cmp.Compare(a.time, b.time))
	})
	type match struct {
		billed  billedCorrection
		posting datedPosting
	}
	var afterMonthEnd []match
	for _, one := range all {
		kind := kindAdjustment
		if billed, found := p.findBilled(&one); found {
			kind = kindCorrection
			p.unposted.Add(billed, schema.Sub(nil, one.Amount))
			if billed.month < one.madeIn {
				afterMonthEnd = append(afterMonthEnd, match{billed, one})
			}
		}
		if p.covers(one.FileMonth) {
			p.addCorrection(kind, one.Posting)
		}
	}
	creditsFirst := func(a, b match) int { return schema.CompareBool(a.billed.reason == "", b.billed.reason == "") }
	slices.SortStableFunc(afterMonthEnd, creditsFirst)
	for _, m := range afterMonthEnd {
		p.carryExcess(m.billed, &m.posting)
	}
}

// findBilled returns the correction for which a posting moved money. There is none if it changed the usage
// of an open month, or only who pays.
func (p *postedProject) findBilled(one *datedPosting) (_ billedCorrection, found bool) {
	if credit, found := p.findCredit(one); found {
		return credit, true
	}
	refund := billedCorrection{month: one.madeIn, asset: one.Asset, resource: one.Resource, reason: one.Reason}
	if p.unposted.Sums[refund] != nil {
		return refund, true
	}
	if one.UsageMonth == one.FileMonth {
		return billedCorrection{}, false
	}
	change := billedCorrection{month: one.FileMonth, asset: one.Asset, resource: one.Resource, period: schema.MonthName(one.UsageMonth)}
	return change, one.madeIn > one.FileMonth || p.unposted.Sums[change] != nil
}

// findCredit also tries the bills after the month of the usage, because format 5 put late usage on those.
func (p *postedProject) findCredit(one *datedPosting) (_ billedCorrection, found bool) {
	for period := one.UsageMonth; period <= one.FileMonth; _, period = calendar.Month(period) {
		credit := billedCorrection{one.FileMonth, one.Asset, one.Resource, schema.MonthName(period), one.Reason}
		left := p.unposted.Sums[credit]
		if len(one.Jobs) > 0 {
			return credit, schema.OrZero(left).Sign() == one.Amount.Sign() && left.CmpAbs(one.Amount) >= 0
		}
		later := credit
		later.month = one.madeIn
		if left != nil || p.unposted.Sums[later] != nil {
			return credit, true
		}
	}
	return billedCorrection{}, false
}

// carryExcess takes what a posting moved beyond the bills of its file's month out of the month in which it
// was made. Format 5 billed most corrections there, even if an earlier file was still open.
func (p *postedProject) carryExcess(billed billedCorrection, one *datedPosting) {
	excess := schema.Sub(nil, p.leftToExplain(billed))
	if excess.Sign() != one.Amount.Sign() {
		return
	}
	if excess.CmpAbs(one.Amount) > 0 {
		excess = one.Amount
	}
	p.unposted.Add(billed, excess)
	billed.month = one.madeIn
	p.unposted.Add(billed, schema.Sub(nil, excess))
}

// leftToExplain returns what was billed and not posted. A change of usage or price can shrink the credits
// of its bill, so their remainders count towards it.
func (p *postedProject) leftToExplain(billed billedCorrection) *big.Int {
	left := new(big.Int)
	for _, key := range p.unposted.Keys {
		change := key
		change.reason = ""
		if billed == key || billed == change {
			left.Add(left, p.unposted.Sums[key])
		}
	}
	return left
}

func (p *postedProject) addCorrection(kind string, one posting.Posting) {
	l := p.lineOfPosting(one)
	l.kind, l.reason = kind, "more corrections, which the monthly file lists"
	if p.named < maxNamedCorrections {
		p.named++
		jobs := one.Jobs
		if len(jobs) > maxNamedJobs {
			jobs = append(slices.Clone(jobs[:maxNamedJobs]), "and others")
		}
		l.reason, l.jobs = one.Reason, &jobs
	}
	p.asset(one.Asset).add(l, one.Amount)
}

// addUnposted adds the corrections that no posting explains, such as a credit that cancelled a debt.
func (p *postedProject) addUnposted() {
	for _, c := range p.unposted.Keys {
		amount := p.unposted.Sums[c]
		if !p.covers(c.month) || amount.Sign() == 0 {
			continue
		}
		p.asset(c.asset).add(statementLine{
			kind: kindCorrection, project: string(p.of.Path), resource: p.told.Of(c.resource),
			period: cmp.Or(c.period, schema.MonthName(c.month)), reason: c.reason,
		}, amount)
	}
}
