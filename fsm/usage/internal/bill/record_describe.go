package bill

import (
	"math/big"
	"strconv"
	"strings"

	"acquired/fsm/acl"
	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// SentByCaller reports whether the source of the record is the caller, and not an earlier principal
// with its path.
func (r *Record) SentByCaller(v *command.Reading) bool {
	return r.Source == string(v.Caller.Principal) && tree.NearestAsOf(v, v.Caller.Principal, r.Key.ID.Index).Path == v.Caller.Principal
}

// Describe returns the record as the API shows it.
func (r *Record) Describe(v kv.Reader, s *Series, told *acl.Names) *pb.CountedUsage {
	version := plan.VersionByID(v, plan.PlanID{Resource: s.Resource, Name: strings.TrimSuffix(s.Plan, plan.UnchargedSuffix), Version: r.Version})
	shown := &pb.CountedUsage{
		Source: told.In(r.Source), Id: r.ID, Project: string(s.ProjectPath),
		Resource: told.Of(s.ResourcePath), Plan: s.Plan, Version: version.VersionNumber(),
		Instance: s.Instance, Space: s.Space, Consumer: s.Consumer, Region: r.Region, StartUnixNanos: r.Start, EndUnixNanos: r.Key.End,
		CountedUnixNanos: r.Counted, Index: r.Key.ID.Index, Paid: r.Paid,
		VoidedUnixNanos: r.Void.When, VoidedBy: told.Of(r.Void.By), VoidReason: r.Void.Reason,
	}
	for i := range version.Metrics {
		m := &version.Metrics[i]
		shown.Quantities = append(shown.Quantities, &pb.UsageMeasure{
			Name:     m.Name,
			Quantity: schema.FormatDecimal(m.Units(r.Quantities[i], version.Digits)),
		})
	}
	return shown
}

// Submitted returns the time in the id of a Slurm run (JOBID-SUBMITTIME), or 0 if it has none.
func (r *Record) Submitted() int64 {
	_, text, _ := strings.Cut(r.ID, "-")
	seconds, err := strconv.ParseUint(text, 10, 33)
	if err != nil {
		return 0
	}
	return int64(seconds) * calendar.Second
}

// measured returns a measure of the record times a divisor, if a metric of its plan is just that measure.
func (r *Record) measured(version *plan.Version, measure string) (quantity, divisor *big.Int) {
	for i := range version.Metrics {
		m := &version.Metrics[i]
		if m.Function == plan.Sum && len(m.Terms) == 1 && m.Terms[0].Factor > 0 && len(m.Terms[0].Measures) == 1 && m.Terms[0].Measures[0] == measure {
			return r.Quantities[i], new(big.Int).Mul(big.NewInt(m.Terms[0].Factor), schema.Pow10(int(version.Digits)))
		}
	}
	return nil, nil
}

// HasNone reports whether a measure of the record is known to be 0.
func (r *Record) HasNone(version *plan.Version, measure string) bool {
	quantity, _ := r.measured(version, measure)
	return quantity != nil && quantity.Sign() == 0
}

// Average returns a measure for each second of a Slurm run, rounded up, or 0 if it is unknown.
func (r *Record) Average(version *plan.Version, measure string) uint64 {
	quantity, divisor := r.measured(version, measure)
	seconds := (r.Key.End - r.Start) / calendar.Second
	if quantity == nil || quantity.Sign() < 0 || seconds == 0 {
		return 0
	}
	average := plan.Round(new(big.Rat).SetFrac(quantity, divisor.Mul(divisor, big.NewInt(seconds))), plan.Up)
	return schema.Min(average, big.NewInt(funds.MaxAllowed)).Uint64()
}

// CannotBeVoided returns the fault for voiding usage that was paid without a bill.
func (r *Record) CannotBeVoided() error {
	advice := "give money back with acquired usage credit"
	if job, _, isRun := strings.Cut(r.ID, "/"); isRun && r.Source == "job" {
		advice = "give money back with acquired job refund " + job + ", or with acquired usage credit"
	}
	return fault.Conflict.New("record %s was paid without a bill, and cannot be voided: %s", fault.Quote(r.ID), advice).With("id", r.ID)
}
