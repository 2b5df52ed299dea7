package posting

import (
	"iter"

	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// Each month has a file of postings (payments, refunds and write-offs) for the finance office. An opening posting
// records a payment that was made before the cluster was upgraded to a format with postings.

// Files says which monthly files are closed. It is stored from the first log entry after the upgrade.
type Files struct {
	// FirstOpen is the month of the first file that takes postings.
	FirstOpen int64
	// Closing is zero until that month has closed.
	Closing Closing
	// UnpostedBefore is an id in the ledger's journal. The jobs, claims and prepaid storage that were paid
	// before it still need their opening postings. It is zero when none do.
	UnpostedBefore command.ID
	// KeptBefore is the first month after the closed files that a restore has preserved. Nothing is added to earlier
	// files, not even opening postings.
	KeptBefore int64
}

// Closing is the progress of the settlements that precede the closing of a file.
type Closing struct {
	Began int64
	// When and Bill are the last entry of the settlement queue that was looked at.
	When int64
	Bill schema.BillKey
	// uncoded is the first posting that SupplyCostCodes has not looked at.
	uncoded Key
}

func (files *Files) fields(f kv.Fields) kv.Fields {
	f = f.Int(&files.FirstOpen, &files.KeptBefore, &files.Closing.Began, &files.Closing.When).With(files.Closing.Bill.Fields, files.UnpostedBefore.Fields)
	if f.End(files.Closing.uncoded == Key{}) {
		return f
	}
	return f.With(files.Closing.uncoded.Fields)
}

var filesTable = kv.NewTable(&schema.Tables, "usage/posting_files", (*Files).fields, func(Files) schema.NodeID { return 0 }, kv.Resident)

// LoadFiles returns the stored Files, and whether there are any yet.
func LoadFiles(r kv.Reader) (Files, bool) { return filesTable.Get(r, 0) }

// Store writes the Files.
func (files *Files) Store(tx *command.Tx) { filesTable.Put(tx.Tx, *files) }

// IsOpening reports whether payments without a bill still need opening postings.
func (files *Files) IsOpening() bool { return files.UnpostedBefore != command.ID{} }

func firstOpenFile(tx *command.Tx) int64 {
	files, ok := LoadFiles(tx)
	if !ok {
		return schema.FirstOpenMonth(tx, tx.Time)
	}
	return files.FirstOpen
}

// InFile returns the postings of a month's file, from a position on. The zero Key is its start.
func InFile(r kv.Reader, month int64, from Key) iter.Seq[Posting] {
	from.fileMonth = month
	return Table.Between(r, from, Key{fileMonth: month + 1})
}

// OfProject returns the postings in a month's file of the project whose unique id is nodeID.
func OfProject(r kv.Reader, month int64, nodeID uint64) iter.Seq[Posting] {
	return Table.Between(r, Key{fileMonth: month, project: nodeID}, Key{fileMonth: month, project: nodeID + 1})
}
