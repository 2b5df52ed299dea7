// Package journal writes a ledger's journal in three formats, and reads the first:
//
//	jsonl    One JSON object per line: assets and accounts before the entries that
//	         need them, and the open items after all entries (lines.go)
//	csv      One entry per row, for spreadsheets and data frames (table.go)
//	hledger  Transactions for the programs hledger and ledger (transactions.go)
//
// The writers append to a buffer and keep no state, so the caller decides which assets and accounts still
// need to be declared. An export can be resumed at a cursor, and the resulting parts concatenated.
//
// Read journal.go first for [Format] and the records. reader.go and check.go parse and validate "jsonl".
// tail.go finds the cursor at which an existing file ends, and place.go parses cursors.
package journal
