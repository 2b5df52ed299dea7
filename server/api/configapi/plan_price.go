package configapi

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/billing"
	"acquired/fsm/core/calendar"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/configfile"
	"acquired/server/shared/frontend/pricing"
)

// A new version of a plan starts tomorrow at the earliest. An entry of the file is therefore compared with the version
// that applies at its start or tomorrow, whichever is later. PutPlan stores a whole version, so what the entry omits is
// copied from that one. A later version therefore keeps its old copy of a value that an earlier entry changes, which
// checkLasts refuses.

// versions are those of one plan, in the order of their starts.
type versions []*pb.UsagePlan

// at returns the version that applies at a time, or nil.
func (all versions) at(nanos int64) *pb.UsagePlan {
	for _, version := range slices.Backward(all) {
		if version.FromUnixNanos <= nanos {
			return version
		}
	}
	return nil
}

// after returns the position of the first version that starts after a time.
func (all versions) after(nanos int64) int {
	if i := slices.IndexFunc(all, func(version *pb.UsagePlan) bool { return version.FromUnixNanos > nanos }); i >= 0 {
		return i
	}
	return len(all)
}

type planName struct{ resource, name string }

// These are the cluster's own limits. They are checked early, because the comparison is quadratic in them.
const (
	maxPlans    = 256
	maxVersions = 1000
	maxMetrics  = 32
)

func (n *nodePlan) planPrices() (err error) {
	if n.Prices == nil {
		return nil
	}
	var stored map[string]versions
	if n.stored != nil {
		if stored, err = n.plans(n.Path); err != nil {
			return err
		}
	}
	var stated map[string][]*configfile.Plan
	for _, want := range n.Prices {
		put(&stated, want.Name, append(stated[want.Name], want))
	}
	for _, name := range sortedKeys(stated) {
		if len(stated) > maxPlans || len(stated[name]) > maxVersions {
			return fault.Invalid.New("%s has too many prices: the limit is %d plans with %d versions each", n.Path, maxPlans, maxVersions)
		}
		n.planVersions(stored[name], stated[name])
	}
	return nil
}

func (n *nodePlan) planVersions(all versions, stated []*configfile.Plan) {
	tomorrow := calendar.NextDay(n.v.Time)
	slices.SortStableFunc(stated, func(a, b *configfile.Plan) int {
		return cmp.Compare(configfile.Nanos(a.Start), configfile.Nanos(b.Start))
	})
	byStart := make(map[int64]*configfile.Plan)
	for _, want := range stated {
		byStart[configfile.Nanos(want.Start)] = want
	}
	all = slices.DeleteFunc(all, func(version *pb.UsagePlan) bool {
		isPruned := n.prunes && version.FromUnixNanos > tomorrow && byStart[version.FromUnixNanos] == nil
		if isPruned {
			e := n.edit(versionKey(version.Name, version.FromUnixNanos, tomorrow), stated[0].Line)
			e.recordAt(e.line, "remove", "", "", "")
			e.submit(phasePrices, &pb.WithdrawPlanRequest{Resource: string(n.Path), Name: version.Name, Version: version.Version})
		}
		return isPruned
	})
	for i, want := range stated {
		if i+1 < len(stated) && stated[i+1].Start == want.Start {
			n.fail(stated[i+1].Line, fault.Invalid.New("plan %s is listed twice with the same start, first on line %d", want.Name, want.Line))
		}
		// An entry whose successor has started no longer applies, but the successor still builds on it in a new plan.
		isSuperseded := i+1 < len(stated) && configfile.Nanos(stated[i+1].Start) <= tomorrow
		if isSuperseded && len(all) > 0 || n.err != nil {
			continue
		}
		from := max(configfile.Nanos(want.Start), tomorrow)
		later := all.after(from)
		var follower *statedVersion
		if later < len(all) {
			if start := all[later].FromUnixNanos; byStart[start] != nil {
				follower = &statedVersion{stored: all.at(start), entry: byStart[start]}
			}
		}
		if next := n.planVersion(all, want, from, follower); next != nil {
			all = slices.Insert(all, later, next)
		}
	}
}

