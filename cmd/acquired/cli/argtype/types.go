// Package argtype declares what the arguments and flags of a verb hold. The type decides whether package cli
// expands a short name, accepts a number or a date as the console prints it, and what the shell completes.
// The package also has the help for dates, and lazily compiled patterns for other input.
package argtype

// A Type says what an argument or a flag holds.
type Type string

// Text reaches the verb as it was typed. It needs no declaration, except before another argument, or
// under a name that suggests another type, such as --role.
const Text Type = "text"

// Short names that expand within a fixed directory, without asking the cluster: physics becomes /project/physics.
const (
	Project  Type = "project"
	Resource Type = "resource"
	Queue    Type = "queue"
	Role     Type = "role"
	Dataset  Type = "dataset"
	// ExactAccount is an account that cannot be looked up, because it is new or in another cluster.
	ExactAccount Type = "exact-account"
	// ExactDrive is a new drive.
	ExactDrive Type = "exact-drive"
	// ExactUser is a new user, or a directory of users.
	ExactUser Type = "exact-user"
)

// Short names that are searched for in the cluster. A command that reads uses the match, whereas a command that
// writes only suggests it.
const (
	// Node is any node of the access tree.
	Node    Type = "node"
	Account Type = "account"
	// AccountOrAmount is an optional account before an optional amount.
	AccountOrAmount Type = "account-or-amount"
	// DrivePath is a drive, or a file or folder in one.
	DrivePath Type = "drive-path"
	// CopiedPath is a DrivePath where people also type local paths by mistake.
	CopiedPath Type = "copied-path"
	// NodeWithLevels is a project, or another node that can have security levels.
	NodeWithLevels Type = "node-with-levels"
	RoleOrProject  Type = "role-or-project"
)

// People, by their login, e-mail address, full name or path.
const (
	// Principal is looked up after the verb's own checks.
	Principal Type = "principal"
	// Person is looked up before the verb's own checks, and its flag may be a list.
	Person Type = "person"
)

// Names that the shell completes, but that the verb resolves itself.
const (
	// Path has no default directory.
	Path Type = "path"
	// UnresolvedNode is completed like a Node.
	UnresolvedNode Type = "unresolved-node"
	// Pool is an account that funds allocations.
	Pool Type = "pool"
	// Asset is a code such as EUR.
	Asset Type = "asset"
)

// Values with several parts.
const (
	// RoleList is ROLE,ROLE.
	RoleList Type = "role-list"
	// KeyedRoles is KEY=ROLE,ROLE.
	KeyedRoles Type = "keyed-roles"
	// KeyedProjects is KEY=PROJECT,PROJECT.
	KeyedProjects Type = "keyed-projects"
	// KeyedAmount is KEY=AMOUNT, in a flag that may be repeated.
	KeyedAmount Type = "keyed-amount"
	// AccountShare is ACCOUNT=AMOUNT or ACCOUNT:WEIGHT, in a flag that may be repeated.
	AccountShare Type = "account-share"
	// CommandLine is all that follows "--". It must be the last type of a verb.
	CommandLine Type = "command-line"
)

// Money, which may have thousands separators. So may any integer flag, without a declaration.
const (
	// Amount may also have its asset's code.
	Amount Type = "amount"
	Price  Type = "price"
)

// Quantity is a number or a duration that the verb parses itself, such as 0.5 cores, 4GiB or 7d.
const Quantity Type = "quantity"

// Ids. As a verb's first argument, the first three determine the asset of its amounts.
const (
	HoldID Type = "hold-id"
	// TransferID is also the id of an invoice.
	TransferID Type = "transfer-id"
	// AllocationID may also be a project that has one allocation.
	AllocationID Type = "allocation-id"
	// ShareID may also be the URL of a link.
	ShareID Type = "share-id"
)

// Times, for flags. They differ in what a date without a time means, which the help says with a sentence
// of date_help.go.
const (
	// Time reads a date as the start of that day.
	Time Type = "time"
	// ExclusiveEnd ends a period before that day.
	ExclusiveEnd Type = "exclusive-end"
	// InclusiveEnd ends a period after that day.
	InclusiveEnd Type = "inclusive-end"
	// DueDate reads a date as the last second of that day, so that a document that states the time shows the same date.
	DueDate Type = "due-date"
	// Cutoff divides money into before and after. A date must be the first of a month, and means its start.
	Cutoff Type = "cutoff"
	// WholeDay asks about any time on that day.
	WholeDay Type = "whole-day"
	Month    Type = "month"
)
