package usage

import (
	"iter"
	"math/big"

	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/usage/internal/schema"
)

// relief is how much of a bill was written off or credited during one month, or taken back if it is
// negative. Statements show it in that month, so that those of closed months do not change.
type relief struct {
	key    reliefKey
	amount *big.Int
}

func (r *relief) fields(f kv.Fields) kv.Fields {
	k := &r.key
	return schema.BigField(&r.amount, f.With(k.bill.Fields).Int(&k.month).Uint8((*uint8)(&k.kind)).Text(&k.asset, &k.reason))
}

type reliefKey struct {
	bill          schema.BillKey
	month         int64
	kind          runKind
	asset, reason string
}

// AppendKey implements kv.Key.
func (k reliefKey) AppendKey(b []byte) []byte {
	b = append(kv.AppendUint64Key(k.bill.AppendKey(b), uint64(k.month)), byte(k.kind))
	return kv.StringKey(k.reason).AppendKey(kv.StringKey(k.asset).AppendKey(b))
}

var reliefs = kv.NewTable(&Schema, "usage/relief", (*relief).fields, func(r relief) reliefKey { return r.key }, 0)

func (st *billState) noteRelief(kind runKind, asset, reason string, amount *big.Int) {
	if amount.Sign() != 0 {
		month, _ := calendar.Month(st.now)
		st.reliefs = append(st.reliefs, relief{reliefKey{st.bill.key, month, kind, asset, reason}, amount})
	}
}

func (r relief) record(tx *command.Tx) {
	before, _ := reliefs.Get(tx, r.key)
	reliefs.Put(tx.Tx, relief{r.key, schema.Add(before.amount, r.amount)})
}

// reliefsBefore returns the bill's write-offs and credits in the months before a time.
func (b *bill) reliefsBefore(r kv.Reader, end int64) iter.Seq[relief] {
	return reliefs.Between(r, reliefKey{bill: b.key}, reliefKey{bill: b.key, month: end})
}

// writeOff cancels all that is due, and returns what that was.
func (st *billState) writeOff(reason string) []debt {
	debts := st.debts()
	for _, i := range st.oldestFirst() {
		st.cancelDue(i, writtenOffRun, st.dues(i).Sum(), reason)
	}
	if len(debts) > 0 {
		st.whyWrittenOff = reason
	}
	return debts
}

// cancelDue covers up to a limit of what a part has due without a payment, and returns how much.
func (st *billState) cancelDue(i int, kind runKind, limit *big.Int, reason string) *big.Int {
	amount := schema.Min(limit, st.dues(i).Sum())
	st.coverPart(i, run{kind: kind, amount: amount})
	st.noteRelief(kind, st.parts[i].funds.Asset, reason, amount)
	return amount
}

// undoWriteOff makes what was written off due again, and returns what that was.
func (st *billState) undoWriteOff(reason string) (restored []debt) {
	for _, i := range st.oldestFirst() {
		p := &st.parts[i]
		for j := range p.lanes {
			amount := p.lanes[j].total(writtenOffRun)
			p.lanes[j].exchange(run{kind: writtenOffRun}, run{kind: gapRun}, amount)
			p.lanes[j].trimGaps(st.laneCosts(i)[j])
			st.noteRelief(writtenOffRun, p.funds.Asset, reason, schema.Sub(nil, amount))
			restored = addDebt(restored, debt{p.funds.Asset, p.funds.Scale, amount})
		}
	}
	st.whyWrittenOff = ""
	return restored
}
