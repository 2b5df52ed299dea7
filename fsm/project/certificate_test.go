package project_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/project"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const (
	physics = "/project/physics"
	ada, bo = "/user/ada", "/user/bo"
)

func newCertified(t *testing.T) *world {
	w := newWorld(t, ada, bo, "/user/cy")
	w.create(physics, ada, bo)
	return w
}

// issue asks for a certificate of physics; "" is the caller's own.
func issue(c *fsmtest.Client, principal string, lifetime time.Duration) (string, error) {
	res, err := fsmtest.Do(c, project.IssueCertificate, &pb.IssueCertificateRequest{
		Project: physics, Principal: principal, Request: []byte("request"), LifetimeSeconds: int64(lifetime / time.Second),
	})
	return res.GetSerial(), err
}

func (w *world) mustIssue(principal string, lifetime time.Duration) string {
	w.t.Helper()
	serial, err := issue(w.Operator, principal, lifetime)
	if err != nil {
		w.t.Fatal(err)
	}
	return serial
}

// wantRevoked wants these serials on the revocation list of physics.
func (w *world) wantRevoked(when string, want ...string) {
	w.t.Helper()
	w.View(func(v *command.ReadView) {
		of, err := project.AuthorityOf(v, physics)
		if err != nil {
			w.t.Fatal(err)
		}
		var got []string
		for serial := range project.Revoked(v, of) {
			got = append(got, serial)
		}
		slices.Sort(want)
		if !slices.Equal(got, want) {
			w.t.Errorf("%s: %q are revoked, want %q", when, got, want)
		}
	})
}

func TestWhoGetsCertificates(t *testing.T) {
	t.Parallel()
	w := newCertified(t)
	for _, test := range []struct {
		what, principal string
		by              *fsmtest.Client
		lifetime        time.Duration
		want            fault.Kind
	}{
		{"a member, for himself", "", w.as(bo), 0, ""},
		{"a member, for another", ada, w.as(bo), 0, fault.Denied},
		{"the manager, for a member", bo, w.as(ada), 0, ""},
		{"the manager, for a stranger", "/user/cy", w.as(ada), 0, fault.NotFound},
		{"a stranger", "", w.as("/user/cy"), 0, fault.NotFound},
		{"for 366 days", "", w.as(bo), 366 * 24 * time.Hour, ""},
		{"for longer", "", w.as(bo), 366*24*time.Hour + time.Second, fault.Invalid},
		{"a service that acts for a member", "", w.As(command.Caller{
			Principal: bo, Method: command.ByCertificate, Issued: 1 << 62, Actors: []command.Actor{{Principal: ada}},
		}), 0, fault.Denied},
	} {
		_, err := issue(test.by, test.principal, test.lifetime)
		w.want(test.what, err, test.want)
	}
}

func TestRevokedCertificates(t *testing.T) { // cases 13 and 51
	t.Parallel()
	w := newCertified(t)
	w.create("/project/other", ada, bo)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	revoke := func(c *fsmtest.Client, principal, serial string) error {
		_, err := fsmtest.Do(c, project.RevokeCertificates, &pb.RevokeCertificatesRequest{Project: physics, Principal: principal, Serial: serial})
		return err
	}
	first, second, third := w.mustIssue(bo, 0), w.mustIssue(bo, 0), w.mustIssue(ada, 0)
	w.wantRevoked("at first")
	w.want("somebody else's", revoke(w.as(bo), "", third), fault.NotFound)
	w.want("in another project", func() error {
		_, err := fsmtest.Do(w.Operator, project.RevokeCertificates, &pb.RevokeCertificatesRequest{Project: "/project/other", Serial: first})
		return err
	}(), fault.NotFound)
	w.want("all, by a member", revoke(w.as(bo), "", ""), fault.Denied)
	must(revoke(w.as(bo), "", strings.ToLower(first)))
	w.wantRevoked("by its serial", first)

	remove := &pb.RemoveMemberRequest{Project: physics, Principal: bo}
	fsmtest.Must(w.as(ada), project.RemoveMember, remove)
	w.wantRevoked("when the member left", first, second)
	fsmtest.Must(w.as(ada), project.AddMember, &pb.AddMemberRequest{Project: physics, Principal: bo})
	w.wantRevoked("when the member came back", first, second)
	fourth := w.mustIssue(bo, 0)
	w.wantRevoked("with a new one", first, second)

	fsmtest.Must(w.Operator, identity.Revoke, &pb.RevokeRequest{Principal: ada})
	w.wantRevoked("when everything of ada was revoked", first, second, third)
	fsmtest.Must(w.Operator, acl.Change, &pb.ChangeRequest{Changes: []*pb.Change{
		{Change: &pb.Change_Remove{Remove: &pb.RemoveNode{Path: bo}}}, {Change: &pb.Change_Create{Create: &pb.CreateNode{Path: bo}}},
	}})
	w.wantRevoked("when bo is another", first, second, third, fourth)

	fifth := w.mustIssue(ada, time.Hour)
	must(revoke(w.Operator, "", ""))
	w.wantRevoked("all of the project", first, second, third, fourth, fifth)
	sixth := w.mustIssue(ada, 0)
	must(revoke(w.Operator, ada, ""))
	w.Wait(int64(time.Hour))
	fsmtest.Must(w.Operator, project.Create, &pb.CreateProjectRequest{Path: "/project/later", Manager: ada})
	w.wantRevoked("when one has expired", first, second, third, fourth, sixth)
}

