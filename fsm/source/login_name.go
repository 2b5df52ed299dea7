package source

import (
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// ForLogin returns the principal that logs in under a path. Clients send a bare name as /user/NAME. If that
// principal does not exist, the name means the LDAP directory's user or, at a site without LDAP, the oldest local
// user of that name. ForLogin returns p if there is no such user.
func ForLogin(v *command.ReadView, p path.Path) path.Path {
	if p.Parent() != tree.Users || identity.IsPrincipal(tree.Find(v, p)) {
		return p
	}
	var user *tree.Node
	if directories := ldapSources(v); len(directories) > 0 {
		user = findDirectoryUser(v, directories, p.Base())
	} else {
		user = findOldestLocalUser(v.View, p.Base())
	}
	if user == nil {
		return p
	}
	return user.Path
}

// ldapSources returns the LDAP sources whose directory of users exists.
func ldapSources(r kv.Reader) []Source {
	return slices.DeleteFunc(All(r), func(s Source) bool { return s.Kind != LDAP || s.into.Find(r) == nil })
}

// findDirectoryUser returns the user of a name that is linked to an LDAP entry, or nil.
func findDirectoryUser(r kv.Reader, directories []Source, name string) *tree.Node {
	s := directoryOfName(directories, name)
	if s == nil {
		return nil
	}
	user := tree.FindUserInAnyCase(r, s.into.Current(r)+"/"+path.Path(name))
	if user == nil || s.Account(r, user.Path) == "" {
		return nil
	}
	return user
}

// findOldestLocalUser returns the oldest user of a name in any directory, or nil. Age decides, so that a newcomer
// cannot take a working login away. Users of a source never count, because they may have chosen their names.
func findOldestLocalUser(v *kv.View, name string) (oldest *tree.Node) {
	for n := range tree.UsersWithName(v, name) {
		if n.Path.Base() != name || !identity.IsPrincipal(&n) {
			continue
		}
		isLocal := len(loginPolicy(v, n.Path).Sources) == 0
		if isLocal && (oldest == nil || n.NodeID < oldest.NodeID) {
			oldest = &n
		}
	}
	return oldest
}

// SplitLoginName splits NAME@DOMAIN and DOMAIN\NAME. The domain is empty if there is none.
func SplitLoginName(typed string) (name, domain string) {
	if domain, name, ok := strings.Cut(typed, `\`); ok {
		return name, domain
	}
	if at := strings.LastIndexByte(typed, '@'); at >= 0 {
		return typed[:at], typed[at+1:]
	}
	return typed, ""
}

// HasLoginDomain reports whether users of an LDAP source may type the domain with their name. The source's
// name counts as a domain, and the base dc=ad,dc=example,dc=org gives ad.example.org and ad.
func HasLoginDomain(c *pb.SourceConfig, domain string) bool {
	return hasLoginDomain(c.Name, c.Base, c.LoginDomains, domain)
}

func hasLoginDomain(source, base string, configured []string, domain string) bool {
	var labels []string
	for part := range strings.SplitSeq(strings.ToLower(base), ",") {
		if label, ok := strings.CutPrefix(strings.TrimSpace(part), "dc="); ok {
			labels = append(labels, label)
		}
	}
	domains := append([]string{source}, configured...)
	if len(labels) > 0 {
		domains = append(domains, strings.Join(labels, "."), labels[0])
	}
	return slices.ContainsFunc(domains, func(own string) bool { return strings.EqualFold(own, domain) })
}

// directoryOfName chooses the LDAP source for a user name that was typed without a path. With a single source, that
// source is chosen. Otherwise the sources are narrowed to those that accept passwords and, if several remain, to
// those that match the name's domain. It returns nil unless exactly one remains.
func directoryOfName(directories []Source, typed string) *Source {
	if len(directories) == 1 {
		return &directories[0]
	}
	candidates := slices.DeleteFunc(slices.Clone(directories), func(s Source) bool { return s.noPasswords })
	if _, domain := SplitLoginName(typed); len(candidates) > 1 {
		candidates = slices.DeleteFunc(candidates, func(s Source) bool { return !hasLoginDomain(s.Name, s.base, s.loginDomains, domain) })
	}
	if len(candidates) != 1 {
		return nil
	}
	return &candidates[0]
}