func versionKey(name string, from, tomorrow int64) string {
	if from > tomorrow {
		name += " from " + configfile.Time(from)
	}
	return "prices" + entryKey(name)
}

// statedVersion is a future version of the cluster that the file has too.
type statedVersion struct {
	stored *pb.UsagePlan
	entry  *configfile.Plan
}

// planVersion compares an entry with the version that applies at the time from. It returns the new version, or nil.
// follower is the version after that time, and is nil unless the file has it.
func (n *nodePlan) planVersion(all versions, want *configfile.Plan, from int64, follower *statedVersion) *pb.UsagePlan {
	tomorrow, start := calendar.NextDay(n.v.Time), configfile.Nanos(want.Start)
	e := n.edit(versionKey(want.Name, from, tomorrow), want.Line)
	have := all.at(from)
	n.chargeNode()
	n.fail(want.Line, checkNames("prices", n.Path, have.GetRevenue()...))
	next := n.mergePlan(e, have, want)
	if n.err != nil {
		return nil
	}
	for _, change := range planChanges(have, next) {
		e.record(change.Key, change.Before, change.After)
	}
	if len(e.differences) == 0 {
		return nil
	}
	if follower != nil {
		n.checkLasts(e, have, next, follower)
	}
	n.checkExists(want.Line, want.Revenue...)
	if len(all) == 0 || start >= tomorrow {
		next.FromUnixNanos = start
	} else {
		n.warn(want.Line, "the new prices of plan "+want.Name+" apply from "+configfile.Time(tomorrow)+", or at once if nothing has used the plan")
	}
	// mergePlan drops nothing that the file does not ask to drop. The cluster refuses a change that the next version undoes,
	// unless it is Temporary: checkLasts has found that the file asks for that.
	e.submit(phasePrices, &pb.PutPlanRequest{Plan: next, ReplaceUnused: start <= n.v.Time, DropPrices: true, Temporary: follower != nil})
	next.FromUnixNanos = from
	return next
}

// checkLasts refuses a change from have to next that the follower would undo only because its entry omits the value. The
// same file would give that version the new value in an empty cluster.
func (n *nodePlan) checkLasts(e *edit, have, next *pb.UsagePlan, follower *statedVersion) {
	own := keysOf(planChanges(have, follower.stored))
	omitted := keysOf(planChanges(n.tryMerge(follower.stored, follower.entry), n.tryMerge(next, follower.entry)))
	for _, change := range planChanges(have, next) {
		if omitted[change.Key] && !own[change.Key] {
			const message = "the change of %s would be undone at %s by the version on line %d, which omits that value: state it there too"
			refusal := fault.Conflict.New(message, e.keyOf(change.Key), follower.entry.Start, follower.entry.Line)
			n.fail(e.line, refusal.With("path", string(n.Path)).With("reason", "undone"))
			return
		}
	}
}

func keysOf(changes []configfile.Change) map[string]bool {
	keys := make(map[string]bool)
	for _, change := range changes {
		keys[change.Key] = true
	}
	return keys
}

// tryMerge is mergePlan without its errors and warnings, which the entry gets in its own turn.
func (n *nodePlan) tryMerge(have *pb.UsagePlan, want *configfile.Plan) *pb.UsagePlan {
	scratch := *n.planner
	scratch.warnings = nil
	trial := &nodePlan{planner: &scratch, Node: n.Node, stored: n.stored}
	return trial.mergePlan(trial.edit("prices", want.Line), have, want)
}

// checkPlanLimits comes before the conversion of units, which reads a metric's unit again for each of its tiers.
func (n *nodePlan) checkPlanLimits(want *configfile.Plan) {
	n.checkCount(want.Line, "metrics in plan "+want.Name, len(want.Metrics), maxMetrics)
	for _, m := range want.Metrics {
		n.checkCount(m.Line, "tiers in the metric", len(m.Tiers), billing.MaxTiers)
		if m.Unit != nil {
			n.checkCount(m.Line, "bytes in the unit", len(*m.Unit), billing.MaxLabel)
		}
	}
}

