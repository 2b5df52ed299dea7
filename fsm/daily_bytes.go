package fsm

import (
	"slices"
	"strconv"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/audit"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/userlimit"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Journal entries and audit lines are kept for good, so any loop of writes could fill the disks. The machine therefore
// counts the bytes that each principal's commands add in a day, and refuses further ones at the per-user limit
// daily-bytes. The counting costs no units of work, and writes one record for each principal of a log entry.

// Some commands must pass the limit, but any member can repeat one of them, such as revoking the same session again. So
// beyond the limit they are paced: they wait once they have stored more than a rate allows.
const (
	pacedBytesPerSecond = 4 << 10
	// pacedBurst is how far a person may get ahead of that rate, which is about 14 MiB.
	pacedBurst = 3600 * calendar.Second
)

// A writer is a principal that has commands in the entry being applied.
type writer struct {
	userlimit.Activity
	// saved is the activity before the entry.
	saved userlimit.Activity
	limit uint64
	// isPacing is set while a paced command runs.
	isPacing bool
}

// writers collects the activity of an entry in memory.
type writers struct {
	all []writer
	// positions indexes all. A principal's key has no path if it has an id, because the entry may rename it.
	positions map[userlimit.User]int
}

// find returns the writer for a principal, or nil if its commands are not counted. The result is valid until the
// next call.
func (w *writers) find(tx *command.Tx, principal path.Path) (found *writer) {
	if tx.Format < userlimit.DailyBytesFormat || principal == command.System {
		return nil
	}
	kv.MeterOf(tx).Uncounted(func() {
		user := userlimit.User(tree.RefTo(tx, principal))
		key := user
		if key.NodeID != 0 {
			key.Path = ""
		}
		at, ok := w.positions[key]
		if !ok {
			at = w.add(tx, key, user)
		}
		found = &w.all[at]
	})
	return found
}

func (w *writers) add(tx *command.Tx, key, user userlimit.User) (position int) {
	activity := userlimit.ActivityOf(tx, user, tx.Time)
	limit, _ := userlimit.DailyBytes.For(tx, user)
	if w.positions == nil {
		w.positions = make(map[userlimit.User]int)
	}
	position = len(w.all)
	w.positions[key] = position
	w.all = append(w.all, writer{Activity: activity, saved: activity, limit: limit})
	return position
}

// save stores the activity at the end of an entry, and forgets it.
func (w *writers) save(tx *command.Tx) {
	kv.MeterOf(tx).Uncounted(func() {
		for i := range w.all {
			w.all[i].save(tx)
		}
	})
	w.all = w.all[:0]
	clear(w.positions)
}

func (w *writer) save(tx *command.Tx) {
	if w.Activity == w.saved {
		return
	}
	if w.User.NodeID != 0 {
		node := tree.Ref(w.User).Find(tx)
		if node == nil {
			return // the entry has removed or erased the principal
		}
		w.User.Path = node.Path
	}
	w.Put(tx)
}

// isAtLimit reports whether the writer has used up its day. The command that crosses the limit still succeeds, so that
// no work is done only to be undone.
func (w *writer) isAtLimit(caller *command.Caller) bool {
	return w != nil && w.Bytes >= w.limit && !caller.Operator
}

// admit returns the refusal of a command that the limit stops or delays, or nil. A command that it admits must be
// followed by a call of count.
func (w *writer) admit(tx *command.Tx, d *command.Definition, req proto.Message) *fault.Fault {
	switch {
	case !w.isAtLimit(&tx.Caller):
		return nil
	case !isExemptFromDailyBytes(d, req):
		return w.refuse(tx, d)
	case w.User.IsWorkload() || isNeverPaced(tx, d, req):
		return nil
	case w.PacedUntil > tx.Time+pacedBurst:
		// The refusal is temporary, so it is neither stored nor audited, and clients retry.
		name := userlimit.DailyBytes.Name
		busy := fault.Unserved(fault.Definite, "%s has reached the per-user limit %s, and has stored too much since: retry shortly", tx.Caller.Principal, name)
		return finalRefusal(tx, busy.With("user_limit", name))
	}
	w.isPacing = true
	return nil
}

// count adds what a command has stored.
func (w *writer) count(stored, now int64) {
	if w == nil {
		return
	}
	w.Bytes += uint64(stored)
	if w.isPacing && stored > 0 {
		w.PacedUntil = max(w.PacedUntil, now) + stored*(calendar.Second/pacedBytesPerSecond)
	}
	w.isPacing = false
}

// refuse refuses a command of a writer that is at its limit. It skips Definition.Refused, which would store the refusal
// for good. The audit log has its own limit on refusals.
func (w *writer) refuse(tx *command.Tx, d *command.Definition) *fault.Fault {
	l, principal := userlimit.DailyBytes, tx.Caller.Principal
	exceeded := fault.Exhausted.New("per-user limit %s reached: %s has stored %d bytes today, and may store %d: %s, or ask an admin to raise the limit with `acquired user-limit set %s %s --to N`",
		l.Name, principal, w.Bytes, w.limit, l.Remedy, l.Name, principal)
	refusal := finalRefusal(tx, exceeded.With("user_limit", l.Name).With("limit", strconv.FormatUint(w.limit, 10)))
	tx.Note(&command.Note{What: d.Name})
	audit.End(tx, refusal)
	return refusal
}

// isExemptFromDailyBytes reports whether a request is served beyond the limit: because it is essential, may take access
// away, or reports usage that has already happened. It still counts. The result is replicated, so a change needs a new
// format.
func isExemptFromDailyBytes(d *command.Definition, req proto.Message) bool {
	if d.Essential != nil && d.Essential(req) {
		return true
	}
	switch req := req.(type) {
	case *pb.SubmitUsageRequest, *pb.ImportUsageRequest, *pb.AllowRequest:
		return true
	case *pb.ChangeMemberRequest, *pb.SetLevelsRequest, *pb.PutActionsRequest, *pb.ErasePersonRequest, *pb.ApproveRequestRequest:
		return true
	case *pb.ChangeProjectRequest:
		return req.GetArchived() || req.Manager != ""
	case *pb.PutClientRequest:
		return req.NewSecret // which revokes the client's tokens
	case *pb.ChangeRequest:
		return onlyRestricts(d, req)
	case *pb.MakeRequestRequest: // under a two-person rule, this is how access is taken away
		asked, askedReq, err := decodeStep(req.Command)
		_, isNested := askedReq.(*pb.MakeRequestRequest) // decoding level after level would be uncounted work
		return err == nil && !isNested && isExemptFromDailyBytes(asked, askedReq)
	case *pb.TransactRequest:
		for _, packed := range req.Steps {
			step, stepReq, err := decodeStep(packed)
			if err != nil || !isExemptFromDailyBytes(step, stepReq) {
				return false
			}
		}
		return true
	}
	return false
}

// isNeverPaced reports whether an exempt request is served at once, however much its caller has stored. An ordinary
// member cannot repeat these. The result is replicated, so a change needs a new format.
func isNeverPaced(tx *command.Tx, d *command.Definition, req proto.Message) bool {
	switch req := req.(type) {
	case *pb.AllowRequest, *pb.FinishRequest, *pb.SetUserLimitRequest:
		return true
	case *pb.SubmitUsageRequest, *pb.ImportUsageRequest:
		// Records without a valid resource report nothing, and anybody may send them.
		needs, err := d.Needs(tx, req)
		return err != nil || slices.ContainsFunc(needs, func(n command.Need) bool { return n.Operation != command.Anyone })
	case *pb.RevokeRequest: // so that a loop with a stolen key cannot keep its owner from ending it
		return req.Session == "" && !req.LoginsOnly && req.Principal == string(tx.Caller.Principal)
	}
	return false
}

// onlyRestricts reports whether each change is essential, writes a clause, or gives a role an end.
func onlyRestricts(d *command.Definition, req *pb.ChangeRequest) bool {
	others := new(pb.ChangeRequest)
	for _, change := range req.Changes {
		annotation := change.GetAnnotate().GetAnnotation()
		endsRole := annotation.GetRole() != nil && annotation.EndUnixNanos != 0
		if annotation.GetClause() == nil && !endsRole {
			others.Changes = append(others.Changes, change)
		}
	}
	return d.Essential(others)
}
