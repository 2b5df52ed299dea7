package idp

import (
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/go-ldap/ldap/v3"
)

// This file reads the values by which one person's accounts at different identity sources are matched: a provider's
// identifiers, and the values of the claim or attribute that the source's link setting names.

// Identifier is one of the identifiers that a provider sends for an account.
type Identifier struct {
	ID string
	// Reassignable means that the provider may later give it to somebody else.
	Reassignable bool
}

// linkValues returns the values of the link claim. An address counts only if it is verified.
func (o *OpenID) linkValues(claims Attributes) []string {
	link := o.config.Link
	verified, hasFlag := claims[link+"_verified"]
	if link == "" || (link == "email" || hasFlag) && !slices.Equal(verified, []string{"true"}) {
		return nil
	}
	return claims[link]
}

// identifiers returns all identifiers of the account at its SAML provider, in order of preference.
func (p *Provider) identifiers(a Attributes, userName string) (all []Identifier) {
	for _, name := range scopedIdentifiers {
		if value := a.first(name); value != "" {
			all = append(all, Identifier{p.EntityID + " " + strings.ToLower(value), name == "eduPersonPrincipalName"})
		}
	}
	if value := a.first(persistentID); value != "" {
		// Some providers send the user name as the persistent id. Such an id can be reassigned to someone else.
		word, _, _ := strings.Cut(value, "@")
		name, _, _ := strings.Cut(userName, "@")
		all = append(all, Identifier{p.EntityID + " " + value, strings.EqualFold(word, name)})
	}
	return all
}

// linkValues returns the values of the link attribute. In a federation it drops values outside the provider's scopes
// (its own domains), because any provider could send such a value.
func (f *Federation) linkValues(p *Provider, a Attributes) []string {
	values := slices.Clone(a[cmp.Or(attributeNames[f.config.Link], f.config.Link)])
	return slices.DeleteFunc(values, func(value string) bool { return len(f.Providers) > 1 && !f.inScope(p, value) })
}

// linkAttributes returns what a search must also request for the source's link.
func (d *Directory) linkAttributes() []string {
	if d.config.Link == "" {
		return nil
	}
	return []string{d.config.Link}
}

func (d *Directory) linksByGUID() bool { return strings.EqualFold(d.config.Link, "objectGUID") }

func (d *Directory) linkValues(e *ldap.Entry) []string {
	if !d.linksByGUID() {
		return e.GetEqualFoldAttributeValues(d.config.Link)
	}
	if raw := e.GetEqualFoldRawAttributeValue(d.config.Link); len(raw) == guidBytes {
		return []string{formatGUID(raw)}
	}
	return nil
}

const guidBytes = 16

// formatGUID writes an objectGUID as Active Directory's tools do. Its first three parts are little-endian.
func formatGUID(raw []byte) string {
	order := binary.LittleEndian
	return fmt.Sprintf("%08x-%04x-%04x-%x-%x", order.Uint32(raw), order.Uint16(raw[4:]), order.Uint16(raw[6:]), raw[8:10], raw[10:])
}

// parseGUID undoes formatGUID. It returns other text as it is.
func parseGUID(text string) string {
	raw, err := hex.DecodeString(strings.ReplaceAll(text, "-", ""))
	if err != nil || len(raw) != guidBytes {
		return text
	}
	slices.Reverse(raw[:4])
	slices.Reverse(raw[4:6])
	slices.Reverse(raw[6:8])
	return string(raw)
}

// FindLinked returns the entries whose link attribute has one of the values. It compares user names instead if byName
// is set or the source has no link attribute. A single match is returned with its groups. LDAP matching may ignore
// more than letter case, so the matches can be inexact.
func (d *Directory) FindLinked(values []string, byName bool) ([]User, error) {
	attributes := d.linkAttributes()
	if byName || len(attributes) == 0 {
		attributes, byName = d.nameAttributes(), true
	}
	var filter strings.Builder
	for _, value := range values {
		if !byName && d.linksByGUID() {
			value = parseGUID(value)
		}
		for _, attribute := range attributes {
			filter.WriteString("(" + attribute + "=" + ldap.EscapeFilter(value) + ")")
		}
	}
	found, err := d.searchUsers("(|" + filter.String() + ")")
	if err != nil {
		return nil, err
	}
	users := make([]User, len(found))
	for i := range found {
		users[i] = found[i].User
	}
	if len(found) == 1 { // several entries are refused, whatever their groups
		groups, err := d.groupsOf(found[0])
		if err != nil {
			return nil, err
		}
		users[0].setGroups(groups)
	}
	return users, nil
}
