package client

// The operations that a grant gives and a check asks about. None implies another. They are untyped, so they
// fit the string fields of requests.
const (
	// OperationView is to see that a path exists. Every other operation also requires it.
	OperationView = "View"
	// OperationRead is to read what a path holds.
	OperationRead = "Read"
	// OperationWrite is to create or remove the children of a path, or to change what it holds.
	OperationWrite = "Write"
	// OperationAdmin is to change the limits and permissions of a path.
	OperationAdmin = "Admin"
	// OperationUseRole is to name a role in a grant or a clause.
	OperationUseRole = "UseRole"
	// OperationApplyRole is to give a role to a principal, or to take it away.
	OperationApplyRole = "ApplyRole"
	// OperationVouchFor is to obtain a credential for a principal.
	OperationVouchFor = "VouchFor"
	// OperationSpend is to debit an account, or to reserve its money.
	OperationSpend = "Spend"
	// OperationSubmit is to submit jobs to a queue.
	OperationSubmit = "Submit"
	// OperationWork is to take jobs from a queue.
	OperationWork = "Work"
	// OperationMeter is to report the usage of a resource.
	OperationMeter = "Meter"
	// OperationShare is to share one's access to a drive with principals and roles.
	OperationShare = "Share"
	// OperationPublish is to share one's access to a drive through a link.
	OperationPublish = "Publish"
	// OperationBackup is to save a snapshot of the cluster. It counts only on the root.
	OperationBackup = "Backup"
	// OperationAudit is to read the history of permissions.
	OperationAudit = "Audit"
)
