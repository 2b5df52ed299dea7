package source_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/project"
	"acquired/fsm/source"
	"acquired/fsm/system"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

const issuer = "https://login"

// realm is a site with the directory uni and the provider sso.
type realm struct {
	*site
	logins int
}

func newRealm(t *testing.T, link string) *realm {
	r := &realm{site: newSite(t)}
	directory := ldap()
	directory.Base = "ou=people,DC=Example,dc=org"
	r.put(directory)
	r.putProvider(issuer, link)
	return r
}

func (r *realm) putProvider(url, link string, domains ...string) {
	c := &pb.SourceConfig{Name: "sso", Kind: source.OpenID, Url: url, Client: "app", Into: "/user/uni", Create: true, Link: link, LinkDomains: domains}
	fsmtest.Must(r.Operator, source.Record, &statev1.RecordSourceRequest{Source: c, Replace: true})
}

func account(subject, name string, linkValues ...string) *statev1.SourceUser {
	return &statev1.SourceUser{Id: issuer + " " + subject, Name: name, LinkValues: linkValues}
}

func (r *realm) principalOf(name, id string) (p path.Path) {
	r.View(func(v *command.ReadView) {
		s, _ := source.Find(v, name)
		p = s.Principal(v, id)
	})
	return p
}

// wantLogin logs in through the provider. want is the principal, or a part of the refusal.
func (r *realm) wantLogin(user *statev1.SourceUser, want path.Path) {
	r.t.Helper()
	r.logins++
	req := &statev1.AcceptSourceLoginRequest{Source: "sso", Id: fmt.Sprint(r.logins), ExpiresUnixNanos: r.Position().Time + int64(2000*time.Hour), User: user}
	r.View(func(v *command.ReadView) {
		s, _ := source.Find(v, "sso")
		req.Version = s.Version
	})
	_, err := fsmtest.Do(r.Cluster, source.AcceptLogin, req)
	if got := r.principalOf("sso", user.Id); err == nil && got != want || err != nil && (want[0] == '/' || !strings.Contains(err.Error(), string(want))) {
		r.t.Fatalf("login of %v: got %q, %v; want %q", user, got, err, want)
	}
}

func (r *realm) wantEntry(entry *statev1.SourceUser, want path.Path) {
	r.t.Helper()
	if err := r.update(entry); err != nil || r.principalOf("uni", entry.Id) != want {
		r.t.Fatalf("entry %v: got %q, %v; want %q", entry, r.principalOf("uni", entry.Id), err, want)
	}
}

func (r *realm) link(name string, p path.Path, account string) error {
	_, err := fsmtest.Do(r.Operator, source.Link, &pb.LinkSourceRequest{Name: name, Accounts: []*pb.SourceAccount{{Principal: string(p), Account: account}}})
	return err
}

func (r *realm) mustLink(name string, p path.Path, account string) {
	r.t.Helper()
	if err := r.link(name, p, account); err != nil {
		r.t.Fatal(err)
	}
}

func (r *realm) wantByName(want string) {
	r.t.Helper()
	var got []string
	for cursor := ""; ; {
		res, err := fsmtest.Ask(r.Operator, source.Links, &pb.SourceLinksRequest{Name: "sso", ByName: true, Limit: 1, Cursor: cursor})
		if err != nil {
			r.t.Fatal(err)
		}
		for _, l := range res.Links {
			got = append(got, path.Path(l.Principal).Base()+":"+l.LinkedBy)
		}
		if cursor = res.Cursor; cursor == "" {
			break
		}
	}
	if strings.Join(got, " ") != want {
		r.t.Fatalf("links by name: got %q, want %q", got, want)
	}
}

func TestNameDoesNotOpenAPrincipalInUse(t *testing.T) {
	for use, begin := range map[string]func(*realm){
		"role": func(r *realm) { r.Annotate(rosa, fsmtest.AppliedRole("/role/staff")) },
		"ssh key": func(r *realm) {
			r.Annotate(rosa, &pb.Annotation{Tag: tree.TagSSHKey, Content: &pb.Annotation_Text{Text: "key"}})
		},
		"manager": func(r *realm) {
			fsmtest.Must(r.Operator, project.Create, &pb.CreateProjectRequest{Path: "/project/hers", Manager: string(rosa)})
		},
	} {
		t.Run(use, func(t *testing.T) {
			r := newRealm(t, "")
			r.Leaf(rosa)
			begin(r)
			for _, name := range []string{"rosa", "ROSA", "rosa@example.org"} {
				r.wantLogin(account("1", name), "is in use")
				r.wantEntry(&statev1.SourceUser{Id: "1", Name: name}, "")
			}
			r.mustLink("uni", rosa, "")
			r.wantEntry(&statev1.SourceUser{Id: "1", Name: "rosa"}, rosa)
			r.wantLogin(account("1", "rosa"), "is in use")
			r.mustLink("sso", rosa, "1")
			r.wantLogin(account("1", "anything"), rosa)
		})
	}
}

