package funds

import (
	"math/big"
	"slices"
	"strconv"

	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file links each allocation (a grant of money for a period) to its predecessor, the earlier allocation that it
// renews. The links decide, for example, where unused money is carried over to. If a grant names no predecessor,
// looksLikeRenewal infers one, and a later grant that fits better can take that link over. Links never form a cycle.

const (
	// LinkFormat is the first format that stores the links.
	LinkFormat = 5
	// earlyRenewal is how long before its predecessor's end a renewal may start. It is a month, because a grant starts
	// at the beginning of its month by default.
	earlyRenewal = 31 * calendar.Day
)

// Link says how an allocation's predecessor, or the lack of one, was decided.
type Link uint8

const (
	// linkUnknown is that of an allocation from before LinkFormat.
	linkUnknown Link = iota
	linkInferred
	linkNamed
)

// Renewals are copies of a project's allocations, with the links between them.
type Renewals struct {
	all  []*Allocation
	byID map[uint64]*Allocation
	// next maps the id of an allocation to the allocations that renew it, including cancelled ones.
	next map[uint64][]*Allocation
	// unrecorded lists the allocations whose links are not stored yet.
	unrecorded []*Allocation
	// keepsCarryOvers forbids an inferred link that would move a remainder into an allocation that has not started.
	keepsCarryOvers bool
}

// RenewalsOf reads the allocations of the project with the given id (NodeID), and infers the links that are not stored
// yet.
func RenewalsOf(r kv.Reader, project uint64) *Renewals {
	links := &Renewals{byID: make(map[uint64]*Allocation), next: make(map[uint64][]*Allocation)}
	for a := range AllocationsOfProject(r, project) {
		links.add(&a)
	}
	for _, a := range links.all { // money that was carried over is the best evidence
		heir := links.byID[a.Successor]
		if heir != nil && heir.Link == linkUnknown && heir.Predecessor == 0 && !links.descendsFrom(a, heir.ID) {
			links.link(heir, a)
		}
	}
	for _, a := range links.unrecorded {
		links.inferPredecessor(a)
	}
	return links
}

// RecordRenewals stores the links of a project's allocations from before LinkFormat. Call it before
// changing the dates or amounts from which they are inferred.
func RecordRenewals(tx *command.Tx, project uint64) *Renewals {
	links := RenewalsOf(tx, project)
	links.storeLinks(tx)
	return links
}

func (links *Renewals) storeLinks(tx *command.Tx) {
	for _, a := range links.unrecorded {
		a.Store(tx)
	}
	links.unrecorded = nil
}

func (links *Renewals) add(a *Allocation) {
	links.all = append(links.all, a)
	links.byID[a.ID] = a
	if a.Predecessor != 0 {
		links.next[a.Predecessor] = append(links.next[a.Predecessor], a)
	}
	if a.Link == linkUnknown {
		links.unrecorded = append(links.unrecorded, a)
	}
}

func (links *Renewals) link(a, predecessor *Allocation) {
	a.Predecessor = predecessor.ID
	links.next[predecessor.ID] = append(links.next[predecessor.ID], a)
}

// renewalOf returns the allocation that renews the allocation id and is not cancelled, or nil.
func (links *Renewals) renewalOf(id uint64) *Allocation {
	for _, next := range slices.Backward(links.next[id]) {
		if !next.Cancelled {
			return next
		}
	}
	return nil
}

// firstRenewalEndingAfter follows the renewals of an allocation to the first that ends after a time, or returns nil.
// It continues through a cancelled renewal that nothing has replaced.
func (links *Renewals) firstRenewalEndingAfter(id uint64, when int64) *Allocation {
	candidates := links.next[id]
	if next := links.renewalOf(id); next != nil {
		if next.End > when {
			return next
		}
		candidates = []*Allocation{next}
	}
	for _, passed := range candidates {
		if later := links.firstRenewalEndingAfter(passed.ID, when); later != nil {
			return later
		}
	}
	return nil
}

// descendsFrom reports whether a is the allocation id, or renews it directly or through a chain of renewals.
func (links *Renewals) descendsFrom(a *Allocation, id uint64) bool {
	for a != nil && a.ID != id {
		a = links.byID[a.Predecessor]
	}
	return a != nil
}

// continuation returns the renewal that continues a without a gap of more than a day, or nil.
func (links *Renewals) continuation(a *Allocation) *Allocation {
	next := links.firstRenewalEndingAfter(a.ID, a.End)
	if links.renewalOf(a.ID) == nil || next == nil || next.Start > a.End+calendar.Day {
		return nil
	}
	return next
}

// isRenewed reports whether the allocation has a continuation.
func (a *Allocation) isRenewed(tx *command.Tx) bool {
	return tx.Format >= LinkFormat && RenewalsOf(tx, a.Project.NodeID).continuation(a) != nil
}

func (a *Allocation) hasSameFunds(other *Allocation) bool {
	return a.Source == other.Source && slices.Equal(a.Resources, other.Resources)
}

// looksLikeRenewal reports whether the allocation appears to renew an earlier one with the same source and resources.
// There are two ways to qualify. It starts at about the earlier allocation's end, and has at least a quarter of its
// amount. Or the earlier allocation carries its remainder over, and this one was granted later with at least half the
// amount, in which case it may start at any time.
func (a *Allocation) looksLikeRenewal(earlier *Allocation) bool {
	if a.LastEnd() <= earlier.End || a.Cancelled || earlier.Cancelled || earlier.renews() || !a.hasSameFunds(earlier) {
		return false
	}
	deadline := earlier.endOfWait()
	takesOver := a.Start > earlier.Start && a.Start >= earlier.End-earlyRenewal && a.Start < deadline
	isAwaited := earlier.CarryOver && a.ID > earlier.ID && a.Created < deadline
	return takesOver && a.isAtLeastFractionOf(earlier, 4) || isAwaited && a.isAtLeastFractionOf(earlier, 2)
}

// isAtLeastFractionOf reports whether the allocation's amount is at least another's divided by a number.
func (a *Allocation) isAtLeastFractionOf(other *Allocation, divisor int64) bool {
	amount := schema.AddAmounts(a.Granted, a.Missing).Big()
	return new(big.Int).Mul(amount, big.NewInt(divisor)).Cmp(other.Granted.Big()) >= 0
}

// fitsBetter reports whether the allocation is more similar to one than to other. The nearer amount decides, and then
// the nearer end.
func (a *Allocation) fitsBetter(one, other *Allocation) bool {
	fromOne := schema.Sub(a.Granted.Big(), one.Granted.Big())
	fromOther := schema.Sub(a.Granted.Big(), other.Granted.Big())
	if order := fromOne.CmpAbs(fromOther); order != 0 {
		return order < 0
	}
	return distance(a.End, one.End) < distance(a.End, other.End)
}

// displaces reports whether the allocation is more likely to renew earlier than renewal, the current choice, is. Only
// an inferred link can be displaced, and only if earlier has not yet carried its remainder over.
func (a *Allocation) displaces(renewal, earlier *Allocation) bool {
	if renewal.Link != linkInferred || earlier.Successor != 0 || a.Start >= renewal.End || !a.hasSimilarAmount(earlier) {
		return false
	}
	startsNearer := distance(a.Start, earlier.End) < distance(renewal.Start, earlier.End)
	return startsNearer || !renewal.hasSimilarAmount(earlier)
}

// hasSimilarAmount reports whether the allocation's amount is within a quarter of another's.
func (a *Allocation) hasSimilarAmount(other *Allocation) bool {
	difference := schema.Sub(a.Granted.Big(), other.Granted.Big())
	return new(big.Int).Mul(difference, big.NewInt(4)).CmpAbs(other.Granted.Big()) <= 0
}

func distance(a, b int64) int64 { return max(a-b, b-a) }

// inferPredecessor links an allocation that has no predecessor to the one that fits best, if any. If that displaces
// another renewal, it looks for a new predecessor for the displaced allocation.
func (links *Renewals) inferPredecessor(a *Allocation) {
	a.Link = linkInferred
	if a.Predecessor != 0 {
		return
	}
	best := links.bestPredecessor(a, true)
	if best == nil {
		return
	}
	displaced := links.renewalOf(best.ID)
	links.link(a, best)
	if displaced == nil {
		return
	}
	displaced.Predecessor = 0
	links.next[best.ID] = slices.DeleteFunc(links.next[best.ID], func(next *Allocation) bool { return next == displaced })
	links.unrecorded = append(links.unrecorded, displaced)
	if other := links.bestPredecessor(displaced, false); other != nil {
		links.link(displaced, other)
	}
}

// bestPredecessor returns the allocation that a most likely renews, or nil. It considers allocations that already have
// a renewal only if mayDisplace is set.
func (links *Renewals) bestPredecessor(a *Allocation, mayDisplace bool) (best *Allocation) {
	for _, earlier := range links.all {
		renewal := links.renewalOf(earlier.ID)
		isAvailable := renewal == nil || mayDisplace && a.displaces(renewal, earlier)
		locksMoneyAway := links.keepsCarryOvers && earlier.Successor != 0 && a.Start > a.Created
		if !isAvailable || locksMoneyAway || !a.looksLikeRenewal(earlier) {
			continue
		}
		if best == nil || a.fitsBetter(earlier, best) {
			best = earlier
		}
	}
	if links.descendsFrom(best, a.ID) {
		return nil
	}
	return best
}

// InferLinks links a new allocation whose grant names no predecessor. The caller stores it.
func (a *Allocation) InferLinks(tx *command.Tx) {
	links := RecordRenewals(tx, a.Project.NodeID)
	links.keepsCarryOvers = tx.Format >= UnlinkedCarryFormat
	links.inferPredecessor(a)
	links.storeLinks(tx)

	// The new allocation may also be the predecessor of an existing one, because an import may grant the later period
	// first.
	var best *Allocation
	for _, later := range links.all {
		isFree := later.Link == linkInferred && later.Predecessor == 0
		if isFree && later.looksLikeRenewal(a) && (best == nil || a.fitsBetter(later, best)) {
			best = later
		}
	}
	if best != nil && !links.descendsFrom(a, best.ID) {
		best.Predecessor = a.ID
		best.Store(tx)
	}
}

// SetPredecessor makes the allocation the renewal of earlier, which must belong to the same project. If earlier is nil,
// the allocation becomes a separate award, which renews nothing. The caller stores the allocation.
func (a *Allocation) SetPredecessor(r kv.Reader, earlier *Allocation) error {
	a.Link = linkNamed
	if earlier == nil {
		a.Predecessor = 0
		return nil
	}
	links := RenewalsOf(r, a.Project.NodeID)
	switch {
	case a.Predecessor == earlier.ID:
		return nil
	case a.ID == earlier.ID:
		return fault.Invalid.New("allocation %s cannot renew itself", a.Name())
	case links.descendsFrom(earlier, a.ID):
		return fault.Conflict.New("renewals cannot form a cycle: allocation %s cannot renew its own renewal, allocation %s", a.Name(), earlier.Name())
	case earlier.renews():
		return fault.Conflict.New("allocation %s already renews automatically", earlier.Name())
	case a.LastEnd() <= earlier.End:
		return fault.Invalid.New("a renewal must last longer than allocation %s, whose last day is %s", earlier.Name(), schema.DayName(earlier.End-1))
	case earlier.CarryOver && !a.hasSameFunds(earlier):
		return fault.Conflict.New(`allocation %s carries its remainder over, so its renewal must have the same source and resources: to return the remainder instead, run "acquired allocation change %s --at-end return"`, earlier.Name(), earlier.Name())
	}
	a.Predecessor = earlier.ID
	return links.checkNotRenewed(earlier)
}

func (links *Renewals) checkNotRenewed(a *Allocation) error {
	next := links.renewalOf(a.ID)
	if next == nil {
		return nil
	}
	return fault.Conflict.New(`allocation %s is already followed by allocation %s: change or renew that one, or make it a separate award with "acquired allocation change %s --renews none"`, a.Name(), next.Name(), next.Name())
}

// Describe adds the links of the allocation with an id to its description.
func (links *Renewals) Describe(id uint64, shown *pb.ProjectAllocation) {
	if predecessor := links.byID[id].Predecessor; predecessor != 0 {
		shown.Renews = strconv.FormatUint(predecessor, 10)
	}
	if next := links.renewalOf(id); next != nil {
		shown.RenewedBy = next.Name()
	}
}
