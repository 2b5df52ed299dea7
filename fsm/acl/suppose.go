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
	readable := s.closure.May(command.Read, rights)
	if o != command.View && !(readable && s.closure.May(o, rights)) {
		s.supposing(p, readable)
	}
	return true
}
