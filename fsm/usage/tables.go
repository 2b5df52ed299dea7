package usage

import (
	"crypto/sha256"
	"math/big"

	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/money"
	"acquired/fsm/path"
	"acquired/fsm/project"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/schema"
)

// Nodes are named by their birth number here: see tree.Node. A project that is made anew has
// nothing of the one that had its name. Numbers in records are never changed, only replaced.

// record is usage that was counted.
type record struct {
	key recordKey
	// seen is what a second record is found out by, said what the first one said.
	seen seenKey
	said uint64
	// source and id are of the provider.
	source, id string
	project    uint64
	series     seriesID
	// start is when the usage began; it ended at key.end.
	start int64
	// counted is when the record came, and in month is it counted if not in its own.
	counted int64
	month   int64
	// version is that of the plan, and quantities are those of its metrics.
	version    uint32
	quantities []*big.Int
	region     string
	// paid: somebody else charges for it.
	paid bool
	// backdated says that the record set its gauges at its end, although that month was closed.
	backdated bool
	// fingerprint is zero unless the record has a row in fingerprints.
	fingerprint [16]byte
	void        voiding
	// part is the position of its sums and maxima in the sheet of its bill.
	part uint32
	// origin and slurm are empty before format 4.
	origin importOrigin
	slurm  slurmMark
}

func (r *record) fields(f kv.Fields) kv.Fields {
	f = f.With(r.key.fields, r.seen.fields).Uint(&r.said).Text(&r.source, &r.id).Uint(&r.project).Array(r.series[:])
	length := r.key.end - r.start
	f = f.Int(&length)
	if f.Reading() {
		r.start = r.key.end - length
	}
	f = f.Int(&r.counted, &r.month).Uint32(&r.version)
	f = kv.List(f, &r.quantities, 2*schema.MaxMetrics, schema.BigField).Text(&r.region).Bool(&r.paid)
	unmarked := r.origin == importOrigin{} && r.slurm == slurmMark{}
	if f.End(!r.backdated && r.fingerprint == [16]byte{} && r.void.when == 0 && r.part == 0 && unmarked) {
		return f
	}
	f = f.Bool(&r.backdated).Array(r.fingerprint[:])
	if f.End(r.void.when == 0 && r.part == 0 && unmarked) {
		return f
	}
	f = f.Int(&r.void.when).Path(&r.void.by).Text(&r.void.reason)
	if f.End(r.part == 0 && unmarked) {
		return f
	}
	f = f.Uint32(&r.part)
	if f.End(unmarked) {
		return f
	}
	return f.With(r.origin.fields, r.slurm.fields)
}

// recordKey orders records by when the usage ended, and then as they came.
type recordKey struct {
	end int64
	id  command.ID
}

func (k *recordKey) fields(f kv.Fields) kv.Fields { return f.Int(&k.end).With(k.id.Fields) }

// AppendKey implements kv.Key.
func (k recordKey) AppendKey(b []byte) []byte {
	return k.id.AppendKey(kv.AppendUint64Key(b, uint64(k.end)))
}

// seenKey is a resource, and the hash of the names that a provider gave a record.
type seenKey struct {
	resource uint64
	hash     [16]byte
}

func (k *seenKey) fields(f kv.Fields) kv.Fields { return f.Uint(&k.resource).Array(k.hash[:]) }

// AppendKey implements kv.Key.
func (k seenKey) AppendKey(b []byte) []byte {
	return append(kv.AppendUint64Key(b, k.resource), k.hash[:]...)
}

// failed is usage that could not be counted.
type failed struct {
	id     command.ID
	seen   seenKey
	when   int64
	reason string
	sent   sent
	// importID is that of the import that sent it, or 0.
	importID command.ID
}

func (r *failed) fields(f kv.Fields) kv.Fields {
	f = f.With(r.id.Fields, r.seen.fields).Int(&r.when).Text(&r.reason).With(r.sent.fields)
	if f.End(r.importID == command.ID{}) {
		return f
	}
	return f.With(r.importID.Fields)
}

// series are all records of one thing.
type series struct {
	id seriesID
	seriesNames
	schema.Paths
}

func (s *series) fields(f kv.Fields) kv.Fields {
	f = f.Array(s.id[:]).Uint(&s.project, &s.resource).Text(&s.plan, &s.instance, &s.space, &s.consumer)
	return f.Path(&s.ProjectPath, &s.ResourcePath)
}

