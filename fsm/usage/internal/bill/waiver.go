package bill

import (
	"iter"
	"math/big"

	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
	pb "acquired/proto/acquired/v1"
)

// Waiver is how much of a bill was written off or credited during one month, or taken back if it is
// negative. Statements show it in that month, so that those of closed months do not change.
type Waiver struct {
	Key    WaiverKey
	Amount *big.Int
}

func (w *Waiver) fields(f kv.Fields) kv.Fields {
	k := &w.Key
	return schema.BigField(&w.Amount, f.With(k.Bill.Fields).Int(&k.Month).Uint8((*uint8)(&k.Kind)).Text(&k.Asset, &k.Reason))
}

// WaiverKey names a bill, and the month, kind and reason of a waiver.
type WaiverKey struct {
	Bill          schema.BillKey
	Month         int64
	Kind          CoverageKind
	Asset, Reason string
}

// AppendKey implements kv.Key.
func (k WaiverKey) AppendKey(b []byte) []byte {
	b = append(kv.AppendUint64Key(k.Bill.AppendKey(b), uint64(k.Month)), byte(k.Kind))
	return kv.StringKey(k.Reason).AppendKey(kv.StringKey(k.Asset).AppendKey(b))
}

var waivers = kv.NewTable(&schema.Tables, "usage/relief", (*Waiver).fields, func(w Waiver) WaiverKey { return w.Key }, 0)

// NoteWaiver adds a waiver in the current month, which Store writes.
func (st *State) NoteWaiver(kind CoverageKind, asset, reason string, amount *big.Int) {
	if amount.Sign() != 0 {
		month, _ := calendar.Month(st.Now)
		st.Waivers = append(st.Waivers, Waiver{WaiverKey{st.Bill.Key, month, kind, asset, reason}, amount})
	}
}

func (w Waiver) record(tx *command.Tx) {
	before, _ := waivers.Get(tx, w.Key)
	waivers.Put(tx.Tx, Waiver{w.Key, schema.Add(before.Amount, w.Amount)})
}

// WaiversBefore returns the bill's write-offs and credits in the months before a time.
func (b *Bill) WaiversBefore(r kv.Reader, end int64) iter.Seq[Waiver] {
	return waivers.Between(r, WaiverKey{Bill: b.Key}, WaiverKey{Bill: b.Key, Month: end})
}

// writeOff cancels all that is due, and returns what that was.
func (st *State) writeOff(reason string) []Debt {
	debts := st.Debts()
	for _, i := range st.OldestFirst() {
		st.CancelDue(i, WrittenOff, st.Dues(i).Sum(), reason)
	}
	if len(debts) > 0 {
		st.WhyWrittenOff = reason
	}
	return debts
}

// CancelDue covers up to a limit of what a part has due without a payment, and returns how much.
func (st *State) CancelDue(i int, kind CoverageKind, limit *big.Int, reason string) *big.Int {
	amount := schema.Min(limit, st.Dues(i).Sum())
	st.coverPart(i, CoverageEntry{Kind: kind, Amount: amount})
	st.NoteWaiver(kind, st.Parts[i].Funds.Asset, reason, amount)
	return amount
}

// undoWriteOff makes what was written off due again, and returns what that was.
func (st *State) undoWriteOff(reason string) (restored []Debt) {
	for _, i := range st.OldestFirst() {
		p := &st.Parts[i]
		for j := range p.Coverages {
			amount := p.Coverages[j].Total(WrittenOff)
			p.Coverages[j].exchange(CoverageEntry{Kind: WrittenOff}, CoverageEntry{Kind: gapKind}, amount)
			p.Coverages[j].trimGaps(st.coverageCosts(i)[j])
			st.NoteWaiver(WrittenOff, p.Funds.Asset, reason, schema.Sub(nil, amount))
			restored = AddDebt(restored, Debt{p.Funds.Asset, p.Funds.Scale, amount})
		}
	}
	st.WhyWrittenOff = ""
	return restored
}

// ChangeWriteOff returns what it wrote off or restored. What the funds can pay, they do.
func (b *Bill) ChangeWriteOff(tx *command.Tx, req *pb.WriteOffRequest) (changed []Debt) {
	st := b.Evaluate(tx, plan.VersionsOf(tx, b.Key.Resource, b.Key.Plan), tx.Time)
	if req.Undo {
		changed = st.undoWriteOff(req.Reason)
	}
	if b.Exists(tx) {
		st.Reconcile(tx)
	}
	if !req.Undo {
		changed = st.writeOff(req.Reason)
	}
	st.Finish(tx)
	return changed
}
