package job

import (
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/worklimit"
	"acquired/fsm/project"
	"acquired/fsm/system"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// When a submitter leaves a project, workers stop taking that submitter's jobs for the project. Running
// jobs finish, and waiting jobs are cancelled to release their reserved money. A submitter can have a
// million jobs, too many for one command, so Expire cancels them in batches with a background sweep.

const (
	// membershipFormat is the first format in which a job requires membership to start.
	membershipFormat = 6
	// reasonMembership is stored: never change it.
	reasonMembership = "membership"
	// maxCountingWork limits the work that a command spends on counting affected jobs for its response.
	maxCountingWork = worklimit.Command / 8
	// maxSweptProjects limits the projects that a sweep lists. Beyond it, the sweep covers all projects.
	maxSweptProjects = 1024
)

// sweep is a resumable scan of one submitter's jobs, newest first. It cancels the jobs that depended on a
// membership or role that the submitter has lost.
type sweep struct {
	id        command.ID
	submitter uint64
	due       int64
	// last is the last job that was examined, or zero.
	last command.ID
	// projects lists the unique ids (NodeID) of the projects that the submitter has left or stopped leading.
	projects []uint64
}

func (s *sweep) fields(f kv.Fields) kv.Fields {
	f = f.With(s.id.Fields).Uint(&s.submitter).Int(&s.due).With(s.last.Fields)
	return kv.List(f, &s.projects, maxSweptProjects, func(nodeID *uint64, f kv.Fields) kv.Fields { return f.Uint(nodeID) })
}

// include adds a project and its subprojects to the sweep.
func (s *sweep) include(r kv.Reader, p path.Path) {
	if len(s.projects) == maxSweptProjects {
		s.projects, p = nil, tree.Projects
	}
	s.projects = append(slices.Clip(s.projects), tree.RefTo(r, p).NodeID)
}

func (s *sweep) includes(r kv.Reader, p path.Path) bool {
	for ancestor := range p.Ancestors() {
		if slices.Contains(s.projects, tree.RefTo(r, ancestor).NodeID) {
			return true
		}
	}
	return false
}

var (
	sweeps            = kv.NewTable(&Schema, "job/sweep", (*sweep).fields, func(s sweep) command.ID { return s.id }, 0)
	sweepsBySubmitter = kv.NewUnique(&Schema, sweeps, "job/sweep_by_submitter", func(s sweep) numberKey { return numberKey(s.submitter) })
)

// isMemberOf reports whether the person is a member of the project, has a role that applies to all
// projects, or is an operator.
func (p *person) isMemberOf(r kv.Reader, now int64, projectPath path.Path) bool {
	who := project.PersonIn(r, p.currentPath(r), projectPath, now)
	return p.operator || who.Enters()
}

// requiresMembership reports whether the current format requires membership to start a job. The read is
// not metered, because earlier formats did not make it and must replay with the same work count.
func requiresMembership(r kv.Reader) (required bool) {
	kv.MeterOf(r).Uncounted(func() { required = system.CurrentFormat(r) >= membershipFormat })
	return required
}

// hasLeft reports whether the person lacks the membership required to start jobs in a project. It returns
// false for an empty path, which means a job without a project.
func (p *person) hasLeft(r kv.Reader, now int64, projectPath path.Path) bool {
	return projectPath != "" && requiresMembership(r) && !p.isMemberOf(r, now, projectPath)
}

// submitterHasLeft is hasLeft for a job whose order has not been read.
func (j *record) submitterHasLeft(tx *command.Tx) bool {
	if !requiresMembership(tx) {
		return false
	}
	o := mustOrder(tx, j.id)
	return o.submitter.hasLeft(tx, tx.Time, o.project)
}

// isWaiting reports whether the job, or a task of the array, has yet to start.
func (j *record) isWaiting(r kv.Reader) bool {
	if j.isArray() && j.state != ended {
		a := mustArray(r, j.id)
		return a.pending+a.tasks[waiting]+a.tasks[ready] > 0
	}
	return j.state == waiting || j.state == ready
}

// isCancelledBySweep reports whether the sweep must cancel a job. This applies to a job that has yet to
// start, in two cases. Either the submitter has left the job's project, or the submitter has lost Spend on
// the account named to pay for the job. The second check skips free jobs, and jobs of projects outside the
// sweep.
func (o *order) isCancelledBySweep(tx *command.Tx, s *sweep) bool {
	j := jobs.Ref(tx, o.id)
	switch {
	case !j.isWaiting(tx):
		return false
	case o.submitter.hasLeft(tx, tx.Time, o.project):
		return true
	case o.project != "" && !s.includes(tx, o.project):
		return false
	case o.payer == "" || j.price.isFree():
		return false
	}
	caller := o.submitter.caller(tx)
	return acl.Allow(tx, &caller, tx.Time, []command.Need{{Operation: command.Spend, Path: o.payer}}) != nil
}

// onEndMembership counts the jobs that are to be cancelled, and starts or restarts the submitter's sweep.
func onEndMembership(tx *command.Tx, principal, projectPath path.Path, _ func(path.Path) bool, effects *pb.MembershipEffects) {
	submitter := tree.RefTo(tx, principal).NodeID
	s, hasSweep := sweepsBySubmitter.Find(tx, numberKey(submitter))
	s.include(tx, projectPath)
	meter := kv.MeterOf(tx)
	limit := meter.Used() + maxCountingWork
	for o := range ordersByPerson.Scan(tx, numberKey(submitter), nil, true) {
		// The count can stop early, because the sweep then starts in any case. Skip it when the system expires a
		// membership: nobody reads that response, and other commands are waiting. Also stop at the log entry's
		// allowance for background work, because a sync ends many memberships in one command.
		if tx.Caller.Principal == command.System || meter.Used() >= limit || tx.StepDone() {
			effects.MoreJobs = true
			break
		}
		if o.isCancelledBySweep(tx, &s) {
			effects.CancelledJobs++
		}
	}
	if effects.CancelledJobs == 0 && !effects.MoreJobs {
		return
	}
	if !hasSweep {
		s.id, s.submitter = tx.NewID(), submitter
	}
	s.last = command.ID{}
	s.schedule(tx)
}

// schedule stores the sweep and sets its timer to now, so that overdue timers fire first.
func (s *sweep) schedule(tx *command.Tx) {
	s.due = resetTimer(tx, s.id, s.due, tx.Time)
	sweeps.Put(tx.Tx, *s)
}

// step continues the sweep until the log entry's allowance for background work is used up. It deletes a
// completed sweep.
func (s *sweep) step(tx *command.Tx) {
	for !tx.StepDone() {
		o, ok := s.nextOrder(tx)
		if !ok {
			resetTimer(tx, s.id, s.due, 0)
			sweeps.Delete(tx.Tx, s.id)
			return
		}
		s.last = o.id
		if o.isCancelledBySweep(tx, s) {
			j, _ := jobs.Get(tx, o.id)
			q := mustQueue(tx, j.queue)
			j.end(tx, &q, cancelled, reasonMembership)
			queues.Put(tx.Tx, q)
		}
	}
	s.schedule(tx)
}

func (s *sweep) nextOrder(r kv.Reader) (order, bool) {
	var after kv.Key
	if s.last != (command.ID{}) {
		after = s.last
	}
	for o := range ordersByPerson.Scan(r, numberKey(s.submitter), after, true) {
		return o, true
	}
	return order{}, false
}
