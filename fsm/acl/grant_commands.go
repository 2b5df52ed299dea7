package acl

import (
	"acquired/fsm/audit"
	"acquired/fsm/core/command"
	"acquired/fsm/tree"
	"acquired/fsm/tree/grants"
	pb "acquired/proto/acquired/v1"
)

// The commands of the Permission service. Each runs as a Change request with a single change. They are declared public,
// because that change is authorized when it is applied.
var (
	Grant = command.Since(grants.Format, command.Audited(
		command.Define(&Commands, "permission.grant", command.Public[*pb.GrantPermissionRequest], runGrant), noteGrant))
	Revoke = command.Since(grants.Format, command.Audited(command.Essential(
		command.Define(&Commands, "permission.revoke", command.Public[*pb.RevokePermissionRequest], runRevoke)), noteRevoke))
	Deny = command.Since(grants.Format, command.Audited(command.EssentialIf(
		command.Define(&Commands, "permission.deny", command.Public[*pb.DenyPermissionRequest], runDeny), addsDenials), noteDeny))
)

func asGrant(req *pb.GrantPermissionRequest) *pb.ChangeRequest {
	return &pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Grant{Grant: req}}}}
}

func asRevoke(req *pb.RevokePermissionRequest) *pb.ChangeRequest {
	return &pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Revoke{Revoke: req}}}}
}

func asDeny(req *pb.DenyPermissionRequest) *pb.ChangeRequest {
	return &pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Deny{Deny: req}}}}
}

func runGrant(tx *command.Tx, req *pb.GrantPermissionRequest) (*pb.ChangePermissionResponse, error) {
	return changePermissions(tx, asGrant(req))
}

func runRevoke(tx *command.Tx, req *pb.RevokePermissionRequest) (*pb.ChangePermissionResponse, error) {
	return changePermissions(tx, asRevoke(req))
}

func runDeny(tx *command.Tx, req *pb.DenyPermissionRequest) (*pb.ChangePermissionResponse, error) {
	return changePermissions(tx, asDeny(req))
}

func noteGrant(req *pb.GrantPermissionRequest) *command.Note   { return noteChange(asGrant(req)) }
func noteRevoke(req *pb.RevokePermissionRequest) *command.Note { return noteChange(asRevoke(req)) }
func noteDeny(req *pb.DenyPermissionRequest) *command.Note     { return noteChange(asDeny(req)) }

func addsDenials(req *pb.DenyPermissionRequest) bool { return !req.Remove }

func changePermissions(tx *command.Tx, req *pb.ChangeRequest) (*pb.ChangePermissionResponse, error) {
	res, warnings, err := changeWithWarnings(tx, req)
	if err != nil {
		return nil, err
	}
	return &pb.ChangePermissionResponse{Index: res.Index, Changed: res.Changed[0].Permissions, Warnings: warnings}, nil
}

// Expire deletes expired grants, and the grants and denials of removed roles and principals ("orphans"). These
// rules no longer have any effect, so commands need not wait for their deletion. Expire therefore always reports
// that it has finished, even if some rules remain.
func Expire(tx *command.Tx) (all bool) {
	for {
		rule, end, ok := grants.NextToExpire(tx)
		hasExpired := ok && end <= tx.Time
		// Stop if nothing is left to delete, or if this log entry has reached its limit on background work.
		if !hasExpired && !grants.HasOrphans(tx) || tx.StepDone() || !tx.Expire() {
			return true
		}
		tx.Caller, tx.Command, tx.RequestID = command.Caller{Principal: command.System}, "permission.expire", ""
		tx.RecordChanges()
		if hasExpired {
			grants.DropExpired(tx, rule)
			tree.NoteAnnotation(tx, tree.Unannotated, rule.At.Path, tagPermission, 0)
			tx.Note(command.NoteOn("expire a grant on", string(rule.At.Path)))
		} else {
			grants.DropOrphans(tx)
			tx.Note(&command.Note{What: "delete the grants and denials of a removed subject"})
		}
		audit.EndExpiry(tx)
	}
}
