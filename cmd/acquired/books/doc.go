// Package books has the verbs that export and import the ledger's journal. Its file formats are in the
// package journal.
//
// # Files
//
//   - Exporting: export*.go.
//   - The import verb, and reading its file: import.go, import_books.go, import_account.go.
//   - Comparing the file with the cluster: import_prepare.go, import_bear.go.
//   - Importing transfers, holds and final limits: import_send.go, import_holds.go, import_finish.go.
//   - The entry to internal/swfimport: swf.go.
package books
