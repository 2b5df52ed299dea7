package source

import (
	"slices"

	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const maxIntervalSeconds = 24 * 60 * 60

// checkConfig validates the settings of an identity source that do not depend on protocol code. The server
// validates URLs, filters and certificates.
func checkConfig(c *pb.SourceConfig) error {
	if !validName.MatchString(c.GetName()) {
		return fault.Invalid.New("source name %s must be 1 to 24 characters of a-z, 0-9 and -", fault.Quote(c.GetName()))
	}
	if !slices.Contains([]string{LDAP, OpenID, SAML}, c.Kind) {
		return fault.Invalid.New("source kind %s must be ldap, openid or saml", fault.Quote(c.Kind))
	}
	if _, err := path.ParseBelow(tree.Users, "source's directory", c.Into); err != nil {
		return err
	}
	if c.By != "" {
		if _, err := path.ParseBelow(tree.Workloads, "source's workload", c.By); err != nil {
			return err
		}
	}
	switch {
	case c.Kind == LDAP && c.Base == "":
		return fault.Invalid.New("an LDAP source requires a search base (--base)")
	case c.Kind == OpenID && c.Client == "":
		return fault.Invalid.New("an OpenID source requires a client id (--client)")
	case c.By == "" && len(c.Members)+len(c.Roles) > 0:
		return fault.Invalid.New("mapping groups to projects or roles requires a workload whose permissions the source uses (--by)")
	case c.IntervalSeconds > maxIntervalSeconds:
		return fault.Invalid.New("the sync interval is %d seconds, over the limit of %d", c.IntervalSeconds, maxIntervalSeconds)
	}
	if err := checkKindSettings(c); err != nil {
		return err
	}
	if err := checkSyncSettings(c); err != nil {
		return err
	}
	if err := checkLinkRules(c); err != nil {
		return err
	}
	if err := checkSizes(c); err != nil {
		return err
	}
	if err := checkLoginRules(c); err != nil {
		return err
	}
	_, err := NewMapper(c)
	return err
}

// checkKindSettings refuses settings that the kind of source would ignore.
func checkKindSettings(c *pb.SourceConfig) error {
	ldap, openID, saml := c.Kind == LDAP, c.Kind == OpenID, c.Kind == SAML
	for _, setting := range []struct {
		name         string
		set, applies bool
	}{
		{"bind-dn", c.BindDn != "", ldap}, {"base", c.Base != "", ldap}, {"user-filter", c.UserFilter != "", ldap},
		{"group-filter", c.GroupFilter != "", ldap}, {"interval", c.IntervalSeconds != 0, ldap},
		{"user-base", c.UserBase != "", ldap}, {"group-base", c.GroupBase != "", ldap}, {"ldap", len(c.FallbackUrls) > 0, ldap},
		{"no-passwords", c.NoPasswords, ldap}, {"unix-name", c.UnixName != "", ldap}, {"login-domain", len(c.LoginDomains) > 0, ldap},
		{"exclusive", c.Exclusive, ldap}, {"disable-after", c.DisableAfterSeconds != 0, !ldap},
		{"title", c.Title != "", !ldap}, {"create", c.Create, !ldap}, {"no-guests", c.NoGuests, !ldap}, {"contact", c.Contact != "", !ldap}, {"groups", c.Groups != "", !ldap},
		{"client", c.Client != "", openID}, {"scope", len(c.Scopes) > 0, openID},
		{"signed-by", c.SignedBy != "", saml}, {"provider", len(c.Providers) > 0, saml},
	} {
		if setting.set && !setting.applies {
			return fault.Invalid.New("--%s does not apply to a source of kind %s", setting.name, c.Kind)
		}
	}
	return nil
}

func checkSizes(c *pb.SourceConfig) error {
	if n := max(len(c.Members), len(c.Roles), len(c.Scopes), len(c.Providers)); n > maxListed {
		return fault.Invalid.New("a list of mappings, scopes or providers has %d entries, over the limit of %d", n, maxListed)
	}
	if n := max(len(c.Ca), len(c.SignedBy)); n > maxPEM {
		return fault.Invalid.New("the certificates have %d bytes, over the limit of %d", n, maxPEM)
	}
	texts := []string{c.Url, c.UserName, c.BindDn, c.Base, c.UserFilter, c.GroupFilter, c.Title, c.Contact, c.Groups, c.Client}
	for _, text := range slices.Concat(texts, c.Members, c.Roles, c.Scopes, c.Providers) {
		if len(text) > maxSetting {
			return fault.Invalid.New("the setting %s has %d bytes, over the limit of %d", fault.Quote(text), len(text), maxSetting)
		}
	}
	return nil
}
