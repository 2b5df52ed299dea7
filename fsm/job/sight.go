package job

import (
	"acquired/fsm/acl"
	"acquired/fsm/command"
	"acquired/fsm/identity"
	"acquired/fsm/kv"
	"acquired/proto/fault"
)

// sight is what the caller is to a job.
type sight struct {
	// whole: it submitted the job, or administers its queue or its project.
	whole bool
	// queue: it administers the queue.
	queue bool
	// worker: it runs the job.
	worker bool
	// listed: it may Read the queue, or has forwarded it.
	// Money: it may Read the account that pays or is paid, or Spend
	// from the first.
	listed, money bool
}

// see gives a job of which the caller may know.
func see(r kv.Reader, caller *command.Caller, now int64, id command.ID) (j record, o order, as sight, err error) {
	j, ok := jobs.Get(r, id)
	if !ok {
		return j, o, as, noJob(id)
	}
	o = mustOrder(r, id)
	if as = sightOf(r, caller, now, &j, &o); as == (sight{}) {
		return j, o, as, noJob(id)
	}
	return j, o, as, nil
}

// seeRef is see for a text that parseJobRef accepts.
func seeRef(r kv.Reader, caller *command.Caller, now int64, text string) (j record, o order, as sight, err error) {
	ref, err := parseJobRef(text)
	if err != nil {
		return j, o, as, err
	}
	if j, o, as, err = see(r, caller, now, ref.id); err != nil || !ref.isTask {
		return j, o, as, err
	}
	for task := range tasksByNumber.Scan(r, numbered{ref.id, ref.task}, nil, false) {
		return see(r, caller, now, task.id)
	}
	return j, o, as, fault.NotFound.New("job %s has no task %d: an array creates its tasks shortly before they start", ref.id.String(), ref.task).With("job", text)
}

func sightOf(r kv.Reader, caller *command.Caller, now int64, j *record, o *order) (as sight) {
	if !o.isWithin(r, identity.LimitsOf(r, caller), caller.Key) {
		return sight{}
	}
	may := func(needs ...command.Need) bool { return acl.Any(r, caller, now, needs...) == nil }
	as.queue = may(command.Need{Operation: command.Admin, Path: o.queue})
	as.whole = as.queue || o.who.is(r, caller) || o.hasProject(r) && may(command.Need{Operation: command.Admin, Path: o.project})
	as.worker = j.state == running && j.worker.is(r, caller)
	as.listed = as.whole || as.worker || may(command.Need{Operation: command.Read, Path: o.queue})
	// A forwarder must be able to tell whether a job that it has left at its partner was cancelled.
	as.listed = as.listed || j.partner != "" && j.worker.is(r, caller)
	as.money = as.whole
	if t, ok := tabs.Get(r, j.tab); ok && !as.money {
		as.money = !reopenedSince(r, t.payer, t.id) && may(command.Need{Operation: command.Read, Path: t.payer}, command.Need{Operation: command.Spend, Path: t.payer}) ||
			!reopenedSince(r, t.payee, t.id) && may(command.Need{Operation: command.Read, Path: t.payee})
	}
	return as
}

// mayCancel: who pays must be able to stop paying.
func (as *sight) mayCancel(tx *command.Tx, j *record) bool {
	t, ok := tabs.Get(tx, j.tab)
	return as.whole || ok && !reopenedSince(tx, t.payer, t.id) && acl.Allow(tx, &tx.Caller, tx.Time, []command.Need{{Operation: command.Spend, Path: t.payer}}) == nil
}
