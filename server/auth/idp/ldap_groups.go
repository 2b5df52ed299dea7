package idp

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/go-ldap/ldap/v3"

	"acquired/proto/fault"
)

// groupIndex finds the groups that contain a member.
type groupIndex struct {
	groups []*Group
	// These maps hold indexes into groups, keyed by a member's normalDN, by memberUid and by the group's gidNumber.
	byDN, byUID, byGID map[string][]int
}

// Group is a group of a directory.
type Group struct {
	// DN is canonical. ID is empty if the bind DN may not read it.
	DN, ID string
	Names  []GroupName
	// Within has the DNs of the groups that contain this one, at any depth. Only ReadDirectory sets it.
	Within []string
}

// GroupName is a value of a group's cn.
type GroupName struct {
	Text string
	// Groups is how many groups below the group base have the name, in any case.
	Groups int
}

func groupOf(e *ldap.Entry) *Group {
	g := &Group{DN: strings.ToValidUTF8(CanonicalDN(e.DN), "?"), ID: strings.ToValidUTF8(idOf(e), "?")}
	for _, name := range e.GetEqualFoldAttributeValues("cn") {
		g.Names = append(g.Names, GroupName{Text: strings.ToValidUTF8(name, "?")})
	}
	return g
}

// countNamesakes sets GroupName.Groups for each name in groups, by counting the groups in all that have the name.
func countNamesakes(groups, all []*Group) {
	counts := make(map[string]int)
	for _, g := range all {
		for _, name := range g.Names {
			counts[strings.ToLower(name.Text)]++
		}
	}
	for _, g := range groups {
		for i, name := range g.Names {
			g.Names[i].Groups = counts[strings.ToLower(name.Text)]
		}
	}
}

func (u *User) setGroups(groups []*Group) {
	slices.SortFunc(groups, func(a, b *Group) int { return strings.Compare(a.DN, b.DN) })
	u.Memberships = groups
	for _, g := range groups {
		for _, name := range g.Names {
			u.Groups = append(u.Groups, name.Text)
		}
	}
	slices.Sort(u.Groups)
	u.Groups = slices.Compact(u.Groups)
}

func (d *Directory) searchGroups(filter string, attributes []string, visit func(*ldap.Entry)) error {
	return d.search("groups", GroupBase(d.config), d.groupFilter(filter), slices.Concat([]string{"cn"}, idAttributes, attributes), visit)
}

func (d *Directory) groupFilter(filter string) string {
	return "(&" + cmp.Or(d.config.GroupFilter, defaultGroupFilter) + filter + ")"
}

func (d *Directory) readGroups() (*groupIndex, error) {
	var entries []*ldap.Entry
	err := d.searchGroups("", []string{"member", "uniqueMember", "memberUid", "gidNumber"}, func(e *ldap.Entry) {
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
		x.groups = append(x.groups, groupOf(e))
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
	countNamesakes(x.groups, x.groups)
	for _, group := range x.groups {
		parents := slices.Clone(x.byDN[strings.ToLower(group.DN)])
		for _, outer := range x.withOuterGroups(parents) {
			group.Within = append(group.Within, outer.DN)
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
		return nil, fault.Conflict.New("the group %s disappeared from the LDAP directory while it was read", dn)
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
			return nil, fault.Conflict.New("incomplete LDAP group: the directory sent only the first %d members of %s", next, e.DN)
		}
		members = append(members, e.Attributes[i].Values...)
		end := e.Attributes[i].Name[len(prefix):]
		if end == "*" {
			return members, nil
		}
		last, err := strconv.Atoi(end)
		if err != nil || last < next || last >= maxEntries {
			return nil, fault.Conflict.New("cannot read the members of LDAP group %[2]s: the directory sent an invalid range in the attribute name %[1]s", fault.Quote(e.Attributes[i].Name), e.DN)
		}
		next = last + 1
		if e, err = read(e.DN, "member;range="+strconv.Itoa(next)+"-*"); err != nil {
			return nil, err
		}
	}
}

// groupsOf returns the account's groups, and the groups that contain those.
func (x *groupIndex) groupsOf(a account) []*Group {
	pending := slices.Concat(x.byDN[normalDN(a.DN)], x.byGID[a.gid])
	for _, uid := range a.uids {
		pending = append(pending, x.byUID[uid]...)
	}
	return x.withOuterGroups(pending)
}

// withOuterGroups returns some groups, and all that contain them. Groups may form cycles.
func (x *groupIndex) withOuterGroups(pending []int) (groups []*Group) {
	seen := make(map[int]bool)
	for i := 0; i < len(pending); i++ {
		if g := pending[i]; !seen[g] {
			seen[g] = true
			groups = append(groups, x.groups[g])
			pending = append(pending, x.byDN[strings.ToLower(x.groups[g].DN)]...)
		}
	}
	return groups
}

// groupsOf returns the account's groups, and the groups that contain them. Instead of reading all groups, it searches
// once for each level of nesting.
func (d *Directory) groupsOf(a account) (groups []*Group, err error) {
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
		err := d.searchGroups("(|"+filter+")", nil, func(e *ldap.Entry) {
			if !seen[e.DN] {
				seen[e.DN] = true
				groups = append(groups, groupOf(e))
				parents += containing(e.DN)
			}
		})
		if err != nil {
			return nil, err
		}
		filter = parents
	}
	return groups, d.findNamesakes(groups)
}

// findNamesakes sets GroupName.Groups for each name in groups, by searching for the groups that have those names.
func (d *Directory) findNamesakes(groups []*Group) error {
	filter := ""
	for _, g := range groups {
		for _, name := range g.Names {
			filter += "(cn=" + ldap.EscapeFilter(name.Text) + ")"
		}
	}
	if filter == "" {
		return nil
	}
	var all []*Group
	err := d.searchGroups("(|"+filter+")", nil, func(e *ldap.Entry) { all = append(all, groupOf(e)) })
	countNamesakes(groups, all)
	return err
}
