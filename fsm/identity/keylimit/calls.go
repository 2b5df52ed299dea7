package keylimit

// A fitness is a set of flags that says whether read-only access keys, and keys that are limited to paths, may make
// a call.
type fitness uint8

const (
	// reads marks a command, or a call with its own handler, that changes nothing but the audit log and
	// records of who reads. It must return no credential that can write. Queries need no such mark.
	reads fitness = 1 << iota
	// keepsToPaths marks a call that reads and changes only the paths that Limits.Allows permits. A call does not
	// qualify if it relies on the caller's roles or identity without checking Limits.Covers, for example to show
	// the caller's own records.
	keepsToPaths
)

// calls is keyed by the names of commands and queries, and by api.Call.Command for calls with their own
// handler. Limited keys are refused all others. Once a format is released, adding a command here changes
// how its log replays, so that needs a format check.
var calls = map[string]fitness{
	// Their parts are checked one by one.
	"batch.execute":  reads | keepsToPaths,
	"batch.read":     reads | keepsToPaths,
	"batch.transact": keepsToPaths,
	"live.follow":    reads | keepsToPaths,

	"acl.capabilities":    keepsToPaths,
	"acl.check":           keepsToPaths,
	"acl.check_many":      keepsToPaths,
	"acl.check_stream":    reads | keepsToPaths,
	"acl.watch":           reads,
	"acl.what_can":        keepsToPaths,
	"history.record_read": reads,

	"config.export": reads,
	"config.plan":   reads,

	"identity.authenticate": reads | keepsToPaths,
	"identity.inspect":      reads | keepsToPaths,
	"identity.whoami":       keepsToPaths,
	"people.record_export":  reads,

	// The feed refuses the kinds of changes whose own reads are not listed here.
	"feed.changes": keepsToPaths,
	"feed.follow":  reads | keepsToPaths,

	"claim.limits":     keepsToPaths,
	"project.describe": keepsToPaths,
	"project.payers":   keepsToPaths,
	"project.projects": keepsToPaths,

	"drive.abandon":     keepsToPaths,
	"drive.begin":       keepsToPaths,
	"drive.describe":    keepsToPaths,
	"drive.drives":      keepsToPaths,
	"drive.list":        keepsToPaths,
	"drive.op":          keepsToPaths,
	"drive.record_read": reads | keepsToPaths,
	"drive.sign":        reads | keepsToPaths,
	"drive.sign_upload": keepsToPaths,
	"drive.stat":        keepsToPaths,
	"drive.trash":       keepsToPaths,
	"drive.uploads":     keepsToPaths,
	"drive.versions":    keepsToPaths,
	"drive.warm":        keepsToPaths,

	"bucket.objects":     reads | keepsToPaths,
	"bucket.placements":  keepsToPaths,
	"bucket.record_loan": reads | keepsToPaths, // Lend and SignObjects

	"job.cancel": keepsToPaths,
	"job.follow": reads | keepsToPaths,
	"job.list":   keepsToPaths,
	"job.output": keepsToPaths,
	"job.queues": keepsToPaths,
	"job.retry":  keepsToPaths,
	"job.quote":  keepsToPaths,
	"job.show":   keepsToPaths,
	"job.submit": keepsToPaths,
	"job.why":    keepsToPaths,

	"allocation.list":  keepsToPaths,
	"usage.bills":      keepsToPaths,
	"usage.finish":     keepsToPaths,
	"usage.records":    keepsToPaths,
	"usage.report":     keepsToPaths,
	"usage.reserve":    keepsToPaths,
	"usage.slurm_jobs": reads | keepsToPaths,
	"usage.statement":  keepsToPaths,
	"usage.submit":     keepsToPaths,

	"ledger.account":   keepsToPaths,
	"ledger.asset":     keepsToPaths,
	"ledger.balance":   keepsToPaths,
	"ledger.document":  reads,
	"ledger.statement": keepsToPaths,
	"ledger.transfer":  keepsToPaths,
	"ledger.verify":    reads,

	"cluster.doctor":  reads,
	"cluster.members": reads,
	"cluster.paused":  reads,
	"cluster.status":  reads,
}

// CheckCall refuses a call that the key may not make, whatever its request says.
func (l *Limits) CheckCall(name string, isQuery bool) error {
	if l == nil {
		return nil
	}
	fit := calls[name]
	if l.ReadOnly && !isQuery && fit&reads == 0 {
		return errReadOnly()
	}
	if l.HasPaths() && fit&keepsToPaths == 0 {
		return refusal("an access key that is limited to paths cannot call %s", name)
	}
	return nil
}
