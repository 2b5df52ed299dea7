package meter

import (
	"cmp"
	"strconv"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/item"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// An import loads past usage. Without Charge, its records are "history": they appear in reports but are never billed.
// Importing the same records again with Charge replaces the history with billed records.

// Import counts records in their own months, even closed ones.
var Import = command.Since(3, command.Audited(command.Define(&schema.Commands, "usage.import", mayImport, importRecords), noteImport))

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
	seen := make(map[string]bool)
	for _, r := range req.Records {
		if !seen[r.GetResource()] && len(resources) < schema.MaxResources {
			seen[r.GetResource()] = true
			resources = append(resources, r.GetResource())
		}
	}
	return schema.NoteAbout(what, resources...)
}

func importRecords(tx *command.Tx, req *pb.ImportUsageRequest) (*pb.SubmitUsageResponse, error) {
	batch := NewBatch(tx)
	batch.chargesImport = req.Charge
	res, err := batch.submitLabelled(req.Label, req.Records, CountOptions{imported: true, uncharged: !req.Charge})
	if err != nil {
		return nil, err
	}
	if err := batch.Finish(); err != nil {
		return nil, err
	}
	switch {
	case !req.Charge:
	case tx.Format < 4:
		batch.chargeImportedFormat3()
	case tx.Format < item.Format:
		batch.chargeImportedFormat4()
	default:
		batch.chargeImported()
		batch.updateClosed()
	}
	return res, nil
}

// rewritesMonth reports whether the batch is an import that adds to a month's own statements. The first call
// for a month that was never billed reopens it.
func (batch *Batch) rewritesMonth(month int64) bool {
	if !batch.chargesImport {
		return false
	}
	if batch.tx.Format < bill.OwnMonthFormat || month >= batch.open {
		return true
	}
	return batch.billedMonths.tryReopen(batch.tx, month)
}

// chargeHistory replaces a record that was loaded without a charge by one that is charged.
func (batch *Batch) chargeHistory(s *SubmittedRecord, old bill.Record, importID command.ID) (*pb.UsageResult, error) {
	bill.Records.Delete(batch.tx.Tx, old.Key)
	if old.Fingerprint != [16]byte{} {
		fingerprints.Delete(batch.tx.Tx, bill.SeenKey{Resource: old.Seen.Resource, Hash: old.Fingerprint})
	}
	if err := batch.uncount([]bill.Record{old}); err != nil {
		return nil, err
	}
	s.SlurmTask = cmp.Or(old.Slurm.Task, s.SlurmTask)
	var origin bill.ImportOrigin
	if importID != (command.ID{}) {
		origin = bill.ImportOrigin{ID: importID, WasHistory: true, History: old.Origin.ID}
	}
	if old.Slurm.Moved { // an administrator's choice of the project stands
		moved := *s
		moved.Project = bill.AllSeries.Ref(batch.tx, old.Series).ProjectPath
		return batch.chargeMovedHistory(&moved, old)
	}
	if reason := batch.count(s, old.Seen, CountOptions{imported: true, origin: origin}); reason != "" {
		return nil, fault.Conflict.New("cannot charge record %s (%s), so no record in this call was counted", fault.Quote(s.ID), reason).With("id", s.ID)
	}
	return &pb.UsageResult{State: outcomeCounted, Reason: batch.warning}, nil
}

// chargeMovedHistory charges a record in the project to which it was moved. It stays a duplicate of
// what was sent.
func (batch *Batch) chargeMovedHistory(s *SubmittedRecord, old bill.Record) (*pb.UsageResult, error) {
	if reason := batch.count(s, old.Seen, CountOptions{imported: true}); reason != "" {
		return nil, fault.Conflict.New("cannot charge record %s (%s), so no record in this call was counted", fault.Quote(s.ID), reason).With("id", s.ID)
	}
	r, _ := bill.RecordsSeen.Find(batch.tx, old.Seen)
	r.ContentHash, r.Slurm.Moved = old.ContentHash, true
	bill.Records.Put(batch.tx.Tx, r)
	return &pb.UsageResult{State: outcomeCounted, Reason: batch.warning}, nil
}

// ensureMonthKept extends the retention of an expired month, so that records can be imported into it. It returns a
// reason if the month is too old, or if its earlier records have expired and duplicates could not be detected.
func (batch *Batch) ensureMonthKept(resource uint64, month int64) (reason string) {
	key := bill.ResourceMonth{Resource: resource, Month: month}
	if key == batch.kept || batch.tx.Time < bill.RecordKeptUntil(batch.tx, resource, month) {
		batch.kept = key
		return ""
	}
	if batch.tx.Time-month > maxImportMonths*31*calendar.Day {
		return "the record is more than " + strconv.Itoa(maxImportMonths) + " months old"
	}
	if batch.usedMonths[resource] == nil {
		used := make(map[int64]bool)
		for l := range bill.LinesByResource.Scan(batch.tx, schema.NodeID(resource), nil, false) {
			used[bill.UsageMonth(l.Key.Month, l.Key.Late)] = true
		}
		batch.usedMonths[resource] = used
	}
	if batch.usedMonths[resource][month] {
		return "the resource has usage in " + schema.MonthName(month) + " whose records are no longer kept, so a duplicate could not be detected"
	}
	now, _ := calendar.Month(batch.tx.Time)
	bill.ImportedMonths.Put(batch.tx.Tx, bill.ImportedMonth{
		Key:       bill.ResourceMonth{Resource: resource, Month: month},
		KeptUntil: batch.tx.Time + schema.ClosingPolicyOf(batch.tx, now).Keep,
	})
	return ""
}

// hasLateTotals reports whether usage of a month was booked in a later one.
func (batch *Batch) hasLateTotals(s *bill.Series, m *priceplan.Metric, month int64) bool {
	for _, booked := calendar.Month(month); booked <= batch.tx.Time; _, booked = calendar.Month(booked) {
		if bill.Totals.Ref(batch.tx, TotalIn(s, m, month, booked)) != nil {
			return true
		}
	}
	return false
}
