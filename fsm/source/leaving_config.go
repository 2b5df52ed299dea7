package source

import (
	"regexp"
	"slices"

	"acquired/fsm/core/kv"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const (
	// maxServers is how many servers an LDAP source may have, and maxLoginDomains how many domains.
	maxServers      = 8
	maxLoginDomains = 32
)

var domainForm = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]*$`)

// validDomain reports whether the text looks like a DNS or NetBIOS name. A DNS name has at most 253 characters.
func validDomain(domain string) bool { return len(domain) <= 253 && domainForm.MatchString(domain) }

// syncSettings control how an LDAP server is read, and when a source's users count as having left. See the fields
// of the same names in pb.SourceConfig.
type syncSettings struct {
	userBase, groupBase, unixName string
	fallbackURLs, loginDomains    []string
	noPasswords, exclusive        bool
	disableAfterSeconds           uint32
}

func syncSettingsOf(c *pb.SourceConfig) syncSettings {
	return syncSettings{
		userBase: c.UserBase, groupBase: c.GroupBase, unixName: c.UnixName,
		fallbackURLs: c.FallbackUrls, loginDomains: c.LoginDomains,
		noPasswords: c.NoPasswords, exclusive: c.Exclusive, disableAfterSeconds: c.DisableAfterSeconds,
	}
}

func (s *syncSettings) addTo(c *pb.SourceConfig) {
	c.UserBase, c.GroupBase, c.UnixName = s.userBase, s.groupBase, s.unixName
	c.FallbackUrls, c.LoginDomains = s.fallbackURLs, s.loginDomains
	c.NoPasswords, c.Exclusive, c.DisableAfterSeconds = s.noPasswords, s.exclusive, s.disableAfterSeconds
}

func (s *syncSettings) fields(f kv.Fields) kv.Fields {
	f = f.Text(&s.userBase, &s.groupBase, &s.unixName)
	f = f.Texts(&s.fallbackURLs, maxServers).Texts(&s.loginDomains, maxLoginDomains)
	return f.Bool(&s.noPasswords).Bool(&s.exclusive).Uint32(&s.disableAfterSeconds)
}

func (s *syncSettings) empty() bool {
	noTexts := s.userBase == "" && s.groupBase == "" && s.unixName == ""
	noLists := len(s.fallbackURLs) == 0 && len(s.loginDomains) == 0
	return noTexts && noLists && !s.noPasswords && !s.exclusive && s.disableAfterSeconds == 0
}

func checkSyncSettings(c *pb.SourceConfig) error {
	if n := 1 + len(c.FallbackUrls); n > maxServers {
		return fault.Invalid.New("the source has %d servers, over the limit of %d", n, maxServers)
	}
	if n := len(c.LoginDomains); n > maxLoginDomains {
		return fault.Invalid.New("the source has %d login domains, over the limit of %d", n, maxLoginDomains)
	}
	for _, domain := range c.LoginDomains {
		if !validDomain(domain) {
			return fault.Invalid.New("the login domain %s must be a DNS or NetBIOS name, such as example.org or UNI", fault.Quote(domain))
		}
	}
	for _, text := range slices.Concat([]string{c.UserBase, c.GroupBase, c.UnixName}, c.FallbackUrls) {
		if len(text) > maxSetting {
			return fault.Invalid.New("the setting %s has %d bytes, over the limit of %d", fault.Quote(text), len(text), maxSetting)
		}
	}
	return nil
}
