// Package configfile reads and writes settings files, which "acquired apply" makes a cluster match. It knows no
// cluster. docs/reference/settings-file.md describes the file.
//
// The types in this file are the only description of the format. The parser, the encoder and the JSON Schema all
// follow their struct tags:
//
//	key    the key in the file, and its options: see field
//	is     the format of a string, or of the strings in a list or map: see formats
//	keys   the format of a map's keys
//	doc    the description in the schema
//
// A zero field is one that the file omits, so an empty list or map differs from a nil one. Strings are in the canonical
// form of their format, and so can be compared as text. Line is where a value begins in a parsed file.
package configfile

import "acquired/fsm/core/path"

// Limits of a file.
const (
	// MaxSize is in bytes. It leaves room for the rest of a message.
	MaxSize = 12 << 20
	// MaxNodes is the most nodes in one file.
	MaxNodes = 250_000
	// maxEntries limits the entries of all lists and mappings in one file, which stay in memory after it is parsed.
	maxEntries = 500_000
	// maxValues limits the keys and values that are in memory as YAML, each of which takes about 200 bytes.
	maxValues = 300_000
	// maxTextBytes and maxNumberBytes limit one value. The cluster has lower limits for most.
	maxTextBytes   = 8 << 10
	maxNumberBytes = 256
)

// The words that stand for the lack of a value.
const (
	Unlimited = "unlimited"
	None      = "none"
	Never     = "never"
	Everyone  = "everyone"
)

// Node is a path with the settings that a file states.
type Node struct {
	Path path.Path
	Line int
	// IsDirectory is set if the path ends with a slash.
	IsDirectory bool

	Source        string                      `key:"source" is:"name" doc:"The identity source that creates this user."`
	Assets        map[string]*Asset           `key:"assets" keys:"name" doc:"On /account: the currencies and other units of account, by code."`
	ProjectFields map[string]*FieldDefinition `key:"project_fields" keys:"name" doc:"On /project: the fields that projects can have, by name."`
	Account       *Account                    `key:"account" doc:"The settings of an account."`
	Project       *Project                    `key:"project" doc:"The settings of a project."`
	Members       []*Member                   `key:"members" doc:"The members of a project, besides its manager."`
	Payers        []*Payer                    `key:"payers" doc:"The current and future payers of a project."`
	Caps          *Caps                       `key:"caps" doc:"What each member of a project can spend."`
	Quotas        map[string]*Quota           `key:"quotas" keys:"resource" doc:"The quotas of a project, by resource."`
	Resource      *Resource                   `key:"resource" doc:"The settings of a resource."`
	Prices        []*Plan                     `key:"prices" doc:"The plans of a resource, and their future versions."`
	Queue         *Queue                      `key:"queue" doc:"The settings of a queue."`
	Roles         []*Role                     `key:"roles,single" doc:"The roles of a user, a workload or a directory of them."`
	Grants        []*Grant                    `key:"grants" doc:"The grants on this path."`
	Denials       []*Denial                   `key:"denials" doc:"The denials on this path."`
}

// Asset is a currency or another unit of account.
type Asset struct {
	Line  int
	Scale string `key:"scale,required" is:"count" doc:"The digits after the decimal point. It cannot change."`
}

// FieldDefinition is a field that projects can have.
type FieldDefinition struct {
	Line    int
	Label   string   `key:"label" is:"name" doc:"What people call the field."`
	Choices []string `key:"choices" is:"name" doc:"The allowed values. An empty list allows any text."`
}

// Account has the settings of an account, and none of its money.
type Account struct {
	Line       int
	Asset      string            `key:"asset" is:"name" doc:"Required for a new account. It cannot change."`
	Kind       string            `key:"kind" is:"account kind" doc:"It cannot change."`
	Overdraft  string            `key:"overdraft" is:"limit" doc:"How far below zero the balance may go."`
	Ceiling    string            `key:"ceiling" is:"limit" doc:"The maximum balance."`
	DailyLimit string            `key:"daily_limit" is:"limit" doc:"The spending limit for each day (UTC)."`
	Owner      string            `key:"owner" is:"principal or none" doc:"The owner, who gets no permissions by that."`
	Frozen     *bool             `key:"frozen" doc:"A frozen account neither pays nor receives."`
	Metadata   map[string]string `key:"metadata" keys:"name" is:"name" doc:"Labels, such as a cost code."`
}

