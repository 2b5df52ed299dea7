package billing

import "acquired/fsm/billing/internal/schema"

// The internal packages are initialized before this package, so these copies include everything that they declare. A
// table or command of this package must be declared in the copies, not in package schema.
var (
	// Commands lists the commands and queries of billing.
	Commands = schema.Commands
	// Schema lists the tables of billing.
	Schema = schema.Tables
)
