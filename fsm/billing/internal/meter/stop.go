package meter

import (
	"cmp"
	"math/big"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/posting"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A gauge bills a level over time, and keeps accruing until a record sets it to 0. This file lets an administrator stop
// an instance. A point is a stored level, and a series is one plan and set of labels of the instance.

// Stop sets the gauges of an instance to 0, with records that can be voided like any other.
var Stop = command.Since(3, command.Audited(command.Essential(
	command.Define(&schema.Commands, "usage.stop", mayStop, stop)), func(req *pb.StopUsageRequest) *command.Note {
	return schema.NoteAbout("stop instance "+req.Instance+" of "+req.Resource+": "+req.Reason, req.Resource)
}))

func mayStop(_ kv.Reader, req *pb.StopUsageRequest) ([]command.Need, error) {
	if req.Project != "" {
		if _, err := schema.ParseProject(req.Project); err != nil {
			return nil, err
		}
	}
	if req.AtUnixNanos < 0 {
		return nil, fault.Invalid.New("the stop time must not be before 1970")
	}
	if err := cmp.Or(schema.CheckLabel("instance", req.Instance, 1), schema.CheckLabel("reason", req.Reason, 1)); err != nil {
		return nil, err
	}
	return schema.NeedAdmin(req.Resource)
}

func stop(tx *command.Tx, req *pb.StopUsageRequest) (*pb.StopUsageResponse, error) {
	resource, err := schema.FindResource(tx, req.Resource)
	if err != nil {
		return nil, err
	}
	at := cmp.Or(req.AtUnixNanos, tx.Time)
	at -= at % schema.Millisecond
	switch {
	case at >= calendar.NextDay(tx.Time):
		return nil, fault.Invalid.New("the stop time %s must not be later than today (UTC)", calendar.Format(at))
	case tx.Time >= bill.RecordKeptUntil(tx, resource.NodeID, at):
		return nil, fault.Conflict.New("the records of %s are no longer kept: stop the instance at a later time", schema.MonthName(at))
	}
	cause, err := posting.NewCause(tx, req.Reason, req.RefundTo)
	if err != nil {
		return nil, err
	}
	batch := NewCorrection(tx, cause)
	running, err := batch.findRunning(resource, req, at)
	if err != nil {
		return nil, err
	}
	res := &pb.StopUsageResponse{Index: tx.Index, AtUnixNanos: at}
	for _, s := range running {
		version := batch.Versions(s.Resource, s.Plan).At(at)
		id := tx.NewID()
		r := bill.Record{
			Key: bill.RecordKey{End: at, ID: id}, Source: string(tx.Caller.Principal), ID: "stop#" + id.String(),
			Project: s.Project, Series: s.ID,
			Start: at, Counted: tx.Time, Version: version.ID.Version,
		}
		r.Seen = SeenKeyOf(s.Resource, r.Source, r.ID)
		if _, taken := bill.RecordsSeen.Find(tx, r.Seen); taken {
			return nil, fault.Conflict.New("you have already sent a record with the id %s: try again", r.ID)
		}
		for range version.Quantities(nil) {
			r.Quantities = append(r.Quantities, new(big.Int))
		}
		if at < batch.open {
			r.Month, r.Backdated = batch.open, true
		}
		batch.applyRecord(s, version, &r)
		res.Ids = append(res.Ids, r.ID)
	}
	res.Changes = batch.BookCorrections()
	if err := batch.SettleChanged(); err != nil {
		return nil, err
	}
	res.Postings = cause.Describe(tx)
	return res, nil
}

// RunningPoint returns the gauge's latest point if that level is not 0, and otherwise the point in force at k.From if
// that level is not 0. It reports false if both are 0.
func RunningPoint(r kv.Reader, k bill.PointKey) (bill.Point, bool) {
	for _, at := range [...]int64{schema.MaxTime, k.From} {
		if p, ok := bill.LevelAt(r, bill.PointKey{Series: k.Series, Metric: k.Metric, From: at}); ok && p.Level.Sign() != 0 {
			return p, true
		}
	}
	return bill.Point{}, false
}

// findRunning returns the series in which an instance runs at a time. There is one, unless the
// instance was started before format 3.
func (batch *Batch) findRunning(resource *tree.Node, req *pb.StopUsageRequest, at int64) (running []*bill.Series, err error) {
	for s := range bill.SeriesByResource.Scan(batch.tx, schema.NodeID(resource.NodeID), nil, false) {
		if s.Instance != req.Instance || req.Project != "" && req.Project != string(s.ProjectPath) {
			continue
		}
		runs := false
		for _, name := range batch.Versions(s.Resource, s.Plan).Gauges() {
			p, ok := RunningPoint(batch.tx, bill.PointKey{Series: s.ID, Metric: name, From: at})
			if ok && p.Key.From > at {
				return nil, fault.Conflict.New("instance %s of %s was reported as running at %s: choose that stop time or a later one, or void that record",
					fault.Quote(s.Instance), s.ProjectPath, calendar.Format(p.Key.From))
			}
			runs = runs || ok
		}
		if !runs {
			continue
		}
		if len(running) > 0 && running[0].ProjectPath != s.ProjectPath {
			return nil, fault.Conflict.New("instances named %s are running in both %s and %s: specify the project",
				fault.Quote(s.Instance), running[0].ProjectPath, s.ProjectPath)
		}
		running = append(running, &s)
	}
	if len(running) == 0 {
		return nil, fault.NotFound.New("no instance %s of %s is running at %s", fault.Quote(req.Instance), resource.Path, calendar.Format(at))
	}
	return running, nil
}
