package store

import (
	"errors"
	"io"
	"log/slog"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// RaftTransport carries the Raft messages of one node.
type RaftTransport interface {
	raft.Transport
	raft.WithPreVote
}

// sender is the outgoing half of the transport that Raft uses.
type sender struct {
	RaftTransport
	store *Store
}

// isPastTerm reports whether the node has left the term. Raft's replication goroutines keep
// running for a while after the node has stepped down.
func (s sender) isPastTerm(term uint64) bool {
	r := s.store.raft.Load()
	return r != nil && r.CurrentTerm() != term
}

// AppendEntries implements raft.Transport.
func (s sender) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	// The next leader may have been overwriting the log while the request was read from it.
	if s.isPastTerm(args.Term) {
		return raft.ErrLeadershipLost
	}
	// The library counts the leader's copy of an entry before it is synced, so announce only durable commits.
	args.LeaderCommitIndex = min(args.LeaderCommitIndex, s.store.commitIndex())
	isHeartbeat := args.PrevLogEntry == 0 && len(args.Entries) == 0
	if isHeartbeat {
		err := s.RaftTransport.AppendEntries(id, target, args, resp)
		if err == nil {
			s.store.heartbeats.noteAnswer(id)
		}
		return err
	}
	err := s.replicate(id, target, args, resp)
	if err != nil {
		s.store.awaitHeartbeat(id, args.Term)
	}
	return err
}

// replicate sends a request that is not a heartbeat, unless an idle follower has just accepted the same one.
func (s sender) replicate(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if len(args.Entries) > 0 {
		return s.RaftTransport.AppendEntries(id, target, args, resp)
	}
	if last, ok := s.store.idle.recall(id, args); ok {
		*resp = last
		return nil
	}
	err := s.RaftTransport.AppendEntries(id, target, args, resp)
	if err == nil && resp.Success {
		s.store.idle.remember(id, args, resp, s.store.config.Timing.Heartbeat/10)
	}
	return err
}

// InstallSnapshot implements raft.Transport.
func (s sender) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	// A follower would read a deposed leader's whole snapshot only to drop it, and could not vote meanwhile.
	if s.isPastTerm(args.Term) {
		return raft.ErrLeadershipLost
	}
	node := slog.String("node", string(id))
	// Raft also tries to send snapshots to members that are unreachable. Count and log a transfer only once its
	// data is read, which shows that there is a connection.
	begun := time.Time{}
	err := s.RaftTransport.InstallSnapshot(id, target, args, resp, onFirstRead(data, func() {
		begun = time.Now()
		s.store.metrics.sent.Inc()
		s.store.log.LogAttrs(s.store.life, slog.LevelInfo, "sending the state to a node that lacks too much of the log", node, slog.Int64("bytes", args.Size))
	}))
	// A follower that already has the snapshot's entries counts as a success. Its error arrives as plain text.
	if err != nil && err.Error() == errRedundantSnapshot.Error() {
		*resp, err = raft.InstallSnapshotResponse{RPCHeader: resp.RPCHeader, Term: args.Term, Success: true}, nil
	}
	if !begun.IsZero() {
		outcome := err
		if err == nil && !resp.Success {
			outcome = errors.New("the node refused the snapshot")
		}
		s.store.logOutcome(s.store.life, outcome, "the state was sent", "cannot send the state", node, slog.Duration("duration", time.Since(begun)))
	}
	return err
}

// onFirstRead returns a reader that calls do before it is first read.
func onFirstRead(from io.Reader, do func()) io.Reader {
	return &announcedReader{from, sync.OnceFunc(do)}
}

type announcedReader struct {
	io.Reader
	announce func()
}

func (r *announcedReader) Read(b []byte) (int, error) {
	r.announce()
	return r.Reader.Read(b)
}
