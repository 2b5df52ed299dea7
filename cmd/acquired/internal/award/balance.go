package award

import (
	"slices"
	"strings"

	pb "acquired/proto/acquired/v1"
)

// CompareBalance compares the balance of a Slurm account with a project's allocations. Slurm has one limit
// for all awards on a resource, so it compares their sum.
func CompareBalance(w *Award, allocations []*pb.ProjectAllocation) Finding {
	grant := w.grantRest(w.Text)
	var active []*pb.ProjectAllocation
	// The newest comes first, and so is the first to be adjusted.
	for _, a := range slices.Backward(allocations) {
		isImported := a.Description == w.Text || FromPortal(a) && w.overlaps(a)
		isEnteredByHand := !FromSlurm(a) && !isOver(a) && w.overlaps(a) && (w.hasPeriodOf(a) || w.hasAmountOf(a))
		switch {
		case !isImported && !isEnteredByHand:
			if isByHand(a) && a.State == "active" && w.overlaps(a) {
				grant.Beside = a.Id
			}
		case isOver(a) || a.State == "pending":
			grant = grant.despite(a)
		default:
			active = append(active, a)
		}
	}
	if len(active) == 0 {
		return grant
	}
	return w.adjustSum(active)
}

// hasAmountOf reports whether a balance is an allocation's amount or remainder. Slurm knows no periods to compare.
func (w *Award) hasAmountOf(a *pb.ProjectAllocation) bool {
	isEqual := amountOf(a.Granted).Cmp(w.Amount) == 0 || amountOf(a.Left).Cmp(w.Amount) == 0
	return isEqual && a.Source == w.Source && w.Amount.Sign() > 0
}

// adjustSum changes allocations so that together they have the balance.
func (w *Award) adjustSum(allocations []*pb.ProjectAllocation) Finding {
	lacking := w.left()
	for _, a := range allocations {
		lacking.Sub(lacking, add(amountOf(a.Left), amountOf(a.Reserved)))
	}
	f := Finding{Kind: Same}
	var details []string
	for _, a := range allocations {
		increase := maxAmount(lacking, neg(amountOf(a.Left)))
		lacking = sub(lacking, increase)
		change := changeBy(a, increase)
		if FromPortal(a) { // the award keeps its period, and the amount of its renewal
			note := noteOf(a)
			change.Description = describe(note, sub(amountOf(note.Used), increase))
		} else if w.End != a.EndUnixNanos {
			change.EndUnixNanos = w.End
		}
		if detail := describeChange(a, change); detail != "" {
			f.Kind = Differs
			f.changes = append(f.changes, change)
			details = append(details, detail)
		}
	}
	f.Detail = strings.Join(details, "; ")
	return f
}
