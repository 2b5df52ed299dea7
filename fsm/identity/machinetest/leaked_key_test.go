package machinetest

import (
	"errors"
	"strings"
	"testing"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/ledger"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func TestAccessKeyCreatesNoKeyForItsPrincipal(t *testing.T) {
	t.Parallel()
	m := newAdmin(t)
	key := byKey(m, &pb.CreateAccessKeyRequest{})
	device, asBob := login(m, command.ByApproval, 0), credential(m, bobUser)
	m.Clause("/", command.View)
	m.Annotate(bobUser, fsmtest.AppliedRole("/role/a"))
	m.View(func(v *command.ReadView) {
		device.Origin = identity.Origin(v, &key)
		asBob.Method, asBob.Origin, asBob.Actors = command.ByVouching, device.Origin, identity.ActorsOf(v, &key)
	})
	soon := m.Position().Time + minute
	for name, caller := range map[string]command.Caller{"the key": key, "its device login": device, "an admin that it vouched for": asBob} {
		for _, req := range []*pb.CreateAccessKeyRequest{{}, {ExpiresUnixNanos: soon}, {ReadOnly: true}} {
			req.Principal = aliceUser
			_, err := fsmtest.Do(m.As(caller), identity.CreateAccessKey, req)
			if !errors.Is(err, fault.Denied) || !strings.Contains(err.Error(), "survive its removal") {
				t.Errorf("%s creates %v: got %v, want a refusal", name, req, err)
			}
		}
	}

	// A script can still provision others, and remove its key once a login has replaced it.
	accessKey(m.As(key), bobUser)
	replacement := accessKey(m.As(login(m, command.BySSH, 0)), aliceUser)
	fsmtest.Must(m.As(key), identity.RemoveAccessKey, &pb.RemoveAccessKeyRequest{Principal: aliceUser, Id: key.Key})
	wantAccessKeys(t, m, aliceUser, replacement)
}

func TestKeysAndLoginsOfFormat9SurviveTheUpgrade(t *testing.T) {
	t.Parallel()
	m := newPrincipalsAt(t, 9)
	fsmtest.Must(m.Cluster, identity.PutRootKey, &statev1.PutRootKeyRequest{Id: "root"})
	fsmtest.Must(m.Cluster, identity.PutSeed, &statev1.PutSeedRequest{Id: 7, Sealed: []byte("seed"), RootKey: "root"})
	putKey(m, "key")
	key := byKey(m, &pb.CreateAccessKeyRequest{})
	created := accessKey(m.As(key), aliceUser)
	addSSHKey(m, sshLine)
	session := login(m, command.BySSH, 0) // at format 9, its origin did not name the key

	m.Upgrade()
	wantAccessKeys(t, m, aliceUser, key.Key, created)
	wantStanding(t, m, "an ssh login", session, true)
}

func addSSHKey(m *fsmtest.Machine, line string) (unique uint64) {
	return m.Annotate(aliceUser, &pb.Annotation{Tag: tree.TagSSHKey, Content: &pb.Annotation_Text{Text: line}}).Unique
}

func loginWithSSHKey(m *fsmtest.Machine, line string, expires int64) command.Caller {
	session := login(m, command.BySSH, 0)
	session.Origin = identity.SSHLoginOrigin(line, expires)
	return session
}

func TestRemovingAnSSHKeyEndsOnlyItsLogins(t *testing.T) {
	t.Parallel()
	const otherLine = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAfuCHKVTjquxvt6CM6tdG4SLp1Btn/nOeHHE5UOzRdf"
	m := newAdmin(t)
	first := addSSHKey(m, sshLine)
	addSSHKey(m, otherLine)
	stolen, other := loginWithSSHKey(m, sshLine, 0), loginWithSSHKey(m, otherLine, 0)
	device, asBob := login(m, command.ByApproval, 0), credential(m, bobUser)
	m.View(func(v *command.ReadView) {
		device.Origin = identity.Origin(v, &stolen)
		asBob.Method, asBob.Origin, asBob.Actors = command.ByVouching, device.Origin, identity.ActorsOf(v, &stolen)
	})
	want := func(when string, isValid bool) {
		t.Helper()
		wantStanding(t, m, when+", its login", stolen, isValid)
		wantStanding(t, m, when+", a device login that it approved", device, isValid)
		wantStanding(t, m, when+", a credential that it vouched for", asBob, isValid)
		wantStanding(t, m, when+", the login of another key", other, true)
		wantStanding(t, m, when+", a password login", login(m, command.ByPassword, 0), true)
	}
	want("with the key", true)

	// A directory's sync replaces the annotation if its comment changes.
	m.Unannotate(aliceUser, tree.TagSSHKey, first)
	second := addSSHKey(m, sshLine+" alice@laptop")
	want("with a new comment", true)

	backup := m.Save()
	m.Unannotate(aliceUser, tree.TagSSHKey, second)
	want("without the key", false)
	m.Restore(backup)
	wantStanding(t, m, "its login after a restore", stolen, false)
}

func TestSSHLoginKeepsItsExpiryAndHidesItsKey(t *testing.T) {
	t.Parallel()
	m := newAdmin(t)
	expires := m.Position().Time + hour
	fsmtest.Must(m.Operator, acl.Change, addAlicesKey(expires))
	session := m.As(loginWithSSHKey(m, sshLine, expires))
	_, err := fsmtest.Do(session, identity.CreateAccessKey, &pb.CreateAccessKeyRequest{Principal: aliceUser})
	if !errors.Is(err, fault.Denied) {
		t.Errorf("an access key that outlives the ssh key: got %v, want a refusal", err)
	}
	fsmtest.Must(session, identity.CreateAccessKey, &pb.CreateAccessKeyRequest{Principal: aliceUser, ExpiresUnixNanos: expires})

	log, err := fsmtest.Ask(m.Operator, ledger.Audit, &pb.AuditRequest{All: true, Principal: aliceUser, NewestFirst: true})
	if err != nil {
		t.Fatal(err)
	}
	if got, want := log.Lines[0].Credential, " from "+identity.SSHKeyOrigin(expires); !strings.HasSuffix(got, want) {
		t.Errorf("the audit log has the credential %q, want it to end with %q", got, want)
	}
}
