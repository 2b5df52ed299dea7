package item

import (
	"cmp"
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/posting"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/tree"
)

// This file turns the results of a settlement into postings, which are the rows of the monthly file for the finance
// office. A waiver is a credit or a write-off.

// NewPosting returns a posting for the bill's month, without an account.
func (b *Bill) NewPosting(kind posting.Kind, asset string, amount *big.Int) posting.Posting {
	return posting.Posting{
		UsageMonth: b.Key.Month, Project: tree.Ref{Path: b.Row.ProjectPath, NodeID: b.Key.Project}, Resource: b.Row.ResourcePath,
		Kind: kind, Asset: asset, Amount: amount,
	}
}

// postMoves posts what the ledger has moved for an account, and lists a refund that stays owed.
func (s *settlement) postMoves(a *account) {
	net := schema.Sub(a.collected(), schema.Add(a.fromOthers, a.refunded))
	// If the refund went to a substitute, post the payment separately: a frozen account can still pay from a hold.
	if a.refunded != nil && a.refundedTo != a.Paying {
		p := s.NewPosting(posting.Payment, a.asset, a.collected())
		p.Account, p.Step = a.Paying, a.lastStep
		s.cause.Post(s.tx, p)
		net = schema.Sub(nil, a.refunded)
	}
	byMonth := s.divideByMonth(a, net)
	for _, month := range byMonth.Keys {
		p := s.NewPosting(posting.Payment, a.asset, byMonth.Sums[month])
		p.UsageMonth, p.Step = month, a.lastStep
		p.Account = cmp.Or(a.refundedTo, a.Paying)
		p.InPlaceOf = a.Paying
		if p.Amount.Sign() < 0 {
			p.Kind = posting.Refund
		}
		why := s.explainPosting(&p, a)
		p.Reason, p.Jobs = why.Reason, why.IDs
		s.cause.Post(s.tx, p)
	}
	owed := s.refundOwedTo(a.Paying)
	p := s.NewPosting(posting.RefundOwed, a.asset, schema.Sub(nil, owed.Amount))
	p.Account, p.Reason, p.Jobs = a.Paying, owed.why.Reason, owed.why.IDs
	s.cause.Post(s.tx, p)
}

// divideByMonth divides an account's net payment among the months of the usage. If a refund was or remains owed, the
// changes to the items do not add up to that payment, and the whole amount is assigned to the bill's month.
func (b *Bill) divideByMonth(a *account, moved *big.Int) (byMonth schema.Tally[int64]) {
	for _, change := range a.changes {
		byMonth.Add(change.item.UsageMonth(), change.amount)
	}
	if byMonth.Total(byMonth.Keys...).Cmp(moved) != 0 {
		byMonth = schema.Tally[int64]{}
		byMonth.Add(b.Key.Month, moved)
	}
	return byMonth
}

// explainPosting returns the reason for a payment or a refund, and the records that it concerns.
func (s *settlement) explainPosting(p *posting.Posting, a *account) Explanation {
	var ownIDs []string
	for _, change := range a.changes {
		if change.item.UsageMonth() == p.UsageMonth {
			ownIDs = addIDs(ownIDs, change.item.recordIDs, schema.MaxRecords)
		}
	}
	slices.SortStableFunc(ownIDs, func(x, y string) int { return schema.CompareBool(x == andOthers, y == andOthers) })
	why := s.explanation
	if len(ownIDs) > 0 && (len(why.IDs) > 1 || why.hasImport()) {
		why.IDs = ownIDs
	}
	if p.Kind == posting.Refund {
		why = a.owed.why.merge(why)
	} else if !why.Charges {
		why = Explanation{}
	}
	switch {
	case why.Reason != "":
	case p.UsageMonth != s.Key.Month:
		why = Explanation{Reason: ReasonLate, IDs: ownIDs}
	case p.Kind == posting.Refund:
		why.Reason = reasonReduced
	case posting.IsClosed(s.tx, p.UsageMonth):
		why.Reason = ReasonDebt
	}
	return why
}

// postWaivers records the changes of credits and write-offs for statements, and posts them. A new credit
// is posted by its command, as a refund or a cancelled debt.
func (s *settlement) postWaivers() {
	for _, w := range s.waivers.Keys {
		amount := s.waivers.Sums[w]
		month := bill.CorrectionMonth(s.tx, s.Key.Month)
		key := bill.WaiverKey{Bill: s.Key, Month: month, Kind: w.kind, Asset: w.asset, Reason: w.reason}
		bill.Waiver{Key: key, Amount: amount}.Record(s.tx)
		p := s.NewPosting(posting.WriteOff, w.asset, amount)
		p.UsageMonth, p.Reason = w.usageMonth, w.reason
		if w.kind == bill.Credited {
			p.Kind = posting.Credit
			s.noteCredit(key, amount)
		}
		if p.Kind == posting.WriteOff || amount.Sign() < 0 {
			s.cause.Post(s.tx, p)
		}
	}
	s.waivers = schema.Tally[waiver]{}
}

// noteCredit records a credit that the command has given or taken back, but not one that has only moved or lapsed.
func (s *settlement) noteCredit(key bill.WaiverKey, amount *big.Int) {
	if s.cause == nil || key.Reason != s.cause.Reason {
		return
	}
	note := posting.Note{
		Kind: posting.CreditChanged, Project: s.Key.Project, Month: key.Month, UsageMonth: s.Key.Month,
		Resource: s.Row.ResourcePath, Asset: key.Asset, Reason: key.Reason, Amount: schema.Sub(nil, amount),
	}
	if s.cause.CreditedJob != "" {
		note.Jobs = []string{s.cause.CreditedJob}
	}
	note.Record(s.tx)
}
