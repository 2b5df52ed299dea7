// Package ledger is a double-entry ledger. For each asset, total debits equal total credits after every
// command, both posted and pending. A command that would break this invariant stops the node.
//
// An asset has a code and a scale. An account is a path below /account, holds one asset, and has four
// counters: debits and credits, posted and pending. The journal records every change of a counter as an
// entry.
//
// Entries are written by steps, such as a transfer, a hold or its capture. The caller chooses a unique
// id for each step, which makes it idempotent: a retry returns the original result. An op is a list of
// steps that succeeds or fails as a whole.
//
// # Files
//
//   - Declarations, permissions and records: ledger.go, rules.go, tables.go
//   - Transfers (start here): transfer.go, book.go, waterfall.go, amount.go, daily.go
//   - Ops, steps and retries: op.go, step*.go, guard.go, failure.go, id.go, lookup.go
//   - Accounts and assets: account*.go, asset_query.go
//   - Holds: hold*.go, capture*.go, expiry.go
//   - Documents: document*.go, cheque*.go, invoice*.go, receipt*.go, refund*.go, exchange*.go,
//     deadline.go
//   - The journal: entry*.go, journal*.go
//   - Backdating and closed periods: effective*.go, period*.go
//   - Balances and statements: balance.go, rollup*.go, statement*.go, paging.go
//   - Deciding what a caller may see: names.go, seen.go, related.go, concerned.go, party.go
//   - The interface for other domains: do.go, domain_account.go, escrow*.go, charge.go, expense.go
//   - Audit notes, and queries of the audit log: audit*.go, facts.go
//   - Personal data, restores and verification: personal*.go, restore.go, verify*.go
package ledger
