package command

import (
	"strconv"

	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file reads from a response whether its command did only a part of what was asked.
// Approvals and transactions depend on it, so a change for a released command requires a new format.

// everyResponseFormat is the first format that finds refusals beyond those of transfers and usage records.
const everyResponseFormat = 6

// An Outcome says what a command that succeeded has not done.
type Outcome struct {
	// Refusal is the first part that was refused, or nil.
	Refusal error
	// Unfinished is set if the caller must call again for the rest.
	Unfinished bool
}

// OutcomeOf returns the outcome that a response reports. For an approval, it returns the outcome of the approved command.
func OutcomeOf(format uint32, response proto.Message) Outcome {
	if format < everyResponseFormat {
		return ofFormat5(response)
	}
	if approval, ok := response.(*pb.ApproveRequestResponse); ok {
		response, _ = approval.Answer.UnmarshalNew() // the approval has just encoded it
	}
	outcome := Outcome{Unfinished: isUnfinished(response)}
	if refusal := firstRefusal(response); refusal != nil {
		outcome.Refusal = refusal
	}
	return outcome
}

// ofFormat5 is Of for formats up to 5, which detect only refused transfers and usage records, without details.
func ofFormat5(response proto.Message) Outcome {
	switch response.(type) {
	case *pb.TransferResponse, *pb.SubmitUsageResponse:
		if refusal := firstRefusal(response); refusal != nil {
			refusal.Details = nil
			return Outcome{Refusal: refusal}
		}
	}
	return Outcome{Unfinished: isUnfinished(response)}
}

func firstRefusal(response proto.Message) *fault.Fault {
	switch res := response.(type) {
	case *pb.TransferResponse:
		if len(res.Failed) > 0 {
			first := res.Failed[0]
			return fault.Kind(first.Kind).New("%s", first.Message).With("position", strconv.Itoa(int(first.Position)))
		}
	case interface{ GetResults() []*pb.UsageResult }:
		return firstRefusedRecord(res.GetResults())
	case *pb.RetryUsageResponse:
		return firstRefusedRecord(res.Results)
	case *pb.PinUnixNamesResponse:
		for i, reason := range res.Refusals {
			if reason != "" {
				return refusedElement("principal", i, reason)
			}
		}
	case *pb.MoveSourceLinksResponse:
		if len(res.Problems) > 0 {
			return fault.Conflict.New("%s: %s", res.Problems[0].Subject, res.Problems[0].Message)
		}
	case *pb.DrainStoreResponse:
		if len(res.Obstacles) > 0 {
			return fault.Conflict.New("%s: %s", res.Obstacles[0].Drive, res.Obstacles[0].Reason)
		}
	}
	return nil
}

type recordResult interface {
	GetState() string
	GetReason() string
}

func firstRefusedRecord[R recordResult](results []R) *fault.Fault {
	for i, result := range results {
		if result.GetState() == "refused" {
			return refusedElement("usage record", i, result.GetReason())
		}
	}
	return nil
}

func refusedElement(what string, position int, reason string) *fault.Fault {
	return fault.Conflict.New("%s %d is refused: %s", what, position, reason).With("position", strconv.Itoa(position))
}

func isUnfinished(response proto.Message) bool {
	switch res := response.(type) {
	case interface{ GetCursor() string }:
		return res.GetCursor() != ""
	case interface{ GetNext() string }:
		return res.GetNext() != ""
	case interface{ GetNextStep() string }:
		return res.GetNextStep() != ""
	case interface{ GetMore() bool }:
		return res.GetMore()
	}
	return false
}
