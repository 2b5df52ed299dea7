package machinetest

import (
	"strings"
	"testing"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/project"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const (
	bobUser = "/user/team/bob"
	minute  = hour / 60
	sshLine = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl"
)

// newAdmin returns a machine in which alice administers her team, and she and bob have passwords.
func newAdmin(t *testing.T) *fsmtest.Machine {
	t.Helper()
	m := newKeys(t)
	putKey(m, "key")
	m.Clause("/", command.View, "/role/a")
	m.Clause("/user/team", command.Admin, "/role/a")
	for _, p := range []string{aliceUser, bobUser} {
		fsmtest.Must(m.Operator, identity.RecordPassword, &statev1.RecordPasswordRequest{Principal: p, Hash: []byte("hash"), Seed: 7})
	}
	m.Wait(hour)
	m.Leaf("/user/team/new")
	return m
}

// login returns a session of alice of the given age, which has an hour left.
func login(m *fsmtest.Machine, method string, age int64) command.Caller {
	return with(credential(m, aliceUser), func(c *command.Caller) {
		c.Method, c.Issued, c.Expires = method, c.Issued-age, c.Issued+hour
	})
}

func byKey(m *fsmtest.Machine, req *pb.CreateAccessKeyRequest) command.Caller {
	req.Principal = aliceUser
	return command.Caller{Principal: aliceUser, Method: command.ByAccessKey, Key: fsmtest.Must(m.Operator, identity.CreateAccessKey, req).Id}
}

func errOf[T any](_ T, err error) error { return err }

// TestWhoMayCreateCredentials tries every way of creating or removing a credential with every
// kind of caller.
func TestWhoMayCreateCredentials(t *testing.T) {
	t.Parallel()
	addSSHKey := func(c *fsmtest.Client, p string) error {
		return errOf(fsmtest.Do(c, acl.Change, &pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{
			Path: p, Annotation: &pb.Annotation{Tag: "ssh-pubkey", Content: &pb.Annotation_Text{Text: sshLine}},
		}}}}}))
	}
	setCodes := func(c *fsmtest.Client) error {
		return errOf(fsmtest.Do(c, identity.RecordCodes, &statev1.RecordCodesRequest{Principal: aliceUser, Id: sessionB, Seed: 7}))
	}
	actions := map[string]func(*fsmtest.Machine, *fsmtest.Client) error{
		"short-key": func(m *fsmtest.Machine, c *fsmtest.Client) error {
			return errOf(fsmtest.Do(c, identity.CreateAccessKey, &pb.CreateAccessKeyRequest{Principal: aliceUser, ExpiresUnixNanos: m.Position().Time + minute}))
		},
		"key": func(_ *fsmtest.Machine, c *fsmtest.Client) error {
			return errOf(fsmtest.Do(c, identity.CreateAccessKey, &pb.CreateAccessKeyRequest{Principal: aliceUser}))
		},
		"other-key": func(_ *fsmtest.Machine, c *fsmtest.Client) error {
			return errOf(fsmtest.Do(c, identity.CreateAccessKey, &pb.CreateAccessKeyRequest{Principal: bobUser}))
		},
		"pair": func(_ *fsmtest.Machine, c *fsmtest.Client) error {
			return errOf(fsmtest.Do(c, identity.AddKeyPair, &pb.AddKeyPairRequest{Principal: aliceUser, Name: "laptop", PublicKey: sshLine}))
		},
		"ssh":       func(_ *fsmtest.Machine, c *fsmtest.Client) error { return addSSHKey(c, aliceUser) },
		"other-ssh": func(_ *fsmtest.Machine, c *fsmtest.Client) error { return addSSHKey(c, bobUser) },
		"change": func(_ *fsmtest.Machine, c *fsmtest.Client) error {
			return errOf(fsmtest.Do(c, identity.RecordPassword, &statev1.RecordPasswordRequest{Principal: aliceUser, Seed: 7}))
		},
		"other-password": func(_ *fsmtest.Machine, c *fsmtest.Client) error {
			return errOf(fsmtest.Do(c, identity.RecordPassword, &statev1.RecordPasswordRequest{Principal: "/user/team/new", Seed: 7}))
		},
		"remove": func(_ *fsmtest.Machine, c *fsmtest.Client) error {
			return errOf(fsmtest.Do(c, identity.RemovePassword, &pb.RemovePasswordRequest{Principal: aliceUser}))
		},
		"other-remove": func(_ *fsmtest.Machine, c *fsmtest.Client) error {
			return errOf(fsmtest.Do(c, identity.RemovePassword, &pb.RemovePasswordRequest{Principal: bobUser}))
		},
		"totp": func(_ *fsmtest.Machine, c *fsmtest.Client) error { return setCodes(c) },
		"replace-totp": func(m *fsmtest.Machine, c *fsmtest.Client) error {
			if err := setCodes(m.Operator); err != nil {
				t.Fatal(err)
			}
			return setCodes(c)
		},
		"approve": func(m *fsmtest.Machine, c *fsmtest.Client) error {
			fsmtest.Must(m.Cluster, identity.RecordAskedLogin, &statev1.RecordAskedLoginRequest{Code: "A"})
			return errOf(fsmtest.Do(c, identity.AnswerLogin, &pb.AnswerLoginRequest{Code: "A"}))
		},
	}
	session := func(method string, age int64) func(*fsmtest.Machine) command.Caller {
		return func(m *fsmtest.Machine) command.Caller { return login(m, method, age) }
	}
	const lasting = "short-key key other-key pair ssh other-ssh change other-password other-remove totp approve"
	for _, test := range []struct {
		name    string
		caller  func(*fsmtest.Machine) command.Caller
		allowed string
	}{
		{"a recent password login", session(command.ByPassword, 9*minute), lasting + " remove replace-totp"},
		{"a recent ssh login", session(command.BySSH, 0), lasting},
		{"a certificate", func(m *fsmtest.Machine) command.Caller { return certificate(m, aliceUser) }, lasting},
		{"an old password login", session(command.ByPassword, 11*minute), "short-key other-ssh change"},
		{"an old ssh login", session(command.BySSH, 11*minute), "short-key other-key other-ssh change other-password"},
		{"a device login", session(command.ByApproval, 0), "short-key other-key other-ssh change other-password other-remove approve"},
		{"a vouched credential", func(m *fsmtest.Machine) command.Caller {
			return with(login(m, command.ByVouching, 0), func(c *command.Caller) { c.Actors = []command.Actor{{Principal: "/user/operator"}} })
		}, "other-key pair other-ssh other-password other-remove"},
		{"a credential that bob vouched for", func(m *fsmtest.Machine) command.Caller {
			return with(login(m, command.ByVouching, 0), func(c *command.Caller) { c.Actors = []command.Actor{{Principal: bobUser}} })
		}, "pair other-password"},
		{"a permanent access key", func(m *fsmtest.Machine) command.Caller {
			return byKey(m, &pb.CreateAccessKeyRequest{})
		}, "other-key pair other-ssh other-password approve"},
		{"an access key for a project", func(m *fsmtest.Machine) command.Caller {
			m.Directory("/project")
			fsmtest.Must(m.Operator, project.Create, &pb.CreateProjectRequest{Path: "/project/x", Manager: aliceUser})
			return byKey(m, &pb.CreateAccessKeyRequest{Project: "/project/x"})
		}, ""},
		{"an expiring access key", func(m *fsmtest.Machine) command.Caller {
			return byKey(m, &pb.CreateAccessKeyRequest{ExpiresUnixNanos: m.Position().Time + hour})
		}, "other-ssh approve"},
		{"a device login that an expiring key approved", func(m *fsmtest.Machine) command.Caller {
			key, device := byKey(m, &pb.CreateAccessKeyRequest{ExpiresUnixNanos: m.Position().Time + hour}), login(m, command.ByApproval, 0)
			m.View(func(v *command.ReadView) { device.Origin = identity.Origin(v, &key) })
			return device
		}, "other-ssh approve"},
	} {
		for name, action := range actions {
			m := newAdmin(t)
			err := action(m, m.As(test.caller(m)))
			if want := strings.Contains(" "+test.allowed+" ", " "+name+" "); (err == nil) != want || err != nil && fault.KindOf(err) != fault.Denied {
				t.Errorf("%s, %s: %v, want it allowed: %t", test.name, name, err, want)
			}
		}
	}
}

