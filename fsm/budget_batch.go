package fsm

import (
	"google.golang.org/protobuf/proto"

	"acquired/fsm/billing"
	"acquired/fsm/core/worklimit"
	pb "acquired/proto/acquired/v1"
)

const (
	// gaugeBatchFormat is the first format in which a full batch of records with eight gauges fits. Formats 1
	// to 3 had no budget, so their meters send such batches and cannot split them.
	gaugeBatchFormat = 5
	maxBatchMeasures = 8 * billing.MaxRecords
	workPerMeasure   = 300
)

// ordinaryBudget returns the budget of a caller who is neither an operator nor an admin of the root.
func ordinaryBudget(format uint32, req proto.Message) int64 {
	if format < gaugeBatchFormat {
		return worklimit.Command
	}
	switch req := req.(type) {
	case *pb.SubmitUsageRequest:
		return budgetOfRecords(req.Records)
	case *pb.ImportUsageRequest:
		return budgetOfRecords(req.Records)
	case *pb.TransactRequest:
		return budgetOfSteps(format, req)
	}
	return worklimit.Command
}

// budgetOfSteps returns the largest budget that one of the steps would have alone.
func budgetOfSteps(format uint32, req *pb.TransactRequest) int64 {
	limit := int64(worklimit.Command)
	for _, packed := range req.Steps {
		if _, step, err := decodeStep(packed); err == nil {
			limit = max(limit, ordinaryBudget(format, step))
		}
	}
	return limit
}

// budgetOfRecords returns a budget that grows with the number of measures in a batch of usage records. It need not
// check the caller, because the commands already require Meter or Admin on each record's resource.
func budgetOfRecords(records []*pb.UsageRecord) int64 {
	var measures int64
	for _, record := range records {
		measures += int64(len(record.GetMeasures()))
	}
	if measures > maxBatchMeasures { // a larger budget would only delay the refusal
		return worklimit.Command
	}
	return max(worklimit.Command, measures*workPerMeasure)
}
