package identity

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
)

// NoteLogin records the time of a successful login, for access reviews.
var NoteLogin = command.Since(4, command.Routine(command.Define(&Commands, "identity.note_login", command.Internal, noteLogin)))

// lastLogin records when a principal last logged in. nodeID is the principal's node id.
type lastLogin struct {
	nodeID uint64
	at     int64
}

func (l *lastLogin) fields(f kv.Fields) kv.Fields { return f.Uint(&l.nodeID).Int(&l.at) }

// lastLogins is left out of the state hash, like the audit log, because a login changes no data.
var lastLogins = kv.NewTable(&Schema, "identity/last_login", (*lastLogin).fields,
	func(l lastLogin) kv.Uint64Key { return kv.Uint64Key(l.nodeID) }, kv.Bookkeeping)

// LastLogin returns the log time of the last login that was noted for a principal, or 0.
func LastLogin(r kv.Reader, nodeID uint64) int64 {
	last, _ := lastLogins.Get(r, kv.Uint64Key(nodeID))
	return last.at
}

func noteLogin(tx *command.Tx, req *statev1.NoteLoginRequest) (*statev1.NoteLoginResponse, error) {
	p, err := ParsePrincipal(req.Principal)
	if err != nil {
		return nil, err
	}
	if n := (tree.Ref{Path: p, NodeID: req.Born}).Find(tx); IsPrincipal(n) {
		lastLogins.Put(tx.Tx, lastLogin{n.NodeID, tx.Time})
	}
	return &statev1.NoteLoginResponse{}, nil
}

// forgetLastLogin deletes the record of a principal that is being removed. The work is not charged to the command,
// so that this table does not make removing principals more expensive.
func forgetLastLogin(tx *command.Tx, p path.Path) {
	kv.MeterOf(tx).Uncounted(func() {
		if n := tree.Find(tx, p); tx.Format >= 4 && IsPrincipal(n) {
			lastLogins.Delete(tx.Tx, kv.Uint64Key(n.NodeID))
		}
	})
}

// keepLastLogins copies the running cluster's later login times into a restored backup, so that active principals
// do not look idle.
func keepLastLogins(tx *command.Tx, r *command.Restore) {
	if tx.Format < 4 {
		return
	}
	for _, top := range []path.Path{tree.Users, tree.Workloads} {
		for saved := range tree.Descendants(r.Backup, top, "") {
			// Skip a principal that the cluster has never had, because its node id could belong to another
			// principal there.
			if !r.Knew(saved.Created) {
				continue
			}
			if at := LastLogin(r.Cluster, saved.NodeID); at > LastLogin(r.Backup, saved.NodeID) {
				lastLogins.Put(tx.Tx, lastLogin{saved.NodeID, at})
			}
		}
	}
}
