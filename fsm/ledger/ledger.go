package ledger

import (
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
)

// Commands is the registry of the ledger's commands and queries.
var Commands command.Set

// The commands and queries of the ledger.
var (
	CreateAsset   = command.WhenRefused(command.Define(&Commands, "ledger.create_asset", mayCreateAsset, createAsset), assetRefused)
	OpenAccount   = command.WhenRefused(command.Define(&Commands, "ledger.open_account", mayOpenAccount, openAccount), accountRefused)
	ChangeAccount = command.WhenRefused(command.Essential(command.Define(&Commands, "ledger.change_account", mayChangeAccount, changeAccount)), changeRefused)
	CloseAccount  = command.WhenRefused(command.Essential(command.Define(&Commands, "ledger.close_account", mayCloseAccount, closeAccount)), closeRefused)
	ClosePeriod   = command.WhenRefused(command.Define(&Commands, "ledger.close_period", mayClosePeriod, closePeriod), periodRefused)
	Transfer      = command.WhenRefused(command.Routine(command.Define(&Commands, "ledger.transfer", mayTransfer, transfer)), transferRefused)
	Op            = command.WhenRefused(command.EssentialIf(command.Routine(command.Define(&Commands, "ledger.op", mayOp, op)), onlyEndsOrRenews), opRefused)
	DropAudit     = command.Since(3, command.WhenRefused(command.Essential(command.Define(&Commands, "ledger.drop_audit", mayDropAudit, dropAudit)), dropAuditRefused))

	Lookup       = command.DefineQuery(&Commands, "ledger.lookup", mayLookUp, lookup)
	Asset        = command.DefineQuery(&Commands, "ledger.asset", command.Public, showAsset)
	Account      = command.DefineQuery(&Commands, "ledger.account", maySeeAccount, showAccount)
	ListAccounts = command.DefineQuery(&Commands, "ledger.accounts", maySeeAccounts, listAccounts)
	Balance      = command.DefineQuery(&Commands, "ledger.balance", maySeeBalance, balance)
	RollUp       = command.DefineQuery(&Commands, "ledger.roll_up", maySeeRollUp, rollUp)
	Periods      = command.DefineQuery(&Commands, "ledger.periods", maySeePeriods, listPeriods)
	Statement    = command.DefineQuery(&Commands, "ledger.statement", maySeeStatement, statement)
	TrialBalance = command.DefineQuery(&Commands, "ledger.trial_balance", maySeeTrialBalance, trialBalance)
	Hold         = command.DefineQuery(&Commands, "ledger.hold", maySeeHold, showHold)
	Holds        = command.DefineQuery(&Commands, "ledger.holds", maySeeHolds, listHolds)
	Document     = command.DefineQuery(&Commands, "ledger.document", maySeeDocument, showDocument)
	Documents    = command.DefineQuery(&Commands, "ledger.documents", maySeeDocuments, listDocuments)
	Journal      = command.DefineQuery(&Commands, "ledger.journal", maySeeJournal, journal)
	Audit        = command.DefineQuery(&Commands, "ledger.audit", maySeeAudit, listAudit)
	ExportAudit  = command.DefineQuery(&Commands, "ledger.export_audit", mayExportAudit, exportAudit)
)

// Accounts is the folder of all accounts.
const Accounts path.Path = "/account"

// Limits of the ledger.
const (
	// MaxScale is the maximum number of decimal places of an asset.
	MaxScale = 18
	// MaxTransfers limits the transfers in one request, and the ids in one lookup.
	MaxTransfers = 8190
	// MaxTransferID is the maximum length of the id of a transfer or any other step, in bytes.
	MaxTransferID = 128
	// MaxSteps limits the steps in one op.
	MaxSteps = 1000
	// MaxEntries limits the journal entries that one request's steps could write in the worst case.
	MaxEntries = 10_000
	// MaxOpenHolds limits the open holds in which one account is the payer.
	MaxOpenHolds = 10_000
	// MaxSources limits a transfer's fallback payers (then_debit).
	MaxSources = 16
	// MaxShares limits the shares into which a payment is divided.
	MaxShares = 64
	// MaxDescription is the maximum length of a description, in bytes.
	MaxDescription = 256
	// MaxMetadata limits an account's key-value pairs. MaxMetadataKey and MaxMetadataValue limit their
	// lengths, in bytes.
	MaxMetadata      = 16
	MaxMetadataKey   = 64
	MaxMetadataValue = 512
	// MaxAssets limits the number of assets, because a trial balance lists them all.
	MaxAssets = 1024
	// MaxAssetCode is the maximum length of an asset's code, in bytes.
	MaxAssetCode = 16
)

const second = calendar.Second

// The lifetimes of holds and cheques, in nanoseconds of log time.
const (
	DefaultLifetime = 7 * 24 * 3600 * second
	// MaxLifetime is ten years.
	MaxLifetime = 3653 * 24 * 3600 * second
)

// Unlimited is the overdraft setting of an account that has no minimum balance.
const Unlimited = "unlimited"
