// Package posting records each payment, refund and write-off in a monthly file for the finance
// office. A file never changes once it is closed: a later correction goes into the first open one.
//
// Read posting.go first, then cause.go, which adds postings, and files.go, which tracks the closed files.
package posting
