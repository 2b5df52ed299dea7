package source_test

import (
	"testing"
	"time"

	"acquired/fsm/acl"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/source"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

// newRealmAtFormat3 has a directory and a provider, and is not upgraded yet.
func newRealmAtFormat3(t *testing.T) *realm {
	r := &realm{site: &site{Machine: fsmtest.New(t), t: t}}
	fsmtest.Must(r.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: 3})
	r.put(&pb.SourceConfig{Name: "uni", Kind: source.LDAP, Base: "dc=example,dc=org", Into: "/user/uni"})
	r.putProvider(issuer, "")
	return r
}

func TestSubjectOfAnotherDomainIsNoRename(t *testing.T) {
	for _, subjects := range [][2]string{{"rosa@example.org", "rosa@other.org"}, {"rosa@other.org", "rosa@example.org"}} {
		r := newRealm(t, "")
		r.wantEntry(&statev1.SourceUser{Id: "1", Name: "rosa"}, rosa)
		r.mustLink("sso", rosa, "")
		r.wantLogin(account(subjects[0], "rosa"), rosa)
		r.wantLogin(account(subjects[1], "rosa"), "belongs to another account")
		r.wantLogin(account(subjects[0], "rosa"), rosa)
	}
}

func TestAccountLinkedByNameStaysOnTheList(t *testing.T) {
	for _, origin := range []string{"name", "unknown"} {
		for _, end := range []string{"confirm", "remove"} {
			t.Run(origin+" "+end, func(t *testing.T) {
				r := newRealmAtFormat3(t)
				if origin == "name" {
					fsmtest.Must(r.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: 9})
				}
				r.wantEntry(&statev1.SourceUser{Id: "1", Name: "rosa"}, rosa)
				r.wantLogin(account("stranger", "rosa"), rosa)
				r.Upgrade()
				r.wantEntry(&statev1.SourceUser{Id: "1", Name: "rosa"}, rosa)
				r.putProvider(issuer, "upn")
				r.wantLogin(account("real", "rosa", "rosa"), rosa)
				r.wantByName("rosa:" + origin)
				r.mustLink("sso", rosa, "real")
				r.mustLink("sso", rosa, "another")
				r.putProvider("https://new", "upn")
				fsmtest.Must(r.Operator, source.MoveLinks, &pb.MoveSourceLinksRequest{Name: "sso", From: issuer, To: "https://new"})
				r.Restore(r.Save())
				r.wantByName("rosa:" + origin)
				if end == "confirm" {
					r.mustLink("sso", rosa, "stranger")
				} else {
					fsmtest.Must(r.Operator, source.Unlink, &pb.UnlinkSourceRequest{Name: "sso", Principal: string(rosa), Account: "stranger"})
				}
				r.wantByName("")
			})
		}
	}
}

func TestUserFromBeforeTheUpgradeIsInUse(t *testing.T) {
	r := newRealmAtFormat3(t)
	entry := &statev1.SourceUser{Id: "1", Name: "rosa"}
	r.wantEntry(entry, rosa)
	r.Upgrade()
	r.wantEntry(entry, rosa)
	r.wantLogin(account("9", "rosa"), "is in use")
}

func TestUserWithADirectorysSSHKeyIsInUse(t *testing.T) {
	r := newRealm(t, "")
	r.wantEntry(&statev1.SourceUser{Id: "1", Name: "rosa", SshKeys: []string{"key"}}, rosa)
	r.wantLogin(account("9", "rosa"), "is in use")
	r.wantLogin(account("rosa@example.org", "rosa"), "is in use")

	// Only an eduPersonPrincipalName in the directory's domain is more than a name.
	fsmtest.Must(r.Operator, source.Remove, &pb.RemoveSourceRequest{Name: "sso"})
	fsmtest.Must(r.Operator, source.Record, &statev1.RecordSourceRequest{Source: &pb.SourceConfig{Name: "sso", Kind: source.SAML, Url: issuer, Into: "/user/uni"}})
	scoped := func(subject string) *statev1.SourceUser {
		user := account(subject, "rosa")
		user.Identifiers = []*statev1.SourceIdentifier{{Id: user.Id, Reassignable: true}}
		return user
	}
	r.wantLogin(scoped("rosa@other.org"), "is in use")
	r.wantLogin(scoped("bo@example.org"), "is in use")
	r.wantLogin(scoped("rosa@example.org"), rosa)
}

func TestUserWithAUnixNameIsInUseForAProvider(t *testing.T) {
	for _, link := range []string{"", "upn"} {
		r := newRealm(t, link)
		r.Leaf(rosa)
		fsmtest.Must(r.Operator, acl.SetUnixName, &pb.SetUnixNameRequest{Principal: string(rosa), Name: "rosa"})
		r.wantLogin(account("9", "rosa", "rosa"), "is in use")
		r.wantEntry(&statev1.SourceUser{Id: "1", Name: "rosa", UnixName: "rosa"}, rosa)
		if link == "" {
			r.wantLogin(account("9", "rosa"), "is in use")
		}
	}
}

