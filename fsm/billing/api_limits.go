package billing

import "acquired/fsm/billing/internal/schema"

// Limits of billing.
const (
	// MaxSlackDays is the longest that a closing policy keeps a month open after its end.
	MaxSlackDays = schema.MaxSlackDays
	// MaxKeepDays is the longest retention of records.
	MaxKeepDays = schema.MaxKeepDays
	// MaxPlans limits the plans of a resource, and MaxVersions the versions of a plan.
	MaxPlans    = schema.MaxPlans
	MaxVersions = schema.MaxVersions
	// MaxMetrics limits the metrics of a plan, MaxTerms the terms of a metric, and MaxFactors the
	// measures of a term.
	MaxMetrics = schema.MaxMetrics
	MaxTerms   = schema.MaxTerms
	MaxFactors = schema.MaxFactors
	// MaxPrices limits the assets in which a metric has a price.
	MaxPrices = schema.MaxPrices
	// MaxDigits is how many digits after the point a measure can have.
	MaxDigits = schema.MaxDigits
	// MaxRecords limits the records of one call, and MaxResources the resources that they belong to.
	MaxRecords   = schema.MaxRecords
	MaxResources = schema.MaxResources
	// MaxMeasures limits the measures of a record.
	MaxMeasures = schema.MaxMeasures
	// MaxFailed limits the stored failed records of a resource before format 5, and MaxAllFailed those of all resources.
	MaxFailed    = schema.MaxFailed
	MaxAllFailed = schema.MaxAllFailed
	// MaxName limits the length of the name of a plan, a metric or a measure, in bytes.
	MaxName = schema.MaxName
)

// CheckReason refuses a reason for a refund that is empty, too long or has control characters.
func CheckReason(reason string) error {
	return schema.CheckReason(reason)
}
