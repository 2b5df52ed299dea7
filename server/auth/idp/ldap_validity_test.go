package idp

import (
	"testing"
	"time"

	"github.com/go-ldap/ldap/v3"
)

func TestValidityOfEntries(t *testing.T) {
	now := time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC) // day 21915
	for _, test := range []struct{ attribute, value, want string }{
		{"pwdAccountLockedTime", "000001010000Z", "locked"},
		{"pwdAccountLockedTime", "00000101000000Z", "locked"},
		{"pwdAccountLockedTime", "20300101115900Z", "valid"},
		{"userAccountControl", "528", "valid"}, // locked out
		{"accountExpires", "135379728000000000", "expired"},
		{"accountExpires", "135379728010000000", "valid"},
		{"accountExpires", "0", "valid"},
		{"accountExpires", "9223372036854775807", "valid"},
		{"shadowExpire", "1", "expired"},
		{"shadowExpire", "21915", "expired"},
		{"shadowExpire", "21916", "valid"},
		{"shadowExpire", "0", "valid"},
		{"shadowExpire", "-1", "valid"},
		{"shadowExpire", "9223372036854775807", "valid"},
		{"shadowExpire", "soon", "unreadable"},
		{"krbPrincipalExpiration", "20300101115959Z", "expired"},
		{"krbPrincipalExpiration", "20300101120001Z", "valid"},
		{"krbPasswordExpiration", "20200101000000Z", "valid"},
		{"pwdEndTime", "20300101123000+0100", "expired"},
		{"pwdEndTime", "2030", "unreadable"},
	} {
		entry := ldap.NewEntry("uid=rosa", map[string][]string{test.attribute: {test.value}})
		user := User{Locked: lockedByAdmin(entry)}
		user.readEndDates(entry, now)
		got := "valid"
		switch {
		case user.Locked && user.Expired:
			got = "expired"
		case user.Locked:
			got = "locked"
		case len(user.Problems) > 0:
			got = "unreadable"
		}
		if got != test.want {
			t.Errorf("%s %s: got %s, want %s", test.attribute, test.value, got, test.want)
		}
	}
}
