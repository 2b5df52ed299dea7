package machinetest

import (
	"testing"

	"google.golang.org/protobuf/types/known/anypb"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/request"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func addAlicesKey(expires int64) *pb.ChangeRequest {
	a := &pb.Annotation{Tag: "ssh-pubkey", EndUnixNanos: expires, Content: &pb.Annotation_Text{Text: sshLine}}
	return &pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{Path: aliceUser, Annotation: a}}}}}
}

// newWithoutAdmin returns a machine in which alice may only View.
func newWithoutAdmin(t *testing.T) *fsmtest.Machine {
	m := newKeys(t)
	putKey(m, "key")
	m.Clause("/", command.View)
	fsmtest.Must(m.Operator, identity.RecordPassword, &statev1.RecordPasswordRequest{Principal: aliceUser, Hash: []byte("hash"), Seed: 7})
	m.Wait(hour)
	m.Leaf("/user/team/new")
	return m
}

func TestWhoMayChangeOwnSSHKeys(t *testing.T) {
	t.Parallel()
	session := func(method string, age int64) func(*fsmtest.Machine) command.Caller {
		return func(m *fsmtest.Machine) command.Caller { return login(m, method, age) }
	}
	for _, test := range []struct {
		name                   string
		caller                 func(*fsmtest.Machine) command.Caller
		lasting, short, remove bool
	}{
		{"a recent password login", session(command.ByPassword, 9*minute), true, true, true},
		{"a recent single sign-on", session(command.BySource, 0), true, true, true},
		{"a recent ssh login", session(command.BySSH, 0), true, true, true},
		{"a certificate", func(m *fsmtest.Machine) command.Caller { return certificate(m, aliceUser) }, true, true, true},
		{"a login with an expiring ssh key", func(m *fsmtest.Machine) command.Caller {
			return with(login(m, command.BySSH, 0), func(c *command.Caller) { c.Origin = identity.SSHKeyOrigin(c.Expires) })
		}, false, true, true},
		{"an old password login", session(command.ByPassword, 11*minute), false, false, true},
		{"an old ssh login", session(command.BySSH, 11*minute), false, false, true},
		{"a device login", session(command.ByApproval, 0), false, false, true},
		{"a vouched credential", func(m *fsmtest.Machine) command.Caller {
			return with(login(m, command.ByVouching, 0), func(c *command.Caller) { c.Actors = []command.Actor{{Principal: "/user/operator"}} })
		}, false, false, false},
		{"an access key", func(m *fsmtest.Machine) command.Caller { return byKey(m, &pb.CreateAccessKeyRequest{}) }, false, false, false},
	} {
		want := func(what string, m *fsmtest.Machine, change *pb.ChangeRequest, allowed bool) {
			t.Helper()
			_, err := fsmtest.Do(m.As(test.caller(m)), acl.Change, change)
			if allowed && err != nil || !allowed && fault.KindOf(err) != fault.Denied {
				t.Errorf("%s, %s: got %v, want it allowed: %t", test.name, what, err, allowed)
			}
		}
		want("a lasting key", newWithoutAdmin(t), addAlicesKey(0), test.lasting)
		m := newWithoutAdmin(t)
		want("a short key", m, addAlicesKey(m.Position().Time+minute), test.short)
		added := fsmtest.Must(m.Operator, acl.Change, addAlicesKey(0)).Changed[0]
		remove := &pb.Change_Unannotate{Unannotate: &pb.Unannotate{Path: aliceUser, Tag: "ssh-pubkey", Unique: added.Unique}}
		want("removing", m, &pb.ChangeRequest{Changes: []*pb.Change{{Change: remove}}}, test.remove)
	}
}

func TestUsersCannotApproveAStrangersSSHKey(t *testing.T) {
	t.Parallel()
	m := newWithoutAdmin(t)
	change, err := anypb.New(addAlicesKey(0))
	if err != nil {
		t.Fatal(err)
	}
	asked := fsmtest.Must(m.As(certificate(m, bobUser)), request.Make, &pb.MakeRequestRequest{Command: change})
	if _, err := fsmtest.Do(m.As(certificate(m, aliceUser)), request.Approve, &pb.ApproveRequestRequest{Id: asked.Id}); err == nil {
		t.Error("alice approved the key that bob chose")
	}
}
