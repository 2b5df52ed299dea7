package meter

import (
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/userlimit"
)

var failedLimit = userlimit.Define(userlimit.Limit{
	Name: "failed-usage-records", What: "failed usage records", Default: schema.MaxAllFailed / 2,
	Remedy: "have them retried or discarded",
})
