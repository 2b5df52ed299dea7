package machinetest

import (
	"errors"
	"testing"

	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/source"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func TestCredentialsOfAManagedUser(t *testing.T) {
	t.Parallel()
	const rosa = "/user/uni/rosa"
	m := newAdmin(t)
	config := &pb.SourceConfig{Name: "uni", Kind: source.LDAP, Base: "dc=org", Into: "/user/uni", KeyLifetimeSeconds: 7200}
	version := fsmtest.Must(m.Operator, source.Record, &statev1.RecordSourceRequest{Source: config}).Index
	fsmtest.Must(m.Cluster, source.UpdateUsers, &statev1.UpdateSourceUsersRequest{Source: "uni", Version: version, Users: []*statev1.SourceUser{{Id: "1", Name: "rosa"}}})
	session := func(origin string) *fsmtest.Client {
		return m.As(with(credential(m, rosa), func(c *command.Caller) { c.Method, c.Origin = command.BySource, origin }))
	}
	byDirectory, byProvider := session(identity.DirectoryOrigin), session("provider:0")
	key := func(c *fsmtest.Client, expires int64) error {
		return errOf(fsmtest.Do(c, identity.CreateAccessKey, &pb.CreateAccessKeyRequest{Principal: rosa, ExpiresUnixNanos: expires}))
	}
	password := func(c *fsmtest.Client) error {
		return errOf(fsmtest.Do(c, identity.RecordPassword, &statev1.RecordPasswordRequest{Principal: rosa, Hash: []byte("hash"), Seed: 7}))
	}
	codes := func(c *fsmtest.Client) error {
		return errOf(fsmtest.Do(c, identity.RecordCodes, &statev1.RecordCodesRequest{Principal: rosa, Id: sessionB, Seed: 7}))
	}
	keyPair := &pb.AddKeyPairRequest{Principal: rosa, Name: "cloud", PublicKey: "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"}
	now := m.Position().Time
	for _, step := range []struct {
		what    string
		err     error
		allowed bool
	}{
		{"her own password", password(byDirectory), false},
		{"a password from an operator", password(m.Operator), false},
		{"a key without an expiry", key(byDirectory, 0), false},
		{"a key beyond the lifetime", key(byDirectory, now+3*hour), false},
		{"a key within the lifetime", key(byDirectory, now+2*hour), true},
		{"a key from an operator", key(m.Operator, 0), true},
		{"a key pair, which cannot expire", errOf(fsmtest.Do(byDirectory, identity.AddKeyPair, keyPair)), true},
		{"her first codes", codes(byDirectory), true},
		{"new codes after a login that showed none", codes(byProvider), false},
		{"new codes", codes(byDirectory), true},
	} {
		if step.allowed && step.err != nil || !step.allowed && !errors.Is(step.err, fault.Denied) {
			t.Errorf("%s: got %v, want it allowed: %t", step.what, step.err, step.allowed)
		}
	}
	shown, err := fsmtest.Ask(m.Operator, identity.ShowPassword, &pb.PasswordRequest{Principal: rosa})
	if err != nil || shown.Set || !shown.Codes || shown.ManagedBy != "uni" {
		t.Errorf("got %v, %v; want codes without a password, managed by uni", shown, err)
	}
}
