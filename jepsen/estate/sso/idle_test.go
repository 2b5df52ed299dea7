package sso

import (
	"slices"
)

// idleUsers has the leader disable a user who does not log in.
func (o openID) idleUsers() {
	const guest = "/user/guests/gil"
	put := func(disableAfter string) {
		o.put("other", "--into", "/user/guests", "--create", "--disable-after", disableAfter)
	}
	login := func() {
		b, p := o.login("other", "gil")
		b.wantSession(p, guest)
	}
	put("1d")
	login()
	put("1s")
	poll.Until(o.t, "the guest is disabled", func() bool { return slices.Contains(o.disabled(), guest) })
	o.audited(guest, `disable \(no login for 1s\)`)
	put("1d")
	login()
	o.Run("identity", "source", "remove", "other")
}
