package claim

import (
	"errors"
	"fmt"
	"slices"
	"strconv"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/repeat"
	"acquired/fsm/identity"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/project/admission"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file creates claims. A claim reserves amounts of resources for a project, and counts against the quotas of
// the project and its ancestors. A pool is a resource with individual units, such as IP addresses. An appliedLimit
// is one quota as it applies to a claim: max is the quota, used is the current usage, and each is the amount that
// one claim adds. NodeID is the unique id of a node.

// Place creates one or more identical claims.
var Place = command.Since(2, command.Routine(command.Define(&Commands, "claim.place", mayPlace, placeClaims)))

// mayPlace validates a Place request. The required permissions depend on the resources, so the body checks
// them with checkMayManage.
func mayPlace(_ kv.Reader, req *pb.PlaceClaimsRequest) ([]command.Need, error) {
	if err := checkIDs(req.Ids); err != nil {
		return nil, err
	}
	if _, err := parseClaimSpec(req.Project, req.Principal, req.Items); err != nil {
		return nil, err
	}
	if req.Within != "" {
		if err := ledger.CheckID(req.Within); err != nil {
			return nil, err
		}
	}
	switch {
	case int(req.AtLeast) > len(req.Ids):
		return nil, fault.Invalid.New("at_least is %d, but only %d ids are given", req.AtLeast, len(req.Ids))
	case len(req.Pay) > 0 && req.AtLeast != 0 && int(req.AtLeast) < len(req.Ids):
		return nil, fault.Invalid.New("at_least cannot be used for claims with a payment: such claims succeed or fail together")
	case req.Action != "" && req.Principal == "":
		return nil, fault.Invalid.New("a principal is required to check the action %.80q", req.Action)
	case req.ExpiresUnixNanos < 0 || req.ExpiresUnixNanos != 0 && req.LifetimeSeconds != 0:
		return nil, fault.Invalid.New("give either an expiry (after 1970) or a lifetime, not both")
	case req.LifetimeSeconds > maxSeconds:
		return nil, fault.Invalid.New("a lifetime of %d seconds is too long: the limit is %d", req.LifetimeSeconds, uint64(maxSeconds))
	}
	for _, i := range req.Items {
		if len(i.Units) > 0 && len(req.Ids) > 1 {
			return nil, fault.Invalid.New("%s: specific units can only be requested for a single claim, not for %d claims", i.Resource, len(req.Ids))
		}
	}
	return command.Public(nil, req)
}

// maxSeconds is the longest lifetime of a claim: 100 years.
const maxSeconds = 100 * 366 * 24 * 3600

// claimSpec is a parsed request for a claim. Its paths have not been looked up yet.
type claimSpec struct {
	project, principal path.Path
	items              []itemSpec
}

func parseClaimSpec(projectName, principal string, items []*pb.ClaimItem) (spec claimSpec, err error) {
	spec.project, err = path.ParseBelow(tree.Projects, "project", projectName)
	if err != nil {
		return spec, err
	}
	if principal != "" {
		if spec.principal, err = identity.ParsePrincipal(principal); err != nil {
			return spec, err
		}
	}
	if len(items) == 0 {
		return spec, fault.Invalid.New("at least one resource is required")
	}
	spec.items, err = parseItems(items)
	return spec, err
}

// newClaim looks up the project and the resources, and returns a claim for them. The claim has no id and
// no principal yet, and takes no units from a pool.
func (spec *claimSpec) newClaim(r kv.Reader) (c claim, err error) {
	n := tree.Find(r, spec.project)
	if n == nil {
		return c, command.NotFound(spec.project)
	}
	c.project, c.nodeID = spec.project, n.NodeID
	for _, it := range spec.items {
		rsrc, ok := resourcesByPath.Find(r, it.path)
		switch {
		case !ok:
			return c, command.NotFound(it.path)
		case it.units != nil && rsrc.sort == noUnits:
			return c, fault.Invalid.New("%s has no units: ask for an amount, such as %s=4", it.path, it.path)
		case it.units != nil && rsrc.sort != it.kind:
			return c, fault.Invalid.New("the units of %s are %s, not %s", it.path, rsrc.sort, it.kind)
		}
		c.items = append(c.items, item{amount: amount{rsrc.nodeID, it.n}, units: it.units, parts: rsrc.parts})
	}
	return c, nil
}

// countedAmounts returns the amounts that the claim adds to the counters: those of its items, of their
// parts, and of all ancestors of these resources.
func (c *claim) countedAmounts(r kv.Reader) []amount {
	var all []amount
	for _, it := range c.items {
		all = append(all, it.amount)
		for _, part := range it.parts {
			all = append(all, amount{part.resource, mulCapped(it.n, part.n)})
		}
	}
	return rollUp(r, all)
}

// checkMayManage checks that the caller may place, change or release a claim. Each resource requires Meter
// on it or, if it is self-service, Admin on the project.
func checkMayManage(tx *command.Tx, projectPath path.Path, resourcePaths []path.Path) error {
	for _, p := range resourcePaths {
		needs := []command.Need{{Operation: command.Meter, Path: p}}
		if rsrc, ok := resourcesByPath.Find(tx, p); ok && rsrc.selfService {
			needs = append(needs, command.Need{Operation: command.Admin, Path: projectPath})
		}
		if err := acl.Any(tx, &tx.Caller, tx.Time, needs...); err != nil {
			return err
		}
	}
	return nil
}

// placeClaims is the body of Place. It places as many of the new claims as fit, and fails if that is fewer
// than the request requires. Claims that already exist count as placed, which makes a retry idempotent.
func placeClaims(tx *command.Tx, req *pb.PlaceClaimsRequest) (*pb.PlaceClaimsResponse, error) {
	spec, err := parseClaimSpec(req.Project, req.Principal, req.Items)
	if err != nil {
		return nil, err
	}
	if err := checkMayManage(tx, spec.project, spec.resources()); err != nil {
		return nil, err
	}
	template, err := spec.newClaim(tx)
	if err != nil {
		return nil, err
	}
	if err := template.setPrincipal(tx, spec.principal, req.Action); err != nil {
		return nil, err
	}
	template.placed = tx.Time
	template.ends = req.ExpiresUnixNanos
	if req.LifetimeSeconds != 0 {
		template.ends = tx.Time + int64(req.LifetimeSeconds)*1e9
	}
	template.levels, err = project.ParseLevels(req.Levels)
	if err != nil {
		return nil, err
	}
	if template.ends != 0 && template.ends <= tx.Time {
		return nil, fault.Invalid.New("the expiry of a claim must be in the future")
	}
	template.within = req.Within

	existing, newIDs, err := splitExisting(tx, &template, req.Ids)
	if err != nil {
		return nil, err
	}
	placed, tightest, err := template.placeCopies(tx, newIDs)
	if err != nil {
		return nil, err
	}
	atLeast := len(req.Ids)
	if req.AtLeast != 0 {
		atLeast = int(req.AtLeast)
	}
	if len(existing)+len(placed) < atLeast {
		return nil, tightest.refuseSeveral(tx, &template, uint64(atLeast-len(existing)), uint64(len(placed)))
	}

	if req.Plan != "" {
		if err := spec.chargeFees(tx, req.Plan, placed); err != nil {
			return nil, err
		}
	}
	beforePayment := tx.Changes()
	if len(req.Pay) > 0 {
		if err := payForClaims(tx, req, &spec, template.holder()); err != nil {
			return nil, err
		}
	}

	res := &pb.PlaceClaimsResponse{Index: tx.Index}
	names := acl.NamesFor(tx, &tx.Caller, tx.Time)
	if tx.Format >= repeat.Format {
		res.Existing = uint32(len(existing))
		// The ledger stores every new step except a guard. So if nothing changed, the payment was a retry.
		hasID := slices.ContainsFunc(req.Pay, func(s *pb.Step) bool { return s.GetGuard() == nil })
		res.PaidBefore = hasID && tx.Changes() == beforePayment
	}
	for _, cl := range append(existing, placed...) {
		shown := describeClaim(tx, names, &cl)
		// The request named these two paths, so they need not be hidden.
		shown.Project = string(cl.project)
		shown.Principal = string(cl.holder().Current(tx))
		res.Claims = append(res.Claims, shown)
	}
	if len(placed) < len(newIDs) {
		// The usage of a quota was read before the claims were placed, so add them. A pool's usage already includes
		// them, and the limit on the largest claim has no usage.
		if tightest.name != limitLargest && tightest.name != limitUnits {
			tightest.used += tightest.each * uint64(len(placed))
		}
		res.Bound = tightest.describe(tx, names)
	}
	return res, nil
}

func (spec *claimSpec) resources() (all []path.Path) {
	for _, it := range spec.items {
		all = append(all, it.path)
	}
	return all
}

// setPrincipal assigns the claim to principal p, unless p is empty. The principal must be enabled, must have
// access to the project, and must be allowed to perform the action there, if one is given.
func (c *claim) setPrincipal(tx *command.Tx, p path.Path, action string) error {
	if p == "" {
		return nil
	}
	n := tree.Find(tx, p)
	if !identity.IsPrincipal(n) {
		return command.NotFound(p)
	}
	person := project.PersonIn(tx, p, c.project, tx.Time)
	switch {
	case acl.Barred(tx, tree.Ref{Path: p, NodeID: n.NodeID}, identity.Present):
		refusal := fault.Denied.New("%s is disabled", p).With("path", string(p))
		return admission.Membership.Refuse(tx, c.project, refusal)
	case !person.Enters():
		refusal := fault.Denied.New("%s is not a member of the project %s", p, c.project).With("path", string(p))
		return admission.Membership.Refuse(tx, c.project, refusal)
	case action != "" && !person.May(tx, action, p):
		return fault.Denied.New("%s may not perform the action %s in %s", p, action, c.project).With("path", string(p))
	}
	c.principal, c.name = n.NodeID, p
	return nil
}

// splitExisting splits ids into the claims that an identical request has already placed, and the new ids.
// It fails if an id belongs to a different claim, or to one that has ended.
func splitExisting(tx *command.Tx, template *claim, ids []string) (existing []claim, newIDs []string, err error) {
	for _, id := range ids {
		if e, ok := endedClaimsByID.Find(tx, kv.StringKey(id)); ok {
			return nil, nil, fault.Conflict.New("claim %s was released or has expired, and its id cannot be reused", e.id).With("id", id)
		}
		stored, ok := claims.Get(tx, kv.StringKey(id))
		switch {
		case !ok:
			newIDs = append(newIDs, id)
		case !stored.matchesRequest(template):
			return nil, nil, fault.Conflict.New("claim %s already exists with different parameters: use a new id", id).With("id", id)
		default:
			existing = append(existing, stored)
		}
	}
	return existing, newIDs, nil
}

// matchesRequest reports whether an existing claim is the requested one. It ignores the expiry, which Keep
// may have removed, and accepts higher security levels, which the project may require.
func (c *claim) matchesRequest(requested *claim) bool {
	sameOwner := c.nodeID == requested.nodeID && c.principal == requested.principal
	sameItems := slices.EqualFunc(c.items, requested.items, func(have, want item) bool {
		return have.amount == want.amount && (want.units == nil || slices.Equal(have.units, want.units))
	})
	return sameOwner && sameItems && c.within == requested.within && c.levels.Reaches(requested.levels)
}

// placeCopies places a copy of c for each id, until a quota or a pool is exhausted. If it cannot place them
// all, tightest is the limit that stopped it.
func (c *claim) placeCopies(tx *command.Tx, ids []string) (placed []claim, tightest appliedLimit, err error) {
	if len(ids) == 0 {
		return nil, tightest, nil
	}
	if err := project.CheckNotArchived(tx, c.project); err != nil {
		return nil, tightest, err
	}
	if err := c.nestInOuter(tx, len(ids)); err != nil {
		return nil, tightest, err
	}
	if err := c.requireLevels(tx); err != nil {
		return nil, tightest, err
	}
	projects := projectChain(tx, c.project)
	totals := c.countedAmounts(tx)
	room, tightest := roomFor(limitsOn(tx, projects, c.principal, totals))
	lowest := make([]unit, len(c.items))
	fitting := max(0, min(room, int64(len(ids))))
	for _, id := range ids[:fitting] {
		cl := *c
		cl.id = id
		if exhausted, ok := cl.takeUnits(tx, lowest); !ok {
			tightest = exhausted
			break
		}
		claims.Insert(tx.Tx, cl)
		if cl.ends != 0 {
			expiries.Put(tx.Tx, expiry{cl.ends, id})
		}
		placed = append(placed, cl)
	}
	for _, p := range projects {
		for _, counted := range totals {
			addUsage(tx, p.nodeID, c.principal, counted, uint64(len(placed)))
		}
	}
	if n := uint64(len(placed)); c.within != "" && n > 0 {
		outer, _ := claims.Get(tx, kv.StringKey(c.within))
		outer.inside += n
		claims.Put(tx.Tx, outer)
	}
	return placed, tightest, nil
}

// nestInOuter checks that count more claims can be nested in c.within, if that is set. It raises the
// security levels of c to those of the outer claim.
func (c *claim) nestInOuter(tx *command.Tx, count int) error {
	if c.within == "" {
		return nil
	}
	outer, ok := claims.Get(tx, kv.StringKey(c.within))
	switch {
	case !ok || outer.nodeID != c.nodeID:
		return fault.NotFound.New("%s has no claim %s", c.project, c.within).With("id", c.within)
	case outer.within != "":
		return fault.Conflict.New("claims cannot be nested twice: %s is itself within claim %s", c.within, outer.within).With("id", c.within)
	case outer.inside+uint64(count) > MaxWithin:
		return fault.Exhausted.New("too many claims within %[2]s: it already has %[1]d, and the limit is %[3]d", outer.inside, c.within, MaxWithin).With("id", c.within)
	}
	c.levels = c.levels.Highest(outer.levels)
	return nil
}

// requireLevels raises the claim's security levels to those that its project requires, and checks that all
// its resources are certified for them.
func (c *claim) requireLevels(tx *command.Tx) error {
	c.levels = c.levels.Highest(project.Required(tx, c.project))
	for _, p := range c.resources(tx) {
		if certified := project.Certified(tx, p, tx.Time); !certified.Reaches(c.levels) {
			refusal := fault.Insufficient.New("%s is certified for the security levels %s, but the claim requires %s", p, certified, c.levels).
				With("resource", string(p)).With("certified", certified.String()).With("levels", c.levels.String())
			return admission.Levels.Refuse(tx, c.project, refusal)
		}
	}
	return nil
}

var errNoUnits = errors.New("no units")

// takeUnits allocates the claim's units from its pools. If a pool has too few, it leaves the state unchanged
// and returns that pool as a limit.
//
// lowest has, for each item, a unit below which none is free. takeUnits advances it, so that the next claim
// of the same request does not scan the units again that earlier ones took.
func (c *claim) takeUnits(tx *command.Tx, lowest []unit) (exhausted appliedLimit, ok bool) {
	ok = true
	items := slices.Clone(c.items)
	_ = tx.Step(func() error {
		for i := range items {
			rsrc := resources.Ref(tx, idKey(items[i].resource))
			if rsrc.sort == noUnits {
				continue
			}
			items[i].units, ok = takeItemUnits(tx, rsrc, items[i], &lowest[i])
			if !ok {
				exhausted = poolLimit(tx, rsrc, items[i].n)
				return errNoUnits
			}
		}
		return nil
	})
	c.items = items
	return exhausted, ok
}

// poolLimit presents the size of a pool as a limit for claims that need each units. All projects share the
// pool, so the limit belongs to /project.
func poolLimit(r kv.Reader, rsrc *resource, each uint64) appliedLimit {
	size := min(totalLength(rsrc.ranges), MaxAmount)
	l := appliedLimit{key: counterKey{resource: rsrc.nodeID}, name: limitUnits, project: tree.Projects, max: size, each: each}
	l.used = l.max - min(l.max, countFreeUnits(r, rsrc.nodeID))
	return l
}

// takeItemUnits allocates the specific units that an item names, or else the lowest free ones.
func takeItemUnits(tx *command.Tx, rsrc *resource, it item, lowest *unit) (units []span, ok bool) {
	if it.units == nil {
		units, ok = takeLowest(tx, rsrc.nodeID, it.n, *lowest)
		if ok {
			*lowest = units[len(units)-1].last
		}
		return units, ok
	}
	for _, s := range it.units {
		if !takeRange(tx, rsrc.nodeID, s) {
			return nil, false
		}
	}
	return it.units, true
}

// countFreeUnits returns the number of free units in a pool, capped at MaxAmount.
func countFreeUnits(r kv.Reader, pool uint64) (n uint64) {
	for f := range freeUnits.From(r, freeKey{pool: pool}) {
		if f.pool != pool {
			break
		}
		n = min(n+f.length(), MaxAmount)
	}
	return n
}

// addUsage adds count times an amount to the counters of one project.
func addUsage(tx *command.Tx, projectID, principal uint64, counted amount, count uint64) {
	updateCounters(tx, projectID, principal, counted.resource, func(n uint64) uint64 { return n + counted.n*count })
}

// subtractUsage subtracts an amount from the counters of one project. It panics on underflow.
func subtractUsage(tx *command.Tx, projectID, principal uint64, counted amount) {
	updateCounters(tx, projectID, principal, counted.resource, func(n uint64) uint64 {
		if n < counted.n {
			panic(fmt.Sprintf("claim: of resource %d %d are counted, and %d come back", counted.resource, n, counted.n))
		}
		return n - counted.n
	})
}

// updateCounters applies next to a project's total counter and, unless principal is 0, to the principal's
// counter. It deletes a counter that reaches 0.
func updateCounters(tx *command.Tx, projectID, principal, resource uint64, next func(uint64) uint64) {
	key := counterKey{projectID, resource, 0}
	for {
		if n := next(usageAt(tx, key)); n > 0 {
			counters.Put(tx.Tx, counter{key, n})
		} else {
			counters.Delete(tx.Tx, key)
		}
		if key.principal == principal {
			return
		}
		key.principal = principal
	}
}

// refuseSeveral returns the error for a request of count claims like c, of which only placed fit. The placed claims
// are about to be rolled back, so the message shows the usage without them, and the amount of the whole request.
func (l appliedLimit) refuseSeveral(tx *command.Tx, c *claim, count, placed uint64) *fault.Fault {
	if tx.Format < 3 || l.name == limitLargest {
		return l.refuse(tx)
	}
	if l.name == limitUnits {
		l.used -= min(l.used, l.each*placed)
	}
	f := l.refusal(tx, mulCapped(count, l.each))
	namesUnitsOfPool := func(it item) bool { return it.resource == l.key.resource && it.units != nil }
	if l.name == limitUnits && slices.ContainsFunc(c.items, namesUnitsOfPool) {
		return f.WithMessage("the requested units of %s are not all free: some are claimed, recently released or outside the pool", f.Details["resource"])
	}
	return f
}

// refuse returns the fault for a single claim that exceeds this limit.
func (l *appliedLimit) refuse(tx *command.Tx) *fault.Fault {
	f := l.refusal(tx, l.each)
	if tx.Format >= 3 && l.name == limitLargest {
		return f.WithMessage("quota exceeded for %[2]s in %[3]s: %[5]d requested, and the limit for a single claim (%[1]s) is %[4]d", l.name, f.Details["resource"], l.project, l.max, l.each)
	}
	return f
}

// refusal builds the "quota exceeded" fault, with the limit's figures as details.
func (l *appliedLimit) refusal(r kv.Reader, needed uint64) *fault.Fault {
	resourcePath := resources.Ref(r, idKey(l.key.resource)).path
	f := fault.Insufficient.New("quota exceeded for %[2]s in %[3]s: %[6]d requested, %[5]d in use, and the limit (%[1]s) is %[4]d", l.name, resourcePath, l.project, l.max, l.used, needed)
	decimal := func(n uint64) string { return strconv.FormatUint(n, 10) }
	return f.With("project", string(l.project)).With("resource", string(resourcePath)).With("limit", l.name).
		With("max", decimal(l.max)).With("used", decimal(l.used)).With("room", strconv.FormatInt(l.room(), 10))
}

// holder returns a reference to the claim's principal, or the zero value if it has none.
func (c *claim) holder() tree.Ref { return tree.Ref{Path: c.name, NodeID: c.principal} }

// describe converts the limit to its API message.
func (l *appliedLimit) describe(r kv.Reader, names *acl.Names) *pb.ClaimBound {
	return &pb.ClaimBound{
		Project: names.Of(l.project), Resource: names.Of(resources.Ref(r, idKey(l.key.resource)).path),
		Limit: l.name, Max: l.max, Used: l.used, Room: l.room(),
	}
}

// describeClaim converts a claim to its API message.
func describeClaim(r kv.Reader, names *acl.Names, c *claim) *pb.PlacedClaim {
	p := &pb.PlacedClaim{
		Id: c.id, Project: names.Of(c.project), Principal: names.Of(c.holder().Current(r)), PrincipalBirth: c.principal,
		Within: c.within, PlacedUnixNanos: c.placed, ExpiresUnixNanos: c.ends, Levels: c.levels.String(),
	}
	for _, it := range c.items {
		p.Items = append(p.Items, describeItem(r, it))
	}
	return p
}
