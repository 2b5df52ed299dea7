package meter

import (
	"cmp"
	"iter"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/item"
	"acquired/fsm/billing/internal/posting"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// To void a record is to take it off its bill, and to refund what was paid for it. Sums are simply subtracted from the
// totals of the record's series (its plan and labels). Maxima, intervals and gauges are recomputed from the remaining
// records. A source is the name of a record's sender. A line is a bill's quantity of one metric, summed over its series.

// Void takes back records that were counted.
var Void = command.Since(3, command.Audited(
	command.Define(&schema.Commands, "usage.void", mayVoid, void), func(req *pb.VoidUsageRequest) *command.Note {
		n := schema.NoteAbout("void "+strconv.Itoa(len(req.Ids))+" records of "+req.Resource+": "+req.Reason, req.Resource)
		n.Details = strings.Join(req.Ids, ", ")
		return n
	}))

// contentKey identifies a record together with the hash of its content.
type contentKey struct {
	seen        bill.SeenKey
	contentHash uint64
}

// AppendKey implements kv.Key.
func (k contentKey) AppendKey(b []byte) []byte {
	return kv.AppendUint64Key(k.seen.AppendKey(b), k.contentHash)
}

// Voided records are kept as long as counted ones. Sending one again changes nothing, but its id is
// free for a corrected record.
var (
	voided = kv.NewTable(&schema.Tables, "usage/voided", (*bill.Record).Fields, func(r bill.Record) bill.RecordKey { return r.Key }, 0).Queue()

	VoidedByContent = kv.NewUnique(&schema.Tables, voided, "usage/voided_by_content",
		func(r bill.Record) contentKey { return contentKey{r.Seen, r.ContentHash} }).Filtered()

	voidedByProject = kv.NewIndex(&schema.Tables, voided, "usage/voided_by_project",
		func(r bill.Record, add func(schema.NodeID)) { add(schema.NodeID(r.Project)) })

	voidedByResource = kv.NewIndex(&schema.Tables, voided, "usage/voided_by_resource",
		func(r bill.Record, add func(schema.NodeID)) { add(schema.NodeID(r.Seen.Resource)) })
)

// VoidedRecords returns the table of voided records, for reading.
func VoidedRecords() *kv.Table[bill.RecordKey, bill.Record] { return voided }

// maxSearched is how many records of a resource are searched for an id whose source is unknown.
const maxSearched = 100_000

func mayVoid(_ kv.Reader, req *pb.VoidUsageRequest) ([]command.Need, error) {
	if len(req.Ids) == 0 {
		return nil, fault.Invalid.New("the ids of the records to void are required")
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
	list, err := findToVoid(tx, resource.NodeID, req)
	if err != nil {
		return nil, err
	}
	res, err := VoidRecords(tx, list, req.Reason, req.RefundTo)
	if err != nil {
		return nil, err
	}
	if tx.Format >= item.Format {
		if err := checkNoneRevived(tx, list); err != nil {
			return nil, err
		}
	}
	res.AlreadyVoided = uint64(len(req.Ids) - len(list))
	return res, nil
}

// checkNoneRevived refuses a void that leaves an instance of a removed project running. Its bills are no longer
// settled, so their debt would grow and never be written off.
func checkNoneRevived(tx *command.Tx, list []bill.Record) error {
	for _, r := range list {
		s := bill.AllSeries.Ref(tx, r.Series)
		if schema.IsSameNode(tx, s.ProjectPath, s.Project) {
			continue
		}
		for _, metric := range priceplan.VersionsOf(tx, s.Resource, s.Plan).Gauges() {
			if _, runs := RunningPoint(tx, bill.PointKey{Series: s.ID, Metric: metric, From: schema.MaxTime}); runs {
				return fault.Conflict.New("cannot void record %s alone: an instance of a removed project would be left running; also void the record that started it",
					fault.Quote(r.ID)).With("id", r.ID)
			}
		}
	}
	return nil
}

// VoidRecords voids counted records, and refunds what was overpaid.
func VoidRecords(tx *command.Tx, list []bill.Record, reason, refundTo string) (*pb.VoidUsageResponse, error) {
	cause, err := posting.NewCause(tx, reason, refundTo)
	if err != nil {
		return nil, err
	}
	batch := NewCorrection(tx, cause)
	list = batch.prepareRemoval(list)
	for i, r := range list {
		switch {
		case r.Paid && tx.Format < 4:
			return nil, fault.Conflict.New("cannot void record %s, because its job was paid directly and not through a bill: refund the payment in the ledger", fault.Quote(r.ID))
		case tx.Time >= bill.RecordKeptUntil(tx, r.Seen.Resource, r.Key.End):
			return nil, fault.Conflict.New("record %s is too old to be voided: the records of %s are no longer kept",
				fault.Quote(r.ID), schema.MonthName(r.Key.End))
		case tx.Format >= 4 && WasVoidedFor(tx, r.Seen, reason):
			return nil, fault.Conflict.New("record %s was already voided for this reason, and has been corrected since: to void the corrected record, give another reason",
				fault.Quote(r.ID)).With("id", r.ID)
		}
		bill.Records.Delete(tx.Tx, r.Key)
		r.Void = bill.Voiding{When: tx.Time, By: tx.Caller.Principal, Reason: reason}
		noteSource(tx, &r)
		voided.Insert(tx.Tx, r)
		list[i] = r
	}
	var billed []bill.Record
	var credits []*pb.Credited
	for _, r := range list {
		if !r.Paid {
			billed = append(billed, r)
			continue
		}
		refunds, err := refundPaidRecord(tx, &r, cause)
		if err != nil {
			return nil, err
		}
		credits = append(credits, refunds...)
	}
	if err := batch.uncount(billed); err != nil {
		return nil, err
	}
	res := &pb.VoidUsageResponse{Index: tx.Index, Voided: uint64(len(list)), Changes: batch.BookCorrections()}
	res.Credits = ShowCredits(tx, credits)
	if err := batch.SettleChanged(); err != nil {
		return nil, err
	}
	res.Postings = cause.Describe(tx)
	return res, nil
}

// WasVoidedFor reports whether an earlier record with the same source and id was voided for the reason.
// A corrected record may reuse the id, and a repeated request must not void it.
func WasVoidedFor(r kv.Reader, key bill.SeenKey, reason string) bool {
	for earlier := range VoidedByContent.WithPrefix(r, key) {
		if earlier.Void.Reason == reason {
			return true
		}
	}
	return false
}

// findToVoid returns the records that a request names, except for those that are already voided.
func findToVoid(tx *command.Tx, resource uint64, req *pb.VoidUsageRequest) (list []bill.Record, err error) {
	missing := make(map[string]bool)
	for _, id := range req.Ids {
		r, ok := bill.RecordsSeen.Find(tx, SeenKeyOf(resource, cmp.Or(req.Source, string(tx.Caller.Principal)), id))
		// A sale is a purchase from an outside service. Its record has the source SaleSource, which also begins its id.
		mayBeSale := req.Source == "" && tx.Format >= item.Format && strings.HasPrefix(id, SaleSource+"-")
		if !ok && mayBeSale { // look it up directly, because there can be too many sales to search
			r, ok = bill.RecordsSeen.Find(tx, SeenKeyOf(resource, SaleSource, id))
		}
		if ok {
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
	for _, records := range recordsToSearch(tx, resource, req, missing) {
		searched := 0
		for r := range records {
			searched++
			if searched > maxSearched {
				break
			}
			if !missing[r.ID] || req.Source != "" && r.Source != req.Source {
				continue
			}
			if other, ok := sources[r.ID]; ok && other != r.Source {
				return nil, fault.Conflict.New("several sources have sent a record with the id %s: specify the source", fault.Quote(r.ID)).With("id", r.ID)
			}
			sources[r.ID] = r.Source
			if r.Void.When == 0 {
				list = append(list, r)
			}
		}
	}
	for _, id := range req.Ids {
		if missing[id] && sources[id] == "" {
			return nil, fault.NotFound.New(`counted record %s not found: check its id and source with "acquired usage records"`,
				fault.Quote(id)).With("id", id)
		}
	}
	return list, nil
}

// recordsToSearch returns sequences of the records that may have the missing ids. If the possible sources are known, it
// looks the ids up under each source. Otherwise the resource's records must be scanned, newest first.
func recordsToSearch(tx *command.Tx, resource uint64, req *pb.VoidUsageRequest, missing map[string]bool) []iter.Seq[bill.Record] {
	all := []iter.Seq[bill.Record]{voidedByResource.Scan(tx, schema.NodeID(resource), nil, true)}
	if req.Source == "" {
		all = append(all, bill.RecordsByResource.Scan(tx, schema.NodeID(resource), nil, true))
	}
	if tx.Format < sourcesFormat {
		return all
	}
	sources, isComplete := sourcesOf(tx, resource, req.Source)
	if !isComplete {
		return all
	}
	var found []bill.Record
	for _, id := range req.Ids {
		if missing[id] {
			found = append(found, sources.voidedWithID(tx, id)...)
			found = append(found, sources.countedWithID(tx, id)...)
		}
	}
	slices.SortFunc(found, newestFirst)
	// Voided records that end before voidedFrom may have sources that are not in the list, so they must be scanned.
	olderVoided := voidedByResource.Scan(tx, schema.NodeID(resource), bill.RecordKey{End: sources.voidedFrom}, true)
	return []iter.Seq[bill.Record]{olderVoided, slices.Values(found)}
}

func newestFirst(a, b bill.Record) int { return b.Key.Compare(a.Key) }

// uncount subtracts deleted records from the items, totals and gauges that they were counted in.
func (batch *Batch) uncount(list []bill.Record) error {
	if err := batch.leaveItems(list); err != nil {
		return err
	}
	var stale []StaleTotal
	// ending caches the remaining records by project and end time, from which the gauges at that time are rebuilt.
	ending := make(map[[2]uint64][]bill.Record)
	for _, r := range list {
		batch.subtractFromDailySums(&r)
		batch.uncountForCap(&r) // frees the amount under the member's personal spending limit
		s := bill.AllSeries.Ref(batch.tx, r.Series)
		version := &batch.Versions(s.Resource, s.Plan)[r.Version-1]
		month, _ := calendar.Month(r.Key.End)
		billKey := schema.BillKey{Month: cmp.Or(r.Month, month), ProjectPlanKey: s.PlanKey()}
		bill.Splits.Delete(batch.tx.Tx, billKey) // so that it is rebuilt
		for i := range version.Metrics {
			// A sum can be subtracted. A maximum or an interval has to be recomputed from the remaining records.
			m, q := &version.Metrics[i], r.Quantities[i]
			switch {
			case m.Function == priceplan.Sum:
				batch.adjustTotal(s, m, month, r.Month, new(big.Int).Neg(q))
			case m.Function == priceplan.Maximum && q.Sign() > 0, m.Function == priceplan.Interval && r.Month == 0 && !r.Paid:
				stale = append(stale, StaleTotal{s, m, month})
			}
		}
		if r.SetsGauges() && len(version.Gauges()) > 0 {
			key := [2]uint64{r.Project, uint64(r.Key.End)}
			if _, ok := ending[key]; !ok {
				ending[key] = nil
				for other := range bill.RecordsByProject.Scan(batch.tx, schema.NodeID(r.Project), bill.RecordKey{End: r.Key.End}, false) {
					if other.Key.End != r.Key.End {
						break
					}
					ending[key] = append(ending[key], other)
				}
			}
			batch.resetGauges(s, r.Key.End, ending[key])
		}
	}
	err := batch.Recount(stale)
	batch.markStaleMaxima()
	return err
}

// TotalIn returns the key of a series' total for the usage of a month. booked is the later month that bills the usage,
// or 0 if its own month does.
func TotalIn(s *bill.Series, m *priceplan.Metric, month, booked int64) bill.TotalKey {
	if booked == 0 {
		return bill.TotalKey{Series: s.ID, Month: month, Metric: m.Name, Revision: m.Revision}
	}
	return bill.TotalKey{Series: s.ID, Month: booked, Metric: m.Name, Revision: m.Revision, Late: month}
}

// adjustTotal adds change to a series' monthly total of a sum or maximum metric, and to the matching line of the bill.
func (batch *Batch) adjustTotal(s *bill.Series, m *priceplan.Metric, month, booked int64, change *big.Int) {
	if change.Sign() == 0 {
		return
	}
	key := TotalIn(s, m, month, booked)
	if batch.paidOnly {
		batch.adjustPaid(s, key, change)
		return
	}
	batch.saveClosed(s, key.Month)
	if m.Function == priceplan.Maximum && key.Late == 0 && batch.tx.Format >= 4 { // another series may now have the maximum
		for _, id := range MergedSeries(batch.tx, s, m, month) {
			batch.saveClosed(bill.AllSeries.Ref(batch.tx, id), month)
		}
	}
	old, _ := bill.Totals.Get(batch.tx, key)
	bill.Totals.Put(batch.tx.Tx, bill.Total{Key: key, Quantity: schema.Add(old.Quantity, change)})
	batch.adjustLine(s, key, change, nil)
}

// adjustLine adds n to the quantity and rate to the rate of a bill's line, and schedules the bill for settlement.
func (batch *Batch) adjustLine(s *bill.Series, key bill.TotalKey, n, rate *big.Int) {
	batch.WatchBill(s, key.Month)
	l := batch.lineAt(s, bill.LineKey{
		ProjectPlanKey: s.PlanKey(),
		Metric:         key.Metric,
		Month:          key.Month,
		Revision:       key.Revision,
		Late:           key.Late,
		Paid:           false,
	})
	l.Quantity = schema.Add(l.Quantity, n)
	l.Rate = schema.Add(l.Rate, rate)
	bill.Lines.Put(batch.tx.Tx, l)
	batch.scheduleBill(s, key.Month)
}
