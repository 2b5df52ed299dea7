package console

import (
	"cmp"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/billing"
	"acquired/fsm/core/calendar"
	pb "acquired/proto/acquired/v1"
)

// This file points out what an allocation's period means beside the project's other allocations, and corrects it.

var changeAllocationDates = action{
	title: "Change the dates of allocation {allocation}", call: pb.Allocation_Change_FullMethodName, allowed: mayChangeAllocation, facts: allocationFacts,
	intro: "Use this to correct a mistyped day. An allocation that renews by itself grants its amount again in each period that you add.",
	inputs: []input{
		ofAllocation, inProject,
		{field: "start_unix_nanos", label: "First day", help: "In UTC. It can move to a later day only while nothing is used or reserved."},
		lastDayInput,
	},
	current: currentAllocationDates, answer: changedDatesAnswer, next: toProject,
}

func currentAllocationDates(v *visit, vs values) (values, error) {
	a, err := v.allocationByID(vs["allocation"])
	if err != nil {
		return nil, err
	}
	return values{"start": dateInput(a.StartUnixNanos), "end": dateInput(finalEnd(a) - 1)}, nil
}

// finalEnd returns the end of an allocation, or of its last period if it renews by itself.
func finalEnd(a *pb.ProjectAllocation) int64 { return cmp.Or(a.RenewsUntilUnixNanos, a.EndUnixNanos) }

func changedDatesAnswer(v *visit, _ values, res proto.Message) (done string, warnings []string) {
	a := res.(*pb.AllocationResponse).Allocation
	done = "Allocation " + a.Id + " now lasts from " + day(a.StartUnixNanos) + " to " + lastDay(finalEnd(a)) + "."
	return done, v.warnOfRenewalStart(a.Renews, a.StartUnixNanos)
}

// usualExtensionYears is the longest extension that gets no warning.
const usualExtensionYears = 2

// warnOfLongExtension catches a mistyped year.
func warnOfLongExtension(v *visit, vs values, _ proto.Message) (done string, warnings []string) {
	before, err := time.Parse(time.DateOnly, v.PostFormValue(wasPrefix+"end"))
	if err != nil || vs["end"] <= before.AddDate(usualExtensionYears, 0, 0).Format(time.DateOnly) {
		return "", nil
	}
	return "", []string{"that is years after its previous last day, " + before.Format(dayLayout) + `: if the year is mistyped, choose "Change dates"`}
}

// warnOfRenewalStart warns if a renewal leaves a gap after the renewed allocation, or runs beside what that has left.
// A failed lookup only drops the warning.
func (v *visit) warnOfRenewalStart(renewedID string, start int64) []string {
	if renewedID == "" || renewedID == "none" {
		return nil
	}
	renewed, err := v.allocationByID(renewedID)
	if err != nil || renewed.State == "cancelled" {
		return nil
	}
	end := renewed.EndUnixNanos
	begins := "the renewal begins on " + day(start) + ", and the last day of allocation " + renewed.Id + " is " + lastDay(end)
	switch {
	case start >= end+calendar.Day:
		return []string{begins + ": neither pays for the days between"}
	case start <= end-calendar.Day && !isZero(renewed.Left):
		return []string{begins + ": until then, the project can spend both the new amount and the " + money(renewed.Left, renewed.Asset) + " that are left"}
	}
	return nil
}

// usedAndCancelled returns a project's own allocations that were cancelled after they had paid for something.
func (v *visit) usedAndCancelled(project string) ([]*pb.ProjectAllocation, error) {
	all, err := fetchAll("allocations", v.allocationsOf(project))
	return slices.DeleteFunc(all, func(a *pb.ProjectAllocation) bool {
		return a.Project != project || a.State != "cancelled" || isZero(a.Used)
	}), err
}

