package usage

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math/big"
	"slices"

	"acquired/fsm/command"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/schema"
)

// A part has a lane for each share of its own payer. The accounts of a later payer with shares pay
// one after the other in the same lanes, so this file keeps their payments and refunds in proportion.

// collectInShares lets a later payer with shares pay a part, but only if all of its accounts can.
func (st *billState) collectInShares(tx *command.Tx, i int, of tree.Ref, payer *project.Payer, limit *big.Int) {
	total := schema.Min(schema.Min(limit, st.dues(i).Sum()), funds.Left(tx, of.Path, payer, st.bill.key.Month).Big())
	shares := schema.WeightsOf(payer.Shares).Apportion(total)
	for j, account := range payer.Accounts {
		if funds.AmountsOf(tx, account, tx.Time).Reservable.Big().Cmp(shares[j]) < 0 {
			return
		}
	}
	sharedBy := sharesID(of, payer)
	for j, account := range payer.Accounts {
		by := paidBy{account, of}
		paid := st.takeFree(tx, i, by, shares[j])
		st.coverPart(i, run{kind: paidRun, paidBy: by, sharedBy: sharedBy, amount: paid})
	}
}

// sharesID identifies a payer's accounts and shares, and is never 0. Payments store it, because
// backdating can remove the payer from its project.
func sharesID(of tree.Ref, payer *project.Payer) uint64 {
	text := fmt.Appendf(nil, "%d", of.Born)
	for j, account := range payer.Accounts {
		text = fmt.Appendf(text, " %d.%d=%d", account.ID.Index, account.ID.Counter, payer.Shares[j])
	}
	hash := sha256.Sum256(text)
	return binary.BigEndian.Uint64(hash[:]) | 1
}

// keepShares divides what was removed from the payments of a later payer with shares among all its accounts.
func (p *part) keepShares(removed lane) lane {
	var payers []uint64
	for _, r := range removed {
		if r.sharedBy != 0 && !slices.Contains(payers, r.sharedBy) {
			payers = append(payers, r.sharedBy)
		}
	}
	for _, sharedBy := range payers {
		removed = p.removeInProportion(sharedBy, removed)
	}
	return removed
}

// removeInProportion changes the lanes and what was removed from them, so that the accounts of a payer
// have lost in proportion to what they had paid.
func (p *part) removeInProportion(sharedBy uint64, removed lane) lane {
	before := append(slices.Concat(p.lanes...), removed...)
	var accounts []run // the first payment of each
	var lost, paid schema.Amounts
	for _, r := range before {
		if r.sharedBy == sharedBy && !slices.ContainsFunc(accounts, r.isLike) {
			accounts = append(accounts, r)
			lost = append(lost, removed.totalLike(r))
			paid = append(paid, before.totalLike(r))
		}
	}
	fair := paid.Apportion(lost.Sum())
	for tooLittle := range accounts {
		for tooMuch := range accounts {
			amount := schema.AtLeastZero(schema.Min(schema.Sub(fair[tooLittle], lost[tooLittle]), schema.Sub(lost[tooMuch], fair[tooMuch])))
			lost[tooLittle], lost[tooMuch] = schema.Add(lost[tooLittle], amount), schema.Sub(lost[tooMuch], amount)
			removed.exchange(accounts[tooMuch], accounts[tooLittle], amount)
			for j := range p.lanes {
				amount = p.lanes[j].exchange(accounts[tooLittle], accounts[tooMuch], amount)
			}
		}
	}
	return removed
}

func (l lane) totalLike(like run) *big.Int {
	return slices.DeleteFunc(slices.Clone(l), func(r run) bool { return !r.isLike(like) }).amounts().Sum()
}

// exchange replaces up to an amount of the runs like old with runs like next, and returns the rest.
func (l *lane) exchange(old, next run, amount *big.Int) (rest *big.Int) {
	var changed lane
	for _, r := range *l {
		if r.isLike(old) {
			part := schema.Min(amount, r.amount)
			changed.cover(next.withAmount(part))
			r.amount, amount = schema.Sub(r.amount, part), schema.Sub(amount, part)
		}
		changed.cover(r)
	}
	*l = changed
	return amount
}
