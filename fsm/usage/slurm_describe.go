package usage

import (
	"math/big"
	"strconv"
	"strings"

	"acquired/fsm/calendar"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
	pb "acquired/proto/acquired/v1"
)

// describeEnded returns the job of a counted or voided record.
func (l *jobListing) describeEnded(r *record, s *series) *pb.SlurmJob {
	shown := &pb.SlurmJob{
		Id: slurmJobOf(r.id), Run: r.id, Resource: l.told.Of(s.ResourcePath), Cluster: strings.TrimPrefix(r.source, slurmSourcePrefix),
		Project: string(s.ProjectPath), User: s.consumer, Partition: s.instance, State: jobFinished,
		SubmitUnixNanos: r.submitted(), StartUnixNanos: r.start, EndUnixNanos: r.key.end,
	}
	if known, _ := allAliases.Get(l.v, funds.AllowanceKey{Project: s.project, Resource: s.resource}); len(known.names) > 0 {
		shown.Account = known.names[0]
	}
	versions := l.versionsOf(s)
	version := &versions[r.version-1]
	shown.Cores, shown.MemoryMib, shown.Gpus = r.average(version, "core"), r.average(version, "memory"), r.average(version, "gpu")
	cost := new(big.Int)
	if snapshot := l.fundsOf(r, s); snapshot.IsCharged() {
		cost = l.costOf(r, versions, snapshot.Tariff)
		shown.Cost, shown.Asset = schema.FormatSigned(cost, snapshot.Scale), snapshot.Asset
	}
	switch {
	case r.void.when != 0:
		shown.State, shown.Note = jobRefunded, "refunded: "+r.void.reason
	case plan.IsUncharged(s.plan):
		shown.Note = "not charged: imported as history"
	case shown.Asset == "":
		shown.Note = "not charged: the project had no funds for this resource"
	case shown.Cores > 0 && r.hasNone(version, "billing"):
		shown.Note = "free: Slurm gave it no billing, its QOS is free, or its node failed"
	case r.slurm.moved:
		shown.Note = "moved to this project by an administrator"
	}
	return shown
}

// submitted returns the time in the id of a run, or 0 if it has none.
func (r *record) submitted() int64 {
	_, text, _ := strings.Cut(r.id, "-")
	seconds, err := strconv.ParseUint(text, 10, 33)
	if err != nil {
		return 0
	}
	return int64(seconds) * calendar.Second
}

// measured returns a measure of the record times a divisor, if a metric of its plan is just that measure.
func (r *record) measured(version *plan.Version, measure string) (quantity, divisor *big.Int) {
	for i := range version.Metrics {
		m := &version.Metrics[i]
		if m.Function == plan.Sum && len(m.Terms) == 1 && m.Terms[0].Factor > 0 && len(m.Terms[0].Measures) == 1 && m.Terms[0].Measures[0] == measure {
			return r.quantities[i], new(big.Int).Mul(big.NewInt(m.Terms[0].Factor), schema.Pow10(int(version.Digits)))
		}
	}
	return nil, nil
}

func (r *record) hasNone(version *plan.Version, measure string) bool {
	quantity, _ := r.measured(version, measure)
	return quantity != nil && quantity.Sign() == 0
}

// average returns a measure for each second of the run, rounded up, or 0 if it is unknown.
func (r *record) average(version *plan.Version, measure string) uint64 {
	quantity, divisor := r.measured(version, measure)
	seconds := (r.key.end - r.start) / calendar.Second
	if quantity == nil || quantity.Sign() < 0 || seconds == 0 {
		return 0
	}
	average := plan.Round(new(big.Rat).SetFrac(quantity, divisor.Mul(divisor, big.NewInt(seconds))), plan.Up)
	return schema.Min(average, big.NewInt(funds.MaxAllowed)).Uint64()
}

func (l *jobListing) versionsOf(s *series) plan.Versions {
	key := schema.ProjectPlanKey{Resource: s.resource, Plan: s.plan}
	if l.plans[key] == nil {
		l.plans[key] = plan.VersionsOf(l.v, s.resource, strings.TrimSuffix(s.plan, plan.UnchargedSuffix))
	}
	return l.plans[key]
}

// fundsOf returns the funds that a record is charged to.
func (l *jobListing) fundsOf(r *record, s *series) *funds.Snapshot {
	if plan.IsUncharged(s.plan) {
		return &funds.Snapshot{}
	}
	key := schema.BillKey{Month: r.billMonth(), ProjectPlanKey: s.planOf()}
	if l.sheets[key] == nil {
		b := billAt(l.v, key, s.Paths)
		l.sheets[key] = &b.load(l.v, l.versionsOf(s), l.v.Time).sheet
	}
	if parts := l.sheets[key].parts; int(r.part) < len(parts) {
		return &parts[r.part].funds
	}
	return &funds.Snapshot{}
}

// costOf returns the price of a record's sums in minor units. Its bill rounds once for all records.
func (l *jobListing) costOf(r *record, versions plan.Versions, in plan.Tariff) *big.Int {
	month, _ := calendar.Month(r.key.end)
	cost := new(big.Int)
	for i, m := range versions[r.version-1].Metrics {
		if m.Function == plan.Sum {
			version, priced := pricedMetric(l.v, versions, r.project, m.Name, m.Revision, month)
			cost.Add(cost, (&share{plan: version, metric: priced}).costOf(r.quantities[i], in))
		}
	}
	return cost
}
