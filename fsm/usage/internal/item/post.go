package item

import (
	"cmp"
	"math/big"

	"acquired/fsm/calendar"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/posting"
	"acquired/fsm/usage/internal/schema"
)

// NewPosting returns a posting for the bill's month, without an account.
func (b *Bill) NewPosting(kind posting.Kind, asset string, amount *big.Int) posting.Posting {
	return posting.Posting{
		UsageMonth: b.Key.Month, Project: tree.Ref{Path: b.Row.ProjectPath, Born: b.Key.Project}, Resource: b.Row.ResourcePath,
		Kind: kind, Asset: asset, Amount: amount,
	}
}

// postMoves posts what the ledger has moved for each account, and lists the refunds that stay owed.
func (s *settlement) postMoves(changes []paymentChange, owedBefore []Refund) {
	for i, a := range s.in.accounts {
		m := &s.moves[i]
		net := schema.Sub(m.collected(), m.refunded)
		if m.refunded != nil && m.refundedTo != a.Paying { // a frozen account can still pay from a hold
			p := s.NewPosting(posting.Payment, a.asset, m.collected())
			p.Account, p.Step = a.Paying, m.lastStep
			s.cause.Post(s.tx, p)
			net = schema.Sub(nil, m.refunded)
		}
		byMonth := s.divideByMonth(a.Paying, net, changes)
		for _, month := range byMonth.Keys {
			p := s.NewPosting(posting.Payment, a.asset, byMonth.Sums[month])
			p.UsageMonth, p.Step = month, m.lastStep
			p.Account, p.InPlaceOf = cmp.Or(m.refundedTo, a.Paying), a.Paying
			if p.Amount.Sign() < 0 {
				p.Kind = posting.Refund
			}
			why := s.explainPosting(&p, changes, owedBefore)
			p.Reason, p.Jobs = why.Reason, why.IDs
			s.cause.Post(s.tx, p)
		}
		owed := refundTo(s.Refunds, a.Paying)
		p := s.NewPosting(posting.RefundOwed, a.asset, schema.Sub(nil, owed.Amount))
		p.Account, p.Reason, p.Jobs = a.Paying, owed.why.Reason, owed.why.IDs
		s.cause.Post(s.tx, p)
	}
}

// divideByMonth divides what has moved for an account by the months of the usage. If a refund was or stays
// owed, the changes do not add up to it, and it all belongs to the bill's month.
func (b *Bill) divideByMonth(of project.Paying, moved *big.Int, changes []paymentChange) (byMonth schema.Tally[int64]) {
	for _, change := range changes {
		if change.account == of {
			byMonth.Add(change.item.UsageMonth(), change.amount)
		}
	}
	if byMonth.Total(byMonth.Keys...).Cmp(moved) != 0 {
		byMonth = schema.Tally[int64]{}
		byMonth.Add(b.Key.Month, moved)
	}
	return byMonth
}

// explainPosting returns the reason for a payment or a refund, and the records that it concerns.
func (s *settlement) explainPosting(p *posting.Posting, changes []paymentChange, owedBefore []Refund) Explanation {
	var ownIDs []string
	for _, change := range changes {
		if change.account == p.InPlaceOf && change.item.UsageMonth() == p.UsageMonth {
			ownIDs = addIDs(ownIDs, change.item.recordIDs, schema.MaxRecords)
		}
	}
	why := s.explanation
	if len(ownIDs) > 0 && len(why.IDs) > 1 {
		why.IDs = ownIDs
	}
	if p.Kind == posting.Refund {
		why = refundTo(owedBefore, p.InPlaceOf).why.and(why)
	} else if !why.Charges {
		why = Explanation{}
	}
	switch {
	case why.Reason != "":
	case p.UsageMonth != s.Key.Month:
		why = Explanation{Reason: ReasonLate, IDs: ownIDs}
	case p.Kind == posting.Payment && posting.IsClosed(s.tx, p.UsageMonth):
		why.Reason = ReasonDebt
	}
	return why
}

// postWaivers records the changes of credits and write-offs for statements, and posts the write-offs.
func (s *settlement) postWaivers() {
	month, _ := calendar.Month(s.now)
	for _, w := range s.waivers.Keys {
		amount := s.waivers.Sums[w]
		key := bill.WaiverKey{Bill: s.Key, Month: month, Kind: w.kind, Asset: w.asset, Reason: w.reason}
		bill.Waiver{Key: key, Amount: amount}.Record(s.tx)
		if w.kind == bill.WrittenOff {
			p := s.NewPosting(posting.WriteOff, w.asset, amount)
			p.UsageMonth, p.Reason = w.usageMonth, w.reason
			s.cause.Post(s.tx, p)
		}
	}
	s.waivers = schema.Tally[waiver]{}
}
