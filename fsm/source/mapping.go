package source

import (
	"regexp"
	"slices"
	"strings"

	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A Mapper finds the projects and roles that a group maps to.
type Mapper struct{ mappings []mapping }

type mapping struct {
	group *regexp.Regexp
	// target is a template for group.Expand.
	target string
}

var placeholder = regexp.MustCompile(`\{(\w+)\}`)

// NewMapper parses the mappings of a source.
func NewMapper(c *pb.SourceConfig) (*Mapper, error) {
	m := &Mapper{}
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

func parseMapping(text string, top path.Path, what string, ignoreCase bool) (mapping, error) {
	at := strings.LastIndexByte(text, '=') // the name of a group may be a DN
	if at < 1 {
		return mapping{}, fault.Invalid.New("it must be GROUP=%s/NAME", top)
	}
	group, target := text[:at], strings.TrimRight(text[at+1:], "/")
	if _, err := path.ParseBelow(top, what, placeholder.ReplaceAllString(target, "x")); err != nil {
		return mapping{}, err
	}
	for _, name := range placeholder.FindAllString(target, -1) {
		if strings.Count(group, name) != 1 {
			return mapping{}, fault.Invalid.New("%s must occur exactly once in the group", name)
		}
	}
	expression, literals := "^", placeholder.Split(group, -1)
	for i, name := range placeholder.FindAllStringSubmatch(group, -1) {
		expression += regexp.QuoteMeta(literals[i]) + "(?P<" + name[1] + ">[^/]+)"
	}
	expression += regexp.QuoteMeta(literals[len(literals)-1]) + "$"
	if ignoreCase {
		expression = "(?i)" + expression
	}
	compiled, err := regexp.Compile(expression)
	if err != nil || strings.ContainsAny(strings.Join(literals, ""), "{}") {
		return mapping{}, fault.Invalid.New("braces must enclose a name of letters and digits, as in hpc-{p}")
	}
	return mapping{compiled, placeholder.ReplaceAllString(target, "$${$1}")}, nil
}

// Map returns the projects and roles that the group maps to, and those that do not exist. A target
// that does not exist is also tried in lower case.
func (m *Mapper) Map(r kv.Reader, group string) (found, missing []string) {
	exists := func(name string) bool {
		p, err := path.Parse(name)
		return err == nil && string(p) == name && tree.Find(r, p) != nil
	}
	for _, one := range m.mappings {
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
