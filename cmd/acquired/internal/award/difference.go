package award

import (
	"cmp"
	"fmt"
	"math/big"
	"strings"

	"acquired/fsm/usage"
	pb "acquired/proto/acquired/v1"
)

// MaxDescription is the cluster's limit for the description of an allocation, in bytes.
const MaxDescription = 255

// compareWith compares a portal's award with the current allocation that stands for it.
func (w *Award) compareWith(a *pb.ProjectAllocation) Finding {
	byHand := Finding{Kind: Skipped, Detail: fmt.Sprintf("%s already has allocation %s for this period", w.Project, a.Id)}
	isInUse := add(amountOf(a.Used), amountOf(a.Reserved)).Sign() > 0
	due := sub(w.Amount, w.usedElsewhere(a))
	increase := maxAmount(sub(due, amountOf(a.Granted)), neg(amountOf(a.Left)))
	switch {
	case isByHand(a) && increase.Sign() == 0 && a.EndUnixNanos == w.End:
		return byHand
	case a.Renew != "": // a new end would also change its later periods
		return byHand
	case !w.hasFundsOf(a):
		return w.replace(a, "has another pool or resource")
	case w.Start > a.StartUnixNanos && isInUse:
		return w.replace(a, "is in use and cannot start later")
	}

	change := changeBy(a, increase)
	if w.Start != a.StartUnixNanos {
		change.StartUnixNanos = w.Start
	}
	if w.End != a.EndUnixNanos {
		change.EndUnixNanos = w.End
	}
	change.Description = w.descriptionFor(a, add(amountOf(a.Granted), increase))
	detail := describeChange(a, change)
	if detail == "" {
		return Finding{Kind: Same, Detail: "it was imported as allocation " + a.Id}
	}
	if w.left().Sign() < 0 {
		detail += "; " + w.describeOverdraft()
	}
	return Finding{Kind: Differs, Detail: detail, changes: []*pb.ChangeAllocationRequest{change}}
}

// usedElsewhere returns the part of the award's usage that the allocation has not paid for.
//
// During a trial both systems count the same jobs, and an export may predate some of them. So the earlier
// figure changes only as far as the export contradicts it: no job counts twice, and an old export refunds none.
func (w *Award) usedElsewhere(a *pb.ProjectAllocation) *big.Rat {
	earlier := amountOf(noteOf(a).Used)
	if FromSlurm(a) {
		earlier = maxAmount(sub(w.Amount, amountOf(a.Granted)), new(big.Rat))
	}
	atLeast := sub(w.Used, amountOf(a.Used))
	return minAmount(maxAmount(earlier, atLeast), w.Used)
}

// descriptionFor records the rest of the award as used, so that a renewal has the whole amount.
func (w *Award) descriptionFor(a *pb.ProjectAllocation, granted *big.Rat) string {
	note := usage.ImportNote{Text: w.Text, Award: w.Terms()}
	if !FromSlurm(a) {
		note.Text = cmp.Or(w.Text, noteOf(a).Text)
	}
	return describe(note, sub(w.Amount, granted))
}

// replace is for the differences that a change cannot remove.
func (w *Award) replace(a *pb.ProjectAllocation, why string) Finding {
	f := w.grantRest(w.Description())
	f.Kind, f.cancel = Differs, a
	f.Detail = fmt.Sprintf("cancel allocation %s, which %s; %s", a.Id, why, f.Detail)
	return f
}

// describeChange returns "" for a request that changes nothing.
func describeChange(a *pb.ProjectAllocation, change *pb.ChangeAllocationRequest) string {
	var parts []string
	if increase := sub(amountOf(change.Add), amountOf(change.Reduce)); increase.Sign() != 0 {
		left := amountOf(a.Left)
		parts = append(parts, fmt.Sprintf("%s %s left instead of %s", Format(add(left, increase)), a.Asset, Format(left)))
	}
	if change.StartUnixNanos != 0 {
		parts = append(parts, "first day "+dayOf(change.StartUnixNanos)+" instead of "+dayOf(a.StartUnixNanos))
	}
	if change.EndUnixNanos != 0 {
		parts = append(parts, "last day "+dayOf(change.EndUnixNanos-1)+" instead of "+dayOf(a.EndUnixNanos-1))
	}
	if change.Description != "" && change.Description != a.Description {
		hasNewText := usage.ParseImportNote(change.Description).Text != noteOf(a).Text
		if hasNewText || len(parts) == 0 {
			parts = append(parts, fmt.Sprintf("description %q", change.Description))
		}
	}
	if len(parts) == 0 {
		return ""
	}
	return fmt.Sprintf("change allocation %s of %s: %s", a.Id, a.Project, strings.Join(parts, ", "))
}
