package bill

import (
	"strings"

	"acquired/fsm/acl"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// SentByCaller reports whether the caller submitted the record. It returns false for a caller whose API key is limited
// to certain paths, even if the owner of that key submitted the record.
func (r *Record) SentByCaller(v *command.ReadView) bool {
	if identity.LimitsOf(v, &v.Caller).HasPaths() {
		return false
	}
	caller := v.Caller.Principal
	if r.Source != string(caller) {
		return false
	}
	// A path can be reused. If the caller was created after the record was counted, an earlier principal sent it.
	return tree.NearestAsOf(v, caller, r.Key.ID.Index).Path == caller
}

// Describe returns the record as the API shows it.
func (r *Record) Describe(v kv.Reader, s *Series, names *acl.Names) *pb.CountedUsage {
	return r.DescribeWith(priceplan.VersionByID(v, r.VersionID(s)), names.In(r.Source), s, names)
}

// VersionID returns the id of the plan's version with which the record was counted.
func (r *Record) VersionID(s *Series) priceplan.ID {
	return priceplan.ID{Resource: s.Resource, Name: strings.TrimSuffix(s.Plan, priceplan.UnchargedSuffix), Version: r.Version}
}

// DescribeWith is Describe for a caller that already has the plan's version, and the redacted source.
func (r *Record) DescribeWith(version *priceplan.Version, source string, s *Series, names *acl.Names) *pb.CountedUsage {
	shown := &pb.CountedUsage{
		Source: source, Id: r.ID, Project: string(s.ProjectPath),
		Resource: names.Of(s.ResourcePath), Plan: s.Plan, Version: version.VersionNumber(),
		Instance: s.Instance, Space: s.Space, Consumer: s.Consumer, Region: r.Region,
		StartUnixNanos: r.Start, EndUnixNanos: r.Key.End,
		CountedUnixNanos: r.Counted, Index: r.Key.ID.Index, Paid: r.Paid,
		VoidedUnixNanos: r.Void.When, VoidedBy: names.Of(r.Void.By), VoidReason: r.Void.Reason,
		AccessKey: r.AccessKey,
	}
	for i := range version.Metrics {
		m := version.Metrics[i].InMonth(r.Key.End)
		shown.Quantities = append(shown.Quantities, &pb.UsageMeasure{
			Name:     m.Name,
			Quantity: schema.FormatDecimal(m.Units(r.Quantities[i], version.Digits)),
		})
	}
	return shown
}

// CannotBeVoided returns the fault for voiding usage that was paid without a bill.
func (r *Record) CannotBeVoided() error {
	advice := "give money back with acquired usage credit"
	if job, _, isRun := strings.Cut(r.ID, "/"); isRun && r.Source == "job" {
		advice = "give money back with acquired job refund " + job + ", or with acquired usage credit"
	}
	return fault.Conflict.New("cannot void record %s, because it was paid directly and not through a bill: %s", fault.Quote(r.ID), advice).With("id", r.ID)
}