func TestNameOpensOnlyAnUnusedUserOfTheDirectory(t *testing.T) {
	r := newRealm(t, "")
	r.wantEntry(&statev1.SourceUser{Id: "1", Name: "rosa", Email: "rosa@example.org", Grants: []string{"/project/physics"}}, rosa)
	r.wantLogin(&statev1.SourceUser{Id: issuer + " 9", Name: "rosa", Email: "other@example.org"}, "another e-mail address")
	r.wantLogin(account("9", "rosa@other.org"), "only in its domain")
	r.wantLogin(account("9", "rosa"), "a name alone does not open it")
	r.wantLogin(withAddress(account("1", "Rosa@Example.org"), "Rosa@Example.org"), rosa)
	r.wantLogin(account("9", "rosa"), "belongs to another account")

	r.wantEntry(&statev1.SourceUser{Id: "2", Name: "bo", LoggedIn: true}, "/user/uni/bo")
	r.wantLogin(account("2", "bo"), "is in use")
	r.wantEntry(&statev1.SourceUser{Id: "3", Name: "cy", Grants: []string{"/role/staff"}}, "/user/uni/cy")
	r.wantLogin(account("3", "cy"), "is in use")

	// A stranger who takes a name first does not get the user who arrives later.
	r.wantLogin(account("4", "Di"), "/user/uni/Di")
	r.wantEntry(&statev1.SourceUser{Id: "4", Name: "di"}, "")

	r.putProvider(issuer, "", "ad.example.org")
	r.wantLogin(account("9", "rosa@other.org"), "/user/uni/rosa@other.org")
	r.wantLogin(account("10", "rosa@ad.example.org"), "belongs to another account")
	r.wantByName("rosa:name")
	r.mustLink("sso", rosa, issuer+" 1")
	r.wantByName("")
}

func TestLinkAttributeJoinsInEitherOrder(t *testing.T) {
	r := newRealm(t, "upn")
	r.wantEntry(&statev1.SourceUser{Id: "1", Name: "rosa", LoggedIn: true, Grants: []string{"/role/staff"}}, rosa)
	r.wantLogin(account("1", "rosa"), "did not send a usable upn")
	r.wantLogin(account("9", "rosa", "stranger"), "does not match")
	r.wantLogin(account("1", "r", "ROSA@example.org"), rosa)
	r.wantLogin(account("new subject", "r", "rosa"), rosa)
	r.wantLogin(account("1", "r"), rosa)

	r.wantLogin(account("2", "jsmith@example.org", "jsmith@example.org"), "/user/uni/jsmith@example.org")
	r.wantEntry(&statev1.SourceUser{Id: "2", Name: "JSmith"}, "/user/uni/JSmith")
	r.wantLogin(account("2", "jsmith", "jsmith"), "/user/uni/JSmith")
	r.wantLogin(account("2", "jsmith", "rosa"), "another user of the directory")

	// A name that was last seen long ago may have been reassigned.
	r.wantLogin(account("3", "cy", "cy"), "/user/uni/cy")
	r.Wait(int64(31 * 24 * time.Hour))
	r.wantEntry(&statev1.SourceUser{Id: "3", Name: "cy"}, "")
	r.wantLogin(account("3", "cy", "cy"), "/user/uni/cy")
	r.wantEntry(&statev1.SourceUser{Id: "3", Name: "cy"}, "/user/uni/cy")
	r.wantByName("")
}

func TestLinksOfFormat3KeepWorking(t *testing.T) {
	r := &realm{site: &site{Machine: fsmtest.New(t), t: t}}
	fsmtest.Must(r.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: 3})
	r.put(&pb.SourceConfig{Name: "uni", Kind: source.LDAP, Base: "dc=org", Into: "/user/uni"})
	r.putProvider(issuer, "")
	r.wantEntry(&statev1.SourceUser{Id: "1", Name: "rosa"}, rosa)
	r.wantLogin(account("rosa", "rosa"), rosa)
	r.wantLogin(account("2", "rosa"), "/user/uni/rosa-2")
	r.Upgrade()
	asked := func(name, entry string) *statev1.SourceUser {
		user := account(name, name)
		user.DirectoryAsked, user.Entry = true, &statev1.SourceUser{Id: entry, Name: name}
		return user
	}
	r.wantLogin(account("2", "rosa"), "/user/uni/rosa-2")
	r.wantLogin(asked("rosa", "1"), rosa)
	r.wantByName("rosa-2:unknown rosa:unknown")

	// Her name, which is also her subject, goes to a newcomer.
	r.wantLogin(asked("rosa", "3"), "belongs to another account")
	r.wantEntry(&statev1.SourceUser{Id: "1", Name: "rsmith"}, "/user/uni/rsmith")
	r.wantLogin(asked("rosa", "3"), "a name alone does not open it")
	newcomer := withAddress(asked("rosa", "3"), "rosa@example.org")
	newcomer.Entry.Email = newcomer.Email
	r.wantLogin(newcomer, rosa)
	r.wantLogin(asked("rsmith", "1"), "/user/uni/rsmith")
}

