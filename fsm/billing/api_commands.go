package billing

import (
	"acquired/fsm/billing/internal/admin"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/meter"
	"acquired/fsm/billing/internal/report"
	"acquired/fsm/billing/internal/sale"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/billing/internal/settle"
	"acquired/fsm/billing/internal/slurm"
)

// This file exports the commands and queries that the internal packages of billing define. An allocation is a grant of
// money to a project for a period. A connector is the process that links a scheduler, such as Slurm, to the cluster,
// and an allowance is money that is reserved for that scheduler's jobs. A gauge is a metric that accrues usage for as
// long as an instance runs.

// Closing months.
var (
	// HoldMonth keeps a month open for late records, or releases it.
	HoldMonth = schema.HoldMonth
	// SetTerms sets how long a month accepts usage after its end, and how long its records are kept. It
	// applies from the current month on, and reopens nothing. A longer retention also applies to all records
	// that are still kept.
	SetTerms = admin.SetTerms
)

// Price classes.
var (
	// SetClass changes the class of a project.
	SetClass = funds.SetClass
)

// Settlement.
var (
	// Settle settles the bills of a project immediately. The cluster also does so every hour.
	Settle = settle.Now
)

// Counting and correcting usage.
var (
	// UndoImport takes back some of the records of an import. It deletes them instead of voiding them,
	// so that a corrected file can bring the same jobs again.
	UndoImport = meter.UndoImport
	// CorrectPrice replaces the price of a metric for whole months, and adjusts the bills.
	CorrectPrice = meter.CorrectPrice
	// PreviewPrice returns what CorrectPrice would change.
	PreviewPrice = meter.PreviewPrice
	// Import counts records in their own months, even closed ones.
	Import = meter.Import
	// Retry tries again to count failed records.
	Retry = meter.Retry
	// Discard deletes failed records.
	Discard = meter.Discard
	// Stop sets the gauges of an instance to 0, with records that can be voided like any other.
	Stop = meter.Stop
	// Submit counts records, each exactly once.
	Submit = meter.Submit
	// Void takes back records that were counted.
	Void = meter.Void
)

// Plans, allocations, caps and corrections of bills.
var (
	// GrantAllocation moves money from a source account into a new allocation.
	GrantAllocation = admin.GrantAllocation
	// ChangeAllocation changes the amount, the period or the settings of an allocation.
	ChangeAllocation = admin.ChangeAllocation
	// CancelAllocation ends an allocation now.
	CancelAllocation = admin.CancelAllocation
	// RenewAllocation grants a new allocation that continues an existing one.
	RenewAllocation = admin.RenewAllocation
	// Credit gives back some or all of what a project was charged for a resource in a month.
	Credit = admin.Credit
	// PayDebts pays unpaid bills with funds that were not valid for their usage.
	PayDebts = admin.PayDebts
	// Reassign charges counted usage to the funds that are valid for it according to today's dates.
	Reassign = admin.Reassign
	// WriteOff cancels what is still due on bills, or makes it due again.
	WriteOff = admin.WriteOff
	// SetMemberCap sets the default cap of a project's members, or an exception for one.
	SetMemberCap = admin.SetMemberCap
	// RemoveMemberCap removes an exception, or all caps of a project.
	RemoveMemberCap = admin.RemoveMemberCap
	// MemberCaps lists the members of a project with their caps, and what they have used.
	MemberCaps = admin.MemberCaps
	// WithdrawPlan deletes a version that has not started.
	WithdrawPlan = admin.WithdrawPlan
	// PutPlan creates a plan, or its next version.
	PutPlan = admin.PutPlan
	// Plans lists the plans of a resource.
	Plans = admin.Plans
)

// Slurm and its connector.
var (
	// Allow counts and pays a connector's records, and resizes allowances.
	Allow = slurm.Allow
	// DropAllowances releases the allowances of a resource.
	DropAllowances = slurm.DropAllowances
	// Roster lists projects with their members and funds, for a connector.
	Roster = slurm.Roster
	// PinUnixNames makes the last part of each principal's path its Unix name, unless it has one.
	PinUnixNames = slurm.PinUnixNames
	// BindAccount gives a project an account of a Slurm cluster.
	BindAccount = slurm.BindAccount
	// EnforceProject says whether the connector changes Slurm for a project.
	EnforceProject = slurm.EnforceProject
	// SaveAssociations stores and deletes saved settings.
	SaveAssociations = slurm.SaveAssociations
	// SavedAssociations lists the saved settings of a resource.
	SavedAssociations = slurm.SavedAssociations
	// ConfirmHeld lets the connector make the changes that it has held back.
	ConfirmHeld = slurm.ConfirmHeld
	// RefundSlurmJobs voids the records of Slurm jobs.
	RefundSlurmJobs = slurm.RefundSlurmJobs
	// MoveSlurmJobs charges Slurm jobs to another project.
	MoveSlurmJobs = slurm.MoveSlurmJobs
)

// Reports, statements and lists.
var (
	// Allocations lists allocations with their balances.
	Allocations = report.Allocations
	// Bills lists what is owed for a month, and what was paid.
	Bills = report.Bills
	// Receipt issues receipts for all that a project paid for a resource in a month, less refunds.
	Receipt = report.Receipt
	// Records lists counted or voided records.
	Records = report.Records
	// Report adds up what was used.
	Report = report.Report
	// ByDepartment is the report by month, department and resource.
	ByDepartment = report.ByDepartment
	// Statement returns what a project was charged and paid in some months. Charges come from its bills and
	// payments from the ledger's journal.
	Statement = report.Statement
	// Recharges lists which accounts paid for the usage of a month, whenever they paid.
	Recharges = report.Recharges
)

// Sales of outside services.
var (
	// Reserve admits a user and holds the maximum cost of a sale.
	Reserve = sale.Reserve
	// Finish charges for what a sale used, and releases the rest of its reservation.
	Finish = sale.Finish
	// ReleaseSale lets an administrator free the money of an open sale.
	ReleaseSale = sale.Release
)
