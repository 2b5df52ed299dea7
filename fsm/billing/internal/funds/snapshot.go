package funds

import (
	"slices"

	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/project"
	"acquired/fsm/tree"
)

// Snapshot is a stored copy of the funds that pay for a part of a bill, as they were when the usage was counted. It has
// the ids of the allocations (grants for a period), and the accounts, shares and monthly budget of the payer.
type Snapshot struct {
	Project tree.Ref
	// The asset is empty if the usage is not charged.
	priceplan.Tariff
	Scale       uint8
	Allocations []uint64
	Accounts    []project.Paying
	Shares      []uint32
	// Budget is the payer's monthly budget. It applies only if the payer is missing from the project's history.
	Budget money.Amount
}

// Fields implements [kv.Layout].
func (s *Snapshot) Fields(f kv.Fields) kv.Fields {
	f = f.With(s.Project.Fields).Text(&s.Asset, &s.Class).Uint8(&s.Scale)
	f = kv.List(f, &s.Allocations, MaxAllocations, func(id *uint64, f kv.Fields) kv.Fields { return f.Uint(id) })
	f = kv.List(f, &s.Accounts, project.MaxPaying, (*project.Paying).Fields)
	f = kv.List(f, &s.Shares, project.MaxPaying, func(share *uint32, f kv.Fields) kv.Fields { return f.Uint32(share) })
	return f.Uint(&s.Budget.Hi, &s.Budget.Lo)
}

// IsCharged reports whether the usage costs money, even if no account can pay for it.
func (s *Snapshot) IsCharged() bool { return s.Asset != "" }

// IsEmpty reports whether there is neither an allocation nor a payer.
func (s *Snapshot) IsEmpty() bool { return len(s.Allocations)+len(s.Accounts) == 0 }

// HasPayer reports whether a project's payer has the same accounts and shares as these funds.
func (s *Snapshot) HasPayer(owner tree.Ref, payer *project.Payer) bool {
	return owner == s.Project && slices.Equal(payer.Accounts, s.Accounts) && slices.Equal(payer.Shares, s.Shares)
}

// Snapshot returns what a bill stores of funds.
func (f Funds) Snapshot() Snapshot {
	funds := Snapshot{
		Project: tree.Ref{Path: f.Project, NodeID: f.projectID}, Tariff: priceplan.Tariff{Asset: f.Asset, Class: f.Class}, Scale: f.Scale,
		Accounts: f.payer.Accounts, Shares: f.payer.Shares, Budget: f.payer.MonthlyBudget,
	}
	for _, a := range f.allocations {
		funds.Allocations = append(funds.Allocations, a.ID)
	}
	return funds
}

// ForAccrual returns the funds for usage that accrues at the time at. It ignores funds that were created after the time
// createdBy.
func (timeline Timeline) ForAccrual(versions priceplan.Versions, at, createdBy int64) Snapshot {
	return timeline.knownAt(createdBy).withPriceIn(versions.At(at)).At(at).Snapshot()
}
