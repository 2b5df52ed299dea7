package idp

import (
	"strings"

	"github.com/go-ldap/ldap/v3"
)

// noUnixName is the value of the setting unix_name with which a sync sets no Unix names.
const noUnixName = "none"

// TypedName is a name as a user typed it at a login.
type TypedName struct {
	Text string
	// Name and Domain are its parts. Domain is empty if it has none.
	Name, Domain string
	// OwnDomain is set if the source's settings make the domain the directory's.
	OwnDomain bool
}

// searchTyped returns the entries that match a name typed at a login. For rosa@example.org, it first searches for the
// whole text as a user name, then as a Kerberos name, and last for "rosa" if the domain is the directory's own.
func (d *Directory) searchTyped(typed TypedName) ([]account, error) {
	found, err := d.searchUsers(anyEquals(d.nameAttributes(), typed.Text))
	if err != nil || len(found) > 0 || typed.Name == "" || typed.Domain == "" {
		return found, err
	}
	if !strings.Contains(typed.Text, `\`) {
		found, err = d.searchUsers(anyEquals([]string{"userPrincipalName", "krbPrincipalName"}, typed.Text))
		if err != nil || len(found) > 0 {
			return found, err
		}
	}
	if !typed.OwnDomain && !d.hasNetBIOSName(typed.Domain) {
		return nil, nil
	}
	return d.searchUsers(anyEquals(d.nameAttributes(), typed.Name))
}

func anyEquals(attributes []string, value string) string {
	filter := ""
	for _, attribute := range attributes {
		filter += "(" + attribute + "=" + ldap.EscapeFilter(value) + ")"
	}
	return "(|" + filter + ")"
}

// hasNetBIOSName reports whether name is the NetBIOS (short) name of the users' Active Directory domain. Other
// directories have no such names, so an error counts as false.
func (d *Directory) hasNetBIOSName(name string) bool {
	root, err := d.conn.Search(ldap.NewSearchRequest("", ldap.ScopeBaseObject, ldap.NeverDerefAliases, 0, 0, false,
		"(objectClass=*)", []string{"configurationNamingContext", "defaultNamingContext"}, nil))
	if err != nil || len(root.Entries) != 1 {
		return false
	}
	value := root.Entries[0].GetEqualFoldAttributeValue
	configuration, domain := value("configurationNamingContext"), value("defaultNamingContext")
	if configuration == "" || !Within(userBase(d.config), domain) {
		return false
	}
	filter := "(&(nETBIOSName=" + ldap.EscapeFilter(name) + ")(nCName=" + ldap.EscapeFilter(domain) + "))"
	partitions, err := d.conn.Search(ldap.NewSearchRequest("CN=Partitions,"+configuration, ldap.ScopeSingleLevel, ldap.NeverDerefAliases, 0, 0, false,
		filter, []string{"1.1"}, nil))
	return err == nil && len(partitions.Entries) > 0
}

// unixNameAttributes returns the attributes that can hold an entry's Unix name, in order of preference.
func (d *Directory) unixNameAttributes() []string {
	switch d.config.UnixName {
	case "":
		return []string{"uid", "sAMAccountName"}
	case noUnixName:
		return nil
	}
	return []string{strings.Trim(d.config.UnixName, "{}")}
}
