package pricing

import (
	"cmp"
	"context"
	"errors"
	"math/big"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"acquired/fsm/billing"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file and the other set_*.go files compute the call Usage.SetPrice. They read a plan, change the prices that the
// request names, and return the PutPlan command that stores the result.

// The values of SetPriceRequest.Reporter.
const (
	ForQueue   = "queue"
	ForSlurm   = "slurm"
	ForService = "service"
)

var namedReporters = map[string]*reporter{ForQueue: queueJobs, ForSlurm: slurmJobs, ForService: ownService}

const (
	// maxChanges limits the prices of a request, and maxText each of its texts, in bytes.
	maxChanges = 32
	maxText    = 255
)

// DryRun calls Usage.SetPrice without making the change.
func DryRun(ctx context.Context, conn grpc.ClientConnInterface, req *pb.SetPriceRequest) (*pb.SetPriceResponse, error) {
	req = proto.CloneOf(req)
	req.DryRun = true
	return pb.NewUsageClient(conn).SetPrice(ctx, req)
}

// ForApproval returns the call that a request for approval stores in place of req. It always adds a version, so that
// its effect does not depend on whether the plan is used before it is approved.
func ForApproval(ctx context.Context, conn grpc.ClientConnInterface, req *pb.SetPriceRequest) (*pb.PutPlanRequest, error) {
	preview, err := DryRun(ctx, conn, req)
	if err != nil {
		return nil, err
	}
	preview.Put.ReplaceUnused = false
	return preview.Put, nil
}

// Change is a SetPrice call that has been computed, but not stored.
type Change struct {
	// Put stores the change. It is refused if the plan has changed since it was read.
	Put *pb.PutPlanRequest

	// base is the version that was changed, and last is the one that starts last. They are nil for a new plan.
	base, last *pb.UsagePlan
	// next follows base, if any version does.
	next *pb.UsagePlan
	// mayInsert reports that the cluster checks a version that starts before another.
	mayInsert bool
	preview   *pb.SetPriceResponse
	// now is in Unix nanoseconds.
	now int64
}

// calendarFormat is the first format in which a gauge can follow the calendar.
const calendarFormat = 11

// insertFormat is the first format in which PutPlan refuses a price that the next version undoes.
const insertFormat = 11

// Prepare computes a SetPrice call, and only reads from conn. now is in Unix nanoseconds, and format is the cluster's.
func Prepare(ctx context.Context, conn grpc.ClientConnInterface, req *pb.SetPriceRequest, now int64, format uint32) (*Change, error) {
	if err := checkRequest(req); err != nil {
		return nil, err
	}
	name, versions, err := readPlan(ctx, conn, req, now)
	if err != nil {
		return nil, err
	}
	confirmation, warning, err := confirmationOf(ctx, conn, req, name, now)
	if err != nil {
		return nil, err
	}
	applyRescaling(versions, confirmation)
	c := &Change{now: now, mayInsert: format >= insertFormat}
	draft := c.startFrom(req, name, versions)
	plan := &Plan{UsagePlan: draft, known: namedReporters[req.Reporter]}
	if plan.known == nil {
		cluster := Cluster{ACL: pb.NewAclClient(conn), Job: pb.NewJobClient(conn)}
		if plan, err = cluster.Open(ctx, draft); err != nil {
			return nil, err
		}
	}
	plan.lacksCalendar = format < calendarFormat
	if c.preview, err = plan.apply(req); err != nil {
		return nil, err
	}
	c.preview.Unchanged = c.base != nil && hasSameContent(c.base, draft)
	if err := c.schedule(req, draft); err != nil {
		return nil, err
	}
	c.Put.Slurm = confirmation
	c.preview.Unchanged = c.preview.Unchanged && len(confirmation.GetRescaled()) == 0
	if warning != "" {
		c.preview.Warnings = append(c.preview.Warnings, warning)
	}
	// Needs is the command's authorization rule. It also validates the plan, and reads no state.
	if _, err := billing.PutPlan.Needs(nil, c.Put); err != nil {
		return nil, fault.Reworded(err)
	}
	return c, nil
}

// checkRequest refuses a request that is invalid for any plan.
func checkRequest(req *pb.SetPriceRequest) error {
	switch {
	case len(req.Prices) < 1 || len(req.Prices) > maxChanges:
		return invalid("prices", "a request must have 1 to %d prices, but has %d", maxChanges, len(req.Prices))
	case req.Reporter != "" && namedReporters[req.Reporter] == nil:
		return invalid("reporter", "the reporter %s is not valid: it must be queue, slurm or service", fault.Quote(req.Reporter))
	case req.CoreWeight != 0 && req.Reporter != ForSlurm:
		return invalid("core_weight", "only a Slurm cluster has a core weight")
	case req.SlurmWeights != nil && (req.CoreWeight == 0 || req.FromUnixNanos != 0):
		return invalid("slurm_weights", "Slurm's weights can only be confirmed with a core weight, and without a start")
	case req.CoreWeight > maxCoreWeight:
		return invalid("core_weight", "the core weight must be at most 2^32, not %d", req.CoreWeight)
	}
	for _, c := range req.Prices {
		if err := checkTiers(req, c); err != nil {
			return err
		}
		for _, text := range []string{c.Price, c.Asset, c.Unit, c.Metric, c.Function, c.Class, c.RoundUp} {
			if len(text) > maxText {
				return invalid("price", "%s is too long: the limit is %d bytes", fault.Quote(text), maxText)
			}
		}
		if err := checkMetricName(req.Resource, c.Metric); err != nil {
			return err
		}
	}
	return nil
}

// checkMetricName refuses an invalid resource or name, before a unit is compared with that name. It may be empty.
func checkMetricName(resource, name string) error {
	if name == "" {
		return nil
	}
	plan := &pb.UsagePlan{Resource: resource, Name: DefaultPlan, WithoutPrice: "fail", Metrics: []*pb.UsageMetric{{Name: name, Function: "sum"}}}
	_, err := billing.PutPlan.Needs(nil, &pb.PutPlanRequest{Plan: plan})
	return fault.Reworded(err)
}

// Preview returns the response to a dry run.
func (c *Change) Preview() *pb.SetPriceResponse {
	res := proto.CloneOf(c.preview)
	res.Put = c.Put
	return res
}

// Result returns the response to the call, given that of Put.
func (c *Change) Result(stored *pb.PutPlanResponse) *pb.SetPriceResponse {
	res := proto.CloneOf(c.preview)
	res.Index, res.Version, res.FromUnixNanos = stored.Index, stored.Version, stored.FromUnixNanos
	res.Unchanged = res.Unchanged && stored.Version == c.last.GetVersion()
	if res.Unchanged {
		res.Version, res.FromUnixNanos = c.base.Version, c.base.FromUnixNanos
	}
	if warning := WarnOfReplaced(c.base, c.Put.Plan, stored, c.now); warning != "" && !c.preview.Unchanged {
		res.Warnings = append(res.Warnings, warning)
	}
	return res
}

// hasSameContent reports whether two versions of a plan differ only in their number, their start, and the way in
// which their amounts are written.
func hasSameContent(a, b *pb.UsagePlan) bool { return proto.Equal(contentOf(a), contentOf(b)) }

func contentOf(version *pb.UsagePlan) *pb.UsagePlan {
	content := editableCopy(version)
	content.Version, content.FromUnixNanos = 0, 0
	for _, m := range content.Metrics {
		for _, price := range m.Prices {
			price.Amount = canonicalAmount(price.Amount)
		}
		for _, price := range m.ClassPrices {
			price.Amount = canonicalAmount(price.Amount)
		}
		slices.SortFunc(m.ClassPrices, compareClassPrices)
		for _, tier := range m.Tiers {
			tier.Price = canonicalAmount(tier.Price)
		}
	}
	return content
}

// canonicalAmount returns the same text for equal decimal numbers, such as 0.5 and 0.50.
func canonicalAmount(amount string) string {
	if n, ok := new(big.Rat).SetString(amount); ok {
		return n.RatString()
	}
	return amount
}

// editableCopy returns a copy of a stored version without the parts that PutPlan refuses as read-only.
func editableCopy(version *pb.UsagePlan) *pb.UsagePlan {
	draft := proto.CloneOf(version)
	for _, m := range draft.Metrics {
		m.CorrectedPrices = nil
	}
	return draft
}

// invalid returns a refusal of one field of the request.
func invalid(field, format string, args ...any) *fault.Fault {
	return fault.Invalid.New(format, args...).With("field", field)
}

// inField marks a refusal as being about one field of the request, unless it names one already. It returns nil for nil.
func inField(field string, err error) error {
	if refusal, ok := errors.AsType[*fault.Fault](fault.Reworded(err)); ok {
		return refusal.With("field", cmp.Or(refusal.Details["field"], field))
	}
	return err
}