func TestReassignedAddressOpensNothing(t *testing.T) {
	r := &realm{site: newSite(t)}
	r.putProvider(issuer, "email")
	r.wantLogin(account("1", "rosa", "r.smith@example.org"), rosa)
	r.wantLogin(account("2", "robert", "r.smith@example.org"), "may have been reassigned")

	directory := ldap()
	directory.Link = "mail"
	r.put(directory)
	entry := &statev1.SourceUser{Id: "1", Name: "rsm", LinkValues: []string{"r.smith@example.org"}}
	r.Wait(int64(31 * 24 * time.Hour))
	r.wantEntry(entry, "")
	r.wantLogin(account("1", "rosa", "r.smith@example.org"), rosa)
	r.wantEntry(entry, "/user/uni/rsm")
}

func TestRefusalNamesTheRepairOfASecondPrincipal(t *testing.T) {
	const first = "/user/uni/r.smith"
	r := newRealm(t, "")
	r.wantLogin(account("7", "r.smith"), first)
	r.putProvider(issuer, "upn")
	entry := &statev1.SourceUser{Id: "1", Name: "rosa"}
	r.wantEntry(entry, rosa)
	r.wantLogin(account("7", "r.smith", "rosa"), "remove /user/uni/rosa and run: acquired identity source link uni /user/uni/r.smith 1")

	remove := &pb.Change{Change: &pb.Change_Remove{Remove: &pb.RemoveNode{Path: string(rosa)}}}
	fsmtest.Must(r.Operator, acl.Change, &pb.ChangeRequest{Changes: []*pb.Change{remove}})
	r.mustLink("uni", first, "1")
	r.wantEntry(entry, rosa)
	r.wantLogin(account("7", "r.smith", "rosa"), rosa)
}

func TestNameMatchesInAnyLetterCase(t *testing.T) {
	r := newRealmAtFormat3(t)
	r.wantLogin(account("1", "McKay"), "/user/uni/McKay")
	r.Upgrade()
	r.wantLogin(account("2", "mckay"), "belongs to another account")
	r.wantEntry(&statev1.SourceUser{Id: "2", Name: "mckay"}, "")

	for name, p := range map[string]path.Path{"jsmith": "/user/uni/JSmith", "Bo": "/user/uni/BO@Example.org"} {
		r.Leaf(p)
		r.mustLink("sso", p, "")
		r.wantLogin(account(name+" id", name), p)
	}
}

// withAddress gives an account an address that its provider has verified.
func withAddress(user *statev1.SourceUser, address string) *statev1.SourceUser {
	user.Email = address
	return user
}

func TestNameAloneOpensNoUser(t *testing.T) {
	const refused = "exists, and a name alone does not open it"
	newUser := func(kind, link string) *realm {
		r := &realm{site: newSite(t)}
		provider := &pb.SourceConfig{Name: "sso", Kind: kind, Url: issuer, Into: "/user/uni", Link: link, LinkDomains: []string{"example.org"}}
		if kind == source.OpenID {
			provider.Client = "app"
		}
		fsmtest.Must(r.Operator, source.Record, &statev1.RecordSourceRequest{Source: provider})
		r.Leaf(rosa)
		return r
	}
	giveAddress := func(r *realm) {
		r.Annotate(rosa, &pb.Annotation{Tag: "email", Content: &pb.Annotation_Text{Text: "kim@example.org"}})
	}

	r := newUser(source.OpenID, "")
	r.wantLogin(account("9", "rosa"), refused)
	r.wantLogin(account("rosa", "rosa"), refused)
	r.wantLogin(withAddress(account("9", "rosa"), "other@example.net"), refused)
	giveAddress(r)
	unverified := withAddress(account("9", "rosa"), "kim@example.org")
	unverified.UnverifiedEmail = true
	r.wantLogin(unverified, refused)
	r.wantLogin(withAddress(account("9", "rosa"), "\u212aim@example.org"), refused) // the Kelvin sign folds to k
	r.wantLogin(withAddress(account("1", "rosa"), "Kim@example.org"), rosa)
	r.Leaf("/user/uni/bo@example.net")
	r.wantLogin(withAddress(account("2", "bo@example.net"), "bo@example.net"), "/user/uni/bo@example.net")

	r = newUser(source.OpenID, "upn")
	r.wantLogin(account("9", "rosa", "stranger"), refused)
	r.wantLogin(account("1", "rosa", "rosa@example.org"), rosa)

	r = newUser(source.SAML, "")
	giveAddress(r)
	r.wantLogin(withAddress(account("9", "rosa"), "kim@example.org"), refused)
	r.wantLogin(account("rosa@other.org", "rosa"), refused)
	r.wantLogin(account("rosa@example.org", "rosa"), rosa)

	for _, accountID := range []string{"1", ""} { // an admin links the user, or releases it
		r = newUser(source.OpenID, "")
		r.mustLink("sso", rosa, accountID)
		r.wantLogin(account("1", "rosa"), rosa)
	}
}
