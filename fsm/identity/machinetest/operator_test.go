package machinetest

import (
	"errors"
	"testing"

	"acquired/fsm/acl"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// backdated returns a caller with a certificate that was really issued now.
func backdated(m *fsmtest.Machine, p path.Path, isOperator bool) command.Caller {
	return command.Caller{Principal: p, Operator: isOperator, Method: command.ByCertificate, Issued: m.Position().Time + 1 - 60*calendar.Second}
}

func tryChange(by *fsmtest.Client, change *pb.Change) error {
	_, err := fsmtest.Do(by, acl.Change, &pb.ChangeRequest{Changes: []*pb.Change{change}})
	return err
}

func tryRename(by *fsmtest.Client, p, name string) error {
	return tryChange(by, &pb.Change{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: p, Name: name}}})
}

func trySetEnd(by *fsmtest.Client, p string, end int64) error {
	_, err := fsmtest.Do(by, identity.Disable, &pb.DisableRequest{Principal: p, EndUnixNanos: &end})
	return err
}

func wantOutcome(t *testing.T, what string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func TestTheLastOperatorIsNotLockedOut(t *testing.T) {
	t.Parallel()
	const first = "/user/operator"
	for name, try := range map[string]func(*fsmtest.Machine, *fsmtest.Client) error{
		"remove": func(_ *fsmtest.Machine, by *fsmtest.Client) error {
			return tryChange(by, &pb.Change{Change: &pb.Change_Remove{Remove: &pb.RemoveNode{Path: first}}})
		},
		"rename": func(_ *fsmtest.Machine, by *fsmtest.Client) error { return tryRename(by, first, "other") },
		"last day": func(m *fsmtest.Machine, by *fsmtest.Client) error {
			return trySetEnd(by, first, m.Position().Time+hour)
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := newPrincipals(t)
			for _, o := range []command.Operation{command.View, command.Write, command.Admin} {
				m.Clause("/", o, "/role/admin")
			}
			admin := m.Principal("/user/admin", "/role/admin")
			m.Wait(hour) // the certificate of m.Operator is not backdated
			m.Leaf(first)
			wantOutcome(t, "by herself", try(m, m.Operator), fault.Conflict)
			wantOutcome(t, "by an admin", try(m, admin), fault.Conflict)

			second := m.As(backdated(m, "/user/imke", true))
			wantOutcome(t, "a second operator", tryChange(second, &pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: "/user/imke"}}}), nil)
			wantOutcome(t, "her last day", trySetEnd(admin, "/user/imke", m.Position().Time+hour), nil)
			wantOutcome(t, "by an operator who is leaving", try(m, second), fault.Conflict)
			wantOutcome(t, "no last day", trySetEnd(admin, "/user/imke", 0), nil)
			wantOutcome(t, "with a second operator", try(m, admin), nil)
			wantOutcome(t, "the second operator too", tryRename(admin, "/user/imke", "gone"), fault.Conflict)
		})
	}
}

func TestTheLastOperatorIsNotRevokedByAccident(t *testing.T) {
	t.Parallel()
	m := newPrincipals(t)
	m.Leaf("/user/bo")
	revoke(m, "/user/bo", "")
	wantOutcome(t, "a revoked user takes her name", tryRename(m.Operator, "/user/bo", "operator"), fault.Conflict)
	_, err := fsmtest.Do(m.Principal("/user/operator"), identity.Revoke, &pb.RevokeRequest{Principal: "/user/operator"})
	wantOutcome(t, "she logs out everywhere", err, fault.Conflict)
}

func TestARestorePassesNoCertificateOn(t *testing.T) {
	t.Parallel()
	m := newPrincipals(t)
	backup := m.Save()
	m.Leaf("/user/imke")
	imke := backdated(m, "/user/imke", true)
	m.Remove("/user/imke")
	wantOutcome(t, "rename", tryRename(m.Operator, "/user/team/alice", "eve"), nil)
	m.Leaf("/user/team/alice")
	namesake := backdated(m, "/user/team/alice", false)
	wantStanding(t, m, "a namesake", namesake, true)
	m.Leaf("/data/later")
	m.Restore(backup)
	wantStanding(t, m, "a removed operator", imke, false)
	wantStanding(t, m, "a namesake, as the restored user", namesake, false)
}

func TestRemovalBeforeTheUpgradePassesNoCertificateOn(t *testing.T) {
	t.Parallel()
	m := newPrincipalsAt(t, identity.StandingFormat-1)
	alice := backdated(m, "/user/team/alice", false)
	m.Remove("/user/team/alice")
	m.Upgrade()
	m.Leaf("/user/team/alice")
	wantStanding(t, m, "her certificate", alice, false)
}

func TestARestoreEndsTheCertificatesOfPathsThatItDrops(t *testing.T) {
	t.Parallel()
	m := newPrincipals(t)
	backup := m.Save()
	m.Leaf("/user/js")
	wantOutcome(t, "rename", tryRename(m.Operator, "/user/team/alice", "eve"), nil)
	dropped := []command.Caller{backdated(m, "/user/js", false), backdated(m, "/user/team/eve", false)}
	operator := backdated(m, "/user/operator", true)
	m.Leaf("/user/operator")
	m.Restore(backup)
	wantStanding(t, m, "the operator", operator, true)
	for _, old := range dropped {
		m.Leaf(old.Principal)
		wantStanding(t, m, "the earlier holder", old, false)
		wantStanding(t, m, "the namesake", backdated(m, old.Principal, false), true)
	}
}