func describeUse(a *pb.ProjectAllocation) string {
	return "allocation " + a.Id + " paid " + money(a.Used, a.Asset) + " from " + day(a.StartUnixNanos) + " until it was cancelled on " + lastDay(a.EndUnixNanos)
}

// warnOfCancelled warns if a grant covers days for which a cancelled allocation has paid, because granting the same
// award again then gives the project that money twice. A failed lookup only drops the warning.
func (v *visit) warnOfCancelled(project, source string, start, end int64) (warnings []string) {
	cancelled, _ := v.usedAndCancelled(project)
	for _, a := range cancelled {
		if a.Source == source && a.StartUnixNanos < end && a.EndUnixNanos > start {
			warnings = append(warnings, describeUse(a)+", and that is not deducted from the new allocation: if both are the same award, reduce the new one by that amount")
		}
	}
	return warnings
}

// cancelledShownFor is how long the form for a new allocation names a cancelled one.
const cancelledShownFor = 366 * 24 * time.Hour

// newAllocationFacts says what to know before granting or requesting an allocation.
func newAllocationFacts(v *visit, vs values) ([]field, error) {
	facts, err := missingPoolFacts(v, vs)
	if err != nil {
		return nil, err
	}
	if isSubproject(vs["project"]) {
		facts = append(facts, field{"Subproject", "It spends the funds of the project above, and needs no allocation for that. " +
			"An allocation cannot be split: to limit what its members spend, set a spending cap. This form is for additional funds."})
	}
	cancelled, err := v.usedAndCancelled(vs["project"])
	if isInvalid(err) { // submitting the form reports a malformed project
		return facts, nil
	}
	var uses []field
	for _, a := range slices.Backward(cancelled) {
		if time.Since(time.Unix(0, a.EndUnixNanos)) < cancelledShownFor {
			uses = append(uses, field{"Already spent", sentence(describeUse(a)) + " If you replace it, subtract that from the amount."})
		}
	}
	return append(facts, firstFacts(uses)...), err
}

func grantedAnswer(v *visit, _ values, res proto.Message) (done string, warnings []string) {
	a := res.(*pb.AllocationResponse).Allocation
	warnings = v.warnOfCancelled(a.Project, a.Source, a.StartUnixNanos, a.EndUnixNanos)
	return "", append(warnings, v.warnOfRenewalStart(a.Renews, a.StartUnixNanos)...)
}

func renewedAnswer(v *visit, vs values, res proto.Message) (done string, warnings []string) {
	_, ofPeriod := grantedAnswer(v, vs, res)
	_, ofDebt := warnOfDebt(v, vs, res)
	return "", append(ofPeriod, ofDebt...)
}

// warnOfRequestedPeriod returns the same warnings for a command that has yet to be approved.
func (v *visit) warnOfRequestedPeriod(command proto.Message) []string {
	switch c := command.(type) {
	case *pb.GrantAllocationRequest:
		start := cmp.Or(c.StartUnixNanos, monthStart(time.Now()).UnixNano())
		return append(v.warnOfCancelled(c.Project, c.Source, start, c.EndUnixNanos), v.warnOfRenewalStart(c.Renews, start)...)
	case *pb.RenewAllocationRequest:
		renewed, err := v.allocationByID(c.Allocation)
		if err != nil {
			return nil
		}
		next := billing.Renewal(renewed, c, time.Now().UnixNano())
		next.Renews = renewed.Id
		return v.warnOfRequestedPeriod(next)
	}
	return nil
}

// lateRenewalStart returns the start of a renewal that leaves a gap after end, when an allocation in the asset ends.
// It returns 0 if no renewal leaves such a gap.
func (s *standing) lateRenewalStart(asset string, end int64) int64 {
	for _, a := range s.Current {
		if a.Asset != asset || a.EndUnixNanos != end {
			continue
		}
		for _, next := range s.Current {
			if next.Renews == a.Id && next.StartUnixNanos > end {
				return next.StartUnixNanos
			}
		}
	}
	return 0
}
