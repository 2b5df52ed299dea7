// Package ledger has the verbs for accounts, payments, documents and the audit log. The journal's export and
// import are in the package books.
//
// # Files
//
//   - The noun, and verbs that are a single call: ledger.go, verbs.go.
//   - Accounts: account.go, owner.go.
//   - Moving money: transfer.go, hold.go, capture.go, exchange.go, op.go.
//   - Flags and output that steps share: step.go, time.go, sentences.go.
//   - Documents: document*.go, cheque.go, invoice*.go.
//   - Reading and verifying the books: lookup.go, statement*.go, verify.go.
//   - The audit log: audit*.go.
package ledger
