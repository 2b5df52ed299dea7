package server

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// TestRequestsRest: only a request without news rests, and a write ends its rest.
func TestRequestsRest(t *testing.T) {
	empty := raft.AppendEntriesRequest{Term: 2, PrevLogEntry: 5, PrevLogTerm: 2, LeaderCommitIndex: 5}
	const soon, longest = 10 * time.Millisecond, 500 * time.Millisecond
	for _, test := range []struct {
		name string
		// The follower heard in this term that so much is committed. The log ends at newest.
		term, committed, newest uint64
		// write brings the follower a new entry during the rest. Without one the log does not grow.
		write    *early
		rests    time.Duration
		answered bool
	}{
		{"no news", 2, 5, 5, nil, longest, false},
		{"more is committed", 2, 4, 5, nil, 0, false},
		{"another term", 1, 5, 5, nil, 0, false},
		{"the log grows already", 2, 5, 6, nil, 0, false},
		{"a write", 2, 5, 5, &early{request: empty, answer: raft.AppendEntriesResponse{Success: true}}, soon, true},
		{"a write that is refused", 2, 5, 5, &early{request: empty}, soon, false},
		{"a write that is lost", 2, 5, 5, &early{request: empty, err: errors.New("cut")}, soon, false},
		{"a write of another term", 2, 5, 5, &early{answer: raft.AppendEntriesResponse{Success: true}}, soon, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			a := newAhead(&Node{serving: t.Context(), config: Config{Timing: Timing{}.withDefaults()}})
			heard := empty
			heard.Term, heard.LeaderCommitIndex = test.term, test.committed
			a.begin("other", "")
			a.end("other", &heard)
			a.wake(test.newest)
			if e := test.write; e != nil {
				e.done = make(chan struct{})
				a.followers["other"].early = e
				time.AfterFunc(soon, func() { a.wake(6); close(e.done) })
			}
			began := time.Now()
			answered := a.rest("other", &empty) != nil
			if rested := time.Since(began); rested != test.rests || answered != test.answered {
				t.Errorf("%s: rests for %s and is answered: %t; want %s, %t", test.name, rested, answered, test.rests, test.answered)
			}
		})
	}
}
