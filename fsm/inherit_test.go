package fsm_test

import (
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"acquired/fsm"
	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

// step is a command of a log.
type step struct {
	name string
	req  proto.Message
}

// logged gives a state in which the commands were applied, one an entry.
func logged(t *testing.T, log ...step) (*kv.Memory, *fsm.Machine) {
	t.Helper()
	engine := kv.NewMemory()
	machine := fsm.New(engine)
	for i, step := range log {
		body, err := proto.Marshal(step.req)
		if err != nil {
			t.Fatal(err)
		}
		apply(t, machine, uint64(i+1), int64(i+1), &statev1.Command{
			Name: step.name, Caller: &statev1.Caller{Principal: string(command.System)}, Body: body,
		})
	}
	return engine, machine
}

// keysOf are the commands with which a cluster gets its keys.
func keysOf(cluster string) []step {
	return []step{
		{identity.PutRootKey.Name, &statev1.PutRootKeyRequest{Id: "root-" + cluster}},
		{identity.PutSigningKey.Name, &statev1.PutSigningKeyRequest{Id: "key-" + cluster, RootKey: "root-" + cluster, ExpiresUnixNanos: 1000}},
		{ledger.PutDocumentKey.Name, &statev1.PutDocumentKeyRequest{Verifier: "document-" + cluster, RootKey: "root-" + cluster, Sealed: []byte{1}}},
	}
}

func issuer(name, root string) step {
	return step{identity.RecordIssuer.Name, &statev1.RecordIssuerRequest{Keys: []byte(name), RootKey: root, Issuer: &pb.Issuer{
		Issuer: name, Audience: "acquired", Algorithm: "HS256", Subject: "/user/{sub}",
	}}}
}

// TestInherit: what a cluster is stays when it takes over what another one holds.
func TestInherit(t *testing.T) {
	t.Parallel()
	revoked := func(principal string) step {
		return step{identity.Revoke.Name, &pb.RevokeRequest{Principal: principal}}
	}
	removed := func(node string) step { return step{system.RemoveNode.Name, &pb.RemoveRequest{Id: node}} }
	backup, old := logged(t, append(keysOf("old"), removed("node1"), removed("node2"), revoked("/user/a"),
		issuer("kept", "root-old"), issuer("lost", "root-old"), issuer("public", ""))...)
	at := old.Position().Index
	old.Close()
	_, cluster := logged(t, append(keysOf("new"), removed("node2"), removed("node3"), revoked("/user/b"), revoked("/user/b"),
		step{system.RaiseFormat.Name, &statev1.RaiseFormatRequest{Format: 2}})...)
	view := cluster.View(command.Caller{})
	defer view.Close()
	if gone := fsm.Inherit(backup, view.View, false, identity.Secrets{Issuers: map[string][]byte{"kept": []byte("anew")}}); !slices.Equal(gone, []string{"lost"}) {
		t.Errorf("the issuers %q were removed, want lost", gone)
	}
	m := fsm.New(backup)
	v := m.View(command.Caller{})
	defer v.Close()
	if p := m.Position(); p.Index != at+1 || p.Format != 2 {
		t.Errorf("the state is at %+v, want index %d and format 2", p, at+1)
	}
	if got := system.RemovedNodes(v); !slices.Equal(got, []string{"node2", "node3"}) {
		t.Errorf("the removed nodes are %q, want those of the cluster", got)
	}
	if root, _ := identity.CurrentRootKey(v); root.ID != "root-new" {
		t.Errorf("the root key is %q, want that of the cluster", root.ID)
	}
	if keys := identity.AllKeys(v); len(keys) != 1 || keys[0].ID != "key-new" {
		t.Errorf("the signing keys are %+v, want that of the cluster", keys)
	}
	if all := ledger.Verifiers(v); !slices.Equal(all, []string{"document-old", "document-new"}) || ledger.DocumentKeyWanted(v) {
		t.Errorf("documents are verified with %q, want the keys of both, and that of the cluster to sign", all)
	}
	for name, want := range map[string]string{"kept": "anew", "public": "public", "lost": ""} {
		if i, _ := identity.IssuerNamed(v, name); string(i.Keys) != want || name == "kept" && i.RootKey != "root-new" {
			t.Errorf("the issuer %s has the keys %q under %q, want %q", name, i.Keys, i.RootKey, want)
		}
	}
	for _, principal := range []string{"/user/a", "/user/b"} {
		caller := command.Caller{Principal: path.Path(principal), Operator: true, Method: command.ByCertificate, Issued: 1}
		if identity.CheckCredential(v, &caller, v.Time) == nil {
			t.Errorf("a certificate of %s from before its revocation counts", principal)
		}
	}
	if err := v.Verify(nil); err != nil {
		t.Error(err)
	}
}

// TestInheritItself: a cluster that takes its own state over has the same.
func TestInheritItself(t *testing.T) {
	t.Parallel()
	log := append(keysOf("own"), issuer("own", "root-own"), step{system.RemoveNode.Name, &pb.RemoveRequest{Id: "node1"}})
	backup, saved := logged(t, log...)
	want := saved.Position().Hash
	view := saved.View(command.Caller{})
	defer view.Close()
	fsm.Inherit(backup, view.View, true, identity.Secrets{})
	m := fsm.New(backup)
	if got := m.Position().Hash; got != want {
		t.Errorf("the hash is %s, it was %s", got, want)
	}
}

// TestInheritOfAClusterFormedAnew: what the cluster signed before it lost its state stays
// good, and it signs with a key that it can open.
func TestInheritOfAClusterFormedAnew(t *testing.T) {
	t.Parallel()
	next := step{identity.PutSigningKey.Name, &statev1.PutSigningKeyRequest{Id: "next", RootKey: "root-old", Sealed: []byte{1}, ActiveUnixNanos: 500, ExpiresUnixNanos: 2000}}
	backup, _ := logged(t, append(keysOf("old"), next)...)
	_, cluster := logged(t, keysOf("new")...)
	view := cluster.View(command.Caller{})
	defer view.Close()
	fsm.Inherit(backup, view.View, true, identity.Secrets{})
	m := fsm.New(backup)
	v := m.View(command.Caller{})
	defer v.Close()
	for _, id := range []string{"key-old", "next", "key-new"} {
		if _, ok := identity.Key(v, id); !ok {
			t.Errorf("what %s signed is not accepted", id)
		}
	}
	for _, now := range []int64{10, 600} {
		if k, _ := identity.Signer(v, now); k.ID != "key-new" {
			t.Errorf("at %d %q signs, want key-new", now, k.ID)
		}
	}
}

// TestInheritKeepsCertificates: one that was revoked after a backup stays revoked, and one that was
// issued after it can still be.
func TestInheritKeepsCertificates(t *testing.T) {
	t.Parallel()
	issue := step{project.IssueCertificate.Name, &pb.IssueCertificateRequest{Project: "/project/a", Principal: "/user/ada", Request: []byte{1}}}
	saved := []step{
		{system.RaiseFormat.Name, &statev1.RaiseFormatRequest{Format: 2}},
		{identity.PutRootKey.Name, &statev1.PutRootKeyRequest{Id: "root"}},
		{identity.PutSeed.Name, &statev1.PutSeedRequest{Id: 7, Sealed: []byte{2}, RootKey: "root"}},
		{acl.Change.Name, &pb.ChangeRequest{Changes: []*pb.Change{create("/user/ada"), create("/role/any"),
			{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: "/project", Directory: true}}}}}},
		{project.Create.Name, &pb.CreateProjectRequest{Path: "/project/a", Manager: "/user/ada"}},
		issue,
	}
	backup, old := logged(t, saved...)
	old.Close()
	_, cluster := logged(t, append(saved, step{project.RevokeCertificates.Name, &pb.RevokeCertificatesRequest{Project: "/project/a"}}, issue)...)
	view := cluster.View(command.Caller{})
	defer view.Close()
	fsm.Inherit(backup, view.View, true, identity.Secrets{})
	v := fsm.New(backup).View(command.Caller{Operator: true, Principal: "/user/ada", Method: command.ByCertificate, Issued: 1})
	defer v.Close()
	res, err := fsm.Ask(v, project.Certificates, &pb.CertificatesRequest{Project: "/project/a"})
	if err != nil || len(res.Certificates) != 2 || res.Certificates[0].RevokedUnixNanos == 0 || res.Certificates[1].RevokedUnixNanos != 0 {
		t.Errorf("the certificates are %v, %v, want one that is revoked and one that is not", res, err)
	}
}

