package funds

import (
	"slices"
	"strings"

	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/money"
	"acquired/fsm/ledger"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// This file computes the standing of an allocation (a grant of money for a period): the summary that people see of
// whether it is renewed, how long it lasts, and when its money runs out. Commands must not use this file, because their
// responses are stored.

// StandingOf returns the standing of an allocation. The response of a command or of an older node includes no standing,
// and StandingOf then derives as much as it can from the other fields.
func StandingOf(a *pb.ProjectAllocation) *pb.AllocationStanding {
	if a.Standing != nil {
		return a.Standing
	}
	_, decimals, _ := strings.Cut(a.Granted, ".")
	granted := schema.Add(schema.ParseMinorUnits(a.Granted), schema.ParseMinorUnits(a.CarriedIn))
	standing := &pb.AllocationStanding{
		Total:               schema.FormatSigned(granted, uint8(len(decimals))),
		Renewed:             a.Renew != "",
		LastsUntilUnixNanos: max(a.EndUnixNanos, a.RenewsUntilUnixNanos),
	}
	if a.State == "active" && a.RunsOutUnixNanos < a.EndUnixNanos {
		standing.RunsOutUnixNanos = a.RunsOutUnixNanos
	}
	return standing
}

// Standings computes the standing of each allocation of one project.
type Standings struct {
	v        *command.ReadView
	links    *Renewals
	isListed func(*Allocation) bool
	// spare caches the results of spareIn.
	spare map[uint64]money.Amount
}

// StandingsIn reads the allocations of the project with the given id (NodeID). Forecasts count only the money of the
// allocations for which isListed reports that the caller may list them.
func StandingsIn(v *command.ReadView, project uint64, isListed func(*Allocation) bool) *Standings {
	return &Standings{v: v, links: RenewalsOf(v, project), isListed: isListed, spare: make(map[uint64]money.Amount)}
}

// Describe adds an allocation's links and standing to its description.
func (s *Standings) Describe(a *Allocation, shown *pb.ProjectAllocation) {
	s.links.Describe(a.ID, shown)
	standing := StandingOf(shown)
	shown.Standing = standing
	for next := s.links.continuation(a); next != nil; next = s.links.continuation(next) {
		standing.Renewed = true
		standing.LastsUntilUnixNanos = next.LastEnd()
	}
	if shown.State != "active" {
		return
	}

	balances, used := a.Balance(s.v, s.v.Time)
	own := schema.AddAmounts(balances.Free, balances.Reserved)
	standing.FundsUsedUp = own.IsZero() && s.spareFor(a, s.v.Time).IsZero()
	if standing.RunsOutUnixNanos != 0 {
		together := schema.AddAmounts(own, s.spareFor(a, standing.RunsOutUnixNanos))
		if empty := a.forecastEmptyTime(together, used, s.v.Time); empty < a.End {
			standing.FundsRunOutUnixNanos = empty
		}
	}
}

// spareFor returns the money in the project's other allocations that could pay in place of a at the time when.
func (s *Standings) spareFor(a *Allocation, when int64) (sum money.Amount) {
	for _, other := range s.links.all {
		if other.ID == a.ID || other.Asset != a.Asset || other.End <= when {
			continue
		}
		if spare := s.spareIn(other); !spare.IsZero() && s.coversAllOf(other, a) {
			sum = schema.AddAmounts(sum, spare)
		}
	}
	return sum
}

// spareIn returns an allocation's free and reserved money, or 0 unless it can pay now and the caller may list it.
func (s *Standings) spareIn(a *Allocation) money.Amount {
	spare, isKnown := s.spare[a.ID]
	if !isKnown && a.isActive(s.v.Time) && s.isListed(a) && !ledger.IsFrozen(s.v, a.Account.Path) {
		balances := AmountsOf(s.v, a.Account, s.v.Time)
		spare = schema.AddAmounts(balances.Free, balances.Reserved)
	}
	s.spare[a.ID] = spare
	return spare
}

// coversAllOf reports whether an allocation may pay for every resource that another may.
func (s *Standings) coversAllOf(a, other *Allocation) bool {
	if len(other.Resources) == 0 {
		return a.Covers(s.v, tree.Resources)
	}
	isUncovered := func(resource tree.Ref) bool { return !a.Covers(s.v, resource.Current(s.v)) }
	return !slices.ContainsFunc(other.Resources, isUncovered)
}
