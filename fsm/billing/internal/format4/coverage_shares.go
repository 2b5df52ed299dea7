package format4

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/project"
	"acquired/fsm/tree"
)

// A part has a coverage for each share of its own payer. The accounts of a later payer with shares pay
// one after the other in the same coverages, so this file keeps their payments and refunds in proportion.

// collectInShares lets a later payer with shares pay a part, but only if all of its accounts can.
func (st *State) collectInShares(tx *command.Tx, i int, of tree.Ref, payer *project.Payer, limit *big.Int) {
	total := schema.Min(schema.Min(limit, st.Dues(i).Sum()), funds.Left(tx, of.Path, payer, st.Bill.Key.Month).Big())
	shares := schema.WeightsOf(payer.Shares).Apportion(total)
	for j, account := range payer.Accounts {
		if funds.AmountsOf(tx, account, tx.Time).Reservable.Big().Cmp(shares[j]) < 0 {
			return
		}
	}
	sharedBy := sharesID(of, payer)
	for j, account := range payer.Accounts {
		by := bill.PaidBy{Account: account, Of: of}
		paid := st.TakeFree(tx, i, by, shares[j])
		st.coverPart(i, CoverageEntry{Kind: bill.Paid, PaidBy: by, SharedBy: sharedBy, Amount: paid})
	}
}

// sharesID identifies a payer's accounts and shares, and is never 0. Payments store it, because
// backdating can remove the payer from its project.
func sharesID(of tree.Ref, payer *project.Payer) uint64 {
	text := fmt.Appendf(nil, "%d", of.NodeID)
	for j, account := range payer.Accounts {
		text = fmt.Appendf(text, " %d.%d=%d", account.ID.Index, account.ID.Counter, payer.Shares[j])
	}
	hash := sha256.Sum256(text)
	return binary.BigEndian.Uint64(hash[:]) | 1
}

// keepShares divides what was removed from the payments of a later payer with shares among all its accounts.
func (p *FundedPart) keepShares(removed Coverage) Coverage {
	var payers []uint64
	for _, e := range removed {
		if e.SharedBy != 0 && !slices.Contains(payers, e.SharedBy) {
			payers = append(payers, e.SharedBy)
		}
	}
	for _, sharedBy := range payers {
		removed = p.removeInProportion(sharedBy, removed)
	}
	return removed
}

// removeInProportion changes the coverages and what was removed from them, so that the accounts of a payer
// have lost in proportion to what they had paid.
func (p *FundedPart) removeInProportion(sharedBy uint64, removed Coverage) Coverage {
	before := append(slices.Concat(p.Coverages...), removed...)
	var accounts []CoverageEntry // the first payment of each
	var lost, paid schema.Amounts
	for _, e := range before {
		if e.SharedBy == sharedBy && !slices.ContainsFunc(accounts, e.isLike) {
			accounts = append(accounts, e)
			lost = append(lost, removed.totalLike(e))
			paid = append(paid, before.totalLike(e))
		}
	}
	fair := paid.Apportion(lost.Sum())
	for tooLittle := range accounts {
		for tooMuch := range accounts {
			amount := schema.AtLeastZero(schema.Min(schema.Sub(fair[tooLittle], lost[tooLittle]), schema.Sub(lost[tooMuch], fair[tooMuch])))
			lost[tooLittle], lost[tooMuch] = schema.Add(lost[tooLittle], amount), schema.Sub(lost[tooMuch], amount)
			removed.exchange(accounts[tooMuch], accounts[tooLittle], amount)
			for j := range p.Coverages {
				amount = p.Coverages[j].exchange(accounts[tooLittle], accounts[tooMuch], amount)
			}
		}
	}
	return removed
}

func (c Coverage) totalLike(like CoverageEntry) *big.Int {
	return slices.DeleteFunc(slices.Clone(c), func(e CoverageEntry) bool { return !e.isLike(like) }).amounts().Sum()
}

// exchange replaces up to an amount of the entries like old with entries like next, and returns the rest.
func (c *Coverage) exchange(old, next CoverageEntry, amount *big.Int) (rest *big.Int) {
	var changed Coverage
	for _, e := range *c {
		if e.isLike(old) {
			part := schema.Min(amount, e.Amount)
			changed.Cover(next.withAmount(part))
			e.Amount, amount = schema.Sub(e.Amount, part), schema.Sub(amount, part)
		}
		changed.Cover(e)
	}
	*c = changed
	return amount
}
