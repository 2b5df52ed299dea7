package usage

import (
	"errors"
	"slices"

	"acquired/fsm/command"
	"acquired/fsm/internal/userlimit"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Submit counts records, each once for ever.
var Submit = command.Since(2, command.Routine(command.Define(&Commands, "usage.submit", maySubmit, submit)))

// What became of a record.
const (
	counted   = "counted"
	duplicate = "duplicate"
	isFailed  = "failed"
	refused   = "refused"
)

// maySubmit: who provides a resource reports its usage. The project has no say in it.
func maySubmit(_ kv.Reader, req *pb.SubmitUsageRequest) ([]command.Need, error) {
	if len(req.Records) < 1 || len(req.Records) > schema.MaxRecords {
		return nil, fault.Invalid.New("%d records: a call has 1 to %d", len(req.Records), schema.MaxRecords)
	}
	needs, _ := command.Public(nil, req)
	met := make(map[path.Path]bool)
	for _, r := range req.Records {
		p, err := schema.ParseResource(r.GetResource())
		if err != nil || met[p] {
			continue // the record is refused
		}
		met[p] = true
		needs = append(needs, command.Need{Operation: command.Meter, Path: p})
	}
	if len(met) > schema.MaxResources {
		return nil, fault.Invalid.New("records of %d resources: a call has those of at most %d", len(met), schema.MaxResources)
	}
	more, err := checkImportLabel(req.Label, req.Records)
	return append(needs, more...), err
}

func submit(tx *command.Tx, req *pb.SubmitUsageRequest) (*pb.SubmitUsageResponse, error) {
	c := newCounting(tx)
	res, err := c.takeLabelled(req.Label, req.Records, how{})
	if err != nil {
		return nil, err
	}
	c.bookCorrections()
	if req.OnlyIfFunded {
		return res, c.mustBePaid()
	}
	return res, nil
}

// takeAll returns a result for each record. An invalid record is refused without failing the others.
func (c *counting) takeAll(records []*pb.UsageRecord, h how) (*pb.SubmitUsageResponse, error) {
	res := &pb.SubmitUsageResponse{Index: c.tx.Index}
	for _, r := range records {
		s, err := parseRecord(r, c.tx.Caller.Principal)
		if f, ok := errors.AsType[*fault.Fault](err); ok {
			res.Results = append(res.Results, &pb.UsageResult{State: refused, Reason: f.Message})
			continue
		}
		result, err := c.take(&s, h)
		if err != nil {
			return nil, err
		}
		res.Results = append(res.Results, result)
	}
	return res, nil
}

// take counts a record, unless it was counted before. One that failed is tried again, and is kept
// as it is now if it fails again.
func (c *counting) take(s *sent, how how) (*pb.UsageResult, error) {
	n := tree.Find(c.tx, s.resource)
	if n == nil { // the caller is an operator
		return nil, command.NotFound(s.resource)
	}
	key := seen(n.Born, s.source, s.id)
	if was, ok := bill.RecordsSeen.Find(c.tx, key); ok {
		result := &pb.UsageResult{State: duplicate, Differs: was.ContentHash != s.said(), FirstIndex: was.Key.ID.Index}
		if c.tx.Format >= 3 && !how.uncharged && !result.Differs && plan.IsUncharged(bill.AllSeries.Ref(c.tx, was.Series).Plan) {
			if how.imported {
				return c.chargeHistory(s, was, how.origin.ID)
			}
			result.Reason = "it was loaded as history and is not charged: send it with --history --charge to bill it"
		}
		return result, nil
	}
	var result *pb.UsageResult
	var reason string
	if c.tx.Format >= 3 {
		result = c.findCopy(s, key)
	}
	if result == nil {
		result = c.findRefunded(s, key, how)
	}
	if result == nil {
		c.warning = ""
		reason = c.count(s, key, how)
		result = &pb.UsageResult{State: counted, Reason: c.warning}
	}
	if reason != "" && how.imported { // a retry would not know whether to charge it
		return &pb.UsageResult{State: refused, Reason: reason}, nil
	}
	failing, looked := c.failed[n.Born]
	if !looked {
		count, _ := failedCounts.Get(c.tx, schema.NodeID(n.Born))
		failing = count.n > 0
	}
	c.failed[n.Born] = failing || reason != ""
	if !failing && reason == "" {
		return result, nil
	}
	before, again := failuresSeen.Find(c.tx, key)
	switch {
	case reason == "" && again:
		failures.Delete(c.tx.Tx, before.id)
		failedLimit.Release(c.tx, before.id)
		return result, countFailed(c.tx, n.Born, -1)
	case reason == "":
		return result, nil
	case again: // it now has the contents of this call, so it belongs to its import or to none
		failures.Put(c.tx.Tx, failed{before.id, key, before.when, reason, *s, how.origin.ID})
		return &pb.UsageResult{State: isFailed, Reason: reason}, nil
	}
	id := c.tx.NewID()
	if err := failedLimit.Charge(c.tx, userlimit.User(tree.RefTo(c.tx, c.tx.Caller.Principal)), id); err != nil {
		return nil, err
	}
	failures.Insert(c.tx.Tx, failed{id, key, c.tx.Time, reason, *s, how.origin.ID})
	return &pb.UsageResult{State: isFailed, Reason: reason}, countFailed(c.tx, n.Born, 1)
}

// mustBePaid settles the bills that changed, and refuses when the new usage is not paid in full. An older
// debt of other funds does not matter.
func (c *counting) mustBePaid() error {
	if c.tx.Format < 4 {
		return c.mustBePaidFormat3()
	}
	for _, key := range c.bills {
		b, _ := bill.Table.Get(c.tx, key)
		st := b.Evaluate(c.tx, c.versions(key.Resource, key.Plan), c.tx.Time)
		var refusals []error
		changed := c.changedParts(st)
		for _, i := range changed {
			if !st.Parts[i].Funds.IsCharged() {
				return fault.Insufficient.New("nobody pays for what %s uses of %s", b.ProjectPath, b.ResourcePath).
					With("project", string(b.ProjectPath)).With("resource", string(b.ResourcePath))
			}
			funds := st.Timeline().At(min(st.Parts[i].Used.Last, c.tx.Time))
			payee, _ := st.Versions.PaidTo(funds.Asset)
			funds.Payee = payee.Path
			refusals = append(refusals, funds.Refusal(c.tx, b.ProjectPath, b.ResourcePath, schema.ClampToAmount(st.Dues(i).Sum()), c.tx.Time))
		}
		st.Reconcile(c.tx)
		st.Finish(c.tx)
		if j := slices.IndexFunc(changed, st.IsDue); j >= 0 {
			return refusals[j]
		}
	}
	return nil
}

// changedParts returns the parts of a bill that the counted records added to.
func (c *counting) changedParts(st *bill.State) (changed []int) {
	for i := range st.Parts {
		accrues := c.sealed[st.Bill.Key] && len(st.Segments) > 0 && int(st.Segments[len(st.Segments)-1].Part) == i
		if accrues || c.joined[partKey{st.Bill.Key, uint32(i)}] {
			changed = append(changed, i)
		}
	}
	return changed
}

// failedCount is how many records of a resource failed and are kept; those of all are at 0.
type failedCount struct {
	resource uint64
	n        int64
}

func (c *failedCount) fields(f kv.Fields) kv.Fields { return f.Uint(&c.resource).Int(&c.n) }

var failedCounts = kv.NewTable(&Schema, "usage/failed_count", (*failedCount).fields,
	func(c failedCount) schema.NodeID { return schema.NodeID(c.resource) }, 0)

// countFailed counts more or fewer failed records, and refuses more than are kept.
func countFailed(tx *command.Tx, resource uint64, more int64) error {
	for _, one := range [...]struct {
		of   uint64
		most int64
		what string
	}{{resource, schema.MaxFailed, "the resource"}, {0, schema.MaxAllFailed, "all resources"}} {
		c, _ := failedCounts.Get(tx, schema.NodeID(one.of))
		c.n += more
		if more > 0 && c.n > one.most {
			return fault.Exhausted.New("%d records of %s failed, which is the most that is kept: retry or discard them", one.most, one.what)
		}
		failedCounts.Put(tx.Tx, failedCount{one.of, c.n})
	}
	return nil
}
