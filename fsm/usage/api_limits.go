package usage

import "acquired/fsm/usage/internal/schema"

// Limits of billing.
const (
	// MaxSlackDays is the longest that a closing policy keeps a month open after its end.
	MaxSlackDays = schema.MaxSlackDays
	// MaxKeepDays is the longest retention of records.
	MaxKeepDays = schema.MaxKeepDays
	// MaxPlans is how many plans a resource has, MaxVersions how many versions a plan.
	MaxPlans    = schema.MaxPlans
	MaxVersions = schema.MaxVersions
	// MaxMetrics is how many metrics a plan has, MaxTerms how many terms a metric, and
	// MaxFactors how many measures a term.
	MaxMetrics = schema.MaxMetrics
	MaxTerms   = schema.MaxTerms
	MaxFactors = schema.MaxFactors
	// MaxPrices is in how many assets a metric has a price.
	MaxPrices = schema.MaxPrices
	// MaxDigits is how many digits after the point a measure can have.
	MaxDigits = schema.MaxDigits
	// MaxRecords is how many records a call has, and MaxResources of how many resources.
	MaxRecords   = schema.MaxRecords
	MaxResources = schema.MaxResources
	// MaxMeasures is how many measures a record has.
	MaxMeasures = schema.MaxMeasures
	// MaxFailed is how many failed records are kept of a resource before format 5, MaxAllFailed how many of all.
	MaxFailed    = schema.MaxFailed
	MaxAllFailed = schema.MaxAllFailed
	// MaxName is how long the name of a plan, a metric or a measure is, in bytes.
	MaxName = schema.MaxName
)

// CheckReason refuses a reason for a refund that is empty, too long or has control characters.
func CheckReason(reason string) error {
	return schema.CheckReason(reason)
}
