package acl

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// GrantExclusively gives one principal operations on a new node. It creates a role, applies the role to the
// principal, and adds a clause (an access rule) that requires the role for each operation. The clauses are local,
// so no other node inherits them. The caller needs the same permissions as with Change.
func GrantExclusively(tx *command.Tx, principal, role, at path.Path, operations ...command.Operation) error {
	name := &pb.RoleName{Path: string(role)}
	changes := []*pb.Change{
		{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: string(role), Parents: true}}},
		addAnnotation(principal, &pb.Annotation{Tag: tagRole, Content: &pb.Annotation_Role{Role: name}}),
	}
	for _, o := range operations {
		clause := &pb.Clause{Operation: o.String(), Local: true, Sets: []*pb.RoleSet{{Roles: []*pb.RoleName{name}}}}
		changes = append(changes, addAnnotation(at, &pb.Annotation{Tag: tagClause, Content: &pb.Annotation_Clause{Clause: clause}}))
	}
	// Apply the changes one at a time, so that a refusal does not mention a position in this internal list.
	for _, one := range changes {
		if _, err := change(tx, &pb.ChangeRequest{Changes: []*pb.Change{one}}); err != nil {
			return err
		}
	}
	// An inherited clause or a denial could still block the principal, so check the result.
	grantee := subjectOf(tx, tx.Time, &command.Caller{Principal: principal})
	caller := subjectOf(tx, tx.Time, &tx.Caller)
	for _, o := range operations {
		if !grantee.wouldAllow(o, at) {
			return fault.Conflict.New("%s cannot get %s on %s: %s", principal, o, at, grantee.obstacle(&caller, o, at)).With("path", string(at))
		}
	}
	return nil
}

// obstacle describes why the subject lacks an operation that a clause on the path itself allows.
func (s *subject) obstacle(asker *subject, o command.Operation, at path.Path) string {
	explained := s.explanation(asker, o, at)
	if explained.Reason == reasonDenied {
		return "it is denied " + explained.Operation + " there"
	}
	for _, clause := range explained.Clauses {
		if !clause.Met && !clause.Waived && explained.Reason == reasonClause {
			return "it does not meet a clause for " + clause.Operation + " on " + clause.At + ": grant it a role of that clause, or choose another path"
		}
	}
	return "it must be enabled, and have View on that path"
}

func addAnnotation(at path.Path, a *pb.Annotation) *pb.Change {
	return &pb.Change{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{Path: string(at), Annotation: a}}}
}
