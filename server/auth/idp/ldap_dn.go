package idp

import (
	"cmp"
	"regexp"
	"strings"

	"github.com/go-ldap/ldap/v3"

	pb "acquired/proto/acquired/v1"
)

// CanonicalDN normalizes the spaces and escapes of a DN. It keeps the case of values.
func CanonicalDN(dn string) string {
	if parsed, err := ldap.ParseDN(dn); err == nil {
		return parsed.String()
	}
	return dn
}

// NameInDN returns the first value of a DN, such as physics in cn=physics,dc=org. It returns "" for an invalid DN.
func NameInDN(dn string) string {
	parsed, err := ldap.ParseDN(dn)
	if err != nil || len(parsed.RDNs) == 0 || len(parsed.RDNs[0].Attributes) == 0 {
		return ""
	}
	return parsed.RDNs[0].Attributes[0].Value
}

// normalDN makes DNs equal that differ only in case, spaces or escaping.
func normalDN(dn string) string { return strings.ToLower(CanonicalDN(dn)) }

// Within reports whether a DN is the base or lies below it.
func Within(dn, base string) bool {
	parsedDN, errDN := ldap.ParseDN(dn)
	parsedBase, errBase := ldap.ParseDN(base)
	return errDN == nil && errBase == nil && (parsedBase.EqualFold(parsedDN) || parsedBase.AncestorOfFold(parsedDN))
}

func userBase(c *pb.SourceConfig) string { return cmp.Or(c.UserBase, c.Base) }

// GroupBase returns the DN below which an LDAP source searches groups.
func GroupBase(c *pb.SourceConfig) string { return cmp.Or(c.GroupBase, c.Base) }

// compatTree matches the DNs in which FreeIPA repeats its users and groups for old clients.
var compatTree = regexp.MustCompile(`(?i)(^|,) *cn=compat(, *dc=[^,]+)+$`)

// isCompatCopy reports whether an entry is one of FreeIPA's duplicates under cn=compat, which searches skip. It
// returns false if the search base is itself inside that tree.
func isCompatCopy(dn, base string) bool {
	return strings.Contains(strings.ToLower(dn), "cn=compat,") && compatTree.MatchString(dn) && !compatTree.MatchString(base)
}
