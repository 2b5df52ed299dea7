package request

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/history"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// This file archives closed requests for approval. When a closed request is retired, it is archived if it is worth
// keeping as a record (see isRecord), and deleted otherwise. An archived request does not count against its asker's
// limits, and is kept for as long as the history of permissions.

const (
	// recordFormat is the first format that archives decisions, and sends reminders.
	recordFormat = 5
	maxArchived  = 1_000_000
	// minRecordedWait and the limit on open requests bound what one asker adds to the archive.
	minRecordedWait = 7 * day
)

// archive lists the archived requests by the time at which they closed.
var archive = kv.NewTable(&Schema, "request/archive", (*lapse).fields, func(l lapse) lapseKey { return lapseKey(l) }, 0).Queue()

// closedAt returns the log time at which the request was closed, or 0 if it is open.
func (r *request) closedAt() int64 {
	if r.state == open {
		return 0
	}
	return r.until - closedRetention
}

// isRecord reports whether a closed request should be archived: somebody other than the asker commented on it or
// decided it, or it waited for minRecordedWait and then expired or was withdrawn. Requests that an asker can
// quickly open and close alone are excluded, so that one user cannot fill the archive.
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

// recordRenewal stores the amount and end date that an approved renewal of an allocation actually granted.
func (r *request) recordRenewal(tx *command.Tx, answer proto.Message) {
	granted, ok := answer.(*pb.AllocationResponse)
	if ok && tx.Format >= recordFormat && r.kind == string(proto.MessageName(&pb.RenewAllocationRequest{})) {
		r.renewal = amendment{amount: granted.Allocation.GetGranted(), end: granted.Allocation.GetEndUnixNanos()}
	}
}

// fillRenewal fills the empty fields of a renewal command with the values that recordRenewal stored.
func (r *request) fillRenewal(req proto.Message) {
	renew, ok := req.(*pb.RenewAllocationRequest)
	if ok && r.amendment.amount == "" {
		renew.Amount = cmp.Or(renew.Amount, r.renewal.amount)
	}
	if ok && r.amendment.end == 0 {
		renew.EndUnixNanos = cmp.Or(renew.EndUnixNanos, r.renewal.end)
	}
}

// retire archives the request if it is a record, and deletes it otherwise.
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
	// The reads are not metered, because earlier formats did not make them.
	kv.MeterOf(r).Uncounted(func() {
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

// pruneArchive deletes the archived requests that are older than the history's retention period. It reports whether
// it finished.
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
		if of := projectOfAllocation(tx, req.GetAllocation()); of.NodeID != 0 {
			return of
		}
	}
	named := slices.DeleteFunc(slices.Clone(r.targets.nodes), func(ref tree.Ref) bool { return !tree.IsProject(ref.Path) })
	if len(named) != 1 {
		return tree.Ref{}
	}
	return named[0]
}

// createdProject returns the project that a request to create a project is about. The project now at the path is
// that project only if it was created at the time of the approval. Otherwise the result has only the path.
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
			of.Path, of.NodeID = find(tx, id)
		}
	}
	return of
}

// oversees reports whether the reader may read a request without having taken part in it. That requires Admin or
// Audit on the request's project, or Admin on the root and a project that is not hidden from the reader.
func (v *reader) oversees(r *request) bool {
	of := r.findProject(v.tx)
	overseesProject := of.Path != "" && acl.HistoryFor(v.ReadView).MayAsOf(of, r.targets.index, command.Admin, command.Audit)
	if !overseesProject {
		isSiteAdmin := acl.MayOne(v, &v.Caller, v.Time, command.Admin)(path.Root)
		if !isSiteAdmin || of.Path != "" && !v.told.Known(of.Path) {
			return false
		}
	}
	// A request is shown with its whole command, which cannot be masked, so the reader must see every path in it.
	_, req, err := r.decode(v.Commands)
	return err == nil && viewsAll(v.tx, req)
}
