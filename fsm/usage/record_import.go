package usage

import (
	"strconv"

	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Import counts records in their own months, even closed ones.
var Import = command.Since(3, command.Audited(command.Define(&Commands, "usage.import", mayImport, importRecords), noteImport))

// maxImportMonths is the age of the oldest history that can be loaded.
const maxImportMonths = 360

func mayImport(r kv.Reader, req *pb.ImportUsageRequest) ([]command.Need, error) {
	needs, err := maySubmit(r, &pb.SubmitUsageRequest{Records: req.Records, Label: req.Label})
	for i := range needs {
		if needs[i].Operation == command.Meter {
			needs[i].Operation = command.Admin
		}
	}
	return needs, err
}

func noteImport(req *pb.ImportUsageRequest) *command.Note {
	what := "import " + strconv.Itoa(len(req.Records)) + " usage records"
	if !req.Charge {
		what += " without charging them"
	}
	var resources []string
	met := make(map[string]bool)
	for _, r := range req.Records {
		if !met[r.GetResource()] && len(resources) < schema.MaxResources {
			met[r.GetResource()], resources = true, append(resources, r.GetResource())
		}
	}
	return schema.NoteAbout(what, resources...)
}

func importRecords(tx *command.Tx, req *pb.ImportUsageRequest) (*pb.SubmitUsageResponse, error) {
	c := newCounting(tx)
	c.rewriteBills = req.Charge
	res, err := c.takeLabelled(req.Label, req.Records, how{imported: true, uncharged: !req.Charge})
	if err != nil {
		return nil, err
	}
	if err := c.recount(c.stale); err != nil {
		return nil, err
	}
	c.bookCorrections()
	switch {
	case !req.Charge:
	case tx.Format < 4:
		c.chargeImportedFormat3()
	default:
		c.chargeImported()
	}
	return res, nil
}

// chargeHistory replaces a record that was loaded without a charge by one that is charged.
func (c *counting) chargeHistory(s *sent, was record, importID command.ID) (*pb.UsageResult, error) {
	records.Delete(c.tx.Tx, was.key)
	if was.fingerprint != [16]byte{} {
		fingerprints.Delete(c.tx.Tx, seenKey{was.seen.resource, was.fingerprint})
	}
	if err := c.uncount([]record{was}); err != nil {
		return nil, err
	}
	var origin importOrigin
	if importID != (command.ID{}) {
		origin = importOrigin{id: importID, wasHistory: true, history: was.origin.id}
	}
	if was.slurm.moved { // an administrator's choice of the project stands
		moved := *s
		moved.project = allSeries.Ref(c.tx, was.series).ProjectPath
		return c.chargeMovedHistory(&moved, was)
	}
	if reason := c.count(s, was.seen, how{imported: true, origin: origin}); reason != "" {
		return nil, fault.Conflict.New("record %s cannot be charged (%s), so nothing of this call was counted", fault.Quote(s.id), reason).With("id", s.id)
	}
	return &pb.UsageResult{State: counted, Reason: c.warning}, nil
}

// chargeMovedHistory charges a record in the project to which it was moved. It stays a duplicate of
// what was sent.
func (c *counting) chargeMovedHistory(s *sent, was record) (*pb.UsageResult, error) {
	if reason := c.count(s, was.seen, how{imported: true}); reason != "" {
		return nil, fault.Conflict.New("record %s cannot be charged (%s), so nothing of this call was counted", fault.Quote(s.id), reason).With("id", s.id)
	}
	r, _ := recordsSeen.Find(c.tx, was.seen)
	r.said, r.slurm.moved = was.said, true
	records.Put(c.tx.Tx, r)
	return &pb.UsageResult{State: counted, Reason: c.warning}, nil
}

// importedMonth keeps the records that were imported into a month which is past its retention.
type importedMonth struct {
	key       resourceMonth
	keptUntil int64
}

func (m *importedMonth) fields(f kv.Fields) kv.Fields {
	return f.Uint(&m.key.resource).Int(&m.key.month, &m.keptUntil)
}

type resourceMonth struct {
	resource uint64
	month    int64
}

// AppendKey implements kv.Key.
func (k resourceMonth) AppendKey(b []byte) []byte {
	return kv.AppendUint64Key(kv.AppendUint64Key(b, k.resource), uint64(k.month))
}

var importedMonths = kv.NewTable(&Schema, "usage/imported", (*importedMonth).fields,
	func(m importedMonth) resourceMonth { return m.key }, kv.Resident)

// recordKeptUntil returns when a record of a resource is deleted.
func recordKeptUntil(r kv.Reader, resource uint64, end int64) int64 {
	month, _ := calendar.Month(end)
	imported, _ := importedMonths.Get(r, resourceMonth{resource, month})
	return max(schema.KeptUntil(r, end), imported.keptUntil)
}

// keepImported makes sure that the records of a month are kept, or returns why none can be imported.
func (c *counting) keepImported(resource uint64, month int64) (reason string) {
	if key := (resourceMonth{resource, month}); key == c.kept || c.tx.Time < recordKeptUntil(c.tx, resource, month) {
		c.kept = key
		return ""
	}
	if c.tx.Time-month > maxImportMonths*31*calendar.Day {
		return "the record is more than " + strconv.Itoa(maxImportMonths) + " months old"
	}
	if c.usedMonths[resource] == nil {
		used := make(map[int64]bool)
		for l := range linesByResource.Scan(c.tx, schema.NodeID(resource), nil, false) {
			used[usageMonth(l.key.month, l.key.late)] = true
		}
		c.usedMonths[resource] = used
	}
	if c.usedMonths[resource][month] {
		return "the resource has usage in " + schema.MonthName(month) + " whose records are no longer kept, so a duplicate could not be detected"
	}
	now, _ := calendar.Month(c.tx.Time)
	importedMonths.Put(c.tx.Tx, importedMonth{resourceMonth{resource, month}, c.tx.Time + schema.ClosingPolicyOf(c.tx, now).Keep})
	return ""
}

// hasLateTotals reports whether usage of a month was booked in a later one.
func (c *counting) hasLateTotals(s *series, m *plan.Metric, month int64) bool {
	for _, booked := calendar.Month(month); booked <= c.tx.Time; _, booked = calendar.Month(booked) {
		if totals.Ref(c.tx, totalIn(s, m, month, booked)) != nil {
			return true
		}
	}
	return false
}
