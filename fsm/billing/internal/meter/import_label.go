package meter

import (
	"cmp"
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/acl/past"
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Imports lists the imports of a resource.
var Imports = command.DefineQuery(&schema.Commands, "usage.imports", maySeeImports, listImports)

// importKept is the minimum time for which an import is listed. An import that still has records is listed longer.
const importKept = 100 * calendar.Day

// labelledImport groups all calls that carry the same import label. Each of its records stores the import's id, so that
// the import can be undone.
type labelledImport struct {
	id      command.ID
	key     importKey
	file    string
	by      tree.Ref
	started int64
	// counted is how many records it counted, and undone how many of them were taken back.
	counted, undone uint64
	// closed says that undoing it has begun.
	closed bool
	// billingAccounts are the accounts at a cloud provider that its records come from. The importer uses them to recognize
	// a revised bill.
	billingAccounts []string
}

func (imp *labelledImport) fields(f kv.Fields) kv.Fields {
	f = f.With(imp.id.Fields).Uint(&imp.key.resource).Text(&imp.key.name, &imp.file).With(imp.by.Fields)
	f = f.Int(&imp.started).Uint(&imp.counted, &imp.undone).Bool(&imp.closed)
	if f.End(len(imp.billingAccounts) == 0) {
		return f
	}
	return kv.List(f, &imp.billingAccounts, schema.MaxBillingAccounts, func(account *string, f kv.Fields) kv.Fields { return f.Text(account) })
}

// addBillingAccounts adds the accounts that are new, up to the limit.
func (imp *labelledImport) addBillingAccounts(accounts []string) {
	imp.billingAccounts = slices.Clone(imp.billingAccounts) // readers share the stored slice
	for _, account := range accounts {
		if len(imp.billingAccounts) < schema.MaxBillingAccounts && !slices.Contains(imp.billingAccounts, account) {
			imp.billingAccounts = append(imp.billingAccounts, account)
		}
	}
}

type importKey struct {
	resource uint64
	name     string
}

// AppendKey implements kv.Key.
func (k importKey) AppendKey(b []byte) []byte {
	return kv.StringKey(k.name).AppendKey(kv.AppendUint64Key(b, k.resource))
}

func addImportTerm(id command.ID, add func(command.ID)) {
	if id != (command.ID{}) {
		add(id)
	}
}

var (
	imports = kv.NewTable(&schema.Tables, "usage/import", (*labelledImport).fields, func(x labelledImport) command.ID { return x.id }, 0)

	importsByName = kv.NewUnique(&schema.Tables, imports, "usage/import_by_name", func(x labelledImport) importKey { return x.key })

	importsByResource = kv.NewIndex(&schema.Tables, imports, "usage/import_by_resource",
		func(x labelledImport, add func(schema.NodeID)) { add(schema.NodeID(x.key.resource)) })

	recordsByImport = kv.NewIndex(&schema.Tables, bill.Records, "usage/record_by_import",
		func(r bill.Record, add func(command.ID)) { addImportTerm(r.Origin.ID, add) })

	failuresByImport = kv.NewIndex(&schema.Tables, Failures, "usage/failed_by_import",
		func(f FailedRecord, add func(command.ID)) { addImportTerm(f.ImportID, add) })
)

// checkImportLabel validates a label, and returns the extra permissions that it needs: Admin on the resource if the
// import replaces voided records.
func checkImportLabel(label *pb.ImportLabel, records []*pb.UsageRecord) ([]command.Need, error) {
	if label == nil {
		return nil, nil
	}
	needs, err := schema.NeedAdmin(records[0].GetResource())
	if err = cmp.Or(err, schema.CheckName("import", label.Name), schema.CheckLabel("file", label.File, 0)); err != nil {
		return nil, err
	}
	if len(label.BillingAccounts) > schema.MaxBillingAccounts {
		return nil, fault.Invalid.New("too many billing accounts in the import's label: %d given, and the limit is %d", len(label.BillingAccounts), schema.MaxBillingAccounts)
	}
	for _, account := range label.BillingAccounts {
		if err := schema.CheckLabel("billing account", account, 1); err != nil {
			return nil, err
		}
	}
	for _, r := range records {
		if r.GetResource() != records[0].Resource {
			return nil, fault.Invalid.New("record %s belongs to resource %s, but all records of an import must belong to %s",
				fault.Quote(r.GetId()), fault.Quote(r.GetResource()), records[0].Resource)
		}
	}
	if err := schema.CheckLabel("refund_reason", label.RefundReason, 0); err != nil {
		return nil, err
	}
	if label.RefundReason != "" && !label.ReplaceVoided {
		return nil, fault.Invalid.New("refund_reason requires replace_voided")
	}
	if !label.ReplaceVoided {
		return nil, nil
	}
	return needs, nil
}

// submitLabelled is submitAll for a call that may be part of an import.
func (batch *Batch) submitLabelled(label *pb.ImportLabel, records []*pb.UsageRecord, options CountOptions) (*pb.SubmitUsageResponse, error) {
	if label == nil {
		return batch.submitAll(records, options)
	}
	resource, err := schema.FindResource(batch.tx, records[0].Resource)
	if err != nil {
		return nil, err
	}
	key := importKey{resource.NodeID, label.Name}
	caller := tree.RefTo(batch.tx, batch.tx.Caller.Principal)
	imp, exists := importsByName.Find(batch.tx, key)
	switch {
	case !exists:
		imp = labelledImport{id: batch.tx.NewID(), key: key, file: label.File, by: caller, started: batch.tx.Time}
	case imp.closed:
		return nil, fault.Conflict.New("the import %s was undone: a new import needs another name", label.Name)
	case imp.by.NodeID != caller.NodeID:
		return nil, fault.Conflict.New("an import named %s already exists and belongs to someone else: choose another name", label.Name)
	}
	options.origin, options.refundReason = bill.ImportOrigin{ID: imp.id}, label.RefundReason
	options.Derived = !label.ReplaceVoided || label.RefundReason != ""
	res, err := batch.submitAll(records, options)
	if err != nil {
		return nil, err
	}
	stored := false
	for _, result := range res.Results {
		if result.State == outcomeCounted {
			imp.counted++
		}
		stored = stored || result.State == outcomeCounted || result.State == outcomeFailed
	}
	if stored {
		imp.addBillingAccounts(label.BillingAccounts)
		imports.Put(batch.tx.Tx, imp)
	}
	if stored && !exists {
		forgetOldImports(batch.tx)
	}
	return res, nil
}

// countRetried adds a failed record that has now been counted to its import, if it has one.
func countRetried(tx *command.Tx, id command.ID) {
	if id == (command.ID{}) {
		return
	}
	if imp, ok := imports.Get(tx, id); ok {
		imp.counted++
		imports.Put(tx.Tx, imp)
	}
}

// forgetOldImports deletes those of the oldest imports that have no records any more. Each new import
// calls it, so the table does not grow for ever.
func forgetOldImports(tx *command.Tx) {
	const maxChecked = 100
	var old []command.ID
	for imp := range imports.All(tx) {
		if len(old) == maxChecked || tx.Time < imp.started+importKept {
			break
		}
		old = append(old, imp.id)
	}
	for _, id := range old {
		if !importHasRecords(tx, id) {
			imports.Delete(tx.Tx, id)
		}
	}
}

func importHasRecords(r kv.Reader, id command.ID) bool {
	for range recordsByImport.Scan(r, id, nil, false) {
		return true
	}
	for range failuresByImport.Scan(r, id, nil, false) {
		return true
	}
	return false
}

// ImportOf returns the name of the import that counted a record, or "", and whether the caller ran that import. Like
// [bill.Record.SentByCaller], it does not count a caller whose API key is limited to certain paths.
func ImportOf(v *command.ReadView, r *bill.Record) (name string, isCallers bool) {
	if r.Origin.ID == (command.ID{}) {
		return "", false
	}
	imp, ok := imports.Get(v, r.Origin.ID)
	isCallers = ok && imp.by.NodeID != 0 && imp.by.NodeID == tree.RefTo(v, v.Caller.Principal).NodeID
	return imp.key.name, isCallers && !identity.LimitsOf(v, &v.Caller).HasPaths()
}

// ImporterOf returns the NodeID of the principal whose import counted a record, or 0.
func ImporterOf(r kv.Reader, record *bill.Record) uint64 {
	if record.Origin.ID == (command.ID{}) {
		return 0
	}
	imp, _ := imports.Get(r, record.Origin.ID)
	return imp.by.NodeID
}

func maySeeImports(_ kv.Reader, req *pb.UsageImportsRequest) ([]command.Need, error) {
	_, badLimit := command.Lines(req.Limit)
	_, badCursor := schema.DecodeCursor(req.Cursor, (*command.ID).Fields)
	_, badResource := schema.ParseResource(req.Resource)
	if err := cmp.Or(badLimit, badCursor, badResource); err != nil {
		return nil, err
	}
	return command.Public(nil, req)
}

func listImports(v *command.ReadView, req *pb.UsageImportsRequest) (*pb.UsageImportsResponse, error) {
	p, _ := schema.ParseResource(req.Resource)
	err := acl.Any(v, &v.Caller, v.Time,
		command.Need{Operation: command.Read, Path: p},
		command.Need{Operation: command.Meter, Path: p},
		command.Need{Operation: command.Admin, Path: p})
	if err != nil {
		return nil, err
	}
	resource, err := schema.FindResource(v, req.Resource)
	if err != nil {
		return nil, err
	}
	limit, _ := command.Lines(req.Limit)
	before, _ := schema.DecodeCursor(req.Cursor, (*command.ID).Fields)
	if req.Cursor == "" {
		before.Index = v.Index + 1
	}
	res := &pb.UsageImportsResponse{LabelsAccepted: true, SlurmTasksAccepted: true}
	names := acl.NamesFor(v, &v.Caller, v.Time)
	for imp := range importsByResource.Scan(v, schema.NodeID(resource.NodeID), before, true) {
		if len(res.Imports) == limit {
			res.Cursor = schema.EncodeCursor(before.Fields)
			break
		}
		before = imp.id
		shown := &pb.UsageImport{
			Name:             imp.key.name,
			File:             imp.file,
			By:               past.Author(v, names, imp.by),
			StartedUnixNanos: imp.started,
			Counted:          imp.counted,
			State:            outcomeCounted,
			BillingAccounts:  slices.Clone(imp.billingAccounts),
		}
		if imp.closed {
			shown.State = "undone"
			if importHasRecords(v, imp.id) {
				shown.State = "partly undone"
			}
		}
		res.Imports = append(res.Imports, shown)
	}
	return res, nil
}
