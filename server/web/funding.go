package web

import (
	"slices"
	"strings"
	"time"

	pb "acquired/proto/acquired/v1"
)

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
	// EndsInParts reports that some of the allocations last beyond End.
	EndsInParts bool
	// Soon reports that one ends soon without a renewal, and Renewed that those that end soon have one.
	Soon, Renewed bool
	// Ended reports that all of them have ended.
	Ended          bool
	UsedUp, Frozen bool
	Archived       bool
	// UsedUpFor is " for" and some resources, if the allocation that is used up pays only for them.
	UsedUpFor string
	// Owed is what the project cannot pay in the asset, or empty.
	Owed string
}

func isInForce(a *pb.ProjectAllocation) bool { return a.State == "active" || a.State == "frozen" }

func isUsedUp(a *pb.ProjectAllocation) bool { return isZero(a.Left) && isZero(a.Reserved) }

// fundingsOf sums the counted ones of a project's allocations by asset. It returns at least one funding.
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
		passedOn := "0" // to an allocation in the same sum, which must not count it again
		if slices.ContainsFunc(all, inherits) {
			passedOn = a.CarriedOut
		}
		sums[i].addAmounts(a, passedOn)
		sums[i].addDates(a, all, now)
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
	if f.Asset == "" && isZero(a.CarriedIn) && isZero(passedOn) { // the usual case needs no arithmetic
		f.Granted, f.Used, f.Reserved, f.Left = a.Granted, a.Used, a.Reserved, a.Left
	} else {
		f.Granted = new(total).add(f.Granted, a.Granted, a.CarriedIn).subtract(passedOn).String()
		f.Used = new(total).add(f.Used, a.Used).String()
		f.Reserved = new(total).add(f.Reserved, a.Reserved).String()
		f.Left = new(total).add(f.Left, a.Left).String()
	}
	if f.Asset == "" {
		f.Asset, f.Ended = a.Asset, true
	}
	if granted := approximate(f.Granted); granted > 0 {
		f.Percent = int(100 * approximate(f.Used) / granted)
	}
}

func (f *funding) addDates(a *pb.ProjectAllocation, all []*pb.ProjectAllocation, now time.Time) {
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
	if endsSoon(a.EndUnixNanos, now) {
		f.Soon = f.Soon || !isRenewed(a, all, now)
		f.Renewed = !f.Soon
	}
	// The others that can pay for the same resources take over when this one is empty.
	own, together := approximate(a.Left)+approximate(a.Reserved), 0.0
	for _, other := range all {
		if other == a || other.State == "active" && replaces(other, a) {
			together += approximate(other.Left) + approximate(other.Reserved)
		}
	}
	if together == 0 && (!f.UsedUp || len(a.Resources) == 0) {
		f.UsedUp, f.UsedUpFor = true, forResources(a.Resources)
	}
	if a.RunsOutUnixNanos != 0 && own > 0 {
		lasts := float64(a.RunsOutUnixNanos-now.UnixNano()) * together / own
		if lasts < float64(a.EndUnixNanos-now.UnixNano()) {
			f.RunsOut = earliest(f.RunsOut, now.UnixNano()+int64(lasts))
		}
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

// replaces reports whether an allocation can pay for all that another can.
func replaces(a, other *pb.ProjectAllocation) bool {
	if a.Asset != other.Asset || a.Project != other.Project {
		return false
	}
	uncovered := func(resource string) bool {
		return !slices.ContainsFunc(a.Resources, func(own string) bool { return isAtOrBelow(resource, own) })
	}
	return len(a.Resources) == 0 || len(other.Resources) > 0 && !slices.ContainsFunc(other.Resources, uncovered)
}

// isRenewed reports whether the project has funds after an allocation: its renewals follow one another
// within 30 days, up to one that has something left and does not just end soon too.
func isRenewed(a *pb.ProjectAllocation, all []*pb.ProjectAllocation, now time.Time) bool {
	for range all { // pages that were read at different times could form a cycle
		if a.Renew != "" && !endsSoon(a.RenewsUntilUnixNanos, now) {
			return true
		}
		i := slices.IndexFunc(all, func(next *pb.ProjectAllocation) bool { return next.Id == a.RenewedBy })
		if i < 0 || all[i].StartUnixNanos > a.EndUnixNanos+int64(endingSoon) {
			return false
		}
		a = all[i]
		if a.State != "frozen" && !isUsedUp(a) && !endsSoon(a.EndUnixNanos, now) {
			return true
		}
	}
	return false
}

// runsOut returns when an allocation will be used up, or 0 if it ends before that.
func runsOut(a *pb.ProjectAllocation) int64 {
	if a.RunsOutUnixNanos >= a.EndUnixNanos {
		return 0
	}
	return a.RunsOutUnixNanos
}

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

// troubles is the order of their urgency.
var troubles = []string{"in debt", "used up", "frozen", "running out", "ending soon"}
