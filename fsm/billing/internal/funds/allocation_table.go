package funds

import (
	"iter"

	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// This file stores allocations, which are grants of money to a project for a period. Projects are identified by their
// NodeID. A NodeID is the unique id of a node of the tree, which a later node with the same path does not share.

// AllocationDue says when an allocation is updated next.
type AllocationDue struct {
	When int64
	ID   uint64
}

func (d *AllocationDue) fields(f kv.Fields) kv.Fields { return f.Int(&d.When).Uint(&d.ID) }

// AppendKey implements kv.Key.
func (d AllocationDue) AppendKey(b []byte) []byte {
	return kv.AppendUint64Key(kv.AppendUint64Key(b, uint64(d.When)), d.ID)
}

var (
	// Allocations has the allocations of all projects, newest first.
	Allocations = kv.NewTable(&schema.Tables, "usage/allocation", (*Allocation).fields,
		func(a Allocation) kv.Uint64Key { return allocationKey(a.ID) }, 0)

	allocationsByProject = kv.NewIndex(&schema.Tables, Allocations, "usage/allocation_by_project",
		func(a Allocation, add func(schema.NodeID)) { add(schema.NodeID(a.Project.NodeID)) })

	allocationsByAccount = kv.NewUnique(&schema.Tables, Allocations, "usage/allocation_by_account",
		func(a Allocation) command.ID { return a.Account.ID })

	allocationDues = kv.NewTable(&schema.Tables, "usage/allocation_due", (*AllocationDue).fields,
		func(d AllocationDue) AllocationDue { return d }, 0).Queue()
)

// AllocationByID returns the stored allocation, or nil. The caller must not change it.
func AllocationByID(r kv.Reader, id uint64) *Allocation { return Allocations.Ref(r, allocationKey(id)) }

// FindAllocation returns a copy of an allocation, which the caller may change.
func FindAllocation(r kv.Reader, id uint64) (Allocation, bool) {
	return Allocations.Get(r, allocationKey(id))
}

// AllocationOfAccount returns the allocation that owns an account.
func AllocationOfAccount(r kv.Reader, account command.ID) (Allocation, bool) {
	return allocationsByAccount.Find(r, account)
}

// AllocationsOfProject returns the allocations of the project with a NodeID, oldest first.
func AllocationsOfProject(r kv.Reader, project uint64) iter.Seq[Allocation] {
	return allocationsByProject.Scan(r, schema.NodeID(project), nil, true)
}

// sharedAllocationsOf is AllocationsOfProject for callers that need them all, and change none.
func sharedAllocationsOf(r kv.Reader, project uint64) []*Allocation {
	type allocationsKey uint64
	return kv.Memoize(r, allocationsKey(project), func() (all []*Allocation) {
		for a := range AllocationsOfProject(r, project) {
			all = append(all, &a)
		}
		return all
	})
}

// AllocationsAfterID returns the allocations of all projects that have a higher id, oldest first.
func AllocationsAfterID(r kv.Reader, id uint64) iter.Seq[Allocation] {
	return Allocations.Before(r, allocationKey(id))
}

// allocationKey returns the complement of an id, so that the first row has the highest id.
func allocationKey(id uint64) kv.Uint64Key { return kv.Uint64Key(^id) }

// Store writes the allocation without updating it, for example so that a settlement sees it. Call Update once the
// change is complete.
func (a *Allocation) Store(tx *command.Tx) { Allocations.Put(tx.Tx, *a) }

// FirstAllocationDue returns the earliest scheduled update of any allocation.
func FirstAllocationDue(r kv.Reader) (d AllocationDue, ok bool) {
	for d := range allocationDues.All(r) {
		return d, true
	}
	return d, false
}

// skippedAllocations holds the highest allocation id that a restore from a backup has skipped, so that it is not
// assigned.
type skippedAllocations struct{ last uint64 }

func (s *skippedAllocations) fields(f kv.Fields) kv.Fields { return f.Uint(&s.last) }

var allocationSkips = kv.NewTable(&schema.Tables, "usage/allocation_skipped", (*skippedAllocations).fields,
	func(skippedAllocations) schema.NodeID { return 0 }, 0)

// lastAllocation returns the highest id that was used or skipped, or 0.
func lastAllocation(r kv.Reader) uint64 {
	skipped, _ := allocationSkips.Get(r, 0)
	for a := range Allocations.All(r) {
		return max(a.ID, skipped.last)
	}
	return skipped.last
}

var _ = kv.NewCounter(&schema.Tables, kv.Counter{
	Name: "allocations", PerSecond: 10,
	Last:  lastAllocation,
	Raise: func(tx *kv.Tx, last uint64) { allocationSkips.Put(tx, skippedAllocations{last}) },
})
