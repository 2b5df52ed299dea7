package source

import (
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"acquired/fsm/core/input"
	"acquired/fsm/core/kv"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file decides whether names from different identity sources mean the same person. For example, rosa and
// rosa@example.org are the same name if example.org is one of the organisation's own domains.

const maxLinkDomains = 16

// linkRules are the settings that say which accounts of different sources are one person.
type linkRules struct {
	attribute string
	domains   []string
}

func (c *linkRules) fields(f kv.Fields) kv.Fields {
	return f.Text(&c.attribute).Texts(&c.domains, maxLinkDomains)
}

func (c *linkRules) isZero() bool { return c.attribute == "" && len(c.domains) == 0 }

var (
	validLDAPAttribute = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9-]*$`)
	validClaim         = regexp.MustCompile(`^[^{}=\s]+$`)
)

// maxLinkName is the limit for the name of an attribute or claim, in characters.
const maxLinkName = 256

func checkLinkRules(c *pb.SourceConfig) error {
	tooLong := utf8.RuneCountInString(c.Link) > maxLinkName
	if c.Link != "" && (tooLong || !validClaim.MatchString(c.Link) || c.Kind == LDAP && !validLDAPAttribute.MatchString(c.Link)) {
		return fault.Invalid.New("--link %s must be the name of one attribute or claim, such as employeeNumber", fault.Quote(c.Link))
	}
	if len(c.LinkDomains) > maxLinkDomains {
		return fault.Invalid.New("too many link domains: %d given, over the limit of %d", len(c.LinkDomains), maxLinkDomains)
	}
	for _, domain := range c.LinkDomains {
		if !validDomain(domain) {
			return fault.Invalid.New("--link-domain %s must be a domain, such as example.org", fault.Quote(domain))
		}
	}
	return nil
}

func describeLinkRules(c *pb.SourceConfig) (text string) {
	if c.GetLink() != "" {
		text = "; link " + c.GetLink()
	}
	if len(c.GetLinkDomains()) > 0 {
		text += "; link domains " + strings.Join(c.GetLinkDomains(), " ")
	}
	return text
}

// LowerASCII returns the text with A to Z in lower case. It leaves other letters alone, because some
// of them have an ASCII letter as their lower case.
func LowerASCII(text string) string { return input.LowerASCII(text) }

// splitDomain returns the parts of rosa, rosa@example.org or UNI\rosa, in lower case.
func splitDomain(name string) (word, domain string) {
	name = LowerASCII(name)
	if at := strings.LastIndexByte(name, '@'); at > 0 {
		return name[:at], name[at+1:]
	}
	if domain, word, ok := strings.Cut(name, `\`); ok && word != "" {
		return word, domain
	}
	return name, ""
}

// sameWord reports whether two names differ at most in their case and domain.
func sameWord(a, b string) bool {
	wordA, _ := splitDomain(a)
	wordB, _ := splitDomain(b)
	return wordA == wordB
}

// A Realm is the set of sources that keep their principals in the same directory below /user.
type Realm struct {
	// Directory is the LDAP source, or nil.
	Directory *Source
	// domains are the organisation's own domains, in lower case. A name means the same with or without one of them.
	domains []string
	// namedDomains is set if an admin has listed the domains. Any other domain then belongs to another
	// organisation.
	namedDomains bool
}

// Realm returns the realm of the source.
func (s *Source) Realm(r kv.Reader) Realm {
	var realm Realm
	for other := range sources.All(r) {
		if other.into.NodeID != s.into.NodeID {
			continue
		}
		for _, domain := range other.linkRules.domains {
			realm.domains, realm.namedDomains = append(realm.domains, LowerASCII(domain)), true
		}
		if other.Kind == LDAP {
			realm.Directory = &other
			for _, domain := range other.loginDomains {
				realm.domains = append(realm.domains, LowerASCII(domain))
			}
			if domain := domainOfBase(other.base); domain != "" {
				realm.domains = append(realm.domains, domain)
			}
		}
	}
	return realm
}

// domainOfBase returns example.org for ou=people,dc=example,dc=org.
func domainOfBase(base string) string {
	var labels []string
	for part := range strings.SplitSeq(LowerASCII(base), ",") {
		if label, ok := strings.CutPrefix(strings.TrimSpace(part), "dc="); ok {
			labels = append(labels, label)
		}
	}
	return strings.Join(labels, ".")
}

// Spellings returns the forms of a name or value that mean the same in the realm, in lower case.
func (m Realm) Spellings(name string) []string {
	spellings := []string{LowerASCII(name)}
	word, domain := splitDomain(name)
	if domain != "" && !slices.Contains(m.domains, domain) {
		return spellings
	}
	spellings = append(spellings, word)
	for _, domain := range m.domains {
		spellings = append(spellings, word+"@"+domain)
	}
	slices.Sort(spellings)
	return slices.Compact(spellings)
}

// same reports whether two names or values mean the same in the realm.
func (m Realm) same(a, b string) bool {
	return sameWord(a, b) && m.sameDomain(a, b)
}

// sameDomain reports whether two names have the same domain, or both belong to the realm.
func (m Realm) sameDomain(a, b string) bool {
	_, domainA := splitDomain(a)
	_, domainB := splitDomain(b)
	own := func(domain string) bool { return domain == "" || slices.Contains(m.domains, domain) }
	return domainA == domainB || own(domainA) && own(domainB)
}

// Lookup is how a login through a provider is looked up in the LDAP source.
type Lookup struct {
	// ByName is set if Keys are user names, and not values of the directory's link attribute.
	ByName bool
	Keys   []string
}

// LookupOf returns what to search the realm's directory for.
func (s *Source) LookupOf(user *statev1.SourceUser) Lookup {
	switch {
	case s.linkRules.attribute != "":
		return Lookup{Keys: user.LinkValues}
	case user.UntrustedName || user.Name == "":
		// The user name is missing or untrusted, so search only for scoped identifiers of the form name@domain.
		lookup := Lookup{ByName: true}
		for _, one := range user.Identifiers {
			if subject := subjectOf(one.Id); one.Reassignable && strings.Contains(subject, "@") {
				lookup.Keys = append(lookup.Keys, subject)
			}
		}
		return lookup
	}
	return Lookup{ByName: true, Keys: []string{user.Name}}
}

// subjectOf returns the part after the issuer in the id of an account at a provider.
func subjectOf(id string) string {
	_, subject, _ := strings.Cut(id, " ")
	return subject
}

func issuerOf(id string) string {
	issuer, _, _ := strings.Cut(id, " ")
	return issuer
}
