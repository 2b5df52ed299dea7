package idp

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/go-ldap/ldap/v3"

	"acquired/proto/fault"
)

// groupIndex leads from members to the groups that contain them.
type groupIndex struct {
	groups []group
	// These hold indexes of groups. byDN is keyed by normalDN.
	byDN, byUID, byGID map[string][]int
}

type group struct {
	dn    string
	names []string
}

// normalDN makes DNs equal that differ only in case, spaces or escaping.
func normalDN(dn string) string {
	if parsed, err := ldap.ParseDN(dn); err == nil {
		dn = parsed.String()
	}
	return strings.ToLower(dn)
}

func (d *Directory) groupFilter(filter string) string {
	return "(&" + cmp.Or(d.config.GroupFilter, defaultGroupFilter) + filter + ")"
}

func (d *Directory) readGroups() (*groupIndex, error) {
	var entries []*ldap.Entry
	err := d.search("groups", d.groupFilter(""), []string{"cn", "member", "uniqueMember", "memberUid", "gidNumber"}, func(e *ldap.Entry) {
		entries = append(entries, e)
	})
	if err != nil {
		return nil, err
	}
	x := &groupIndex{byDN: make(map[string][]int), byUID: make(map[string][]int), byGID: make(map[string][]int)}
	for i, e := range entries {
		members, err := membersOf(e, d.readAttribute)
		if err != nil {
			return nil, err
		}
		x.groups = append(x.groups, group{normalDN(e.DN), e.GetEqualFoldAttributeValues("cn")})
		for _, dn := range slices.Concat(members, e.GetEqualFoldAttributeValues("uniqueMember")) {
			dn = normalDN(dn)
			x.byDN[dn] = append(x.byDN[dn], i)
		}
		for _, uid := range e.GetEqualFoldAttributeValues("memberUid") {
			x.byUID[uid] = append(x.byUID[uid], i)
		}
		for _, gid := range e.GetEqualFoldAttributeValues("gidNumber") {
			x.byGID[gid] = append(x.byGID[gid], i)
		}
	}
	return x, nil
}

func (d *Directory) readAttribute(dn, attribute string) (*ldap.Entry, error) {
	res, err := d.conn.Search(ldap.NewSearchRequest(dn, ldap.ScopeBaseObject, ldap.NeverDerefAliases, 0, 0, false, "(objectClass=*)", []string{attribute}, nil))
	switch {
	case err != nil:
		return nil, d.explain("reading the members of "+dn, err)
	case len(res.Entries) != 1:
		return nil, fault.Conflict.New("the group %s disappeared while it was read", dn)
	}
	return res.Entries[0], nil
}

// membersOf returns all values of a group's member attribute. Active Directory sends those of a large
// group in parts, named member;range=0-1499 and so on up to member;range=3000-*.
func membersOf(e *ldap.Entry, read func(dn, attribute string) (*ldap.Entry, error)) ([]string, error) {
	members := e.GetEqualFoldAttributeValues("member")
	for next := 0; ; {
		prefix := "member;range=" + strconv.Itoa(next) + "-"
		i := slices.IndexFunc(e.Attributes, func(a *ldap.EntryAttribute) bool { return strings.HasPrefix(strings.ToLower(a.Name), prefix) })
		if i < 0 && next == 0 {
			return members, nil
		}
		if i < 0 {
			return nil, fault.Conflict.New("the directory sent only the first %d members of %s", next, e.DN)
		}
		members = append(members, e.Attributes[i].Values...)
		end := e.Attributes[i].Name[len(prefix):]
		if end == "*" {
			return members, nil
		}
		last, err := strconv.Atoi(end)
		if err != nil || last < next || last >= maxEntries {
			return nil, fault.Conflict.New("the directory sent the invalid range %s for %s", fault.Quote(e.Attributes[i].Name), e.DN)
		}
		next = last + 1
		if e, err = read(e.DN, "member;range="+strconv.Itoa(next)+"-*"); err != nil {
			return nil, err
		}
	}
}

// groupsOf returns the names of the account's groups, and of the groups that contain those. Groups may
// form cycles.
func (x *groupIndex) groupsOf(a account) (names []string) {
	pending := slices.Concat(x.byDN[normalDN(a.DN)], x.byGID[a.gid])
	for _, uid := range a.uids {
		pending = append(pending, x.byUID[uid]...)
	}
	seen := make(map[int]bool)
	for i := 0; i < len(pending); i++ {
		if g := pending[i]; !seen[g] {
			seen[g] = true
			names, pending = append(names, x.groups[g].names...), append(pending, x.byDN[x.groups[g].dn]...)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// groupsOf is groupIndex.groupsOf without reading all groups: it searches once for each level of nesting.
func (d *Directory) groupsOf(a account) (names []string, err error) {
	containing := func(dn string) string {
		return "(member=" + ldap.EscapeFilter(dn) + ")(uniqueMember=" + ldap.EscapeFilter(dn) + ")"
	}
	filter := containing(a.DN)
	for _, uid := range a.uids {
		filter += "(memberUid=" + ldap.EscapeFilter(uid) + ")"
	}
	if a.gid != "" {
		filter += "(gidNumber=" + ldap.EscapeFilter(a.gid) + ")"
	}
	seen := make(map[string]bool)
	for filter != "" {
		parents := ""
		err := d.search("groups", d.groupFilter("(|"+filter+")"), []string{"cn"}, func(e *ldap.Entry) {
			if !seen[e.DN] {
				seen[e.DN] = true
				names, parents = append(names, e.GetEqualFoldAttributeValues("cn")...), parents+containing(e.DN)
			}
		})
		if err != nil {
			return nil, err
		}
		filter = parents
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}
