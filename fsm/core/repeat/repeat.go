// Package repeat detects retries. Some requests carry permanent ids, such as the id of a transfer, that make them
// idempotent. The package reads from a request and its response which of those ids had been used before.
// Transactions depend on the result, so a change for a released command requires a new format.
package repeat

import (
	"slices"
	"strconv"

	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Format is the first format in which a repeated id keeps the other steps of a transaction from taking effect.
const Format = 7

// SharedNameFormat is the first format in which a job's name is no sign that a refused transaction was done before.
const SharedNameFormat = 10

// jobKind is the kind of a job that was found by its name.
const jobKind = "job"

// An ID names something that a command does only once.
type ID struct {
	kind, name string
	// scope tells apart ids of one kind that have the same name.
	scope [2]string
}

// String describes the id for a message. It never contains a path of the tree.
func (id ID) String() string { return id.kind + " " + fault.Quote(id.name) }

// IsJobName reports whether the id stands for the name of a job, which several orders often share.
func (id ID) IsJobName() bool { return id.kind == jobKind }

// A Use is an id in a request that succeeded.
type Use struct {
	ID ID
	// Existed is set if the command found the id.
	Existed bool
	// mayRecur is set if the id does not guarantee that the work is done only once. For example, a job need not
	// have a name and loses its name when it is deleted, and a failed usage record is tried again.
	mayRecur bool
}

// IsNew reports whether the work is certain to be done for the first time.
func (u Use) IsNew() bool { return !u.Existed && !u.mayRecur }

// HasIDs reports whether Uses can return anything for a request.
func HasIDs(request proto.Message) bool {
	switch request.(type) {
	case *pb.TransferRequest, *pb.OpRequest, *pb.SubmitUsageRequest, *pb.ImportUsageRequest, *pb.FinishRequest,
		*pb.SubmitJobsRequest, *pb.CompleteJobRequest, *pb.PlaceClaimsRequest:
		return true
	}
	return false
}

// MayHaveNewIDs reports whether a request can have an id for which IsNew is true.
func MayHaveNewIDs(request proto.Message) bool {
	_, submitsJobs := request.(*pb.SubmitJobsRequest)
	return HasIDs(request) && !submitsJobs
}

// IsFeed reports whether a request is a list of usage records. Feeds routinely send their last records again
// beside new ones.
func IsFeed(request proto.Message) bool {
	switch request.(type) {
	case *pb.SubmitUsageRequest, *pb.ImportUsageRequest:
		return true
	}
	return false
}

// Uses returns the ids of a request in order, given its response. No part of it may have been refused.
func Uses(request, response proto.Message) []Use {
	switch req := request.(type) {
	case *pb.TransferRequest:
		return ofTransfers(req, response.(*pb.TransferResponse))
	case *pb.OpRequest:
		return ofLedgerSteps(req.Steps, slices.ContainsFunc(response.(*pb.OpResponse).Results, (*pb.StepResult).GetExisting))
	case *pb.SubmitUsageRequest:
		return ofUsage(req.Records, response.(*pb.SubmitUsageResponse))
	case *pb.ImportUsageRequest:
		return ofUsage(req.Records, response.(*pb.SubmitUsageResponse))
	case *pb.FinishRequest:
		return ofSale(response.(*pb.FinishResponse))
	case *pb.SubmitJobsRequest:
		return ofJobs(response.(*pb.SubmitJobsResponse))
	case *pb.CompleteJobRequest:
		id := ID{kind: "run of job", name: req.Id, scope: [2]string{strconv.FormatUint(req.Token, 10)}}
		return []Use{{ID: id, Existed: response.(*pb.CompleteJobResponse).Existing}}
	case *pb.PlaceClaimsRequest:
		return ofClaims(req, response.(*pb.PlaceClaimsResponse))
	}
	return nil
}

// ledgerID returns the id of a transfer, or of any other step of the ledger. They share one namespace.
func ledgerID(name string) ID { return ID{kind: "ledger id", name: name} }

func ofTransfers(req *pb.TransferRequest, res *pb.TransferResponse) []Use {
	uses := make([]Use, len(req.Transfers))
	for i, transfer := range req.Transfers {
		uses[i].ID = ledgerID(transfer.Id)
	}
	for _, existing := range res.Existing {
		uses[existing.Position].Existed = true
	}
	return uses
}

// ofLedgerSteps has one result for all steps, because the ledger refuses a mix of old and new ones.
func ofLedgerSteps(steps []*pb.Step, existed bool) (uses []Use) {
	for _, step := range steps {
		if step.GetGuard() != nil {
			continue
		}
		message := step.ProtoReflect()
		field := message.WhichOneof(message.Descriptor().Oneofs().ByName("step"))
		body := message.Get(field).Message().Interface().(interface{ GetId() string })
		uses = append(uses, Use{ID: ledgerID(body.GetId()), Existed: existed})
	}
	return uses
}

func ofUsage(records []*pb.UsageRecord, res *pb.SubmitUsageResponse) (uses []Use) {
	for i, record := range records {
		id := ID{kind: "usage record", name: record.Id, scope: [2]string{record.Resource, record.Source}}
		result := res.Results[i]
		uses = append(uses, Use{ID: id, Existed: result.State == "duplicate" || result.Retried, mayRecur: result.Retried})
	}
	return uses
}

// ofSale returns the id of a finished sale. It returns nothing for an expired sale, because no call has ended it.
func ofSale(res *pb.FinishResponse) []Use {
	if res.Sale.State == "expired" {
		return nil
	}
	return []Use{{ID: ID{kind: "sale", name: res.Sale.Id}, Existed: res.Repeated}}
}

func ofJobs(res *pb.SubmitJobsResponse) (uses []Use) {
	for _, job := range res.Jobs {
		uses = append(uses, Use{ID: ID{kind: jobKind, name: job.Id}, Existed: job.Existing, mayRecur: !job.Existing})
	}
	return uses
}

func ofClaims(req *pb.PlaceClaimsRequest, res *pb.PlaceClaimsResponse) (uses []Use) {
	mayBeRemainder := res.Existing > 0 && req.AtLeast > 0
	for i, claim := range res.Claims {
		// A newly placed claim may still belong to a retry: it may have been paid for before, or an earlier attempt
		// may have placed only some of the claims.
		existed := i < int(res.Existing)
		uses = append(uses, Use{ID: ID{kind: "claim", name: claim.Id}, Existed: existed, mayRecur: !existed && (res.PaidBefore || mayBeRemainder)})
	}
	return append(uses, ofLedgerSteps(req.Pay, res.PaidBefore)...)
}

// AllDone reports whether there are ids, and each has kept its work from being done again.
func AllDone(uses []Use) bool {
	return len(uses) > 0 && !slices.ContainsFunc(uses, func(use Use) bool { return !use.Existed || use.mayRecur })
}