func TestUnlinkedAccountStaysOutAfterARestore(t *testing.T) {
	r := newRealm(t, "")
	r.wantEntry(&statev1.SourceUser{Id: "1", Name: "rosa", Email: "rosa@example.org"}, rosa)
	r.wantEntry(&statev1.SourceUser{Id: "2", Name: "bo", Email: "bo@example.org"}, "/user/uni/bo")
	r.wantLogin(withAddress(account("rosa", "rosa"), "rosa@example.org"), rosa)
	backup := r.Save()
	fsmtest.Must(r.Operator, source.Unlink, &pb.UnlinkSourceRequest{Name: "sso", Principal: string(rosa), Account: "rosa"})
	r.wantLogin(withAddress(account("2", "bo"), "bo@example.org"), "/user/uni/bo")
	r.Restore(backup)
	r.wantLogin(account("rosa", "rosa"), "belongs to another account")
	r.wantLogin(account("9", "bo"), "belongs to another account")
	r.wantLogin(account("2", "bo"), "/user/uni/bo")
}

func TestMoveLinks(t *testing.T) {
	r := newRealm(t, "")
	r.wantLogin(account("1", "rosa"), rosa)
	r.mustLink("sso", rosa, "second")
	r.wantLogin(account("2", "bo"), "/user/uni/bo")
	move := &pb.MoveSourceLinksRequest{Name: "sso", From: issuer, To: "https://new"}
	if _, err := fsmtest.Do(r.Operator, source.MoveLinks, move); err == nil {
		t.Fatal("links were moved to an issuer that is not the source's")
	}
	r.putProvider("https://new", "")
	r.wantLogin(&statev1.SourceUser{Id: "https://new 1", Name: "rosa"}, "belongs to another account")
	r.wantLogin(&statev1.SourceUser{Id: "https://new 2", Name: "cy"}, "/user/uni/cy")
	if res := fsmtest.Must(r.Operator, source.MoveLinks, move); res.Moved != 1 || len(res.Problems) != 1 || res.Problems[0].Subject != "/user/uni/bo" {
		t.Fatalf("got %v, want one link moved and that of bo skipped", res)
	}
	r.wantLogin(&statev1.SourceUser{Id: "https://new 1", Name: "rosa"}, rosa)
	r.wantLogin(&statev1.SourceUser{Id: "https://new second", Name: "rosa"}, rosa)
	if old := r.principalOf("sso", issuer+" 1"); old != "" {
		t.Errorf("the old identifier still leads to %s", old)
	}
}

func TestInvalidLinks(t *testing.T) {
	r := newRealm(t, "")
	r.wantLogin(account("1", "rosa"), rosa)
	r.wantLogin(account("2", "bo"), "/user/uni/bo")
	for i := range 15 {
		r.mustLink("sso", rosa, fmt.Sprint("more", i))
	}
	for _, test := range []struct {
		principal     path.Path
		account, want string
	}{
		{rosa, "2", "linked to another principal"}, {rosa, "", "already linked"}, {rosa, "3", "16 identifiers"},
		{rosa, "a\nb", "control characters"}, {"/user/boss", "3", "not a principal in /user/uni"}, {"/user/uni/none", "3", "nothing at"},
	} {
		if err := r.link("sso", test.principal, test.account); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("link of %s to %q: got %v, want an error with %q", test.principal, test.account, err, test.want)
		}
	}
	admin := r.Principal("/user/admin", "/role/cloudadmin")
	r.LocalClause("/", command.Admin, "/role/cloudadmin")
	req := &pb.LinkSourceRequest{Name: "sso", Accounts: []*pb.SourceAccount{{Principal: "/user/uni/bo", Account: "mine"}}}
	if _, err := fsmtest.Do(admin, source.Link, req); err == nil {
		t.Error("an admin without VouchFor linked an account")
	}
}