// seriesID is the hash of the names.
type seriesID [16]byte

// AppendKey implements kv.Key.
func (id seriesID) AppendKey(b []byte) []byte { return append(b, id[:]...) }

// seriesNames say which thing it is.
type seriesNames struct {
	project, resource               uint64
	plan, instance, space, consumer string
}

func (n *seriesNames) id() (id seriesID) {
	b := kv.AppendUint(kv.AppendUint(nil, n.project), n.resource)
	for _, s := range [...]string{n.plan, n.instance, n.space, n.consumer} {
		b = kv.AppendString(b, s)
	}
	h := sha256.Sum256(b)
	copy(id[:], h[:])
	return id
}

// total is the quantity of a metric of a series in a window.
type total struct {
	key totalKey
	n   *big.Int
	// level is what an interval has now, and since is when that began; 0 is no interval.
	level *big.Int
	since int64
}

func (t *total) fields(f kv.Fields) kv.Fields {
	f = f.Array(t.key.series[:]).Int(&t.key.month).Text(&t.key.metric).Uint32(&t.key.revision).Int(&t.key.late)
	f = schema.BigField(&t.n, f)
	if f.End(t.since == 0) {
		return f
	}
	return schema.BigField(&t.level, f).Int(&t.since)
}

// totalKey names a window of a metric: a month, as far as the revision of the metric counted.
type totalKey struct {
	series   seriesID
	month    int64
	metric   string
	revision uint32
	// late is the month in which the usage was if that was closed; 0 is this one.
	late int64
}

// AppendKey implements kv.Key.
func (k totalKey) AppendKey(b []byte) []byte {
	b = kv.StringKey(k.metric).AppendKey(kv.AppendUint64Key(k.series.AppendKey(b), uint64(k.month)))
	return kv.AppendUint64Key(kv.AppendUint32Key(b, k.revision), uint64(k.late))
}

// point is a level of a gauge, from a time until that of the next point.
type point struct {
	key   pointKey
	level *big.Int
}

func (p *point) fields(f kv.Fields) kv.Fields {
	f = f.Array(p.key.series[:]).Text(&p.key.metric).Int(&p.key.from)
	return schema.BigField(&p.level, f)
}

type pointKey struct {
	series seriesID
	metric string
	from   int64
}

// AppendKey implements kv.Key. The newest is first.
func (k pointKey) AppendKey(b []byte) []byte {
	return kv.AppendUint64Key(kv.StringKey(k.metric).AppendKey(k.series.AppendKey(b)), ^uint64(k.from))
}

// line is what the series of a project have together of a metric in a window.
type line struct {
	key lineKey
	schema.Paths
	// n is the quantity. That of a gauge is n and, for each millisecond of the window, rate.
	n, rate *big.Int
	// until is the time of the last change of a gauge: no earlier time can be asked for.
	until int64
}

func (l *line) fields(f kv.Fields) kv.Fields {
	f = f.With(l.key.ProjectPlanKey.Fields).Text(&l.key.metric).Int(&l.key.month).Uint32(&l.key.revision).Int(&l.key.late)
	f = f.Bool(&l.key.paid).Path(&l.ProjectPath, &l.ResourcePath)
	f = schema.BigField(&l.n, f)
	return schema.BigField(&l.rate, f).Int(&l.until)
}

type lineKey struct {
	schema.ProjectPlanKey
	metric   string
	month    int64
	revision uint32
	late     int64
	// paid: another domain charges for it, and no bill has it.
	paid bool
}

// AppendKey implements kv.Key. The newest window is first.
func (k lineKey) AppendKey(b []byte) []byte {
	b = kv.AppendUint64Key(kv.StringKey(k.metric).AppendKey(k.ProjectPlanKey.AppendKey(b)), ^uint64(k.month))
	return kv.AppendBool(kv.AppendUint64Key(kv.AppendUint32Key(b, ^k.revision), uint64(k.late)), k.paid)
}

