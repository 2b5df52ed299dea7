package console

import (
	"slices"
	"strings"
	"time"

	"acquired/fsm/billing"
	pb "acquired/proto/acquired/v1"
)

// An allocation is money that is granted to a project for a period. A later allocation can renew it, and unused money
// can be carried over to the renewal. This file sums a project's allocations for display, and flags trouble.

// endingSoon is how near its end an allocation is flagged.
const endingSoon = 30 * 24 * time.Hour

// funding sums some allocations of a project in one asset. Asset is empty if the project has none.
type funding struct {
	Project, Title, Manager, Department, Award, Asset string
	// Granted includes what was carried over from allocations that are not in the sum.
	Granted, Used, Reserved, Left string
	Percent                       int
	// End is when the next of the allocations ends, and RunsOut when the project first lacks funds.
	End, RunsOut int64
	// Lapses is the earliest time at which an allocation, including its renewals, ends without being renewed.
	Lapses int64
	// EndsInParts reports that some of the allocations last beyond End.
	EndsInParts bool
	// Soon reports that an allocation ends soon without a renewal. Renewed reports that an allocation ends soon, but
	// every such allocation has been renewed.
	Soon, Renewed bool
	// Ended reports that all of them have ended.
	Ended          bool
	UsedUp, Frozen bool
	Archived       bool
	// UsedUpFor is a suffix such as " for hpc", if the used-up allocation pays only for certain resources.
	UsedUpFor string
	// Owed is what the project cannot pay in the asset, or empty.
	Owed string
	// StoppedPayer is "closed" or "frozen" if such an account keeps a payer of the project from paying.
	StoppedPayer string
}

func isInForce(a *pb.ProjectAllocation) bool { return a.State == "active" || a.State == "frozen" }

func isUsedUp(a *pb.ProjectAllocation) bool { return isZero(a.Left) && isZero(a.Reserved) }

// fundingsOf sums a project's allocations by asset, using only the allocations for which counted returns true. If there
// are none, it returns one funding without an asset.
func fundingsOf(p *pb.ProjectDescription, all []*pb.ProjectAllocation, counted func(*pb.ProjectAllocation) bool, now time.Time) []*funding {
	blank := funding{Project: p.Path, Title: p.Title, Manager: p.Manager, Department: fieldOf(p, "department"), Award: fieldOf(p, "award")}
	blank.Archived = p.ArchivedUnixNanos != 0
	var sums []*funding
	for _, a := range all {
		if !counted(a) {
			continue
		}
		i := slices.IndexFunc(sums, func(f *funding) bool { return f.Asset == a.Asset })
		if i < 0 {
			i, sums = len(sums), append(sums, new(blank))
		}
		inherits := func(next *pb.ProjectAllocation) bool {
			return next.EndUnixNanos > a.EndUnixNanos && next.Asset == a.Asset && !isZero(next.CarriedIn) && counted(next)
		}
		// Money that was carried over to a later allocation in the same sum must not be counted as granted twice.
		passedOn := "0"
		if slices.ContainsFunc(all, inherits) {
			passedOn = a.CarriedOut
		}
		sums[i].addAmounts(a, passedOn)
		sums[i].addDates(a, now)
	}
	if len(sums) == 0 {
		return []*funding{&blank}
	}
	return sums
}

func fieldOf(p *pb.ProjectDescription, name string) string {
	for _, f := range p.Fields {
		if f.Name == name {
			return f.Value
		}
	}
	return ""
}

func (f *funding) addAmounts(a *pb.ProjectAllocation, passedOn string) {
	granted := billing.StandingOf(a).Total
	if f.Asset == "" && isZero(passedOn) { // the usual case needs no arithmetic
		f.Granted, f.Used, f.Reserved, f.Left = granted, a.Used, a.Reserved, a.Left
	} else {
		f.Granted = new(total).add(f.Granted, granted).subtract(passedOn).String()
		f.Used = new(total).add(f.Used, a.Used).String()
		f.Reserved = new(total).add(f.Reserved, a.Reserved).String()
		f.Left = new(total).add(f.Left, a.Left).String()
	}
	if f.Asset == "" {
		f.Asset, f.Ended = a.Asset, true
	}
	if whole := approximate(f.Granted); whole > 0 {
		f.Percent = int(100 * approximate(f.Used) / whole)
	}
}

func (f *funding) addDates(a *pb.ProjectAllocation, now time.Time) {
	// While every allocation so far has ended, End is the latest end. Otherwise End is the earliest future end.
	if a.EndUnixNanos <= now.UnixNano() {
		if f.Ended {
			f.End = max(f.End, a.EndUnixNanos)
		}
		return
	}
	if f.Ended {
		f.Ended, f.End = false, 0
	}
	if f.End != 0 && f.End != a.EndUnixNanos {
		f.EndsInParts = true
	}
	f.End = earliest(f.End, a.EndUnixNanos)
	if !isInForce(a) || f.Archived {
		return
	}
	f.Frozen = f.Frozen || a.State == "frozen"
	standing := billing.StandingOf(a)
	f.Lapses = earliest(f.Lapses, standing.LastsUntilUnixNanos)
	f.Soon = endsSoon(f.Lapses, now)
	if endsSoon(a.EndUnixNanos, now) {
		f.Renewed = !f.Soon
	}
	f.RunsOut = earliest(f.RunsOut, standing.FundsRunOutUnixNanos)
	// Report the first used-up allocation, but prefer an allocation that pays for all resources.
	if standing.FundsUsedUp && (!f.UsedUp || len(a.Resources) == 0) {
		f.UsedUp, f.UsedUpFor = true, forResources(a.Resources)
	}
}

func forResources(resources []string) string {
	var names []string
	for _, resource := range resources {
		names = append(names, resourceName(resource))
	}
	if len(names) == 0 {
		return ""
	}
	return " for " + strings.Join(names, ", ")
}

func endsSoon(end int64, now time.Time) bool { return end < now.Add(endingSoon).UnixNano() }

// earliest returns the earlier of two times, where 0 is never.
func earliest(a, b int64) int64 {
	if a == 0 || b == 0 {
		return max(a, b)
	}
	return min(a, b)
}

// Trouble says in a few words why a project needs attention, or nothing.
func (f *funding) Trouble() string {
	switch {
	case f.Owed != "":
		return "in debt"
	case f.StoppedPayer != "":
		return "payer " + f.StoppedPayer
	case f.UsedUp:
		return "used up"
	case f.Frozen:
		return "frozen"
	case f.RunsOut != 0 && endsSoon(f.RunsOut, time.Now()):
		return "running out"
	case f.Soon:
		return "ending soon"
	}
	return ""
}

// troubles lists the results of Trouble, most urgent first.
var troubles = []string{"in debt", "payer closed", "payer frozen", "used up", "frozen", "running out", "ending soon"}
