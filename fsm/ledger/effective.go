package ledger

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
)

// This file indexes backdated entries, whose effective time (accounting date) is earlier than their log
// time. An account's posted total at effective time T is:
//
//	  the total at log time T                   (stored in each journal entry)
//	- the backdated entries logged before T     (runningTotals)
//	+ the backdated entries effective before T  (backdatedSums)
//
// Entries that are not backdated therefore cost nothing extra.
//
// backdatedSums is a trie of partial sums for each account, with one level per byte of the effective
// time. A leaf (level 0) covers one nanosecond, and each higher node covers 256 children. A new entry
// updates one node per level, and a query adds at most 255 per level, however many entries there are.

// posted is a total of posted debits and credits.
type posted struct{ debits, credits money.Amount }

func (p *posted) fields(f kv.Fields) kv.Fields { return f.Amount(&p.debits, &p.credits) }

// add adds other to p. It cannot overflow, because the sums never exceed an asset's totals.
func (p *posted) add(other posted) {
	p.debits, _ = p.debits.Add(other.debits)
	p.credits, _ = p.credits.Add(other.credits)
}

// subtract subtracts other, which must be included in p.
func (p *posted) subtract(other posted) {
	p.debits, _ = p.debits.Sub(other.debits)
	p.credits, _ = p.credits.Sub(other.credits)
}

func (p posted) balance() money.Signed { return money.Net(p.credits, p.debits) }

// sumKey identifies a node of an account's trie. The node covers the effective times that equal prefix
// when shifted right by level bytes.
type sumKey struct {
	account command.ID
	level   uint8
	prefix  uint64
}

// rootLevel is the top of the trie. Its single node sums all backdated entries of the account.
const rootLevel = 8

// AppendKey implements kv.Key.
func (k sumKey) AppendKey(b []byte) []byte {
	return kv.AppendUint64Key(append(k.account.AppendKey(b), k.level), k.prefix)
}

// sumKeyAt returns the key of the node that covers a time at the given level.
func sumKeyAt(account command.ID, level uint8, nanos int64) sumKey {
	return sumKey{account, level, uint64(nanos) >> (8 * level)}
}

// backdatedSum is a node of the trie.
type backdatedSum struct {
	key sumKey
	posted
}

func (s *backdatedSum) fields(f kv.Fields) kv.Fields {
	return f.With(s.key.account.Fields).Uint8(&s.key.level).Uint(&s.key.prefix).With(s.posted.fields)
}

// backdated is the index record of a backdated entry. These records are sorted by effective time, then
// by id.
type backdated struct {
	key           backdatedKey
	debit, credit command.ID
	// debitSum and creditSum are each account's total of the backdated entries with this exact effective
	// time, up to and including this one. They let a page start between two such entries.
	debitSum, creditSum posted
}

func (e *backdated) fields(f kv.Fields) kv.Fields {
	f = f.Int(&e.key.effective).With(e.key.id.Fields, e.debit.Fields, e.credit.Fields)
	return f.With(e.debitSum.fields, e.creditSum.fields)
}

type backdatedKey struct {
	effective int64
	id        command.ID
}

// AppendKey implements kv.Key. Times are not negative.
func (k backdatedKey) AppendKey(b []byte) []byte {
	return k.id.AppendKey(kv.AppendUint64Key(b, uint64(k.effective)))
}

// runningTotalKey sorts an account's running totals by entry id, newest first.
type runningTotalKey struct{ account, id command.ID }

// AppendKey implements kv.Key.
func (k runningTotalKey) AppendKey(b []byte) []byte {
	return command.ID{Index: ^k.id.Index, Counter: ^k.id.Counter}.AppendKey(k.account.AppendKey(b))
}

// runningTotal is the sum of an account's backdated entries in log order, up to and including one entry.
type runningTotal struct {
	key runningTotalKey
	posted
}

func (r *runningTotal) fields(f kv.Fields) kv.Fields {
	return f.With(r.key.account.Fields, r.key.id.Fields, r.posted.fields)
}

