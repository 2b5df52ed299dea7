package pricing

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/grpc"

	"acquired/fsm/core/calendar"
	units "acquired/fsm/core/unit"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file finds the plan and the version that a SetPrice call changes, and decides when the new version starts.

// DefaultPlan is the name of a resource's first plan.
const DefaultPlan = "basic"

// LaterStartDetail is the detail of a refusal that has the start of the version which would undo a price.
const LaterStartDetail = "later_start"

// startOf returns when a request's prices start if the plan is in use.
func startOf(req *pb.SetPriceRequest, now int64) int64 {
	return cmp.Or(req.FromUnixNanos, calendar.NextDay(now))
}

// readPlan returns the name of the plan to change, and its versions that apply at the request's start or later.
func readPlan(ctx context.Context, conn grpc.ClientConnInterface, req *pb.SetPriceRequest, now int64) (string, []*pb.UsagePlan, error) {
	versions, err := VersionsFrom(ctx, pb.NewUsageClient(conn), req.Resource, startOf(req, now))
	if errors.Is(err, fault.NotFound) && isForNewTier(req) {
		// If the caller may not list the stores, nothing is lost: this call never creates the resource.
		tiers, _ := StoreTiers(ctx, pb.NewBucketClient(conn))
		if err := CheckNewTier(req.Resource, tiers); err != nil {
			return "", nil, err
		}
	}
	// A dry run can describe a new resource, unless the resource itself would have to show what reports to it.
	mayBeMissing := req.DryRun && (req.Reporter != "" || IsTier(req.Resource))
	if err != nil && !(mayBeMissing && errors.Is(err, fault.NotFound)) {
		return "", nil, err
	}
	name, err := choosePlan(req, versions)
	versions = slices.DeleteFunc(versions, func(version *pb.UsagePlan) bool { return version.Name != name })
	return name, versions, err
}

// isForNewTier reports whether a request for a missing resource has a price for drives.
func isForNewTier(req *pb.SetPriceRequest) bool {
	name, _ := choosePlan(req, nil)
	return IsTier(req.Resource) && name == DrivePlan
}

// choosePlan returns the plan that the request names, or else the plan for drives, the first plan or the only one.
func choosePlan(req *pb.SetPriceRequest, versions []*pb.UsagePlan) (string, error) {
	first := req.Prices[0]
	isTierPlan := req.Plan == DrivePlan && IsTier(req.Resource)
	switch {
	case req.Plan == "" && req.Reporter == "" && IsForDrives(req.Resource, versions, first.Metric, unitOf(first)):
		return DrivePlan, nil
	case len(versions) == 0, isTierPlan, req.Plan != "" && req.AddPlan:
		return cmp.Or(req.Plan, DefaultPlan), nil
	}
	var names []string
	for _, version := range versions {
		names = append(names, version.Name)
	}
	return choose("plan", req.Plan, names)
}

// choose returns wanted if it is among names, or the only name if wanted is empty. Otherwise it lists the choices.
func choose(field, wanted string, names []string) (string, error) {
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	switch {
	case slices.Contains(names, wanted):
		return wanted, nil
	case wanted != "":
		return "", invalid(field, "unknown %s %s: choose one of %s", field, fault.Quote(wanted), strings.Join(names, ", "))
	case len(names) == 1:
		return names[0], nil
	}
	return "", invalid(field, "the %s (--%s) is required: choose one of %s", field, field, strings.Join(names, ", "))
}

// startFrom returns a copy of the first of the versions, or an empty plan if there are none.
func (c *Change) startFrom(req *pb.SetPriceRequest, name string, versions []*pb.UsagePlan) *pb.UsagePlan {
	if len(versions) == 0 {
		return &pb.UsagePlan{Resource: req.Resource, Name: name, WithoutPrice: "fail"}
	}
	c.base, c.last = versions[0], versions[len(versions)-1]
	if len(versions) > 1 {
		c.next = versions[1]
	}
	return editableCopy(c.base)
}

