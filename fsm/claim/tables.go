package claim

import (
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/project"
)

// Nodes are named by their birth number here: see tree.Node. Nothing is left of a node whose
// name is given to another.

// claim is what a project has.
type claim struct {
	id      string
	project path.Path
	// born is that of the project.
	born uint64
	// principal is for whom it is; 0 is the project itself. name was its path.
	principal uint64
	name      path.Path
	items     []item
	within    string
	// inside is how many claims are within it.
	inside uint64
	// placed and ends are log times; 0 is no end.
	placed, ends int64
	// levels are what it needs.
	levels project.Levels
}

func (c *claim) fields(f kv.Fields) kv.Fields {
	f = f.Text(&c.id).Path(&c.project).Uint(&c.born, &c.principal).Path(&c.name)
	f = kv.List(f, &c.items, MaxItems, (*item).fields)
	return f.Text(&c.within).Uint(&c.inside).Int(&c.placed, &c.ends).With(c.levels.Fields)
}

// item is a resource that a claim names.
type item struct {
	amount
	// units are those of a pool.
	units []span
	// parts are what one of the resource also was when the claim was placed.
	parts []amount
}

func (i *item) fields(f kv.Fields) kv.Fields {
	f = kv.List(f.With(i.amount.fields), &i.units, MaxRanges, (*span).fields)
	return kv.List(f, &i.parts, MaxItems, (*amount).fields)
}

// amount is so much of a resource.
type amount struct{ resource, n uint64 }

func (a *amount) fields(f kv.Fields) kv.Fields { return f.Uint(&a.resource, &a.n) }

// ended is a claim that was. Its id is not used again for a while.
type ended struct {
	id   string
	when int64
}

func (e *ended) fields(f kv.Fields) kv.Fields { return f.Text(&e.id).Int(&e.when) }

// lapse is when a claim ends by itself.
type lapse struct {
	nanos int64
	id    string
}

func (l *lapse) fields(f kv.Fields) kv.Fields { return f.Int(&l.nanos).Text(&l.id) }

// resource is what can be had.
type resource struct {
	born uint64
	path path.Path
	// above is the resource above; 0 is none.
	above uint64
	parts []amount
	// ranges are the units of a pool, in order.
	sort   unitSort
	ranges []span
	// rest is for how many nanoseconds a unit that came back is given to nobody.
	rest        int64
	selfService bool
	// unit is what its amounts count. It is empty before format 4.
	unit string
}

func (r *resource) fields(f kv.Fields) kv.Fields {
	f = f.Uint(&r.born).Path(&r.path).Uint(&r.above)
	f = kv.List(f, &r.parts, MaxItems, (*amount).fields)
	f = kv.List(f.Uint8((*uint8)(&r.sort)), &r.ranges, MaxRanges, (*span).fields)
	if f = f.Int(&r.rest).Bool(&r.selfService); f.End(r.unit == "") {
		return f
	}
	return f.Text(&r.unit)
}

// counter is how much of a resource the claims of a project and those in it have, or those of
// them that are for the principal. There is none for 0.
type counter struct {
	at place
	n  uint64
}

func (c *counter) fields(f kv.Fields) kv.Fields {
	return f.Uint(&c.at.project, &c.at.resource, &c.at.principal, &c.n)
}

// place is where something is counted. Principal 0 is everybody.
type place struct{ project, resource, principal uint64 }

// limits are those at a pair.
type limits struct {
	project, resource uint64
	// name is the path of the project.
	name                                       path.Path
	total, eachProject, eachPrincipal, largest bound
	of                                         []ofPrincipal // in the order of their numbers
}

func (l *limits) fields(f kv.Fields) kv.Fields {
	f = f.Uint(&l.project, &l.resource).Path(&l.name)
	f = f.Uint((*uint64)(&l.total), (*uint64)(&l.eachProject), (*uint64)(&l.eachPrincipal), (*uint64)(&l.largest))
	return kv.List(f, &l.of, MaxOfPrincipals, (*ofPrincipal).fields)
}

