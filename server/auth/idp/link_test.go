package idp

import (
	"slices"
	"testing"

	pb "acquired/proto/acquired/v1"
)

func TestAddressCountsOnlyIfVerified(t *testing.T) {
	o := &OpenID{config: &pb.SourceConfig{Link: "email", UserName: "{email}"}}
	for _, verified := range [][]string{nil, {""}, {"false"}, {"true"}} {
		user, err := o.User(Attributes{"sub": {"1"}, "email": {"rosa@example.org"}, "email_verified": verified})
		want := slices.Equal(verified, []string{"true"})
		if err != nil || (user.Email != "") != want || (user.Name != "") != want || (len(user.LinkValues) > 0) != want {
			t.Errorf("email_verified %q: got %+v, %v; want the address to count: %t", verified, user, err, want)
		}
		unstated := len(verified) == 0 || verified[0] == ""
		if (user.UnverifiedEmail != "") != unstated || (user.UnverifiedName != "") != unstated {
			t.Errorf("email_verified %q: got %+v; want an unverified address and name: %t", verified, user, unstated)
		}
	}
}

func TestGUID(t *testing.T) {
	const raw, text = "\x33\x22\x11\x00\x55\x44\x77\x66\x88\x99\xaa\xbb\xcc\xdd\xee\xff", "00112233-4455-6677-8899-aabbccddeeff"
	if got := formatGUID([]byte(raw)); got != text {
		t.Errorf("got %s, want %s", got, text)
	}
	if got := parseGUID(text); got != raw {
		t.Errorf("got %x, want %x", got, raw)
	}
}