// Project has the settings of a project.
type Project struct {
	Line        int
	Title       *string           `key:"title" is:"text" doc:"The title."`
	Description *string           `key:"description" is:"text" doc:"The description."`
	Manager     string            `key:"manager" is:"principal" doc:"Required for a new project. A former manager stays a member."`
	Fields      map[string]string `key:"fields" keys:"name" is:"name" doc:"The department, the award and the site's own fields."`
	Archived    *bool             `key:"archived" doc:"An archived project starts nothing new."`
}

// Member is a member of a project.
type Member struct {
	Line      int
	Principal string `key:"principal,required,id,short" is:"principal" doc:"A user or a workload."`
	Deputy    *bool  `key:"deputy" doc:"A deputy can do what the manager can."`
	End       string `key:"end" is:"end" doc:"When the membership ends."`
}

// Payer is a list of accounts that pays for a project during a period.
type Payer struct {
	Line      int
	Resources []string `key:"resources,required" is:"resources" doc:"What it pays for. These and the start identify the payer."`
	Accounts  []string `key:"accounts" is:"account" doc:"Required for a new payer. They pay in turn, unless there are shares."`
	Shares    []string `key:"shares,repeats" is:"amount" doc:"A percentage for each account."`
	Most      string   `key:"most" is:"limit" doc:"The monthly budget."`
	Start     string   `key:"start" is:"time" doc:"When a future payer starts."`
	End       string   `key:"end" is:"end" doc:"When it stops paying."`
}

// Caps limit what each member of a project can spend.
type Caps struct {
	Line    int
	Asset   string            `key:"asset" is:"name" doc:"Required for the first cap. It cannot change."`
	Default string            `key:"default" is:"limit" doc:"The cap of all members but the manager and deputies."`
	Start   string            `key:"start" is:"time" doc:"Usage counts from this time. For the first cap, the default is now."`
	Members map[string]string `key:"members" keys:"principal" is:"limit" doc:"The members who have a cap of their own."`
}

// Quota has the quotas of a project for one resource.
type Quota struct {
	Line          int
	Total         string            `key:"total" is:"quota" doc:"The most that the project can hold at one time."`
	EachProject   string            `key:"each_project" is:"quota" doc:"The default total of subprojects."`
	EachPrincipal string            `key:"each_principal" is:"quota" doc:"The most for each user."`
	Largest       string            `key:"largest" is:"quota" doc:"The largest single claim."`
	Principals    map[string]string `key:"principals" keys:"principal" is:"quota" doc:"The users who have a quota of their own."`
}

// Resource has the settings of a resource.
type Resource struct {
	Line        int
	Unit        string            `key:"unit" is:"name" doc:"What its quotas count, such as cores or bytes."`
	SelfService *bool             `key:"self_service" doc:"Lets project admins place and release claims."`
	Parts       map[string]string `key:"parts" keys:"resource" is:"count" doc:"The resources that one unit also consumes."`
	Ranges      []string          `key:"ranges" is:"range" doc:"The numbers or IP addresses of a pool."`
	RestSeconds string            `key:"rest_seconds" is:"count" doc:"How long a released unit of a pool waits before it is reused."`
}

// Plan is a version of a resource's price list.
type Plan struct {
	Line         int
	Name         string    `key:"name,required" is:"name" doc:"This and the start identify the version."`
	Start        string    `key:"start" is:"time" doc:"When a future version starts."`
	Revenue      []string  `key:"revenue" is:"account" doc:"The accounts that are paid, one for each asset."`
	WithoutPrice string    `key:"without_price" is:"without price" doc:"Required for a new plan: what becomes of usage that has no price."`
	Digits       string    `key:"digits" is:"count" doc:"The digits that a measure may have after the point. It cannot change."`
	Metrics      []*Metric `key:"metrics" doc:"What the plan counts."`
}

