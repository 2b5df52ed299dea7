package job

import (
	"slices"
	"strings"

	"acquired/fsm/claim"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/unit"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// This file has the queue settings that map job sizes to quotas. Quotas are set on resources, so a queue
// names one resource for each quantity that it counts. For example, if a queue counts cores against
// /resource/cpu, a running 4-core job uses 4 cores of its project's quota there.

// dimension is a quantity of a running job that a queue can count against a quota.
type dimension int

// The order of the dimensions is part of the stored layout.
const (
	dimensionCores dimension = iota
	dimensionMemory
	dimensionGPUs
	dimensionJobs
	dimensions
)

var dimensionNames = [dimensions]string{"cores", "memory", "GPUs", "jobs"}

// counting maps each dimension to the resource against which a queue counts it, or "" if it is not
// counted. Requests before format 6 cannot set a resource, so code that uses counting needs no format
// check.
type counting [dimensions]path.Path

func (c *counting) fields(f kv.Fields) kv.Fields {
	return f.Path(&c[dimensionCores], &c[dimensionMemory], &c[dimensionGPUs], &c[dimensionJobs])
}

func (q *queue) countsJobs() bool { return q.counting != counting{} }

// overlaps reports whether a resource equals a counted resource, or is its ancestor or descendant.
func (c *counting) overlaps(resource path.Path) bool {
	return slices.ContainsFunc(c[:], func(p path.Path) bool {
		return p != "" && (p.Covers(resource) || resource.Covers(p))
	})
}

// countingChange is a requested change to a queue's counting. A nil element leaves its dimension unchanged.
type countingChange [dimensions]*string

// needs returns View on each requested resource, which is checked before the command runs. checkCountable
// later requires Meter or Admin as well.
func (c *countingChange) needs() (needs []command.Need, err error) {
	for _, name := range c {
		if name == nil || *name == "" {
			continue
		}
		resource, err := path.ParseBelow(tree.Resources, "resource", *name)
		if err != nil {
			return nil, err
		}
		needs = append(needs, command.Need{Operation: command.View, Path: resource})
	}
	return needs, nil
}

// apply updates q.counting, and adjusts the claims of existing jobs. It clears all requested dimensions
// first, so that one request can move a resource to another dimension.
func (c *countingChange) apply(tx *command.Tx, q *queue) error {
	before := q.counting
	for d, name := range c {
		if name != nil {
			q.counting[d] = ""
		}
	}
	for d, name := range c {
		if name == nil || *name == "" {
			continue
		}
		resource := validatedPath(*name)
		if err := q.checkCountable(tx, dimension(d), resource); err != nil {
			return err
		}
		q.counting[d] = resource
	}
	if q.counting != before {
		q.recountRuns(tx)
		q.dropBrokerClaims(tx)
	}
	return nil
}

// checkCountable checks that the caller is allowed to use the resource, that its unit suits the dimension,
// and that no other dimension would be added to the same quota.
func (q *queue) checkCountable(tx *command.Tx, d dimension, resource path.Path) error {
	if err := checkProvides(tx, resource); err != nil {
		return err
	}
	if err := claim.CheckHoldable(tx, resource); err != nil {
		return err
	}
	resourceUnit := claim.UnitOf(tx, resource)
	isByteUnit := resourceUnit.Ratio(unit.Bytes) != nil
	var refusal *fault.Fault
	switch {
	case resourceUnit != "" && isByteUnit != (d == dimensionMemory):
		refusal = fault.Conflict.New("%s has the unit %s, so it cannot count %s", resource, resourceUnit, dimensionNames[d])
	case q.counting.overlaps(resource):
		refusal = fault.Conflict.New("queue %s cannot count its %[3]s against %[2]s: that resource, or one above or below it, already counts another of the queue's measures; use a separate resource",
			q.path, resource, dimensionNames[d])
	case q.conflictsWithOthers(tx, d, resource):
		refusal = fault.Conflict.New("another queue counts something else against %s or a resource above or below it, so the two would be added together: use a separate resource for %s",
			resource, dimensionNames[d])
	default:
		return nil
	}
	return refusal.With("resource", string(resource))
}

// conflictsWithOthers reports whether another queue counts a dimension other than d against an overlapping
// resource.
func (q *queue) conflictsWithOthers(r kv.Reader, d dimension, resource path.Path) bool {
	for other := range queues.All(r) {
		otherDimensions := other.counting
		otherDimensions[d] = ""
		if other.number != q.number && otherDimensions.overlaps(resource) {
			return true
		}
	}
	return false
}

// recountRuns replaces the claims of the queue's running jobs after its settings have changed. The new
// claims are placed even if they exceed a quota.
func (q *queue) recountRuns(tx *command.Tx) {
	for r := range runs.All(tx) {
		if r.queue != q.number || r.storing {
			continue
		}
		o := mustOrder(tx, r.job)
		claim.DropHolding(tx, runClaimID(r.job))
		q.holdQuota(tx, &o)
	}
}

// dropBrokerClaims deletes the claims of the queue's brokered jobs once the queue counts runs against the
// same resource (see claimsIn). Brokered jobs hold these claims while they wait, and could otherwise fill
// the very quota that they need to start.
func (q *queue) dropBrokerClaims(tx *command.Tx) {
	if q.resource == "" || !q.counting.overlaps(q.resource) {
		return
	}
	for _, name := range claim.IDsWithPrefix(tx, q.resource, brokerClaimPrefix) {
		id, _ := command.ParseID(strings.TrimPrefix(name, brokerClaimPrefix))
		if j, _ := jobs.Get(tx, id); j.queue == q.number {
			claim.Drop(tx, name)
		}
	}
}

// conversion turns one dimension of a job's size into whole units of a resource, rounding up.
type conversion struct {
	dimension       dimension
	factor, divisor uint64
}

// conversionTo returns the conversion to a resource's unit. Job sizes are in MiB and thousandths of a
// core.
func conversionTo(resourceUnit unit.Unit, d dimension) conversion {
	if perMiB := resourceUnit.Ratio("MiB"); d == dimensionMemory && perMiB != nil {
		return conversion{d, perMiB.Num().Uint64(), perMiB.Denom().Uint64()}
	}
	if d == dimensionCores && resourceUnit.Ratio("millicores") == nil {
		return conversion{d, 1, 1000}
	}
	return conversion{d, 1, 1}
}

func (c conversion) amountOf(s size) uint64 {
	measured := [dimensions]uint64{s.cores, s.memory, s.gpus, 1}[c.dimension]
	return (measured*c.factor + c.divisor - 1) / c.divisor
}
