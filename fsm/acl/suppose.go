package acl

import (
	"acquired/fsm/command"
	"acquired/fsm/path"
	"acquired/fsm/policy"
)

// suppose reports whether an operation on a visible path is allowed because of Caller.Supposing.
func (s *subject) suppose(o command.Operation, p path.Path, rights *policy.Rights) bool {
	if s.supposing == nil {
		return false
	}
	readable, _ := s.decide(command.Read, p, rights)
	allowed, _ := s.decide(o, p, rights)
	if o != command.View && !(readable && allowed) {
		s.supposing(p, readable)
	}
	return true
}
