package authn

import (
	"strconv"
	"strings"
)

const fromProvider = "provider:"

// ProviderOrigin returns the origin claim for a login through an OpenID or SAML provider. authenticated is the log
// time at which the user last proved their identity there, or 0 if the provider does not report it.
func ProviderOrigin(authenticated int64) string {
	return fromProvider + strconv.FormatInt(authenticated, 10)
}

// LoginTime returns the log time at which the holder of a credential last proved their identity, or 0 if
// that is unknown. A provider may have relied on a session of its own, long before the credential was issued.
func LoginTime(origin string, issued int64) int64 {
	text, ok := strings.CutPrefix(origin, fromProvider)
	if !ok {
		return issued
	}
	authenticated, _ := strconv.ParseInt(text, 10, 64)
	return authenticated
}
