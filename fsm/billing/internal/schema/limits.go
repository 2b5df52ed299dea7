package schema

// Limits of billing.
const (
	// MaxPlans limits the plans of a resource, and MaxVersions the versions of a plan.
	MaxPlans    = 256
	MaxVersions = 1000
	// MaxMetrics limits the metrics of a plan, MaxTerms the terms of a metric, and MaxFactors the
	// measures of a term.
	MaxMetrics = 32
	MaxTerms   = 8
	MaxFactors = 4
	// MaxPrices limits the assets in which a metric has a price.
	MaxPrices = 16
	// MaxDigits is how many digits after the point a measure can have.
	MaxDigits = 9
	// MaxRecords limits the records of one call, and MaxResources the resources that they belong to.
	MaxRecords   = 1000
	MaxResources = 100
	// MaxMeasures limits the measures of a record.
	MaxMeasures = 32
	// MaxFailed limits the stored failed records of a resource before format 5, and MaxAllFailed those of all resources.
	MaxFailed    = 100_000
	MaxAllFailed = 1_000_000
	// MaxBillingAccounts limits the billing accounts of an import, and of each of its labels.
	MaxBillingAccounts = 100
	// MaxName limits the length of the name of a plan, a metric or a measure, in bytes.
	MaxName = 64
)

// MaxLabel is how long a label of a record can be, in bytes.
const MaxLabel = 255

// MaxStored bounds the lists of a bill, so that a damaged record cannot exhaust a node's memory.
const MaxStored = 1 << 20

// MaxRecordsRead is how many records a command or a report by day reads at most.
const MaxRecordsRead = 1_000_000

// MaxReadPerPage is how many records are read for one page of a list. It also limits the search for
// Slurm jobs to refund or move, so it can only change with a new format.
const MaxReadPerPage = 10_000

// MaxPayments limits the accounts that can pay one bill in format 3, and the assets in which a budget is counted.
const MaxPayments = 1024
