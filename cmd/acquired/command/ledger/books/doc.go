// Package books implements "ledger export" and "ledger import", which copy the ledger's journal to a file
// and replay it in another cluster. The file formats are in package journal.
//
// An export writes the journal page by page, and can be resumed from a cursor. Each resumed run writes a
// part, and parts can be concatenated.
//
// An import reads its file twice: first to validate it and collect the assets, accounts and open holds,
// and then to send a transfer for each posted entry. The transfers' ids come from the entries, so an import
// is idempotent. It opens accounts without limits and marks them as unfinished, because old entries may not
// respect today's limits. At the end it places the holds, sets the limits and closes the periods.
//
// Read export.go and import.go first. The other files are:
//
//   - The output file, resuming, and sorting by day: export_file.go, export_resume.go, export_order.go
//   - The records that follow the entries: export_rest.go, export_open.go
//   - The first pass over an imported file: import_books.go, import_account.go
//   - Comparing the file with the cluster: import_prepare.go, import_funds.go
//   - Importing transfers, holds and limits: import_send.go, import_holds.go, import_finish.go
//   - The entry point of "ledger import-swf": swf.go
package books
