package request

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/acl"
	"acquired/fsm/command"
	"acquired/fsm/internal/history"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// A decision is a record: where another closed request is deleted, it is archived. It then no longer
// counts against the limits of its asker, and stays for as long as the history of permissions.

const (
	// recordFormat is the first format that archives decisions, and sends reminders.
	recordFormat = 5
	maxArchived  = 1_000_000
	// minRecordedWait and the limit on open requests bound what one asker adds to the archive.
	minRecordedWait = 7 * day
)

// archive lists the archived requests by the time at which they closed.
var archive = kv.NewTable(&Schema, "request/archive", (*lapse).fields, func(l lapse) lapseKey { return lapseKey(l) }, 0).Queue()

// closedAt returns 0 for an open request.
func (r *request) closedAt() int64 {
	if r.state == open {
		return 0
	}
	return r.until - keptAge
}

// isRecord reports whether somebody else has answered the request, or it has waited in vain. It leaves out
// what askers can open and close at any rate, so that nobody can fill the archive alone.
func (r *request) isRecord() bool {
	isQuestion := func(c comment) bool { return !samePerson(r.asker, c.author) }
	switch {
	case r.state == open:
		return false
	case slices.ContainsFunc(r.comments, isQuestion):
		return true
	case r.state == approved || r.state == denied:
		return !samePerson(r.asker, r.decider)
	}
	return r.state != revoked && r.closedAt()-r.asked >= minRecordedWait
}

// recordRenewal keeps the amount and the end from the answer to a renewal.
func (r *request) recordRenewal(tx *command.Tx, answer proto.Message) {
	granted, ok := answer.(*pb.AllocationResponse)
	if ok && tx.Format >= recordFormat && r.kind == string(proto.MessageName(&pb.RenewAllocationRequest{})) {
		r.renewal = amendment{amount: granted.Allocation.GetGranted(), end: granted.Allocation.GetEndUnixNanos()}
	}
}

// fillRenewal adds the defaults with which a renewal was approved to its command.
func (r *request) fillRenewal(req proto.Message) {
	renew, ok := req.(*pb.RenewAllocationRequest)
	if ok && r.amendment.amount == "" {
		renew.Amount = cmp.Or(renew.Amount, r.renewal.amount)
	}
	if ok && r.amendment.end == 0 {
		renew.EndUnixNanos = cmp.Or(renew.EndUnixNanos, r.renewal.end)
	}
}

// retire archives a record, and deletes any other request.
func (r request) retire(tx *command.Tx) {
	if tx.Format < recordFormat || !r.isRecord() {
		r.forget(tx)
		return
	}
	lapses.Delete(tx.Tx, lapseKey{r.until, r.number})
	r.project, r.archived = r.findProject(tx), true
	requests.Put(tx.Tx, r)
	archive.Put(tx.Tx, lapse{r.closedAt(), r.number})
	c, _ := counts.Get(tx, theCount)
	c.kept--
	c.archived++
	counts.Put(tx.Tx, c)
}

// oldestArchived returns the next request to leave the archive, and when it does.
func oldestArchived(r kv.Reader) (oldest lapse, due int64, ok bool) {
	kv.MeterOf(r).Uncounted(func() { // earlier formats did not look
		if c, _ := counts.Get(r, theCount); c.archived == 0 {
			return
		}
		for l := range archive.All(r) {
			oldest, due, ok = l, l.nanos+history.Retention(r), true
			return
		}
	})
	return oldest, due, ok
}

// pruneArchive deletes the decisions that are older than the history. It reports whether none is left.
func pruneArchive(tx *command.Tx) (all bool) {
	for {
		oldest, due, ok := oldestArchived(tx)
		if !ok || due > tx.Time {
			return true
		}
		if tx.StepDone() || !tx.Expire() {
			return false
		}
		archive.Delete(tx.Tx, lapseKey(oldest))
		requests.Delete(tx.Tx, number(oldest.number))
		c, _ := counts.Get(tx, theCount)
		c.archived--
		counts.Put(tx.Tx, c)
	}
}

// findProject returns the one project that a request is about, or the zero value. A project that was
// asked for but not created has only a path.
func (r *request) findProject(tx *command.Tx) tree.Ref {
	if r.archived {
		return r.project
	}
	_, req, err := r.decode(tx.Commands)
	if err != nil {
		return tree.Ref{}
	}
	switch req := req.(type) {
	case *pb.CreateProjectRequest:
		return r.createdProject(tx, req)
	case interface{ GetAllocation() string }:
		if of := projectOfAllocation(tx, req.GetAllocation()); of.Born != 0 {
			return of
		}
	}
	named := slices.DeleteFunc(slices.Clone(r.targets.nodes), func(ref tree.Ref) bool { return !tree.IsProject(ref.Path) })
	if len(named) != 1 {
		return tree.Ref{}
	}
	return named[0]
}

// createdProject tells the project that an approval created from a later namesake by its time of creation.
func (r *request) createdProject(tx *command.Tx, req *pb.CreateProjectRequest) tree.Ref {
	p, _ := path.Parse(req.Path)
	if r.state == approved && project.CreatedAt(tx, p) == r.closedAt() {
		return tree.RefTo(tx, p)
	}
	return tree.Ref{Path: p}
}

func projectOfAllocation(tx *command.Tx, id string) (of tree.Ref) {
	for i := range tx.Hooks {
		if find := tx.Hooks[i].ProjectOfAllocation; find != nil {
			of.Path, of.Born = find(tx, id)
		}
	}
	return of
}

// oversees reports whether the reader may read a closed request without having had a part in it.
func (v *reader) oversees(r *request) bool {
	of := r.findProject(v.tx)
	overseesProject := of.Path != "" && acl.HistoryFor(v.Reading).MayAsOf(of, r.targets.index, command.Admin, command.Audit)
	if !overseesProject {
		isSiteAdmin := acl.MayOne(v, &v.Caller, v.Time, command.Admin)(path.Root)
		if !isSiteAdmin || of.Path != "" && !v.told.Known(of.Path) {
			return false
		}
	}
	// A request is shown with its whole command, in which nothing can be masked.
	_, req, err := r.decode(v.Commands)
	return err == nil && viewsAll(v.tx, req)
}
