package usage

import (
	"strconv"

	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/usage/internal/bill"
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
func (c *counting) chargeHistory(s *sent, was bill.Record, importID command.ID) (*pb.UsageResult, error) {
	bill.Records.Delete(c.tx.Tx, was.Key)
	if was.Fingerprint != [16]byte{} {
		fingerprints.Delete(c.tx.Tx, bill.SeenKey{Resource: was.Seen.Resource, Hash: was.Fingerprint})
	}
	if err := c.uncount([]bill.Record{was}); err != nil {
		return nil, err
	}
	var origin bill.ImportOrigin
	if importID != (command.ID{}) {
		origin = bill.ImportOrigin{ID: importID, WasHistory: true, History: was.Origin.ID}
	}
	if was.Slurm.Moved { // an administrator's choice of the project stands
		moved := *s
		moved.project = bill.AllSeries.Ref(c.tx, was.Series).ProjectPath
		return c.chargeMovedHistory(&moved, was)
	}
	if reason := c.count(s, was.Seen, how{imported: true, origin: origin}); reason != "" {
		return nil, fault.Conflict.New("record %s cannot be charged (%s), so nothing of this call was counted", fault.Quote(s.id), reason).With("id", s.id)
	}
	return &pb.UsageResult{State: counted, Reason: c.warning}, nil
}

// chargeMovedHistory charges a record in the project to which it was moved. It stays a duplicate of
// what was sent.
func (c *counting) chargeMovedHistory(s *sent, was bill.Record) (*pb.UsageResult, error) {
	if reason := c.count(s, was.Seen, how{imported: true}); reason != "" {
		return nil, fault.Conflict.New("record %s cannot be charged (%s), so nothing of this call was counted", fault.Quote(s.id), reason).With("id", s.id)
	}
	r, _ := bill.RecordsSeen.Find(c.tx, was.Seen)
	r.ContentHash, r.Slurm.Moved = was.ContentHash, true
	bill.Records.Put(c.tx.Tx, r)
	return &pb.UsageResult{State: counted, Reason: c.warning}, nil
}

// keepImported makes sure that the records of a month are kept, or returns why none can be imported.
func (c *counting) keepImported(resource uint64, month int64) (reason string) {
	if key := (bill.ResourceMonth{Resource: resource, Month: month}); key == c.kept || c.tx.Time < bill.RecordKeptUntil(c.tx, resource, month) {
		c.kept = key
		return ""
	}
	if c.tx.Time-month > maxImportMonths*31*calendar.Day {
		return "the record is more than " + strconv.Itoa(maxImportMonths) + " months old"
	}
	if c.usedMonths[resource] == nil {
		used := make(map[int64]bool)
		for l := range bill.LinesByResource.Scan(c.tx, schema.NodeID(resource), nil, false) {
			used[bill.UsageMonth(l.Key.Month, l.Key.Late)] = true
		}
		c.usedMonths[resource] = used
	}
	if c.usedMonths[resource][month] {
		return "the resource has usage in " + schema.MonthName(month) + " whose records are no longer kept, so a duplicate could not be detected"
	}
	now, _ := calendar.Month(c.tx.Time)
	bill.ImportedMonths.Put(c.tx.Tx, bill.ImportedMonth{Key: bill.ResourceMonth{Resource: resource, Month: month}, KeptUntil: c.tx.Time + schema.ClosingPolicyOf(c.tx, now).Keep})
	return ""
}

// hasLateTotals reports whether usage of a month was booked in a later one.
func (c *counting) hasLateTotals(s *bill.Series, m *plan.Metric, month int64) bool {
	for _, booked := calendar.Month(month); booked <= c.tx.Time; _, booked = calendar.Month(booked) {
		if bill.Totals.Ref(c.tx, totalIn(s, m, month, booked)) != nil {
			return true
		}
	}
	return false
}
