package format4

import (
	"math/big"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	pb "acquired/proto/acquired/v1"
)

// NoteWaiver adds a waiver in the current month, which Store writes.
func (st *State) NoteWaiver(kind bill.CoverageKind, asset, reason string, amount *big.Int) {
	if amount.Sign() != 0 {
		month, _ := calendar.Month(st.Now)
		key := bill.WaiverKey{Bill: st.Bill.Key, Month: month, Kind: kind, Asset: asset, Reason: reason}
		st.Waivers = append(st.Waivers, bill.Waiver{Key: key, Amount: amount})
	}
}

// writeOff cancels all that is due, and returns what that was.
func (st *State) writeOff(reason string) []bill.Debt {
	debts := st.Debts()
	for _, i := range st.OldestFirst() {
		st.CancelDue(i, bill.WrittenOff, st.Dues(i).Sum(), reason)
	}
	if len(debts) > 0 {
		st.WhyWrittenOff = reason
	}
	return debts
}

// CancelDue covers up to a limit of what a part has due without a payment, and returns how much.
func (st *State) CancelDue(i int, kind bill.CoverageKind, limit *big.Int, reason string) *big.Int {
	amount := schema.Min(limit, st.Dues(i).Sum())
	st.coverPart(i, CoverageEntry{Kind: kind, Amount: amount})
	st.NoteWaiver(kind, st.Parts[i].Funds.Asset, reason, amount)
	return amount
}

// undoWriteOff makes what was written off due again, and returns what that was.
func (st *State) undoWriteOff(reason string) (restored []bill.Debt) {
	for _, i := range st.OldestFirst() {
		p := &st.Parts[i]
		for j := range p.Coverages {
			amount := p.Coverages[j].Total(bill.WrittenOff)
			p.Coverages[j].exchange(CoverageEntry{Kind: bill.WrittenOff}, CoverageEntry{Kind: gapKind}, amount)
			p.Coverages[j].trimGaps(st.coverageCosts(i)[j])
			st.NoteWaiver(bill.WrittenOff, p.Funds.Asset, reason, schema.Sub(nil, amount))
			restored = bill.AddDebt(restored, bill.Debt{Asset: p.Funds.Asset, Scale: p.Funds.Scale, Amount: amount})
		}
	}
	st.WhyWrittenOff = ""
	return restored
}

// ChangeWriteOff returns what it wrote off or restored. What the funds can pay, they do.
func ChangeWriteOff(tx *command.Tx, b *bill.Bill, req *pb.WriteOffRequest) (changed []bill.Debt) {
	st := Evaluate(tx, b, priceplan.VersionsOf(tx, b.Key.Resource, b.Key.Plan), tx.Time)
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
