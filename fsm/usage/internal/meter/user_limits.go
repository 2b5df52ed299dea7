package meter

import (
	"acquired/fsm/internal/userlimit"
	"acquired/fsm/usage/internal/schema"
)

var failedLimit = userlimit.Define(userlimit.Limit{
	Name: "failed-usage-records", What: "failed usage records", Default: schema.MaxAllFailed / 2,
	Remedy: "have them retried or discarded",
})
