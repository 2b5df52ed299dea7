package usage

import (
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/schema"
)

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

// Price classes.
var (
	// SetClass changes the class of a project.
	SetClass = funds.SetClass
	// Classes lists the classes that a project has had.
	Classes = funds.Classes
)

// Settlement.
var (
	// Settle pays what is due of the bills of a project now. The cluster does so every hour.
	Settle = bill.Settle
)
