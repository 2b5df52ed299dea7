// Package ledger implements the commands for balances, payments, signed documents and the audit log.
// Exporting and importing the journal are in package books.
//
// Money moves in steps, such as a transfer, a hold or a capture. Each step has an id, so a retry does not
// repeat it. An op is a list of steps that succeeds or fails as a whole. Most write commands are a
// StepVerb, which fills in one step from the command line and sends it as an op. Some steps create a
// document, such as a cheque or an invoice. Its note is its text with the cluster's signature, which users
// can save to a file and verify offline.
//
// Read ledger.go first for the list of commands, then verbs.go and step.go. By topic, the files are:
//
//   - The noun, and verbs that are a single call: ledger.go, verbs.go.
//   - Moving money: transfer.go, hold.go, capture.go, exchange.go, op.go.
//   - Flags and output that steps share: step.go, time.go, sentences.go.
//   - Documents: document*.go, cheque.go.
//   - Reading and verifying the books: lookup.go, statement*.go, verify.go.
//   - The audit log: audit.go.
package ledger