// ofPrincipal is a limit of one principal.
type ofPrincipal struct {
	principal uint64
	name      path.Path
	total     bound
}

func (o *ofPrincipal) fields(f kv.Fields) kv.Fields {
	return f.Uint(&o.principal).Path(&o.name).Uint((*uint64)(&o.total))
}

// free is a range of units of a pool that nobody has, found by its last.
type free struct {
	pool uint64
	span
}

func (r *free) fields(f kv.Fields) kv.Fields { return f.Uint(&r.pool).With(r.span.fields) }

// resting is a range of units that came back and is not free before the log time.
type resting struct {
	until int64
	free
}

func (r *resting) fields(f kv.Fields) kv.Fields { return f.Int(&r.until).With(r.free.fields) }

type lapseKey lapse

func (k lapseKey) AppendKey(b []byte) []byte {
	return kv.StringKey(k.id).AppendKey(kv.AppendUint64Key(b, uint64(k.nanos)))
}

// AppendKey implements kv.Key.
func (p place) AppendKey(b []byte) []byte {
	return kv.AppendUint64Key(kv.AppendUint64Key(kv.AppendUint64Key(b, p.project), p.resource), p.principal)
}

type pair struct{ project, resource uint64 }

// AppendKey implements kv.Key.
func (p pair) AppendKey(b []byte) []byte {
	return kv.AppendUint64Key(kv.AppendUint64Key(b, p.project), p.resource)
}

type number = kv.Uint64Key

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
		func(c claim, add func(number)) { add(number(c.born)) })

	claimsByResource = kv.NewIndex(&Schema, claims, "claim/claim_by_resource", func(c claim, add func(number)) {
		for _, i := range c.items {
			add(number(i.resource))
		}
	})

	claimsByPrincipal = kv.NewIndex(&Schema, claims, "claim/claim_by_principal", func(c claim, add func(number)) {
		if c.principal != 0 {
			add(number(c.principal))
		}
	})

	claimsWithin = kv.NewIndex(&Schema, claims, "claim/claim_within", func(c claim, add func(kv.StringKey)) {
		if c.within != "" {
			add(kv.StringKey(c.within))
		}
	})

	lapses = kv.NewTable(&Schema, "claim/lapse", (*lapse).fields, func(l lapse) lapseKey { return lapseKey(l) }, kv.Resident)

	// endings are in the order in which the claims ended.
	endings = kv.NewTable(&Schema, "claim/ended", (*ended).fields, func(e ended) lapseKey { return lapseKey{e.when, e.id} }, 0)

	endingsByID = kv.NewUnique(&Schema, endings, "claim/ended_by_id", func(e ended) kv.StringKey { return kv.StringKey(e.id) })

	resources = kv.NewTable(&Schema, "claim/resource", (*resource).fields,
		func(r resource) number { return number(r.born) }, kv.Resident)

	resourcesByPath = kv.NewUnique(&Schema, resources, "claim/resource_by_path", func(r resource) path.Path { return r.path })

	counters = kv.NewTable(&Schema, "claim/used", (*counter).fields, func(c counter) place { return c.at }, kv.Resident)

	limitTable = kv.NewTable(&Schema, "claim/limit", (*limits).fields,
		func(l limits) pair { return pair{l.project, l.resource} }, kv.Resident)

	limitsByResource = kv.NewIndex(&Schema, limitTable, "claim/limit_by_resource",
		func(l limits, add func(number)) { add(number(l.resource)) })

	limitsByPrincipal = kv.NewIndex(&Schema, limitTable, "claim/limit_by_principal", func(l limits, add func(number)) {
		for _, o := range l.of {
			add(number(o.principal))
		}
	})

	freeUnits = kv.NewTable(&Schema, "claim/free", (*free).fields, func(f free) freeKey { return freeKey{f.pool, f.last} }, 0)

	restingUnits = kv.NewTable(&Schema, "claim/resting", (*resting).fields,
		func(r resting) restingKey { return restingKey{r.until, freeKey{r.pool, r.last}} }, kv.Resident)
)
