// Package swfimport implements "ledger import-swf", which charges users for the jobs in a Standard Workload
// Format log. The parser and the price arithmetic are in ledger/swf.
//
// Each job has two events. Its submission places a hold on the user's account, and its end captures the
// charge. The ids of these steps come from the log's name and the job's number, so an import first looks up
// which of them exist, and sends only the rest. It checks the accounts' funds before it sends anything, and
// compares their balances with the log at the end.
//
// Read importer.run in swfimport.go first, then log.go and steps.go. The other files are:
//
//   - Recognizing jobs that were imported before: found.go, run.go
//   - Checks before charging: accounts.go, funds.go, dates.go
//   - Sending the steps: charge.go
//   - The final report: books.go
package swfimport
