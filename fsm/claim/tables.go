package claim

import (
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/project"
)

// Records refer to projects, resources and principals by the unique id of their node (tree.Node.NodeID). So a
// new node at the same path inherits nothing from a removed one.

// claim reserves amounts of one or more resources for a project.
type claim struct {
	id      string
	project path.Path
	// nodeID is the id of the project.
	nodeID uint64
	// principal is the id of the claim's holder, or 0 for the project itself. name is the holder's path when
	// the claim was placed.
	principal uint64
	name      path.Path
	items     []item
	// within is the id of the outer claim, if this one is nested. inside counts the claims nested in this one.
	within string
	inside uint64
	// placed and ends are log times. ends is 0 if the claim does not expire.
	placed, ends int64
	// levels are the security levels that the claim requires of its resources.
	levels project.Levels
}

func (c *claim) fields(f kv.Fields) kv.Fields {
	f = f.Text(&c.id).Path(&c.project).Uint(&c.nodeID, &c.principal).Path(&c.name)
	f = kv.List(f, &c.items, MaxItems, (*item).fields)
	return f.Text(&c.within).Uint(&c.inside).Int(&c.placed, &c.ends).With(c.levels.Fields)
}

// item is one resource of a claim.
type item struct {
	amount
	// units are the allocated units, if the resource is a pool.
	units []span
	// parts is a copy of the resource's parts from when the claim was placed.
	parts []amount
}

func (it *item) fields(f kv.Fields) kv.Fields {
	f = kv.List(f.With(it.amount.fields), &it.units, MaxRanges, (*span).fields)
	return kv.List(f, &it.parts, MaxItems, (*amount).fields)
}

// amount is a quantity n of the resource with the given id.
type amount struct{ resource, n uint64 }

func (a *amount) fields(f kv.Fields) kv.Fields { return f.Uint(&a.resource, &a.n) }

// endedClaim records when a claim ended, so that its id is not reused for the period Remembered.
type endedClaim struct {
	id   string
	when int64
}

func (e *endedClaim) fields(f kv.Fields) kv.Fields { return f.Text(&e.id).Int(&e.when) }

// expiry schedules the end of a claim. These records are sorted by time.
type expiry struct {
	nanos int64
	id    string
}

func (e *expiry) fields(f kv.Fields) kv.Fields { return f.Int(&e.nanos).Text(&e.id) }

// resource is something that projects can claim, such as cores or addresses.
type resource struct {
	nodeID uint64
	path   path.Path
	// above is the id of the parent resource, or 0.
	above uint64
	// parts are other resources that each unit of this one also counts as.
	parts []amount
	// ranges are the units of a pool, in order, and sort is their kind.
	sort   unitKind
	ranges []span
	// rest is how long a released unit stays unavailable, in nanoseconds.
	rest int64
	// selfService lets a project's administrators manage its claims on the resource.
	selfService bool
	// unit is the unit of measure. It is empty before format 4.
	unit string
}

func (r *resource) fields(f kv.Fields) kv.Fields {
	f = f.Uint(&r.nodeID).Path(&r.path).Uint(&r.above)
	f = kv.List(f, &r.parts, MaxItems, (*amount).fields)
	f = f.Uint8((*uint8)(&r.sort))
	f = kv.List(f, &r.ranges, MaxRanges, (*span).fields)
	f = f.Int(&r.rest).Bool(&r.selfService)
	if f.End(r.unit == "") {
		return f
	}
	return f.Text(&r.unit)
}

// counter is the total amount of a resource that is claimed in a project and its subprojects, by one
// principal or by all. A counter of 0 is not stored.
type counter struct {
	at counterKey
	n  uint64
}

func (c *counter) fields(f kv.Fields) kv.Fields {
	return f.Uint(&c.at.project, &c.at.resource, &c.at.principal, &c.n)
}

// counterKey identifies a counter. Principal 0 is the total for the project.
type counterKey struct{ project, resource, principal uint64 }

// limitSet holds all quotas for one project and one resource.
type limitSet struct {
	project, resource uint64
	// name is the path of the project.
	name path.Path
	// total caps the project with its subprojects, and eachProject is the default total of each subproject.
	// eachPrincipal is the default cap for each principal, and largest caps a single claim.
	total, eachProject, eachPrincipal, largest bound
	// of has the quotas of individual principals, sorted by id.
	of []principalLimit
}

func (set *limitSet) fields(f kv.Fields) kv.Fields {
	f = f.Uint(&set.project, &set.resource).Path(&set.name)
	f = f.Uint((*uint64)(&set.total), (*uint64)(&set.eachProject), (*uint64)(&set.eachPrincipal), (*uint64)(&set.largest))
	return kv.List(f, &set.of, MaxOfPrincipals, (*principalLimit).fields)
}

// principalLimit is the quota of one principal. It overrides limitSet.eachPrincipal.
type principalLimit struct {
	principal uint64
	name      path.Path
	total     bound
}

func (l *principalLimit) fields(f kv.Fields) kv.Fields {
	return f.Uint(&l.principal).Path(&l.name).Uint((*uint64)(&l.total))
}

