package meter

import (
	"cmp"
	"strconv"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// The commands about records that failed.
var (
	// Retry tries again to count failed records.
	Retry = command.Since(2, command.Routine(command.Define(&schema.Commands, "usage.retry", mayRetry, retry)))
	// Discard deletes failed records.
	Discard = command.Since(2, command.Audited(command.Essential(
		command.Define(&schema.Commands, "usage.discard", mayDiscard, discard)), noteDiscard))
)

// maxRetriedBills ends a page of retries once this many closed bills have changed, because correcting a closed bill
// reads all of its daily items.
const maxRetriedBills = 100

func mayRetry(_ kv.Reader, req *pb.RetryUsageRequest) ([]command.Need, error) {
	if _, err := schema.DecodeCursor(req.After, (*command.ID).Fields); err != nil {
		return nil, err
	}
	if len(req.Ids) > 0 && req.After != "" {
		return nil, fault.Invalid.New(`"after" cannot be combined with ids: it only applies when retrying all records of a resource`)
	}
	return mayNameFailed(req.Resource, req.Source, req.Ids)
}

func mayNameFailed(resource, source string, ids []string) ([]command.Need, error) {
	if len(ids) > schema.MaxRecords {
		return nil, fault.Invalid.New("too many ids in one call: %d given, and the limit is %d", len(ids), schema.MaxRecords)
	}
	if len(ids) == 0 && source != "" {
		return nil, fault.Invalid.New("record ids are required when a source is given")
	}
	seen := make(map[string]bool, len(ids))
	for _, id := range ids {
		if err := schema.CheckLabel("id", id, 1); err != nil {
			return nil, err
		}
		if seen[id] {
			return nil, fault.Invalid.New("id %s is listed twice", fault.Quote(id))
		}
		seen[id] = true
	}
	return schema.NeedAdmin(resource)
}

func retry(tx *command.Tx, req *pb.RetryUsageRequest) (*pb.RetryUsageResponse, error) {
	resource, _ := schema.ParseResource(req.Resource)
	node := tree.Find(tx, resource)
	if node == nil {
		return nil, command.NotFound(resource)
	}
	res := &pb.RetryUsageResponse{Index: tx.Index}
	batch := NewBatch(tx)
	source := cmp.Or(req.Source, string(tx.Caller.Principal))
	var failures []FailedRecord
	for _, id := range req.Ids {
		key := SeenKeyOf(node.NodeID, source, id)
		if failure, ok := failuresSeen.Find(tx, key); ok {
			failures = append(failures, failure)
			continue
		}
		if _, ok := bill.RecordsSeen.Find(tx, key); !ok {
			return nil, failedRecordNotFound(tx, req.Source, id)
		}
		res.Results = append(res.Results, &pb.RetriedUsage{Source: source, Id: id, State: outcomeDuplicate})
	}
	if len(req.Ids) == 0 {
		after, _ := schema.DecodeCursor(req.After, (*command.ID).Fields)
		for failure := range FailuresByResource.Scan(tx, schema.NodeID(node.NodeID), after, false) {
			if len(failures) == schema.MaxRecords {
				res.Next = schema.EncodeCursor(after.Fields)
				break
			}
			after = failure.ID
			failures = append(failures, failure)
		}
	}
	for i := range failures {
		isPageFull := tx.Format >= bill.OwnMonthFormat && len(batch.snapshots) >= maxRetriedBills
		if isPageFull && len(req.Ids) == 0 {
			res.Next = schema.EncodeCursor(failures[i-1].ID.Fields)
			break
		}
		options := CountOptions{IntoOpen: req.IntoOpen, origin: bill.ImportOrigin{ID: failures[i].ImportID}}
		result, err := batch.Submit(&failures[i].Submitted, options)
		if err != nil {
			return nil, err
		}
		if result.State == outcomeCounted {
			countRetried(tx, failures[i].ImportID)
		}
		res.Results = append(res.Results, &pb.RetriedUsage{
			Source: failures[i].Submitted.Source, Id: failures[i].Submitted.ID, State: result.State, Reason: result.Reason,
		})
	}
	return res, batch.Finish()
}

func failedRecordNotFound(tx *command.Tx, source, id string) error {
	if tx.Format >= 3 && source == "" {
		return fault.NotFound.New("failed record %s not found among those that you sent: for another sender's record, specify its source", fault.Quote(id)).With("id", id)
	}
	return fault.NotFound.New("failed record %s not found", fault.Quote(id)).With("id", id)
}

func mayDiscard(_ kv.Reader, req *pb.DiscardUsageRequest) ([]command.Need, error) {
	if err := schema.CheckLabel("reason", req.Reason, 1); err != nil {
		return nil, err
	}
	if len(req.Ids) == 0 {
		return nil, fault.Invalid.New("at least one record id is required")
	}
	return mayNameFailed(req.Resource, req.Source, req.Ids)
}

func discard(tx *command.Tx, req *pb.DiscardUsageRequest) (*pb.DiscardUsageResponse, error) {
	resource, _ := schema.ParseResource(req.Resource)
	n := tree.Find(tx, resource)
	if n == nil {
		return nil, command.NotFound(resource)
	}
	for _, id := range req.Ids {
		f, ok := failuresSeen.Find(tx, SeenKeyOf(n.NodeID, cmp.Or(req.Source, string(tx.Caller.Principal)), id))
		if !ok {
			return nil, failedRecordNotFound(tx, req.Source, id)
		}
		Failures.Delete(tx.Tx, f.ID)
		failedLimit.Release(tx, f.ID)
	}
	res := &pb.DiscardUsageResponse{Index: tx.Index, Discarded: uint64(len(req.Ids))}
	return res, countFailed(tx, n.NodeID, -int64(len(req.Ids)))
}

func noteDiscard(req *pb.DiscardUsageRequest) *command.Note {
	n := &command.Note{What: "discard " + strconv.Itoa(len(req.Ids)) + " records of " + req.Resource + ": " + req.Reason}
	if p, err := path.Parse(req.Resource); err == nil {
		n.Accounts = []path.Path{p}
	}
	return n
}