var (
	backdatedSums = kv.NewTable(&Schema, "ledger/backdated_sum", (*backdatedSum).fields,
		func(s backdatedSum) sumKey { return s.key }, 0)

	backdatedEntries = kv.NewTable(&Schema, "ledger/backdated", (*backdated).fields,
		func(e backdated) backdatedKey { return e.key }, 0)

	// backdatedByAccount lists an account's backdated entries by effective time.
	backdatedByAccount = kv.NewIndex(&Schema, backdatedEntries, "ledger/backdated_by_account",
		func(e backdated, add func(command.ID)) { add(e.debit); add(e.credit) })

	runningTotals = kv.NewTable(&Schema, "ledger/backdated_run", (*runningTotal).fields,
		func(r runningTotal) runningTotalKey { return r.key }, 0)
)

// indexBackdated records a new backdated entry in the tables above, for both of its accounts.
func indexBackdated(tx *command.Tx, e *entry) {
	b := backdated{key: backdatedKey{e.effective, e.id}, debit: e.debit, credit: e.credit}
	b.debitSum = addBackdated(tx, e, e.debit, posted{debits: e.amount})
	b.creditSum = addBackdated(tx, e, e.credit, posted{credits: e.amount})
	backdatedEntries.Insert(tx.Tx, b)
}

// addBackdated adds an amount to each level of an account's trie, and stores the new running total. It
// returns the new sum of the leaf.
func addBackdated(tx *command.Tx, e *entry, account command.ID, amount posted) (leaf posted) {
	for level := range uint8(rootLevel + 1) {
		key := sumKeyAt(account, level, e.effective)
		node, _ := backdatedSums.Get(tx, key)
		node.key = key
		node.add(amount)
		backdatedSums.Put(tx.Tx, node)
		switch level {
		case 0:
			leaf = node.posted
		case rootLevel:
			runningTotals.Insert(tx.Tx, runningTotal{runningTotalKey{account, e.id}, node.posted})
		}
	}
	return leaf
}

// backdatedLoggedBefore sums the account's backdated entries that precede an id in the journal.
func backdatedLoggedBefore(r kv.Reader, account, before command.ID) posted {
	for total := range runningTotals.From(r, runningTotalKey{account, before}) {
		switch {
		case total.key.account != account:
			return posted{}
		case total.key.id != before:
			return total.posted
		}
	}
	return posted{}
}

// backdatedBefore sums the account's backdated entries that precede a key in order of effective time.
func backdatedBefore(r kv.Reader, account command.ID, before backdatedKey) posted {
	if _, ok := backdatedSums.Get(r, sumKey{account, rootLevel, 0}); !ok {
		return posted{}
	}
	sum := backdatedBeforeNanos(r, account, before.effective)

	// Add the earlier entries with exactly the same effective time.
	last, ok := first(backdatedByAccount.Scan(r, account, before, true))
	if !ok || last.key.effective != before.effective {
		return sum
	}
	if last.debit == account {
		sum.add(last.debitSum)
	} else {
		sum.add(last.creditSum)
	}
	return sum
}

// backdatedBeforeNanos sums the account's backdated entries that are effective before a time. It
// descends the trie towards that time, and adds the earlier siblings at each level.
func backdatedBeforeNanos(r kv.Reader, account command.ID, nanos int64) (sum posted) {
	for level := uint8(rootLevel); level > 0; {
		level--
		target := sumKeyAt(account, level, nanos)
		firstSibling := sumKey{account, level, target.prefix &^ 0xff}
		found := false
		for node := range backdatedSums.From(r, firstSibling) {
			isEarlierSibling := node.key.account == account && node.key.level == level && node.key.prefix < target.prefix
			if !isEarlierSibling {
				found = node.key == target
				break
			}
			sum.add(node.posted)
		}
		if !found {
			break // a missing node has no children
		}
	}
	return sum
}