// schedule sets Put to the command that stores the changed plan. It refuses a change that a later version would undo.
func (c *Change) schedule(req *pb.SetPriceRequest, changed *pb.UsagePlan) error {
	from := req.FromUnixNanos
	if from == 0 && c.base.GetFromUnixNanos() > startOf(req, c.now) {
		from = c.base.FromUnixNanos // the plan has not started
	}
	isLast := c.last == nil || c.last.FromUnixNanos <= cmp.Or(from, startOf(req, c.now))
	// A setup command may be repeated. Anybody else who sets today's price again may mean to cancel the later one.
	repeatsSetup := c.preview.Unchanged && req.Reporter != "" && req.FromUnixNanos == 0
	switch {
	case repeatsSetup && !isLast:
		// PutPlan stores nothing for a copy of the last version, but still checks the caller's permissions.
		changed = editableCopy(c.last)
		c.preview.FromUnixNanos = c.base.FromUnixNanos
	case !isLast && c.lastsUntilNext(req, changed):
		// Without a start, PutPlan would take a copy of the last version for a repetition.
		changed.FromUnixNanos = cmp.Or(from, startOf(req, c.now))
		c.preview.FromUnixNanos = changed.FromUnixNanos
		warning := "this price lasts until " + calendar.Format(c.next.FromUnixNanos) + ", when the scheduled one takes over"
		c.preview.Warnings = append(c.preview.Warnings, warning)
	case !isLast:
		refusal := fault.Conflict.New("cannot set this price: version %d of plan %s starts later, at %s, and would undo it: start the price then, or withdraw that version first",
			c.last.Version, c.last.Name, calendar.Format(c.last.FromUnixNanos))
		refusal = refusal.With(LaterStartDetail, calendar.Format(c.last.FromUnixNanos))
		return refusal.With("field", "from").With("plan", c.last.Name).With("version", strconv.Itoa(int(c.last.Version)))
	default:
		changed.FromUnixNanos, c.preview.FromUnixNanos = from, from
	}
	changed.Version = 0
	c.Put = &pb.PutPlanRequest{Plan: changed, ReplaceUnused: true, IfLastVersion: new(c.last.GetVersion())}
	c.Put.DropPrices = removesRule(c.base, changed) // it began as a copy, so the request has asked for that
	return nil
}

// lastsUntilNext reports whether a change may start before the next version. It must change only amounts, and only
// those for which the next version has an amount of its own. Setting up a reporter never adds such a version.
func (c *Change) lastsUntilNext(req *pb.SetPriceRequest, changed *pb.UsagePlan) bool {
	if !c.mayInsert || c.next == nil || c.preview.Unchanged || req.Reporter != "" {
		return false
	}
	if !hasSameContent(withoutAmounts(c.base), withoutAmounts(changed)) {
		return false
	}
	for _, m := range changed.Metrics {
		for _, price := range AllPrices(m) {
			before := amountOf(FindMetric(c.base, m.Name), price)
			later := amountOf(FindMetric(c.next, m.Name), price)
			if canonicalAmount(price.Amount) != before && later == before {
				return false
			}
		}
	}
	return true
}

// withoutAmounts returns a copy of a version whose prices have no amounts.
func withoutAmounts(version *pb.UsagePlan) *pb.UsagePlan {
	shape := editableCopy(version)
	for _, m := range shape.Metrics {
		for _, price := range m.Prices {
			price.Amount = ""
		}
		for _, price := range m.ClassPrices {
			price.Amount = ""
		}
	}
	return shape
}

// amountOf returns the canonical amount that a metric has for the class and asset of a price, or "". m may be nil.
func amountOf(m *pb.UsageMetric, like *pb.ClassPrice) string {
	for _, price := range AllPrices(m) {
		if price.Class == like.Class && price.Asset == like.Asset {
			return canonicalAmount(price.Amount)
		}
	}
	return ""
}

// removesRule reports whether a metric of old has tiers or steps, and has none in changed. old may be nil.
func removesRule(old, changed *pb.UsagePlan) bool {
	return slices.ContainsFunc(old.GetMetrics(), func(m *pb.UsageMetric) bool {
		successor := FindMetric(changed, m.Name)
		losesTiers := len(m.Tiers) > 0 && len(successor.GetTiers()) == 0
		losesSteps := len(m.RoundUp) > 0 && len(successor.GetRoundUp()) == 0
		return losesTiers || losesSteps
	})
}

// WarnOfReplaced returns a warning if storing next has replaced announced prices of the version old, which may be nil.
func WarnOfReplaced(old, next *pb.UsagePlan, stored *pb.PutPlanResponse, now int64) string {
	if old.GetFromUnixNanos() != stored.FromUnixNanos || stored.FromUnixNanos <= now || old.Version == stored.Version {
		return ""
	}
	var replaced []string
	for _, m := range old.Metrics {
		successor := FindMetric(next, m.Name)
		for _, price := range AllPrices(m) {
			isSame := func(other *pb.ClassPrice) bool {
				return compareClassPrices(other, price) == 0 && canonicalAmount(other.Amount) == canonicalAmount(price.Amount)
			}
			if successor.GetUnit() == m.Unit && slices.ContainsFunc(AllPrices(successor), isSame) {
				continue
			}
			text := m.Name + " at " + units.Price(price.Amount, price.Asset, m.Unit)
			if price.Class != "" {
				text += " for class " + price.Class
			}
			replaced = append(replaced, text)
		}
	}
	if len(replaced) == 0 {
		return ""
	}
	return "this replaces prices that were scheduled for " + calendar.Format(stored.FromUnixNanos) + ": " + strings.Join(replaced, ", ")
}

// AllPrices returns a metric's ordinary prices, which have no class, and then the others. The metric may be nil.
func AllPrices(m *pb.UsageMetric) (all []*pb.ClassPrice) {
	for _, price := range m.GetPrices() {
		all = append(all, &pb.ClassPrice{Asset: price.Asset, Amount: price.Amount})
	}
	return append(all, m.GetClassPrices()...)
}