// Metric is one thing that a plan counts, with its prices.
type Metric struct {
	Line          int
	Name          string                       `key:"name,required,id" is:"name" doc:"Without terms, also the measure that it counts."`
	Unit          *string                      `key:"unit" is:"text" doc:"What one price is for, such as core-hour."`
	Function      string                       `key:"function" is:"function" doc:"Required for a new metric."`
	Terms         []*Term                      `key:"terms" doc:"A record's quantity is their sum."`
	Before        []*Term                      `key:"before" doc:"For an interval: the quantity until the record starts."`
	MeasuredIn    string                       `key:"measured_in" is:"name" doc:"The unit of the measure, from which per is derived."`
	Per           string                       `key:"per" is:"positive count" doc:"How much of the quantity is one unit. By default it follows from the unit."`
	PerMultiplier string                       `key:"per_multiplier" is:"positive count" doc:"Multiplies a per that does not fit into 64 bits."`
	Calendar      *bool                        `key:"calendar" doc:"For a gauge: every calendar month costs the same."`
	RoundUp       map[string]string            `key:"round_up" keys:"name" is:"amount" doc:"The step to which each measure is rounded up."`
	Prices        map[string]string            `key:"prices" keys:"name" is:"amount" doc:"The price of one unit, by asset."`
	ClassPrices   map[string]map[string]string `key:"class_prices" keys:"name" is:"amount" doc:"The prices by class of customer and asset."`
	Tiers         []*Tier                      `key:"tiers" doc:"Lower prices for parts of a project's monthly quantity."`
	Subprojects   *bool                        `key:"subprojects" doc:"Each subproject gets the tiers too."`
}

// Term is a product of a factor and measures.
type Term struct {
	Line     int
	Factor   string   `key:"factor" is:"factor" doc:"The default is 1."`
	Measures []string `key:"measures,repeats" is:"name" doc:"Without any, the term is a fee for each record."`
}

// Tier is a lower price for a part of the monthly quantity.
type Tier struct {
	Line   int
	UpTo   string            `key:"up_to" is:"quantity" doc:"Where the tier ends, such as 0.5 TB."`
	Above  string            `key:"above" is:"quantity" doc:"Instead of up_to: where it starts."`
	Unit   string            `key:"unit" is:"name" doc:"With per: the unit of a bound that cannot be converted."`
	Per    string            `key:"per" is:"fraction" doc:"How many of that unit make one of the metric's."`
	Price  string            `key:"price" is:"amount" doc:"The price of one unit. 0 makes it a free amount."`
	Prices map[string]string `key:"prices" keys:"name" is:"amount" doc:"Instead of price: one for each asset."`
}

// Queue has the settings of a job queue.
type Queue struct {
	Line           int
	Resource       string `key:"resource" is:"resource or none" doc:"The resource that has the prices. With none, jobs are free."`
	Plan           string `key:"plan" is:"name" doc:"The plan of that resource."`
	MaxTimeSeconds string `key:"max_time_seconds" is:"positive count" doc:"The longest time limit of a job."`
	KeepSeconds    string `key:"keep_seconds" is:"positive count" doc:"How long ended jobs are kept."`
	FreeFailures   *bool  `key:"free_failures" doc:"Runs in which the job fails are not charged."`
	Audit          *bool  `key:"audit" doc:"Its jobs are audit scans. It cannot change."`
	Brokered       *bool  `key:"brokered" doc:"The queue is offered to jobs with a maximum cost."`
	Paused         *bool  `key:"paused" doc:"A paused queue starts no jobs."`
	CountCores     string `key:"count_cores" is:"resource or none" doc:"The resource against whose quotas running jobs count their cores."`
	CountMemory    string `key:"count_memory" is:"resource or none" doc:"The same for their memory."`
	CountGPUs      string `key:"count_gpus" is:"resource or none" doc:"The same for their GPUs."`
	CountJobs      string `key:"count_jobs" is:"resource or none" doc:"The same for their number."`
}

// Role is a role that is applied to a node.
type Role struct {
	Line  int
	Role  string `key:"role,required,id,short" is:"role" doc:"The path of the role."`
	Start string `key:"start" is:"time" doc:"When it starts to apply."`
	End   string `key:"end" is:"end" doc:"When it expires."`
}

// Grant gives each of its operations to each of its subjects.
type Grant struct {
	Line  int
	Allow []string `key:"allow,required,single" is:"operation" doc:"The operations."`
	To    []string `key:"to,required,single" is:"subject" doc:"Roles, users, workloads, projects for their members, or everyone."`
	End   string   `key:"end" is:"end" doc:"When it expires."`
}

// Denial refuses each of its operations to each of its subjects.
type Denial struct {
	Line int
	Deny []string `key:"deny,required,single" is:"operation" doc:"The operations."`
	To   []string `key:"to,required,single" is:"principal" doc:"Users or workloads."`
}