// TestCredentialsOfFormat2: the old rules hold until the upgrade, and old sessions survive it.
func TestCredentialsOfFormat2(t *testing.T) {
	t.Parallel()
	m := newPrincipalsAt(t, 2)
	fsmtest.Must(m.Cluster, identity.PutRootKey, &statev1.PutRootKeyRequest{Id: "root"})
	fsmtest.Must(m.Cluster, identity.PutSeed, &statev1.PutSeedRequest{Id: 7, Sealed: []byte("seed"), RootKey: "root"})
	putKey(m, "key")
	hashed(t, m)
	session := login(m, command.ByPassword, 0)
	key := m.As(byKey(m, &pb.CreateAccessKeyRequest{ExpiresUnixNanos: m.Position().Time + hour}))
	fsmtest.Must(key, identity.CreateAccessKey, &pb.CreateAccessKeyRequest{Principal: aliceUser})

	m.Upgrade()
	if _, err := fsmtest.Do(key, identity.CreateAccessKey, &pb.CreateAccessKeyRequest{Principal: aliceUser}); fault.KindOf(err) != fault.Denied {
		t.Errorf("after the upgrade an expiring key creates a permanent one: %v", err)
	}
	device := login(m, command.ByApproval, 0)
	m.View(func(v *command.ReadView) { device.Origin = identity.Origin(v, &session) })
	wantStanding(t, m, "a session from before the upgrade", session, true)
	wantStanding(t, m, "a device login that it approved", device, true)
	fsmtest.Must(m.Operator, identity.RemovePassword, &pb.RemovePasswordRequest{Principal: aliceUser})
	wantStanding(t, m, "that login without the password", device, false)
}

func rename(m *fsmtest.Machine, from path.Path, name string) {
	m.Change(&pb.Change{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: string(from), Name: name}}})
}
