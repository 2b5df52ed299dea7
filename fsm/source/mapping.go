package source

import (
	"regexp"
	"slices"
	"strings"

	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A mapping has the form GROUP=TARGET, and gives the members of a group at an identity source a project or a role.
// It can contain placeholders: hpc-{p}=/project/{p} maps the group hpc-climate to /project/climate. An LDAP group
// can also be given by its distinguished name (DN).

// A Mapper finds the projects and roles that a group maps to.
type Mapper struct {
	mappings []mapping
	// ldap is set if a group is given either by its name or by its DN.
	ldap bool
}

type mapping struct {
	group *regexp.Regexp
	// target is a template for group.Expand.
	target string
	byDN   bool
}

var looksLikeDN = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9-]* *=.*, *[A-Za-z][A-Za-z0-9-]* *=`)

// IsDN reports whether a group of a directory is given by its DN, and not by its name.
func IsDN(group string) bool { return strings.Contains(group, "=") && looksLikeDN.MatchString(group) }

// SplitMapping returns the two sides of GROUP=TARGET. The group is empty if the text has no such form.
func SplitMapping(text string) (group, target string) {
	at := strings.LastIndexByte(text, '=') // the group may be a DN
	return text[:max(at, 0)], strings.TrimRight(text[at+1:], "/")
}

// mapsTo reports whether the project or role fits the target of one of the source's mappings.
func (s *Source) mapsTo(p path.Path) bool {
	name := strings.ToLower(string(p))
	return slices.ContainsFunc(slices.Concat(s.members, s.roles), func(text string) bool {
		_, target := SplitMapping(strings.ToLower(text))
		prefix, _, hasPlaceholder := strings.Cut(target, "{")
		if !hasPlaceholder {
			return name == target
		}
		suffix := target[strings.LastIndexByte(target, '}')+1:]
		return strings.HasPrefix(name, prefix) && strings.HasSuffix(name, suffix) && strings.Count(name, "/") == strings.Count(target, "/")
	})
}

var placeholder = regexp.MustCompile(`\{(\w+)\}`)

// NewMapper parses the mappings of a source.
func NewMapper(c *pb.SourceConfig) (*Mapper, error) {
	m := &Mapper{ldap: c.Kind == LDAP}
	for i, text := range slices.Concat(c.Members, c.Roles) {
		top, what := tree.Projects, "project"
		if i >= len(c.Members) {
			top, what = tree.Roles, "role"
		}
		parsed, err := parseMapping(text, top, what, c.Kind == LDAP)
		if err != nil {
			return nil, fault.In("mapping "+fault.Quote(text), err)
		}
		m.mappings = append(m.mappings, parsed)
	}
	return m, nil
}

func parseMapping(text string, top path.Path, what string, ldap bool) (mapping, error) {
	group, target := SplitMapping(text)
	if group == "" {
		return mapping{}, fault.Invalid.New("it must be GROUP=%s/NAME", top)
	}
	if _, err := path.ParseBelow(top, what, placeholder.ReplaceAllString(target, "x")); err != nil {
		return mapping{}, err
	}
	for _, name := range placeholder.FindAllString(target, -1) {
		if strings.Count(group, name) != 1 {
			return mapping{}, fault.Invalid.New("%s must occur exactly once in the group", name)
		}
	}
	byDN, part := ldap && IsDN(group), "[^/]+"
	if byDN {
		part = "[^/,]+" // or it would match the groups in containers further down
	}
	expression, literals := "^", placeholder.Split(group, -1)
	for i, name := range placeholder.FindAllStringSubmatch(group, -1) {
		expression += regexp.QuoteMeta(literals[i]) + "(?P<" + name[1] + ">" + part + ")"
	}
	expression += regexp.QuoteMeta(literals[len(literals)-1]) + "$"
	if ldap {
		expression = "(?i)" + expression
	}
	compiled, err := regexp.Compile(expression)
	if err != nil || strings.ContainsAny(strings.Join(literals, ""), "{}") {
		return mapping{}, fault.Invalid.New("braces must enclose a name of letters and digits, as in hpc-{p}")
	}
	return mapping{compiled, placeholder.ReplaceAllString(target, "$${$1}"), byDN}, nil
}

// Map returns the projects and roles that the group maps to, and those that do not exist. A target
// that does not exist is also tried in lower case.
func (m *Mapper) Map(r kv.Reader, group string) (found, missing []string) {
	exists := func(name string) bool {
		p, err := path.Parse(name)
		return err == nil && string(p) == name && tree.Find(r, p) != nil
	}
	isDN := m.ldap && IsDN(group)
	for _, one := range m.mappings {
		if one.byDN != isDN {
			continue
		}
		match := one.group.FindStringSubmatchIndex(group)
		if match == nil {
			continue
		}
		switch target := string(one.group.ExpandString(nil, one.target, group, match)); {
		case exists(target):
			found = append(found, target)
		case exists(strings.ToLower(target)):
			found = append(found, strings.ToLower(target))
		default:
			missing = append(missing, target)
		}
	}
	return found, missing
}
