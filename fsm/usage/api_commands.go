package usage

import "acquired/fsm/usage/internal/schema"

// Closing months.
var (
	// HoldMonth keeps a month open for late records, or releases it.
	HoldMonth = schema.HoldMonth
	// SetTerms sets how long a month accepts usage after its end, and how long its records are kept. It
	// applies from the current month on, and reopens nothing.
	SetTerms = schema.SetTerms
	// Terms returns the closing policy of the current month.
	Terms = schema.Terms
)
