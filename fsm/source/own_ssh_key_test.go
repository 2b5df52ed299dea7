package source_test

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"acquired/fsm/acl"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/source"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

func numberedSSHKey(n int) string {
	return "ssh-ed25519 " + base64.StdEncoding.EncodeToString(fmt.Appendf(nil, "\x00\x00\x00\x0bssh-ed25519\x00\x00\x00\x20%032d", n))
}

func addOwnKey(p path.Path, line string, unique uint64, expires int64) *pb.Change {
	a := &pb.Annotation{Tag: "ssh-pubkey", Unique: unique, EndUnixNanos: expires, Content: &pb.Annotation_Text{Text: line}}
	return &pb.Change{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{Path: string(p), Annotation: a, IfVersion: -1}}}
}

func removeOwnKey(p path.Path, unique uint64) *pb.Change {
	return &pb.Change{Change: &pb.Change_Unannotate{Unannotate: &pb.Unannotate{Path: string(p), Tag: "ssh-pubkey", Unique: unique}}}
}

// wantChange makes a change, and expects a refusal that contains the text, or none.
func (s *site) wantChange(c *fsmtest.Client, change *pb.Change, refusal string) {
	s.t.Helper()
	_, err := fsmtest.Do(c, acl.Change, &pb.ChangeRequest{Changes: []*pb.Change{change}})
	if (err == nil) != (refusal == "") || err != nil && !strings.Contains(err.Error(), refusal) {
		s.t.Errorf("%v: got %v, want %q", change, err, refusal)
	}
}

func (s *site) withCertificate(p path.Path) *fsmtest.Client {
	return s.As(command.Caller{Principal: p, Method: command.ByCertificate, Issued: s.Position().Time})
}

func TestOwnSSHKeysBesideTheDirectorys(t *testing.T) {
	s := newSite(t)
	s.put(ldap())
	theirs, own := numberedSSHKey(1), numberedSSHKey(2)
	s.want(&statev1.SourceUser{SshKeys: []string{theirs}}, theirs)
	c := s.withCertificate(rosa)
	s.wantChange(c, addOwnKey(rosa, own, 0, 0), "")
	s.wantChange(c, addOwnKey(rosa, theirs+" copy", 0, 0), "already has this ssh key")
	s.wantChange(c, addOwnKey(rosa, numberedSSHKey(3), 1, 0), "Admin")
	s.wantChange(c, removeOwnKey(rosa, 1), "comes from your organisation's directory")
	s.want(&statev1.SourceUser{}, own)

	s.want(&statev1.SourceUser{Gone: true}, "disabled", own)
	s.wantChange(c, removeOwnKey(rosa, 2), "disabled")
}

func TestDirectorysSSHKeyCannotAddAnother(t *testing.T) {
	s := newSite(t)
	s.put(ldap())
	theirs := numberedSSHKey(1)
	fsmtest.Must(s.Cluster, identity.PutRootKey, &statev1.PutRootKeyRequest{Id: "root"})
	fsmtest.Must(s.Cluster, identity.PutSigningKey, &statev1.PutSigningKeyRequest{
		Id: "key", Public: []byte("public"), Sealed: []byte("sealed"), RootKey: "root",
		ActiveUnixNanos: s.Position().Time, ExpiresUnixNanos: s.Position().Time + calendar.Day,
	})
	bySSH := func() *fsmtest.Client {
		caller := command.Caller{Principal: rosa, Method: command.BySSH, Key: "key", Issued: s.Position().Time, Session: strings.Repeat("a", identity.SessionDigits)}
		s.View(func(v *command.ReadView) {
			subject, _ := identity.SubjectOf(v, rosa)
			caller.NodeID, caller.Epoch = subject.NodeID, identity.CredentialEpoch(v, rosa, subject.NodeID)
		})
		return s.As(caller)
	}
	s.want(&statev1.SourceUser{SshKeys: []string{theirs}}, theirs)
	s.wantChange(bySSH(), addOwnKey(rosa, numberedSSHKey(2), 0, 0), "has ssh keys from a directory")
	s.want(&statev1.SourceUser{})
	s.wantChange(bySSH(), addOwnKey(rosa, numberedSSHKey(2), 0, 0), "")
}

func TestOwnSSHKeysOfAProvidersUser(t *testing.T) {
	s := newSite(t)
	config := &pb.SourceConfig{Name: "uni", Kind: source.OpenID, Url: "https://idp.example.org", Client: "c", Into: "/user/uni", Create: true}
	s.put(config)
	user := &statev1.SourceUser{Id: "1", Name: "rosa"}
	if err := s.update(user); err != nil {
		t.Fatal(err)
	}
	s.View(func(v *command.ReadView) {
		if _, ok := identity.SubjectOf(v, rosa); !ok {
			t.Fatal("rosa was not created")
		}
	})
	c, key, tomorrow := s.withCertificate(rosa), numberedSSHKey(1), s.Position().Time+calendar.Day
	s.wantChange(c, addOwnKey(rosa, key, 0, tomorrow), "which an ssh key would bypass")
	config.KeyLifetimeSeconds = 2 * 86400
	s.put(config)
	s.wantChange(c, addOwnKey(rosa, key, 0, 0), "limits the keys")
	s.wantChange(c, addOwnKey(rosa, key, 0, tomorrow), "")
	s.wantChange(c, removeOwnKey(rosa, 1), "")
}

func TestOwnSSHKeysAreBounded(t *testing.T) {
	const boss, workload = "/user/boss", "/workload/uni"
	s := newSite(t)
	c := s.withCertificate(boss)
	s.wantChange(c, addOwnKey(boss, "no key", 0, 0), "TYPE BASE64 COMMENT")
	s.wantChange(s.withCertificate(workload), addOwnKey(workload, numberedSSHKey(0), 0, 0), "Admin")
	s.Leaf("/user/other")
	s.wantChange(c, addOwnKey("/user/other", numberedSSHKey(0), 0, 0), "Admin")
	for n := range 64 {
		s.wantChange(c, addOwnKey(boss, numberedSSHKey(n), 0, 0), "")
	}
	s.wantChange(c, addOwnKey(boss, numberedSSHKey(64), 0, 0), "the limit is 64")
	s.wantChange(s.withCertificate("/user/other"), removeOwnKey(boss, 1), "Admin")
	s.wantChange(c, removeOwnKey(boss, 1), "")
	s.Annotate(boss, &pb.Annotation{Tag: "two-people", Content: &pb.Annotation_Text{Text: "guarded"}})
	s.wantChange(c, addOwnKey(boss, numberedSSHKey(0), 0, 0), "Admin")
}
