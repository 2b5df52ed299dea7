package userlimit

import (
	"acquired/fsm/command"
	"acquired/fsm/internal/budget"
)

// WorkFormat is the first format in which Work can be set.
const WorkFormat = 5

// Work is the budget of one command. It can only be raised. No records count towards it, so it is not in All.
var Work = &Limit{Name: "work", What: "units of work in one write", Default: budget.Command, Max: budget.AdminCommand}

// format3Work fits the full batches of format 3, which had no budget, and whose clients do not split them.
const format3Work = 20 * budget.Command

// Hooks let a cluster of format 3 keep accepting large requests.
var Hooks = command.Hooks{KeepFormat3: Setting{Limit: Work.Name, Value: format3Work}.Put}
