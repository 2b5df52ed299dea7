package billing

import "acquired/fsm/billing/internal/schema"

// Limits of billing.
const (
	// MaxTerms limits the terms of a metric.
	MaxTerms = schema.MaxTerms
	// MaxDigits is how many digits after the point a measure can have.
	MaxDigits = schema.MaxDigits
	// MaxRecords limits the records of one call.
	MaxRecords = schema.MaxRecords
	// MaxMeasures limits the measures of a record.
	MaxMeasures = schema.MaxMeasures
	// MaxLabel limits a label of a record, and the billing account of an import, in bytes.
	MaxLabel = schema.MaxLabel
	// MaxBillingAccounts limits the billing accounts of an import, and of each of its labels.
	MaxBillingAccounts = schema.MaxBillingAccounts
)

// CheckReason refuses a reason for a refund that is empty, too long or has control characters.
func CheckReason(reason string) error {
	return schema.CheckReason(reason)
}