// mergePlan returns a copy of a version, which may be nil, with the values that the file states.
func (n *nodePlan) mergePlan(e *edit, have *pb.UsagePlan, want *configfile.Plan) *pb.UsagePlan {
	next := &pb.UsagePlan{
		Resource: string(n.Path), Name: want.Name, Revenue: have.GetRevenue(), Digits: have.GetDigits(),
		WithoutPrice: cmp.Or(want.WithoutPrice, have.GetWithoutPrice()),
	}
	e.required("without_price", next.WithoutPrice != "")
	if want.Revenue != nil {
		next.Revenue = want.Revenue
	}
	if want.Digits != "" {
		next.Digits = smallNumber(want.Digits)
	}
	if n.checkPlanLimits(want); n.err != nil {
		return next
	}
	for _, stored := range have.GetMetrics() {
		isStated := slices.ContainsFunc(want.Metrics, func(m *configfile.Metric) bool { return m.Name == stored.Name })
		if isStated || want.Metrics == nil || !n.prunes {
			kept := proto.CloneOf(stored)
			kept.CorrectedPrices = nil
			next.Metrics = append(next.Metrics, kept)
		}
	}
	for _, m := range want.Metrics {
		if pricing.FindMetric(next, m.Name) == nil {
			next.Metrics = append(next.Metrics, &pb.UsageMetric{Name: m.Name})
		}
	}
	for range next.Metrics {
		n.chargeNode() // each is copied, converted and described, even if the entry omits it
	}
	plan := n.openPlan(e, next)
	n.mergeMetrics(plan, have, want)
	return next
}

// openPlan tells package pricing what reports the plan's usage, which decides what its units mean.
func (n *nodePlan) openPlan(e *edit, plan *pb.UsagePlan) *pricing.Plan {
	if n.queuedPlans == nil {
		n.queuedPlans = make(map[planName]bool)
		queues, err := n.allQueues()
		n.fail(e.line, err)
		for _, queue := range queues {
			n.queuedPlans[planName{queue.Resource, queue.Plan}] = true
		}
		for _, node := range n.nodes {
			if want, have := node.Queue, queues[node.Path]; want != nil {
				n.queuedPlans[planName{cmp.Or(want.Resource, have.GetResource()), cmp.Or(want.Plan, have.GetPlan())}] = true
			}
		}
	}
	isService := slices.ContainsFunc(tree.Texts(n.v, n.Path), func(text tree.Text) bool { return text.Tag == pricing.ServiceTag })
	return pricing.NewPlan(plan, n.queuedPlans[planName{plan.Resource, plan.Name}], isService)
}

// planChanges returns how a version differs from the one that it follows or replaces, which may be nil.
func planChanges(have, next *pb.UsagePlan) (changes []configfile.Change) {
	if have == nil {
		changes = append(changes, configfile.Change{After: configfile.Describe(describePlan(next))})
	} else {
		changes = configfile.Compare(describePlan(have), describePlan(next))
	}
	for _, m := range next.Metrics {
		key, stored := "metrics"+entryKey(m.Name), pricing.FindMetric(have, m.Name)
		if stored == nil {
			changes = append(changes, configfile.Change{Key: key, After: configfile.Describe(describeMetric(m))})
			continue
		}
		for _, change := range configfile.Compare(describeMetric(stored), describeMetric(m)) {
			change.Key = key + "." + change.Key
			changes = append(changes, change)
		}
	}
	for _, stored := range have.GetMetrics() {
		if pricing.FindMetric(next, stored.Name) == nil {
			changes = append(changes, configfile.Change{Key: "metrics" + entryKey(stored.Name), Before: configfile.Describe(describeMetric(stored))})
		}
	}
	return changes
}

// describePlan returns a version as a file writes it, without its start and its metrics.
func describePlan(version *pb.UsagePlan) *configfile.Plan {
	return &configfile.Plan{
		Name: version.Name, Revenue: slices.Sorted(slices.Values(version.Revenue)),
		WithoutPrice: version.WithoutPrice, Digits: configfile.Count(uint64(version.Digits)),
	}
}