// freeRange is a range of unclaimed units in a pool. Its key is its last unit.
type freeRange struct {
	pool uint64
	span
}

func (r *freeRange) fields(f kv.Fields) kv.Fields { return f.Uint(&r.pool).With(r.span.fields) }

// restingRange is a range of released units that becomes free at the log time until.
type restingRange struct {
	until int64
	freeRange
}

func (r *restingRange) fields(f kv.Fields) kv.Fields { return f.Int(&r.until).With(r.freeRange.fields) }

// timeKey sorts records by time, and then by claim id.
type timeKey expiry

func (k timeKey) AppendKey(b []byte) []byte {
	return kv.StringKey(k.id).AppendKey(kv.AppendUint64Key(b, uint64(k.nanos)))
}

// AppendKey implements kv.Key.
func (p counterKey) AppendKey(b []byte) []byte {
	return kv.AppendUint64Key(kv.AppendUint64Key(kv.AppendUint64Key(b, p.project), p.resource), p.principal)
}

// limitKey identifies a limitSet.
type limitKey struct{ project, resource uint64 }

// AppendKey implements kv.Key.
func (p limitKey) AppendKey(b []byte) []byte {
	return kv.AppendUint64Key(kv.AppendUint64Key(b, p.project), p.resource)
}

// idKey is the id of a node, as a key.
type idKey = kv.Uint64Key

type freeKey struct {
	pool uint64
	last unit
}

// AppendKey implements kv.Key.
func (k freeKey) AppendKey(b []byte) []byte {
	return kv.AppendUint64Key(kv.AppendUint64Key(kv.AppendUint64Key(b, k.pool), k.last.hi), k.last.lo)
}

type restingKey struct {
	until int64
	freeKey
}

// AppendKey implements kv.Key.
func (k restingKey) AppendKey(b []byte) []byte {
	return k.freeKey.AppendKey(kv.AppendUint64Key(b, uint64(k.until)))
}

var (
	claims = kv.NewTable(&Schema, "claim/claim", (*claim).fields,
		func(c claim) kv.StringKey { return kv.StringKey(c.id) }, 0)

	claimsByProject = kv.NewIndex(&Schema, claims, "claim/claim_by_project",
		func(c claim, add func(idKey)) { add(idKey(c.nodeID)) })

	claimsByResource = kv.NewIndex(&Schema, claims, "claim/claim_by_resource", func(c claim, add func(idKey)) {
		for _, it := range c.items {
			add(idKey(it.resource))
		}
	})

	claimsByPrincipal = kv.NewIndex(&Schema, claims, "claim/claim_by_principal", func(c claim, add func(idKey)) {
		if c.principal != 0 {
			add(idKey(c.principal))
		}
	})

	claimsWithin = kv.NewIndex(&Schema, claims, "claim/claim_within", func(c claim, add func(kv.StringKey)) {
		if c.within != "" {
			add(kv.StringKey(c.within))
		}
	})

	expiries = kv.NewTable(&Schema, "claim/lapse", (*expiry).fields, func(e expiry) timeKey { return timeKey(e) }, kv.Resident)

	// endedClaims is sorted by the time at which each claim ended.
	endedClaims = kv.NewTable(&Schema, "claim/ended", (*endedClaim).fields, func(e endedClaim) timeKey { return timeKey{e.when, e.id} }, 0)

	endedClaimsByID = kv.NewUnique(&Schema, endedClaims, "claim/ended_by_id", func(e endedClaim) kv.StringKey { return kv.StringKey(e.id) })

	resources = kv.NewTable(&Schema, "claim/resource", (*resource).fields,
		func(r resource) idKey { return idKey(r.nodeID) }, kv.Resident)

	resourcesByPath = kv.NewUnique(&Schema, resources, "claim/resource_by_path", func(r resource) path.Path { return r.path })

	counters = kv.NewTable(&Schema, "claim/used", (*counter).fields, func(c counter) counterKey { return c.at }, kv.Resident)

	limitTable = kv.NewTable(&Schema, "claim/limit", (*limitSet).fields,
		func(set limitSet) limitKey { return limitKey{set.project, set.resource} }, kv.Resident)

	limitsByResource = kv.NewIndex(&Schema, limitTable, "claim/limit_by_resource",
		func(set limitSet, add func(idKey)) { add(idKey(set.resource)) })

	limitsByPrincipal = kv.NewIndex(&Schema, limitTable, "claim/limit_by_principal", func(set limitSet, add func(idKey)) {
		for _, own := range set.of {
			add(idKey(own.principal))
		}
	})

	freeUnits = kv.NewTable(&Schema, "claim/free", (*freeRange).fields, func(f freeRange) freeKey { return freeKey{f.pool, f.last} }, 0)

	restingUnits = kv.NewTable(&Schema, "claim/resting", (*restingRange).fields,
		func(r restingRange) restingKey { return restingKey{r.until, freeKey{r.pool, r.last}} }, kv.Resident)
)
