package rpc

import (
	"sync"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/server/store"
	"acquired/server/transport/call"
)

// principalLimiter limits each principal's concurrent calls and streams, so that one cannot starve
// the others. A call that is forwarded whole counts towards its original caller on the leader too; a
// write in a follower's batch counts only on the follower. The last slots are reserved for operators,
// who are needed most when a node is full.
type principalLimiter struct {
	// each is the limit for one principal, and notOperators is the limit for all non-operators together.
	each, notOperators int

	mu    sync.Mutex
	of    map[path.Path]int
	taken int // by all but operators
}

// One in every operatorsPart of a node's call slots is reserved for operators.
const operatorsPart = 64

func newPrincipalLimiter(limits store.Limits) *principalLimiter {
	return &principalLimiter{each: limits.PrincipalCalls, notOperators: limits.Calls - limits.Calls/operatorsPart, of: make(map[path.Path]int)}
}

// take acquires a slot for the caller, and returns the function that releases it.
func (s *principalLimiter) take(caller *command.Caller) (leave func(), err error) {
	who, operator := caller.Principal, caller.Operator
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.of[who] >= s.each {
		return nil, call.Busy("too many concurrent calls: %d calls by %s are in progress, which is the limit for one caller", s.each, who)
	}
	if !operator {
		if s.taken >= s.notOperators {
			return nil, call.Busy("%d calls are in progress", s.taken)
		}
		s.taken++
	}
	s.of[who]++
	return func() { s.leave(who, operator) }, nil
}

func (s *principalLimiter) leave(who path.Path, operator bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !operator {
		s.taken--
	}
	if s.of[who]--; s.of[who] == 0 {
		delete(s.of, who)
	}
}
