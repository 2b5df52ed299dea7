package source

import (
	"slices"

	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
)

// This file tells other packages how far to trust the names and addresses that identity sources gave a principal. A
// provider is an OpenID or SAML source, and a link ties a principal to an account at one source.

// UnverifiedContact reports whether a principal's display name and its e-mail address came from a provider
// that may have let the user choose them. SAML has no way to say that an address is verified.
func UnverifiedContact(r kv.Reader, p path.Path, displayName, email string) (name, address bool) {
	for _, l := range linksOf(r, tree.Find(r, p)) {
		name = name || l.kind != LDAP && slices.Contains(l.texts, annotation{tagDisplayName, displayName})
		unverified := l.kind == SAML || l.unverifiedEmail
		address = address || unverified && slices.Contains(l.texts, annotation{tagEmail, email})
	}
	return name, address
}

// OnlyReceivesMail reports whether an OpenID provider gave a principal the address without marking it as verified.
// Such an address must not be used to identify the user, either here or in an application.
func OnlyReceivesMail(r kv.Reader, p path.Path, email string) bool {
	return slices.ContainsFunc(linksOf(r, tree.Find(r, p)), func(l link) bool {
		return l.unverifiedEmail && slices.Contains(l.texts, annotation{tagEmail, email})
	})
}

// mappedBy returns a source of the principal that maps a group to the target, or "".
func mappedBy(r kv.Reader, principal, target path.Path) string {
	for _, l := range linksOf(r, tree.Find(r, principal)) {
		if s := speaksFor(r, l); s != nil && s.mapsTo(target) {
			return s.Name
		}
	}
	return ""
}

// ChoseLogin reports whether the user may have picked the principal's name: an OpenID provider created the
// principal, and no LDAP source is linked to it. Many providers let their users choose any name.
func ChoseLogin(r kv.Reader, p path.Path) bool {
	all := linksOf(r, tree.Find(r, p))
	return slices.ContainsFunc(all, func(l link) bool { return l.kind == OpenID && l.known.origin == linkedByCreation }) &&
		!slices.ContainsFunc(all, func(l link) bool { return l.kind == LDAP })
}
