// Package bookkeeping reads accounts, assets and holds, and predicts whether an account can bear a
// transfer. The journal's export and import share it with "ledger import-swf".
package bookkeeping

import "time"

const (
	// ImportTimeout is how long an import waits for a response. It outlasts several leader elections.
	ImportTimeout = 5 * time.Minute
	// MaxClockSkew is how far clocks may differ. More recent entries are not back-dated.
	MaxClockSkew = time.Hour
	// PageSize is the number of accounts, holds or documents in one response.
	PageSize = 1000
	// ParallelCalls limits concurrent lookups of accounts and holds.
	ParallelCalls = 8
)
