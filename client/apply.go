package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"

	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// maxIdleRounds is how many plans in a row may fail to have fewer differences than all before them.
const maxIdleRounds = 3

// Applied describes what [Client.Apply] has done.
type Applied struct {
	// Changes are the differences that were removed, in that order.
	Changes []*pb.ConfigDifference
	// Warnings are those of the first plan.
	Warnings []string
}

// Apply makes the cluster match a settings file. It calls Config.Plan, commits the plan's transactions, and repeats
// that until nothing differs. If somebody else changes a value in between, or a transaction is too expensive,
// it plans again.
//
// After an error, the result has the changes that are known to be made, and calling Apply again continues from there.
// A refusal has the file's line in the detail "line". Apply chooses its own request ids and preconditions.
func (c *Client) Apply(ctx context.Context, req *pb.PlanConfigRequest) (Applied, error) {
	ctx = WithRead(ctx, Latest)
	ctx = context.WithValue(ctx, requestIDKey{}, nil) // each transaction needs an id of its own
	req = proto.CloneOf(req)
	var applied Applied
	fewest, idleRounds := uint32(math.MaxUint32), 0
	for isFirst := true; ; isFirst = false {
		plan, err := c.Config.Plan(ctx, req)
		if err != nil {
			return applied, err
		}
		if isFirst {
			applied.Warnings = plan.Warnings
		}
		if plan.DifferenceCount == 0 {
			return applied, nil
		}
		idleRounds++
		if plan.DifferenceCount < fewest {
			fewest, idleRounds = plan.DifferenceCount, 0
		}
		if idleRounds == maxIdleRounds {
			return applied, errNoProgress(plan.Differences[0])
		}
		for _, transaction := range plan.Transactions {
			err := c.transactPlanned(ctx, req, plan, transaction, false)
			if canBeDivided(transaction, err) {
				req.MaxSteps, idleRounds = uint32(len(transaction.Steps)/2), 0
				break
			}
			if fault.IsOutdated(err) {
				break
			}
			if err != nil {
				return applied, err
			}
			applied.Changes = append(applied.Changes, transaction.Differences...)
		}
	}
}

// canBeDivided reports whether a transaction has several steps, and was refused for the work that they take.
func canBeDivided(transaction *pb.ConfigTransaction, err error) bool {
	refusal, ok := errors.AsType[*fault.Fault](err)
	return ok && refusal.Kind == fault.Exhausted && refusal.Details["limit"] == "work" && len(transaction.Steps) > 1
}

// TryPlan makes a dry run of the first transaction of the plan for a request, and returns its refusal, if any.
func (c *Client) TryPlan(ctx context.Context, req *pb.PlanConfigRequest, plan *pb.PlanConfigResponse) error {
	if len(plan.Transactions) == 0 {
		return nil
	}
	return c.transactPlanned(ctx, req, plan, plan.Transactions[0], true)
}

// transactPlanned sends one transaction of a plan. If a step is refused, the fault names its line of the file.
func (c *Client) transactPlanned(ctx context.Context, req *pb.PlanConfigRequest, plan *pb.PlanConfigResponse, transaction *pb.ConfigTransaction, isDryRun bool) error {
	guarded := IfUnchanged(ctx, plan.Index, ChangedValues)
	_, err := pb.NewBatchClient(c).Transact(guarded, &pb.TransactRequest{Steps: transaction.Steps, DryRun: isDryRun})
	refusal, ok := errors.AsType[*fault.Fault](err)
	if !ok {
		return err
	}
	step, notNumber := strconv.ParseUint(refusal.Details["step"], 10, 32)
	if notNumber != nil || step >= uint64(len(transaction.Lines)) {
		return err
	}
	line := fmt.Sprint(transaction.Lines[step])
	return fault.In(cmp.Or(req.Name, "file")+":"+line, refusal.With("line", line))
}

func errNoProgress(first *pb.ConfigDifference) error {
	refusal := fault.Conflict.New("%s %s still differs after %d attempts: somebody else may keep changing it", first.Path, first.Key, maxIdleRounds)
	return refusal.With("reason", "no-progress").With("path", first.Path).With("line", fmt.Sprint(first.Line))
}
