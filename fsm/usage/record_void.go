package usage

import (
	"cmp"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Void takes back records that were counted.
var Void = command.Since(3, command.Audited(command.Define(&Commands, "usage.void", mayVoid, void), func(req *pb.VoidUsageRequest) *command.Note {
	n := schema.NoteAbout("void "+strconv.Itoa(len(req.Ids))+" records of "+req.Resource+": "+req.Reason, req.Resource)
	n.Details = strings.Join(req.Ids, ", ")
	return n
}))

// voiding says when a record was voided, by whom and why.
type voiding struct {
	when   int64
	by     path.Path
	reason string
}

// contentKey identifies a record together with what it says.
type contentKey struct {
	seen seenKey
	said uint64
}

// AppendKey implements kv.Key.
func (k contentKey) AppendKey(b []byte) []byte {
	return kv.AppendUint64Key(k.seen.AppendKey(b), k.said)
}

// Voided records are kept as long as counted ones. Sending one again changes nothing, but its id is
// free for a corrected record.
var (
	voided = kv.NewTable(&Schema, "usage/voided", (*record).fields, func(r record) recordKey { return r.key }, 0)

	voidedByContent = kv.NewUnique(&Schema, voided, "usage/voided_by_content",
		func(r record) contentKey { return contentKey{r.seen, r.said} }).Filtered()

	voidedByProject = kv.NewIndex(&Schema, voided, "usage/voided_by_project",
		func(r record, add func(schema.NodeID)) { add(schema.NodeID(r.project)) })

	voidedByResource = kv.NewIndex(&Schema, voided, "usage/voided_by_resource",
		func(r record, add func(schema.NodeID)) { add(schema.NodeID(r.seen.resource)) })
)

// maxSearched is how many records of a resource are searched for an id whose source is not given.
const maxSearched = 100_000

func mayVoid(_ kv.Reader, req *pb.VoidUsageRequest) ([]command.Need, error) {
	if len(req.Ids) == 0 {
		return nil, fault.Invalid.New("name the ids of the records to void")
	}
	if err := schema.CheckLabel("reason", req.Reason, 1); err != nil {
		return nil, err
	}
	return mayNameFailed(req.Resource, req.Source, req.Ids)
}

func void(tx *command.Tx, req *pb.VoidUsageRequest) (*pb.VoidUsageResponse, error) {
	resource, err := schema.FindResource(tx, req.Resource)
	if err != nil {
		return nil, err
	}
	list, err := findToVoid(tx, resource.Born, req)
	if err != nil {
		return nil, err
	}
	res, err := voidRecords(tx, list, req.Reason)
	if err != nil {
		return nil, err
	}
	res.AlreadyVoided = uint64(len(req.Ids) - len(list))
	return res, nil
}

// voidRecords voids counted records, and refunds what was overpaid.
func voidRecords(tx *command.Tx, list []record, reason string) (*pb.VoidUsageResponse, error) {
	c := newCounting(tx)
	c.listChanges = true
	list = c.sealBillsOf(list)
	for i, r := range list {
		switch {
		case r.paid && tx.Format < 4:
			return nil, fault.Conflict.New("record %s belongs to a job, which was paid without a bill: refund its payment in the ledger", fault.Quote(r.id))
		case tx.Time >= recordKeptUntil(tx, r.seen.resource, r.key.end):
			return nil, fault.Conflict.New("record %s is too old to be voided: the records of %s are no longer kept", fault.Quote(r.id), schema.MonthName(r.key.end))
		case tx.Format >= 4 && wasVoidedFor(tx, r.seen, reason):
			return nil, fault.Conflict.New("record %s was already voided for this reason, and has been corrected since: to void the corrected record, give another reason",
				fault.Quote(r.id)).With("id", r.id)
		}
		records.Delete(tx.Tx, r.key)
		r.void = voiding{tx.Time, tx.Caller.Principal, reason}
		voided.Insert(tx.Tx, r)
		list[i] = r
	}
	var billed []record
	var credits []*pb.Credited
	for _, r := range list {
		if !r.paid {
			billed = append(billed, r)
			continue
		}
		refunds, err := refundPaidRecord(tx, &r, reason)
		if err != nil {
			return nil, err
		}
		credits = append(credits, refunds...)
	}
	if err := c.uncount(billed); err != nil {
		return nil, err
	}
	res := &pb.VoidUsageResponse{Index: tx.Index, Voided: uint64(len(list)), Changes: c.bookCorrections()}
	res.Credits = ShowCredits(tx, credits)
	c.settleChanged()
	return res, nil
}

// wasVoidedFor reports whether an earlier record with the same source and id was voided for the reason.
// A corrected record may reuse the id, and a repeated request must not void it.
func wasVoidedFor(r kv.Reader, key seenKey, reason string) bool {
	for earlier := range voidedByContent.WithPrefix(r, key) {
		if earlier.void.reason == reason {
			return true
		}
	}
	return false
}

// findToVoid returns the records that a request names, except for those that are already voided.
func findToVoid(tx *command.Tx, resource uint64, req *pb.VoidUsageRequest) (list []record, err error) {
	missing := make(map[string]bool)
	for _, id := range req.Ids {
		if r, ok := recordsSeen.Find(tx, seen(resource, cmp.Or(req.Source, string(tx.Caller.Principal)), id)); ok {
			list = append(list, r)
		} else {
			missing[id] = true
		}
	}
	if len(missing) == 0 {
		return list, nil
	}
	// Voided records count as matches too: otherwise a repeated request could go on to void the
	// record that another source sent with the same id.
	sources := make(map[string]string)
	for _, index := range [...]*kv.Index[schema.NodeID, record]{voidedByResource, recordsByResource} {
		if index == recordsByResource && req.Source != "" {
			break
		}
		searched := 0
		for r := range index.Scan(tx, schema.NodeID(resource), nil, true) {
			searched++
			if searched > maxSearched {
				break
			}
			if !missing[r.id] || req.Source != "" && r.source != req.Source {
				continue
			}
			if other, ok := sources[r.id]; ok && other != r.source {
				return nil, fault.Conflict.New("several sources have sent a record %s: name the source", fault.Quote(r.id)).With("id", r.id)
			}
			sources[r.id] = r.source
			if r.void.when == 0 {
				list = append(list, r)
			}
		}
	}
	for _, id := range req.Ids {
		if missing[id] && sources[id] == "" {
			return nil, fault.NotFound.New("no counted record %s was found: check its id and source with acquired usage records", fault.Quote(id)).With("id", id)
		}
	}
	return list, nil
}

// uncount removes the effect of records that have been deleted.
func (c *counting) uncount(list []record) error {
	if err := c.leaveParts(list); err != nil {
		return err
	}
	var stale []staleTotal
	ending := make(map[[2]uint64][]record)
	for _, r := range list {
		c.uncountForCap(&r)
		s := allSeries.Ref(c.tx, r.series)
		version := &c.versions(s.resource, s.plan)[r.version-1]
		month, _ := calendar.Month(r.key.end)
		splits.Delete(c.tx.Tx, schema.BillKey{Month: cmp.Or(r.month, month), ProjectPlanKey: s.planOf()}) // so that it is rebuilt
		for i := range version.Metrics {
			switch m, q := &version.Metrics[i], r.quantities[i]; {
			case m.Function == plan.Sum:
				c.adjust(s, m, month, r.month, new(big.Int).Neg(q))
			case m.Function == plan.Maximum && q.Sign() > 0, m.Function == plan.Interval && r.month == 0 && !r.paid:
				stale = append(stale, staleTotal{s, m, month})
			}
		}
		if r.setsGauges() && len(version.Gauges()) > 0 {
			key := [2]uint64{r.project, uint64(r.key.end)}
			if _, ok := ending[key]; !ok {
				ending[key] = nil
				for other := range recordsByProject.Scan(c.tx, schema.NodeID(r.project), recordKey{end: r.key.end}, false) {
					if other.key.end != r.key.end {
						break
					}
					ending[key] = append(ending[key], other)
				}
			}
			c.resetGauges(s, r.key.end, ending[key])
		}
	}
	err := c.recount(stale)
	c.markStaleMaxima()
	return err
}

// totalIn returns the key of a total for usage of a month that is booked in a later one, or in its own if
// booked is 0.
func totalIn(s *series, m *plan.Metric, month, booked int64) totalKey {
	if booked == 0 {
		return totalKey{s.id, month, m.Name, m.Revision, 0}
	}
	return totalKey{s.id, booked, m.Name, m.Revision, month}
}

// adjust changes the total of a sum or a max, and its line.
func (c *counting) adjust(s *series, m *plan.Metric, month, booked int64, by *big.Int) {
	if by.Sign() == 0 {
		return
	}
	key := totalIn(s, m, month, booked)
	if c.paidOnly {
		c.adjustPaid(s, key, by)
		return
	}
	c.saveClosed(s, key.month)
	if m.Function == plan.Maximum && key.late == 0 && c.tx.Format >= 4 { // the max may pass to another of them
		for _, id := range s.mergedWith(c.tx, m, month) {
			c.saveClosed(allSeries.Ref(c.tx, id), month)
		}
	}
	was, _ := totals.Get(c.tx, key)
	totals.Put(c.tx.Tx, total{key: key, n: schema.Add(was.n, by)})
	c.adjustLine(s, key, by, nil)
}

func (c *counting) adjustLine(s *series, key totalKey, n, rate *big.Int) {
	c.watch(s, key.month)
	l := c.line(s, lineKey{s.planOf(), key.metric, key.month, key.revision, key.late, false})
	l.n, l.rate = schema.Add(l.n, n), schema.Add(l.rate, rate)
	lines.Put(c.tx.Tx, l)
	c.touch(s, key.month)
}

// staleTotal is a max or an interval that must be computed again from the records of its month.
type staleTotal struct {
	s     *series
	m     *plan.Metric
	month int64
}

// recount reads the records of each project and month once, and recomputes the totals.
func (c *counting) recount(stale []staleTotal) error {
	read := 0
	for len(stale) > 0 {
		project, month := stale[0].s.project, stale[0].month
		same := func(t staleTotal) bool { return t.s.project == project && t.month == month }
		survivors := make(map[seriesID][]record)
		for _, t := range stale {
			survivors[t.s.id] = nil
		}
		_, over := calendar.Month(month)
		for r := range recordsByProject.Scan(c.tx, schema.NodeID(project), recordKey{end: month}, false) {
			if r.key.end >= over {
				break
			}
			read++
			if read > schema.MaxRecordsRead {
				return fault.Exhausted.New("recomputing a max or an interval reads the records of its project and month, and one call reads at most %d", schema.MaxRecordsRead)
			}
			if list, wanted := survivors[r.series]; wanted {
				survivors[r.series] = append(list, r)
			}
		}
		done := make(map[totalKey]bool)
		for _, t := range stale {
			key := totalIn(t.s, t.m, month, 0)
			if !same(t) || done[key] {
				continue
			}
			done[key] = true
			if t.m.Function == plan.Maximum {
				c.recountMax(t, survivors[t.s.id])
			} else {
				c.recountInterval(t, survivors[t.s.id])
			}
		}
		stale = slices.DeleteFunc(stale, same)
	}
	return nil
}

// metricIn returns a record's plan and the position of the total's metric in it, or -1.
func (c *counting) metricIn(t staleTotal, r *record) (*plan.Version, int) {
	version := &c.versions(t.s.resource, t.s.plan)[r.version-1]
	return version, slices.IndexFunc(version.Metrics, func(m plan.Metric) bool { return m.Name == t.m.Name && m.Revision == t.m.Revision })
}

// recountMax books in each month how much the records that were counted in it raised the maximum.
func (c *counting) recountMax(t staleTotal, survivors []record) {
	greatest := make(map[int64]*big.Int)
	for _, r := range survivors {
		if _, i := c.metricIn(t, &r); i >= 0 && r.quantities[i].Cmp(schema.ValueOrZero(greatest, r.month)) > 0 {
			greatest[r.month] = r.quantities[i]
		}
	}
	reached := new(big.Int)
	for booked := int64(0); booked <= c.tx.Time; _, booked = calendar.Month(max(booked, t.month)) {
		raise := schema.Sub(greatest[booked], schema.Min(schema.ValueOrZero(greatest, booked), reached))
		reached = schema.Add(reached, raise)
		was, _ := totals.Get(c.tx, totalIn(t.s, t.m, t.month, booked))
		c.adjust(t.s, t.m, t.month, booked, schema.Sub(raise, was.n))
	}
	c.mergeMax(t.s, t.m, t.month)
}

func (c *counting) recountInterval(t staleTotal, survivors []record) {
	key := totalIn(t.s, t.m, t.month, 0)
	is := refolded{total: total{key: key, n: new(big.Int)}}
	from, to := calendar.Month(t.month)
	for _, r := range survivors {
		if version, i := c.metricIn(t, &r); i >= 0 && r.month == 0 && !r.paid {
			is.add(&r, r.quantities[i], r.quantities[version.BeforeIndex(i)], from, to)
		}
	}
	c.saveClosed(t.s, t.month)
	was, _ := totals.Get(c.tx, key)
	if is.since == 0 {
		totals.Delete(c.tx.Tx, key)
	} else {
		totals.Put(c.tx.Tx, is.total)
	}
	c.adjustLine(t.s, key, schema.Sub(is.n, was.n), schema.Sub(is.level, was.level))
	c.floorInterval(t.s, &is.total)
}
