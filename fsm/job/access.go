package job

import (
	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/identity"
	"acquired/proto/fault"
)

// A job consists of an order (what was submitted) and a record (its progress). Jobs are not nodes of the tree, so
// this file derives access to a job from the caller's permissions on its queue, project and accounts.

// jobAccess is what a caller may see of a job, and do with it. The zero value hides the job completely.
type jobAccess struct {
	// full is set for the submitter, and for admins of the job's queue or project. It implies status and costs.
	full bool
	// queueAdmin is set if the caller has Admin on the queue.
	queueAdmin bool
	// worker is set if the caller is running the job. It implies status.
	worker bool
	// status shows the job's state and outcome. It is set if the caller has Read on the queue, or has
	// forwarded the job to a partner cluster where it may still be running.
	status bool
	// costs shows the job's cost and payer. It is set if the caller has Read or Spend on the paying
	// account, or Read on the account that is paid.
	costs bool
}

// visibleJob returns a job with the caller's access to it. Without any access, the job is not found.
func visibleJob(r kv.Reader, caller *command.Caller, now int64, id command.ID) (j record, o order, access jobAccess, err error) {
	j, ok := jobs.Get(r, id)
	if !ok {
		return j, o, access, jobNotFound(id)
	}
	o = mustOrder(r, id)
	access = accessTo(r, caller, now, &j, &o, nil)
	if access == (jobAccess{}) {
		return j, o, access, jobNotFound(id)
	}
	return j, o, access, nil
}

// visibleJobByRef is visibleJob for a job id with an optional task number, such as "81234.2:7".
func visibleJobByRef(r kv.Reader, caller *command.Caller, now int64, text string) (j record, o order, access jobAccess, err error) {
	ref, err := parseJobRef(text)
	if err != nil {
		return j, o, access, err
	}
	j, o, access, err = visibleJob(r, caller, now, ref.id)
	if err != nil || !ref.isTask {
		return j, o, access, err
	}
	for task := range tasksByNumber.Scan(r, numberedKey{ref.id, ref.task}, nil, false) {
		return visibleJob(r, caller, now, task.id)
	}
	return j, o, access, fault.NotFound.New("job %s has no task %d: an array creates its tasks shortly before they start", ref.id.String(), ref.task).With("job", text)
}

// accessTo computes the caller's access to a job. A limited access key has none outside its limits.
func accessTo(r kv.Reader, caller *command.Caller, now int64, j *record, o *order, cache *pageCache) (access jobAccess) {
	if !o.isWithinKeyLimits(r, identity.LimitsOf(r, caller), caller.Key) {
		return jobAccess{}
	}
	may := func(needs ...command.Need) bool { return cache.mayAny(r, caller, now, needs...) }
	access.queueAdmin = may(command.Need{Operation: command.Admin, Path: o.queue})
	access.full = access.queueAdmin || o.submitter.isCaller(r, caller) ||
		o.hasProject(r) && may(command.Need{Operation: command.Admin, Path: o.project})
	access.worker = j.state == running && j.worker.isCaller(r, caller)
	access.status = access.full || access.worker || may(command.Need{Operation: command.Read, Path: o.queue})
	// A forwarder must be able to tell whether a job that it has left at its partner was cancelled.
	access.status = access.status || j.partner != "" && j.worker.isCaller(r, caller)
	access.costs = access.full
	if access.costs && cache != nil { // a command still reads the reservation, because that is part of its work
		return access
	}
	if rsv, ok := reservations.Get(r, j.reservation); ok && !access.costs {
		// A new account at the path of a removed one gives no access.
		viaPayer := !reopenedSince(r, rsv.payer, rsv.id) &&
			may(command.Need{Operation: command.Read, Path: rsv.payer}, command.Need{Operation: command.Spend, Path: rsv.payer})
		access.costs = viaPayer ||
			!reopenedSince(r, rsv.payee, rsv.id) && may(command.Need{Operation: command.Read, Path: rsv.payee})
	}
	return access
}

// mayCancel reports whether the caller may cancel the job. Besides full access, Spend on the paying
// account is enough, because a payer must be able to stop the spending.
func (access *jobAccess) mayCancel(tx *command.Tx, j *record) bool {
	rsv, ok := reservations.Get(tx, j.reservation)
	if access.full {
		return true
	}
	if !ok || reopenedSince(tx, rsv.payer, rsv.id) {
		return false
	}
	return acl.Allow(tx, &tx.Caller, tx.Time, []command.Need{{Operation: command.Spend, Path: rsv.payer}}) == nil
}
