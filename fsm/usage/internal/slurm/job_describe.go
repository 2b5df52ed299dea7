package slurm

import (
	"math/big"
	"strings"

	"acquired/fsm/calendar"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/meter"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
	pb "acquired/proto/acquired/v1"
)

// describeEnded returns the job of a counted or voided record.
func (l *jobListing) describeEnded(r *bill.Record, s *bill.Series) *pb.SlurmJob {
	shown := &pb.SlurmJob{
		Id: meter.SlurmJobOf(r.ID), Run: r.ID, Resource: l.told.Of(s.ResourcePath), Cluster: strings.TrimPrefix(r.Source, meter.SlurmSourcePrefix),
		Project: string(s.ProjectPath), User: s.Consumer, Partition: s.Instance, State: jobFinished,
		SubmitUnixNanos: r.Submitted(), StartUnixNanos: r.Start, EndUnixNanos: r.Key.End,
	}
	if known, _ := allAliases.Get(l.v, funds.AllowanceKey{Project: s.Project, Resource: s.Resource}); len(known.names) > 0 {
		shown.Account = known.names[0]
	}
	versions := l.versionsOf(s)
	version := &versions[r.Version-1]
	shown.Cores, shown.MemoryMib, shown.Gpus = r.Average(version, "core"), r.Average(version, "memory"), r.Average(version, "gpu")
	cost := new(big.Int)
	if snapshot := l.fundsOf(r, s); snapshot.IsCharged() {
		cost = l.costOf(r, versions, snapshot.Tariff)
		shown.Cost, shown.Asset = schema.FormatSigned(cost, snapshot.Scale), snapshot.Asset
	}
	switch {
	case r.Void.When != 0:
		shown.State, shown.Note = jobRefunded, "refunded: "+r.Void.Reason
	case plan.IsUncharged(s.Plan):
		shown.Note = "not charged: imported as history"
	case shown.Asset == "":
		shown.Note = "not charged: the project had no funds for this resource"
	case shown.Cores > 0 && r.HasNone(version, "billing"):
		shown.Note = "free: Slurm gave it no billing, its QOS is free, or its node failed"
	case r.Slurm.Moved:
		shown.Note = "moved to this project by an administrator"
	}
	return shown
}

func (l *jobListing) versionsOf(s *bill.Series) plan.Versions {
	key := schema.ProjectPlanKey{Resource: s.Resource, Plan: s.Plan}
	if l.plans[key] == nil {
		l.plans[key] = plan.VersionsOf(l.v, s.Resource, strings.TrimSuffix(s.Plan, plan.UnchargedSuffix))
	}
	return l.plans[key]
}

// fundsOf returns the funds that a record is charged to.
func (l *jobListing) fundsOf(r *bill.Record, s *bill.Series) *funds.Snapshot {
	if plan.IsUncharged(s.Plan) {
		return &funds.Snapshot{}
	}
	key := schema.BillKey{Month: r.BillMonth(), ProjectPlanKey: s.PlanKey()}
	if l.breakdowns[key] == nil {
		b := bill.StoredOrEmpty(l.v, key, s.Paths)
		l.breakdowns[key] = &b.Load(l.v, l.versionsOf(s), l.v.Time).Breakdown
	}
	if parts := l.breakdowns[key].Parts; int(r.Part) < len(parts) {
		return &parts[r.Part].Funds
	}
	return &funds.Snapshot{}
}

// costOf returns the price of a record's sums in minor units. Its bill rounds once for all records.
func (l *jobListing) costOf(r *bill.Record, versions plan.Versions, in plan.Tariff) *big.Int {
	month, _ := calendar.Month(r.Key.End)
	cost := new(big.Int)
	for i, m := range versions[r.Version-1].Metrics {
		if m.Function == plan.Sum {
			version, priced := bill.PricedMetric(l.v, versions, r.Project, m.Name, m.Revision, month)
			cost.Add(cost, (&bill.LineUsage{Plan: version, Metric: priced}).CostOf(r.Quantities[i], in))
		}
	}
	return cost
}
