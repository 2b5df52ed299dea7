// Package worklimit limits the work of commands, log entries and queries.
//
// Package kv charges a Meter for every row and byte that is read or written. The count decides
// whether a command is refused, so it must depend only on the log: never on a cache, and never on
// the release once a format is released. See docs/adr/0032-budget.md.
package worklimit

// Limits, in units of work. A unit is about 100 ns of CPU time.
const (
	// Command is what one command may use.
	Command = 1_600_000
	// AdminCommand is what a command of an operator, or of a caller with Admin on the root, may use.
	AdminCommand = 100_000_000
	// Entry ends a log entry: once its commands have used this much, the others wait for another.
	Entry = Command / 2
	// Step ends a step of background work, such as one domain's expiry in one log entry.
	Step = Command / 2
	// BillingStep replaces Step for bills and usage records from format 5 on. It is smaller because their units
	// take up to three times as long, and a write may have to wait for one command and two steps: the step of its
	// own log entry, and the step of the previous entry.
	BillingStep = Step / 4
	// Query and AdminQuery are what one query may use.
	Query      = 50_000_000
	AdminQuery = 10 * Query
	// Verification is the limit for a non-admin query that verifies data, such as millions of usage records.
	Verification = 10 * AdminQuery
	// Unlimited is for the cluster's own commands, whose senders bound them, and for verification.
	Unlimited = 1 << 60
)
