package store

import (
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// lossyStore fails the write that makes writesLeft zero, as a crash before it would.
type lossyStore struct {
	raft.StableStore
	writesLeft atomic.Int64
}

func (s *lossyStore) Set(key, value []byte) error {
	if s.writesLeft.Add(-1) == 0 {
		return errors.New("crashed")
	}
	return s.StableStore.Set(key, value)
}

func (s *lossyStore) SetUint64(key []byte, value uint64) error {
	if s.writesLeft.Add(-1) == 0 {
		return errors.New("crashed")
	}
	return s.StableStore.SetUint64(key, value)
}

// A vote that was only half written must not count for the candidate of the term before.
func TestHalfWrittenVote(t *testing.T) {
	disk := raft.NewInmemStore()
	if err := disk.StoreLog(&raft.Log{Index: 1, Term: 1, Type: raft.LogNoop}); err != nil {
		t.Fatal(err)
	}
	address, voter := raft.NewInmemTransport("voter")
	_, candidates := raft.NewInmemTransportWithTimeout("candidates", time.Minute)
	candidates.Connect(address, voter)
	config := raft.DefaultConfig()
	config.LocalID, config.LogOutput = "voter", io.Discard
	stable := &lossyStore{StableStore: disk}
	r, err := raft.NewRaft(config, &raft.MockFSM{}, disk, &voteStore{StableStore: stable}, raft.NewInmemSnapshotStore(), voter)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { r.Shutdown().Error() }()
	wantVote := func(candidate string, term, lastIndex uint64, want bool) {
		t.Helper()
		request := &raft.RequestVoteRequest{
			RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, Addr: []byte(candidate)},
			Term:      term, LastLogIndex: lastIndex, LastLogTerm: 1,
		}
		var reply raft.RequestVoteResponse
		if err := candidates.RequestVote("voter", address, request, &reply); err != nil || reply.Granted != want {
			t.Errorf("vote for %s in term %d: %t (%v), want %t", candidate, term, reply.Granted, err, want)
		}
	}
	wantVote("a", 2, 1, true)
	wantVote("b", 2, 1, false)
	stable.writesLeft.Store(3) // the current term, then the two halves of the vote
	wantVote("b", 3, 1, false)
	wantVote("a", 3, 0, false) // its log is too short
	wantVote("b", 3, 1, true)
}