// bill is what a project owes for a plan and a month.
type bill struct {
	key schema.BillKey
	schema.Paths
	// next is when it is settled next; 0 is when more is counted.
	next int64
	// From format 4, the bill's sheet takes over from payer, of, moved, payments, credit and writtenOff.
	// payer is who pays, from when something was paid, and by the project of.
	payer project.Payer
	of    path.Path
	// moved is what each account of the payer paid, less what it got back, and steps how often.
	moved []money.Amount
	steps uint64
	// payments take over from moved in format 3, where the payer of a bill can change.
	payments []payment
	// credit was received from other bills, or given to them if it is negative. Nil is 0, here and
	// in writtenOff.
	credit, writtenOff *big.Int
	writeOffReason     string
	// warned says that the manager was told that the bill cannot be paid.
	warned bool
}

func (b *bill) fields(f kv.Fields) kv.Fields {
	f = f.With(b.key.Fields).Path(&b.ProjectPath, &b.ResourcePath).Int(&b.next).With(b.payer.Fields).Path(&b.of)
	f = kv.List(f, &b.moved, project.MaxPaying, func(a *money.Amount, f kv.Fields) kv.Fields { return f.Amount(a) })
	f = f.Uint(&b.steps)
	if f.End(len(b.payments) == 0 && schema.OrZero(b.credit).Sign() == 0 && schema.OrZero(b.writtenOff).Sign() == 0 && !b.warned) {
		return f
	}
	f = kv.List(f, &b.payments, funds.MaxPayments, (*payment).fields)
	f = schema.BigField(&b.writtenOff, schema.BigField(&b.credit, f)).Text(&b.writeOffReason)
	if f.End(!b.warned) {
		return f
	}
	return f.Bool(&b.warned)
}

// due is when a bill is settled.
type due struct {
	when int64
	bill schema.BillKey
}

func (d *due) fields(f kv.Fields) kv.Fields { return f.Int(&d.when).With(d.bill.Fields) }

// AppendKey implements kv.Key.
func (d due) AppendKey(b []byte) []byte {
	return d.bill.AppendKey(kv.AppendUint64Key(b, uint64(d.when)))
}

var (
	records = kv.NewTable(&Schema, "usage/record", (*record).fields,
		func(r record) recordKey { return r.key }, 0)

	recordsSeen = kv.NewUnique(&Schema, records, "usage/record_seen", func(r record) seenKey { return r.seen }).Filtered()

	recordsByProject = kv.NewIndex(&Schema, records, "usage/record_by_project",
		func(r record, add func(schema.NodeID)) { add(schema.NodeID(r.project)) })

	recordsByResource = kv.NewIndex(&Schema, records, "usage/record_by_resource",
		func(r record, add func(schema.NodeID)) { add(schema.NodeID(r.seen.resource)) })

	failures = kv.NewTable(&Schema, "usage/failed", (*failed).fields,
		func(f failed) command.ID { return f.id }, 0)

	failuresSeen = kv.NewUnique(&Schema, failures, "usage/failed_seen", func(f failed) seenKey { return f.seen })

	failuresByResource = kv.NewIndex(&Schema, failures, "usage/failed_by_resource",
		func(f failed, add func(schema.NodeID)) { add(schema.NodeID(f.seen.resource)) })

	allSeries = kv.NewTable(&Schema, "usage/series", (*series).fields,
		func(s series) seriesID { return s.id }, 0)

	seriesByProject = kv.NewIndex(&Schema, allSeries, "usage/series_by_project",
		func(s series, add func(schema.NodeID)) { add(schema.NodeID(s.project)) })

	seriesByResource = kv.NewIndex(&Schema, allSeries, "usage/series_by_resource",
		func(s series, add func(schema.NodeID)) { add(schema.NodeID(s.resource)) })

	totals = kv.NewTable(&Schema, "usage/total", (*total).fields,
		func(t total) totalKey { return t.key }, 0)

	points = kv.NewTable(&Schema, "usage/point", (*point).fields,
		func(p point) pointKey { return p.key }, 0)

	lines = kv.NewTable(&Schema, "usage/line", (*line).fields,
		func(l line) lineKey { return l.key }, 0)

	linesByResource = kv.NewIndex(&Schema, lines, "usage/line_by_resource",
		func(l line, add func(schema.NodeID)) { add(schema.NodeID(l.key.Resource)) })

	bills = kv.NewTable(&Schema, "usage/bill", (*bill).fields,
		func(b bill) schema.BillKey { return b.key }, 0)

	dues = kv.NewTable(&Schema, "usage/due", (*due).fields, func(d due) due { return d }, 0)
)
