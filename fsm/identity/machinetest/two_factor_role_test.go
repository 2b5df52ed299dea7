package machinetest

import (
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/testing/protocmp"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func requireTwoFactor(c *fsmtest.Client, role string, off bool) error {
	return errOf(fsmtest.Do(c, identity.RequireTwoFactor, &pb.RequireTwoFactorRequest{Role: role, Off: off}))
}

func wantTwoFactorRoles(t *testing.T, m *fsmtest.Machine, when string, want ...string) {
	t.Helper()
	res, err := fsmtest.Ask(m.Operator, acl.TwoFactorStatus, &pb.TwoFactorStatusRequest{})
	if err != nil || !slices.Equal(res.RequiredRoles, want) {
		t.Errorf("%s: got %v, %v, want the roles %v", when, res, err, want)
	}
}

// passwordSessions returns a principal's logins with its local password, without and with a code.
func passwordSessions(m *fsmtest.Machine, p path.Path) (alone, withCode command.Caller) {
	alone = with(credential(m, p), func(c *command.Caller) { c.Method = command.ByPassword })
	withCode = alone
	m.View(func(v *command.ReadView) {
		record, _ := identity.PasswordOf(v, p)
		alone.Origin, withCode.Origin = record.Origin(), record.OriginWithCode()
	})
	return alone, withCode
}

func TestRequireTwoFactor(t *testing.T) {
	t.Parallel()
	m := newAdmin(t)
	alone, withCode := passwordSessions(m, aliceUser)
	wantOutcome(t, "without Admin on /", requireTwoFactor(m.As(withCode), "/role/a", false), fault.Denied)
	m.Clause("/", command.Admin, "/role/a")
	m.Directory("/role/group")
	for role, want := range map[string]error{"": fault.Invalid, "/role": fault.Invalid, aliceUser: fault.Invalid, "/role/none": fault.NotFound} {
		wantOutcome(t, "the role "+role, requireTwoFactor(m.Operator, role, false), want)
	}
	wantOutcome(t, "a directory", requireTwoFactor(m.Operator, "/role/group", false), fault.Conflict)
	wantOutcome(t, "a mistyped role", requireTwoFactor(m.Operator, "/role/none", true), fault.NotFound)
	wantOutcome(t, "from a login that it would end", requireTwoFactor(m.As(alone), "/role/a", false), fault.Conflict)
	wantStanding(t, m, "the password alone, after that refusal", alone, true)

	for range 2 {
		wantOutcome(t, "from a login with a code", requireTwoFactor(m.As(withCode), "/role/a", false), nil)
	}
	wantTwoFactorRoles(t, m, "turned on", "/role/a")
	bySource := func(origin string) command.Caller {
		return with(credential(m, aliceUser), func(c *command.Caller) { c.Method, c.Origin = command.BySource, origin })
	}
	wantStanding(t, m, "the password alone", alone, false)
	wantStanding(t, m, "a directory's password alone", bySource(identity.DirectoryOrigin), false)
	wantStanding(t, m, "the password and a code", withCode, true)
	wantStanding(t, m, "single sign-on", bySource("provider:0"), true)
	wantStanding(t, m, "an SSH key", credential(m, aliceUser), true)
	wantStanding(t, m, "a certificate", certificate(m, aliceUser), true)

	wantOutcome(t, "turning it off", requireTwoFactor(m.As(withCode), "/role/a", true), nil)
	wantStanding(t, m, "the password alone, once it is off", alone, true)
}

// The command's outcome is what the audit log records.
func TestAPasswordAloneCannotRecordVouchingForAHolder(t *testing.T) {
	t.Parallel()
	m := newAdmin(t)
	m.Principal("/user/holder", "/role/b")
	m.Clause("/", command.VouchFor, "/role/a")
	wantOutcome(t, "turning it on", requireTwoFactor(m.Operator, "/role/b", false), nil)
	alone, withCode := passwordSessions(m, aliceUser)
	req := &pb.VouchRequest{Subject: "/user/holder"}
	wantOutcome(t, "the password alone", errOf(fsmtest.Do(m.As(alone), identity.RecordVouch, req)), fault.Denied)
	wantOutcome(t, "the password and a code", errOf(fsmtest.Do(m.As(withCode), identity.RecordVouch, req)), nil)
}

func TestTwoFactorRoleCountsOnlyWhileItIsHeld(t *testing.T) {
	t.Parallel()
	m := newAdmin(t)
	m.Leaf("/role/b")
	wantOutcome(t, "turning it on", requireTwoFactor(m.Operator, "/role/b", false), nil)
	grant := fsmtest.AppliedRole("/role/b")
	grant.StartUnixNanos, grant.EndUnixNanos = m.Position().Time+hour, m.Position().Time+2*hour
	m.Annotate(aliceUser, grant)
	alone, _ := passwordSessions(m, aliceUser)
	for i, want := range []bool{true, false, true} {
		wantStanding(t, m, fmt.Sprintf("after %d hours", i), alone, want)
		m.Wait(hour)
		m.Leaf(path.Path(fmt.Sprint("/data/hour", i)))
	}
}

