package configapi

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"acquired/fsm/core/path"
	pb "acquired/proto/acquired/v1"
)

// A phase is a part of a plan whose steps depend only on earlier phases, and on earlier steps of their own node and its
// ancestors. Access is restricted before it is widened, and taken away after the steps that may need it.
type phase int

const (
	phaseNames   phase = iota // assets, fields of projects, directories, users and roles
	phaseObjects              // accounts, resources and projects
	phaseDenials
	phaseGrants // they can give the caller the Spend that prices and payers require
	phaseSettings
	phasePrices
	phaseQueues
	phaseFunds    // payers, caps and quotas
	phaseStops    // freezing and archiving, after which a node accepts few changes
	phaseRemovals // members, roles, grants and denials
)

// Limits of a transaction. Those of steps and bytes follow Batch.Transact. That of differences usually keeps it within
// the budget of work of an ordinary caller.
const (
	maxSteps            = 100
	maxStepBytes        = 900 << 10
	maxChanges          = 1000
	maxChangesInOneStep = 100
)

// Limits of a response.
const (
	maxDifferences = 10_000
	// maxPartBytes applies to the differences, and to the transactions.
	maxPartBytes = 4 << 20
)

// step is one request, with the differences that it removes.
type step struct {
	phase       phase
	path        path.Path
	line        int
	request     *anypb.Any
	differences []*pb.ConfigDifference
}

// firstDifferences returns as many differences as fit into a response, and counts all.
func firstDifferences(steps []step) (first []*pb.ConfigDifference, count uint32) {
	size := 0
	for _, s := range steps {
		for _, difference := range s.differences {
			count++
			if len(first) < maxDifferences && size < maxPartBytes {
				first = append(first, difference)
				size += proto.Size(difference)
			}
		}
	}
	return first, count
}

// nextTransactions returns one transaction if all steps fit into it, and otherwise those of the first phase. The
// transactions share a precondition, so a later phase would be refused for what an earlier one did to the same node.
func nextTransactions(steps []step, stepLimit int) (all []*pb.ConfigTransaction) {
	slices.SortStableFunc(steps, compareSteps)
	if !(load{}).with(steps).fits(stepLimit) {
		firstPhase := steps[0].phase
		steps = slices.DeleteFunc(steps, func(s step) bool { return s.phase != firstPhase })
	}
	for size := 0; len(steps) > 0 && size < maxPartBytes; {
		count := countFitting(steps, stepLimit)
		transaction := &pb.ConfigTransaction{}
		for _, s := range steps[:count] {
			transaction.Steps = append(transaction.Steps, s.request)
			transaction.Lines = append(transaction.Lines, uint32(s.line))
			transaction.Differences = append(transaction.Differences, s.differences...)
		}
		all = append(all, transaction)
		size += proto.Size(transaction)
		steps = steps[count:]
	}
	return all
}

// compareSteps orders the steps, which are already sorted by path. The last phases go from the leaves to the root.
func compareSteps(a, b step) int {
	if a.phase == b.phase && a.phase >= phaseStops {
		return cmp.Compare(b.path, a.path)
	}
	return cmp.Compare(a.phase, b.phase)
}

// countFitting returns how many steps go into the next transaction. It keeps those of one node together if it can.
func countFitting(steps []step, stepLimit int) int {
	var total load
	nodeStart := 0
	for i := range steps {
		if i > 0 && steps[i].path != steps[i-1].path {
			nodeStart = i
		}
		total = total.with(steps[i : i+1])
		if !total.fits(stepLimit) {
			return cmp.Or(nodeStart, i, 1)
		}
	}
	return len(steps)
}

// load is the size of a transaction.
type load struct{ steps, bytes, changes int }

func (l load) with(steps []step) load {
	for _, s := range steps {
		l.steps++
		l.bytes += len(s.request.Value)
		l.changes += len(s.differences)
	}
	return l
}

func (l load) fits(stepLimit int) bool {
	return l.steps <= stepLimit && l.bytes <= maxStepBytes && l.changes <= maxChanges
}