// TestInheritDoesNotReviveCertificates: a backup brings back a removed holder or project, but not
// their certificates.
func TestInheritDoesNotReviveCertificates(t *testing.T) {
	t.Parallel()
	saved := []step{
		{system.RaiseFormat.Name, &statev1.RaiseFormatRequest{Format: 3}},
		{identity.PutRootKey.Name, &statev1.PutRootKeyRequest{Id: "root"}},
		{identity.PutSeed.Name, &statev1.PutSeedRequest{Id: 7, Sealed: []byte{2}, RootKey: "root"}},
		{acl.Change.Name, &pb.ChangeRequest{Changes: []*pb.Change{create("/user/ada"), create("/user/bo"), create("/role/any"),
			{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: "/project", Directory: true}}}}}},
		{project.Create.Name, &pb.CreateProjectRequest{Path: "/project/a", Manager: "/user/ada", Members: []string{"/user/bo"}}},
		{project.IssueCertificate.Name, &pb.IssueCertificateRequest{Project: "/project/a", Principal: "/user/bo", Request: []byte{1}}},
	}
	for name, removal := range map[string]step{
		"holder":  {acl.Change.Name, &pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Remove{Remove: &pb.RemoveNode{Path: "/user/bo"}}}}}},
		"project": {project.Remove.Name, &pb.RemoveProjectRequest{Path: "/project/a"}},
	} {
		backup, old := logged(t, saved...)
		old.Close()
		_, cluster := logged(t, append(slices.Clone(saved), removal)...)
		view := cluster.View(command.Caller{})
		fsm.Inherit(backup, view.View, true, identity.Secrets{})
		view.Close()
		v := fsm.New(backup).View(command.Caller{Operator: true, Principal: "/user/ada", Method: command.ByCertificate, Issued: 1})
		res, err := fsm.Ask(v, project.Certificates, &pb.CertificatesRequest{Project: "/project/a", Principal: "/user/bo"})
		v.Close()
		if err != nil || len(res.Certificates) != 1 || res.Certificates[0].RevokedUnixNanos == 0 {
			t.Errorf("removed %s: the certificates are %v, %v, want one that is revoked", name, res, err)
		}
	}
}
