package convert

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/fill"
	"acquired/fsm/billing/internal/format4"
	"acquired/fsm/billing/internal/item"
	"acquired/fsm/billing/internal/schema"
)

// This file tracks the covers of a format 4 part while spread.go distributes them over the part's daily items. A cover
// is anything that settles a cost. The "rest" is the amount of each cover that has no item yet.

// cover is a credit, a write-off, or the payment of a source.
type cover struct {
	kind   bill.CoverageKind
	source int
	// share is what one account has paid or owes, if the source is the part's own payer with shares.
	share   shareKind
	account int
}

// uncovered is a placeholder kind. It uses up room in the slots without covering anything, so that cost stays due.
const uncovered = bill.Credited + 1

type shareKind int

const (
	allAccounts shareKind = iota
	paidShare
	owedShare
)

// amountsIn returns the payment's owed amounts for an owed share, and otherwise its paid amounts.
func (c cover) amountsIn(p fill.Payment) schema.Amounts {
	if c.share == owedShare {
		return p.Owed
	}
	return p.Paid
}

func (s *spreading) ownPayer(part *format4.FundedPart) int {
	return s.AddSource((&item.Funds{Snapshot: part.Funds}).Payer())
}

func (s *spreading) coverOf(part *format4.FundedPart, entry format4.CoverageEntry) cover {
	c := cover{kind: entry.Kind}
	if entry.Kind != bill.Paid {
		return c
	}
	c.source = s.AddSource(sourceOf(s.tx, s.Key, part, entry.PaidBy))
	if len(part.Funds.Shares) > 0 && c.source == s.ownPayer(part) {
		c.share = paidShare
		c.account = slices.Index(part.Funds.Accounts, entry.Account)
	}
	return c
}

func (s *spreading) unplaced(c cover) *big.Int {
	switch c.kind {
	case bill.Credited:
		return s.rest.Credited
	case bill.WrittenOff:
		return s.rest.WrittenOff
	}
	p := s.rest.PaymentBy(c.source, len(s.Sources[c.source].Accounts))
	if c.share != allAccounts {
		return c.amountsIn(p)[c.account]
	}
	return schema.Add(p.Paid.Sum(), p.Owed.Sum())
}

// takeFromRest removes an amount of a cover from the rest, and returns the covers that were removed. An account's paid
// money is taken before its owed share, so its earliest days count as paid.
func (s *spreading) takeFromRest(c cover, amount *big.Int) (taken fill.Covers) {
	switch c.kind {
	case bill.Credited:
		s.rest.Credited = schema.Sub(s.rest.Credited, amount)
		taken.Credited = amount
	case bill.WrittenOff:
		s.rest.WrittenOff = schema.Sub(s.rest.WrittenOff, amount)
		taken.WrittenOff = amount
	case bill.Paid:
		rest := s.rest.PaymentBy(c.source, 0)
		p := taken.PaymentBy(c.source, len(rest.Paid))
		if c.share == allAccounts {
			for j, part := range s.partsOf(rest, amount) {
				p.Paid[j] = schema.Min(part, rest.Paid[j])
				p.Owed[j] = schema.Sub(part, p.Paid[j])
			}
		} else {
			c.amountsIn(p)[c.account] = amount
		}
		for j := range p.Paid {
			rest.Paid[j] = schema.Sub(rest.Paid[j], p.Paid[j])
			rest.Owed[j] = schema.Sub(rest.Owed[j], p.Owed[j])
		}
		s.rest.SetPayment(rest)
		taken.SetPayment(p)
	}
	return taken
}

// partsOf divides some of a payment among its accounts, in proportion if they share costs and else in turn.
func (s *spreading) partsOf(p fill.Payment, amount *big.Int) (parts schema.Amounts) {
	for j := range p.Paid {
		parts = append(parts, schema.Add(p.Paid[j], p.Owed[j]))
	}
	if len(s.Sources[p.Source].Shares) > 0 {
		return parts.Apportion(amount)
	}
	for j := range parts {
		parts[j] = schema.Min(parts[j], amount)
		amount = schema.Sub(amount, parts[j])
	}
	return parts
}