func TestTwoFactorRoleRefusesOpenIDGrantsOfAPasswordAlone(t *testing.T) {
	t.Parallel()
	s := grantSite{newAdmin(t)}
	s.Leaf("/workload/wiki")
	s.put(false)
	s.Principal("/user/ada", "/role/a")
	fsmtest.Must(s.Operator, identity.RecordPassword, &statev1.RecordPasswordRequest{Principal: "/user/ada", Hash: []byte("hash"), Seed: 7})
	alone, withCode := passwordSessions(s.Machine, "/user/ada")
	for id, login := range map[string]command.Caller{"alone": alone, "with a code": withCode} {
		grant := s.authorize(id)
		s.View(func(v *command.ReadView) { grant.Origin = identity.Origin(v, &login) })
		fsmtest.Must(s.Cluster, identity.StartGrant, grant)
	}
	wantOutcome(t, "turning it on", requireTwoFactor(s.Operator, "/role/a", false), nil)
	s.View(func(v *command.ReadView) {
		for id, want := range map[string]error{"alone": fault.Unauthenticated, "with a code": nil} {
			_, _, err := identity.ActiveGrant(v, id, v.Time)
			wantOutcome(t, id, err, want)
		}
	})
}

func TestTwoFactorRoleStaysWithItsName(t *testing.T) {
	t.Parallel()
	m := newAdmin(t)
	m.Leaf("/role/unused")
	change := func(force bool, c *pb.Change) error {
		return errOf(fsmtest.Do(m.Operator, acl.Change, &pb.ChangeRequest{Changes: []*pb.Change{c}, Force: force}))
	}
	remove := func(role string) *pb.Change {
		return &pb.Change{Change: &pb.Change_Remove{Remove: &pb.RemoveNode{Path: role}}}
	}
	rename := func(role string) *pb.Change {
		return &pb.Change{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: role, Name: "renamed"}}}
	}
	wantOutcome(t, "turning it on", requireTwoFactor(m.Operator, "/role/unused", false), nil)
	wantOutcome(t, "a removal", change(false, remove("/role/unused")), fault.Conflict)
	wantOutcome(t, "a rename", change(false, rename("/role/unused")), fault.Conflict)
	wantOutcome(t, "a forced removal", change(true, remove("/role/unused")), nil)
	wantOutcome(t, "turning it off for the removed role", requireTwoFactor(m.Operator, "/role/unused", true), nil)

	alone, _ := passwordSessions(m, aliceUser)
	wantOutcome(t, "turning it on", requireTwoFactor(m.Operator, "/role/a", false), nil)
	wantOutcome(t, "a forced rename", change(true, rename("/role/a")), nil)
	wantStanding(t, m, "a holder of the old name", alone, false)
	m.Leaf("/role/a")
	wantStanding(t, m, "a holder of the new role", alone, false)
	wantTwoFactorRoles(t, m, "in the end", "/role/a")
}

func TestRestoreTurnsNoTwoFactorRoleOff(t *testing.T) {
	t.Parallel()
	m := newPrincipalsAt(t, identity.TwoFactorRoleFormat-1)
	m.Leaf("/role/b")
	older := m.Save()
	m.Upgrade()
	wantOutcome(t, "turning a on", requireTwoFactor(m.Operator, "/role/a", false), nil)
	m.Restore(older)
	wantTwoFactorRoles(t, m, "after restoring an older format", "/role/a")

	backup := m.Save()
	wantOutcome(t, "turning a off", requireTwoFactor(m.Operator, "/role/a", true), nil)
	wantOutcome(t, "turning b on", requireTwoFactor(m.Operator, "/role/b", false), nil)
	m.Restore(backup)
	wantTwoFactorRoles(t, m, "after a restore", "/role/a", "/role/b")
	m.Lose()
	m.Restore(backup)
	wantTwoFactorRoles(t, m, "after a rebuild", "/role/a")
}

func TestTwoFactorRolesAreLimited(t *testing.T) {
	t.Parallel()
	m := newPrincipals(t)
	for i := range identity.MaxTwoFactorRoles {
		role := fmt.Sprint("/role/r", i)
		m.Leaf(path.Path(role))
		wantOutcome(t, role, requireTwoFactor(m.Operator, role, false), nil)
	}
	wantOutcome(t, "one of them again", requireTwoFactor(m.Operator, "/role/r0", false), nil)
	wantOutcome(t, "one more", requireTwoFactor(m.Operator, "/role/a", false), fault.Exhausted)
}

func TestTwoFactorStatusNamesOnlyWhatTheCallerMayKnow(t *testing.T) {
	t.Parallel()
	m := newAdmin(t)
	m.Clause("/", command.Admin, "/role/a")
	m.Annotate("/user/team", fsmtest.AppliedRole("/role/a"))
	m.Principal("/user/other", "/role/a", "/role/hidden")
	m.Clause(bobUser, command.Admin, "/role/hidden")
	m.Clause("/role/hidden", command.View, "/role/hidden")
	wantOutcome(t, "turning it on", requireTwoFactor(m.Operator, "/role/hidden", false), nil)
	alice := m.As(certificate(m, aliceUser))
	got, err := fsmtest.Ask(alice, acl.TwoFactorStatus, &pb.TwoFactorStatusRequest{Role: "/role/a"})
	want := &pb.TwoFactorStatusResponse{RequiredRoles: []string{"/role/~hidden"}, NotEnrolled: []string{aliceUser}, OthersNotEnrolled: 1, WithoutPassword: 2}
	if diff := cmp.Diff(want, got, protocmp.Transform()); err != nil || diff != "" {
		t.Errorf("got %v, and the difference (-want +got):\n%s", err, diff)
	}
	wantOutcome(t, "the holders of a hidden role", errOf(fsmtest.Ask(alice, acl.TwoFactorStatus, &pb.TwoFactorStatusRequest{Role: "/role/hidden"})), fault.NotFound)
	wantOutcome(t, "turning off a hidden role", requireTwoFactor(alice, "/role/hidden", true), fault.NotFound)
}
