package meter

import (
	"cmp"
	"strconv"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/posting"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// UndoImport takes back some of the records of an import. It deletes them instead of voiding them,
// so that a corrected file can bring the same jobs again.
var UndoImport = command.Since(4, command.Audited(command.Define(&schema.Commands, "usage.undo_import", mayUndoImport, undoImport),
	func(req *pb.UndoImportRequest) *command.Note {
		return schema.NoteAbout("undo the import "+req.Name+" of "+req.Resource+": "+req.Reason, req.Resource)
	}))

func mayUndoImport(_ kv.Reader, req *pb.UndoImportRequest) ([]command.Need, error) {
	_, err := command.Lines(req.Limit)
	if err = cmp.Or(err, schema.CheckName("import", req.Name), schema.CheckLabel("reason", req.Reason, 1)); err != nil {
		return nil, err
	}
	return schema.NeedAdmin(req.Resource)
}

func undoImport(tx *command.Tx, req *pb.UndoImportRequest) (*pb.UndoImportResponse, error) {
	resource, err := schema.FindResource(tx, req.Resource)
	if err != nil {
		return nil, err
	}
	imp, ok := importsByName.Find(tx, importKey{resource.NodeID, req.Name})
	if !ok {
		return nil, fault.NotFound.New(`%s has no import %s: see "acquired usage imports"`, resource.Path, req.Name).With("name", req.Name)
	}
	if tx.Format >= undoKeepsCreditsFormat && !imp.closed {
		if err := imp.checkCreditsKept(tx); err != nil {
			return nil, err
		}
	}
	limit, _ := command.Lines(req.Limit)
	discarded, err := discardImported(tx, &imp, limit)
	if err != nil {
		return nil, err
	}
	cause, err := posting.NewCause(tx, req.Reason, req.RefundTo)
	if err != nil {
		return nil, err
	}
	batch := NewCorrection(tx, cause)
	undone, err := batch.removeImported(&imp, limit-discarded)
	if err != nil {
		return nil, err
	}
	imp.closed = true
	imp.undone += uint64(undone)
	imports.Put(tx.Tx, imp)
	res := &pb.UndoImportResponse{
		Index: tx.Index, Undone: uint64(undone), Discarded: uint64(discarded),
		Changes: batch.BookCorrections(), More: importHasRecords(tx, imp.id),
	}
	if !res.More {
		res.LeftAlone = imp.counted - imp.undone
	}
	if err := batch.SettleChanged(); err != nil {
		return nil, err
	}
	res.Postings = cause.Describe(tx)
	tx.Note(&command.Note{What: "records taken back: " + strconv.Itoa(undone)})
	NoteBillChanges(tx, res.Changes)
	return res, nil
}

// discardImported deletes failed records of an import, and returns how many.
func discardImported(tx *command.Tx, imp *labelledImport, limit int) (int, error) {
	var ids []command.ID
	for f := range failuresByImport.Scan(tx, imp.id, nil, false) {
		if len(ids) == limit {
			break
		}
		ids = append(ids, f.ID)
	}
	if len(ids) == 0 {
		return 0, nil
	}
	for _, id := range ids {
		Failures.Delete(tx.Tx, id)
		failedLimit.Release(tx, id)
	}
	return len(ids), countFailed(tx, imp.key.resource, -int64(len(ids)))
}

// removeImported takes back the newest records of an import, and returns how many.
func (batch *Batch) removeImported(imp *labelledImport, limit int) (int, error) {
	var kept, expired []bill.Record
	for r := range recordsByImport.Scan(batch.tx, imp.id, nil, true) {
		if len(kept)+len(expired) == limit {
			break
		}
		if batch.tx.Time < bill.RecordKeptUntil(batch.tx, imp.key.resource, r.Key.End) {
			kept = append(kept, r)
		} else {
			expired = append(expired, r)
		}
	}
	// Expired records are only detached from the import. Other records of their month may already be deleted, so the
	// month cannot be corrected.
	for _, r := range expired {
		r.Origin = bill.ImportOrigin{}
		bill.Records.Put(batch.tx.Tx, r)
	}
	if err := batch.Remove(kept); err != nil {
		return 0, err
	}
	for _, r := range kept {
		if r.Origin.WasHistory {
			batch.restoreHistory(r)
		}
	}
	return len(kept), batch.Recount(batch.Stale)
}

// restoreHistory turns a record back into the uncharged record that the undone import had replaced. It does nothing if
// the import that loaded the uncharged record was undone too.
func (batch *Batch) restoreHistory(r bill.Record) {
	if first, _ := imports.Get(batch.tx, r.Origin.History); first.closed {
		return
	}
	s := *bill.AllSeries.Ref(batch.tx, r.Series)
	s.Plan += priceplan.UnchargedSuffix
	r.Origin = bill.ImportOrigin{ID: r.Origin.History}
	batch.CountAgain(s, r)
}