func TestRenamingBackKeepsCertificatesRevoked(t *testing.T) {
	t.Parallel()
	w := newCertified(t)
	serial := w.mustIssue(bo, 0)
	w.Change(&pb.Change{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: bo, Name: "away"}}})
	w.wantRevoked("after the rename", serial)
	w.Change(&pb.Change{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: "/user/away", Name: "bo"}}})
	w.mustIssue(bo, 0)
	w.wantRevoked("with the old name back", serial)
}

// TestCertificatesAreForgotten: there are no more than can be valid, and a few.
func TestCertificatesAreForgotten(t *testing.T) {
	t.Parallel()
	w := newCertified(t)
	for range project.MaxCertificates {
		w.mustIssue(bo, time.Minute)
	}
	_, err := issue(w.Operator, bo, 0)
	w.want("one more", err, fault.Exhausted)
	w.Wait(int64(time.Minute))
	for range 10 {
		w.mustIssue(bo, 0)
	}
	if rows := w.rows("project/certificate"); rows != 10 {
		t.Errorf("%d certificates are recorded, want the 10 that are valid", rows)
	}
	res, err := fsmtest.Ask(w.as(bo), project.Certificates, &pb.CertificatesRequest{Project: physics})
	if err != nil || len(res.Certificates) != 10 {
		t.Errorf("bo sees %d, %v, want 10", len(res.GetCertificates()), err)
	}
	_, err = fsmtest.Ask(w.as(bo), project.Certificates, &pb.CertificatesRequest{Project: physics, Principal: ada})
	w.want("bo asks for those of ada", err, fault.Denied)
}

func TestCertificateOfAnExpiringCredential(t *testing.T) {
	t.Parallel()
	w := newCertified(t)
	fsmtest.Must(w.Cluster, identity.PutRootKey, &statev1.PutRootKeyRequest{Id: "root"})
	fsmtest.Must(w.Cluster, identity.PutSeed, &statev1.PutSeedRequest{Id: 7, Sealed: []byte("seed"), RootKey: "root"})
	key := fsmtest.Must(w.Operator, identity.CreateAccessKey, &pb.CreateAccessKeyRequest{Principal: ada, ExpiresUnixNanos: w.Position().Time + int64(time.Hour)})
	for lifetime, want := range map[time.Duration]fault.Kind{time.Minute: "", 2 * time.Hour: fault.Denied, 0: fault.Denied} {
		_, err := issue(w.As(command.Caller{Principal: ada, Method: command.ByAccessKey, Key: key.Id}), bo, lifetime)
		w.want("a lifetime of "+lifetime.String(), err, want)
	}
	_, err := issue(w.As(command.Caller{Principal: ada, Method: command.ByAccessKey, Key: key.Id}), "", time.Minute)
	w.want("a certificate for the key's own principal", err, fault.Denied)
}

func TestDisableRevokesCertificates(t *testing.T) {
	t.Parallel()
	w := newCertified(t)
	old := w.mustIssue(bo, 0)
	fsmtest.Must(w.Operator, identity.Disable, &pb.DisableRequest{Principal: bo})
	w.wantRevoked("while disabled", old)
	_, err := issue(w.Operator, bo, 0)
	w.want("a certificate for a disabled member", err, fault.Conflict)
	fsmtest.Must(w.Operator, identity.Enable, &pb.EnableRequest{Principal: bo})
	w.mustIssue(bo, 0)
	w.wantRevoked("after enable", old)
}
