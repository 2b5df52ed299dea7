package fsm

// The formats that changed the machine's own behaviour. Old logs must replay unchanged, so the code for
// both sides of each check stays: see docs/contribute/formats.md.
const (
	// answerPageFormat stores the answers of an entry in one page, instead of one record each.
	answerPageFormat = 2
	// redactedRefusalFormat removes from refusals the paths that the caller may not View.
	redactedRefusalFormat = 2
	// versionedExpiryFormat sets tx.Format before expiry runs.
	versionedExpiryFormat = 3
	// budgetFormat counts and limits the work of commands.
	budgetFormat = 4
	// auditedChangesFormat lists the values that a command changed in its audit line.
	auditedChangesFormat = 4
	// answerByNodeFormat keys answers by the principal's unique id, instead of its path.
	answerByNodeFormat = 4
	// recordedRestoreFormat records each restore, and skips the numbers that may have been used since the backup.
	recordedRestoreFormat = 4
)
