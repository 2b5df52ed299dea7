package idp

import (
	"encoding/json"
	"errors"
	"testing"
	"time"

	"github.com/go-ldap/ldap/v3"
	"github.com/google/go-cmp/cmp"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// These tests cover what the providers in jepsen/estate do not send.

func TestRangedMembers(t *testing.T) {
	parts := map[string]map[string][]string{
		"member;range=2-*": {"member;range=2-3": {"c", "d"}},
		"member;range=4-*": {"Member;Range=4-*": {"e"}},
	}
	read := func(dn, attribute string) (*ldap.Entry, error) { return ldap.NewEntry(dn, parts[attribute]), nil }
	group := ldap.NewEntry("cn=big", map[string][]string{"member": nil, "member;range=0-1": {"a", "b"}})
	if got, err := membersOf(group, read); err != nil || !cmp.Equal(got, []string{"a", "b", "c", "d", "e"}) {
		t.Errorf("got %q, %v; want a to e", got, err)
	}
	delete(parts, "member;range=4-*")
	if got, err := membersOf(group, read); err == nil {
		t.Errorf("got %q from an incomplete list, want an error", got)
	}
}

func TestEntriesOfOtherDirectories(t *testing.T) {
	for _, test := range []struct {
		dn         string
		attributes map[string][]string
		want       User
	}{
		{"CN=Rosa", map[string][]string{"objectGUID": {"\x00\xff"}, "samaccountname": {"rosa"}, "userAccountControl": {"512"}}, User{ID: "00ff", Name: "rosa"}},
		{"CN=Rosa", map[string][]string{"sAMAccountName": {"rosa"}, "userAccountControl": {"514"}}, User{Name: "rosa", Locked: true}},
		{"uid=rosa,o=x", map[string][]string{"nsUniqueId": {"1"}, "uid": {"alias", "rosa"}, "nsAccountLock": {"TRUE"}}, User{ID: "1", Name: "rosa", Locked: true}},
	} {
		test.want.DN = test.dn
		if diff := cmp.Diff(test.want, accountOf(ldap.NewEntry(test.dn, test.attributes), nameAttributes).User); diff != "" {
			t.Errorf("%v (-want +got):\n%s", test.attributes, diff)
		}
	}
}

func TestClaims(t *testing.T) {
	user := func(c *pb.SourceConfig, text string) (User, error) {
		claims := make(Attributes)
		if err := json.Unmarshal([]byte(text), &claims); err != nil {
			t.Fatal(err)
		}
		return (&OpenID{config: c}).User(claims)
	}
	got, err := user(&pb.SourceConfig{Url: "iss", Groups: "realm_access.roles", UserName: "e{number}"},
		`{"sub": "1", "number": 12345678901234567890, "realm_access": {"roles": ["a", "b"]}, "email": "a@b", "email_verified": false, "name": null}`)
	if diff := cmp.Diff(User{ID: "iss 1", Name: "e12345678901234567890", Groups: []string{"a", "b"}}, got); err != nil || diff != "" {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}
	if got, err := user(&pb.SourceConfig{UserName: "{email}"}, `{"sub": "1", "email": "a@b", "email_verified": "false"}`); err != nil || got.Name != "" {
		t.Errorf("an address that is not verified gives the name %q and the error %v, want neither", got.Name, err)
	}
	for text, c := range map[string]*pb.SourceConfig{
		`{"sub": "1"}`:                         {UserName: "{uid}"},
		`{"_claim_names": {"groups": "src1"}}`: {Members: []string{"a=/project/a"}},
	} {
		if _, err := user(c, text); !errors.Is(err, fault.Denied) {
			t.Errorf("%s: got %v, want a denial", text, err)
		}
	}
}

func TestPlainHTTPIsForLoopbackOnly(t *testing.T) {
	for address, want := range map[string]bool{
		"https://login.example.org": true, "http://127.0.0.1:1": true, "http://localhost": true,
		"http://login.example.org": false, "https://user:secret@example.org": false, "javascript://localhost": false, "": false,
	} {
		if err := checkHTTPS(address); err == nil != want {
			t.Errorf("%q: got %v, want it accepted: %t", address, err, want)
		}
	}
}

func TestMetadataOfAFederation(t *testing.T) {
	entity := func(id, attributes string) string {
		return `<EntityDescriptor entityID="` + id + `" ` + attributes + `><IDPSSODescriptor><Extensions><s:Scope regexp="true">.+\.org</s:Scope>
			<ui:UIInfo><ui:DisplayName xml:lang="de">Uni</ui:DisplayName><ui:DisplayName xml:lang="en">University</ui:DisplayName></ui:UIInfo></Extensions>
			<SingleSignOnService Binding="urn:oasis:names:tc:SAML:2.0:bindings:HTTP-Redirect" Location="https://idp.example.org/"/></IDPSSODescriptor></EntityDescriptor>`
	}
	f := &Federation{config: &pb.SourceConfig{}}
	err := f.parse([]byte(`<EntitiesDescriptor xmlns="urn:oasis:names:tc:SAML:2.0:metadata" xmlns:s="urn:mace:shibboleth:metadata:1.0" xmlns:ui="urn:oasis:names:tc:SAML:metadata:ui">` +
		entity("broken", `cacheDuration="soon"`) + `<EntitiesDescriptor validUntil="2001-01-01T00:00:00Z">` + entity("expired", "") + `</EntitiesDescriptor>` +
		entity("good", "") + `</EntitiesDescriptor>`))
	if err != nil {
		t.Fatal(err)
	}
	now := time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, id := range []string{"broken", "expired"} {
		if _, err := f.Provider(id, now); err == nil {
			t.Errorf("the %s provider is accepted", id)
		}
	}
	p, err := f.Provider("good", now)
	if err != nil || p.Name != "University" || !f.inScope(p, "rosa@example.org") || f.inScope(p, "rosa@example.org.com") {
		t.Errorf("got %+v, %v; want University with the scope .+\\.org", p, err)
	}
}
