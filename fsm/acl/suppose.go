package acl

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/tree/policy"
)

// suppose reports whether the check is part of a dry run that assumes every permission on visible paths (see
// Caller.Supposing). If so, it tells the dry run's callback about each operation other than View that the subject
// really lacks, or whose path the subject may not Read.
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
