package sourceapi

import (
	"encoding/binary"
	"time"

	"acquired/server/auth/authn"
)

// This file passes on the time at which the user logged in at the identity provider. The browser carries the time
// next to the ticket that completes its login. The time is signed for that login, so a browser cannot forge it. If
// the browser drops it, the session's login time is unknown.

// signLoginTime converts the provider's login time to the cluster's log time and signs it. It returns "" for the zero
// time.
func (a *API) signLoginTime(state loginState, at time.Time) (string, error) {
	if at.IsZero() {
		return "", nil
	}
	clock := a.server.Clock()
	now := clock.Now()
	logged := min(at.Add(clock.LogAhead(time.Now())).Unix(), now.Unix()) // the provider's clock may be ahead
	return a.sign("login time", state.text, now.Add(ticketLifetime), binary.BigEndian.AppendUint64(nil, uint64(max(logged, 0))))
}

// originOf returns the Origin claim for the login's session, which records the login time, or 0 if it is unknown.
func (a *API) originOf(state loginState, signedTime string) string {
	_, data, err := a.verify("login time", state.text, signedTime)
	if err != nil {
		return authn.ProviderOrigin(0)
	}
	return authn.ProviderOrigin(int64(binary.BigEndian.Uint64(data)) * 1e9)
}
