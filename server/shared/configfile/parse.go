package configfile

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/proto/fault"
	"acquired/server/shared/accessfile"
)

// Parse reads a file, and returns its nodes in the order of their paths. It calls progress for each node. The error
// is a fault.Invalid that begins with the file's name and the line.
func Parse(data []byte, name string, progress func()) ([]*Node, error) {
	if len(data) > MaxSize {
		return nil, fault.Invalid.New("%s is too large: it has %d bytes, and the limit is %d; split it", name, len(data), MaxSize)
	}
	entries := 0
	nodes, err := accessfile.ReadEntries(data, name, maxValues, func(entry accessfile.Entry) (*Node, error) {
		progress()
		if entry.Index == 0 { // the file may be read again
			entries = 0
		}
		d := decoder{name: name, lineOffset: entry.LineOffset, entries: &entries}
		if entry.Index >= MaxNodes {
			return nil, d.errorf(entry.Key, "too many nodes: the limit is %d; split the file", MaxNodes)
		}
		return d.node(entry.Key, entry.Body)
	})
	if err != nil {
		return nil, err
	}
	slices.SortFunc(nodes, func(a, b *Node) int { return cmp.Or(cmp.Compare(a.Path, b.Path), cmp.Compare(a.Line, b.Line)) })
	for i := 1; i < len(nodes); i++ {
		if first, second := nodes[i-1], nodes[i]; first.Path == second.Path {
			return nil, At(name, second.Line, fault.Invalid.New("%s is listed twice, first on line %d", second.Path, first.Line))
		}
	}
	return nodes, nil
}

// At adds a place in a file to a fault.
func At(name string, line int, err *fault.Fault) error {
	return fault.In(fmt.Sprintf("%s:%d", name, line), err.With("line", strconv.Itoa(line)))
}

// decoder reads one node of a file.
type decoder struct {
	name       string
	lineOffset int
	// entries counts those of the whole file.
	entries *int
}

// countEntries must be called before the entries of a list or mapping are decoded.
func (d decoder) countEntries(n *yaml.Node, count int) error {
	*d.entries += count
	if *d.entries > maxEntries {
		return d.errorf(n, "too many entries in lists and mappings: the limit is %d in one file; split it", maxEntries)
	}
	return nil
}

func (d decoder) lineOf(n *yaml.Node) int { return d.lineOffset + n.Line }

func (d decoder) errorf(n *yaml.Node, format string, args ...any) error {
	return At(d.name, d.lineOf(n), fault.Invalid.New("%s", fmt.Sprintf(format, args...)))
}

func (d decoder) node(key, body *yaml.Node) (*Node, error) {
	p, err := path.Parse(key.Value)
	if err != nil || key.ShortTag() != "!!str" || !strings.HasPrefix(key.Value, "/") {
		return nil, d.errorf(key, "%s is not a full path such as /project/lab: check its spelling and indentation", fault.Quote(key.Value))
	}
	n := &Node{}
	if body.ShortTag() != "!!null" {
		if err := d.object(body, reflect.ValueOf(n).Elem(), string(p)); err != nil {
			return nil, err
		}
	}
	n.Path, n.Line, n.IsDirectory = p, d.lineOf(key), strings.HasSuffix(key.Value, "/")
	for i := 0; i+1 < len(body.Content); i += 2 {
		section := body.Content[i]
		if place, isLimited := places[section.Value]; isLimited && !place.includes(p) {
			return nil, d.errorf(section, "%s cannot have %q, which belongs %s", p, section.Value, place.text)
		}
	}
	return n, nil
}

// A place is the set of paths that may have a section.
type place struct {
	text     string
	includes func(path.Path) bool
}

func below(top path.Path) place {
	return place{"below " + string(top), func(p path.Path) bool { return p != top && top.Covers(p) }}
}

func exactly(top path.Path) place {
	return place{"on " + string(top), func(p path.Path) bool { return p == top }}
}

var principals = place{"at or below /user or /workload", func(p path.Path) bool { return tree.Users.Covers(p) || tree.Workloads.Covers(p) }}

var places = map[string]place{
	"assets": exactly(tree.Accounts), "account": below(tree.Accounts), "project_fields": exactly(tree.Projects),
	"project": below(tree.Projects), "members": below(tree.Projects), "payers": below(tree.Projects), "caps": below(tree.Projects),
	"quotas": {"at or below /project", tree.Projects.Covers}, "resource": below(tree.Resources), "prices": below(tree.Resources),
	"queue": below(tree.Queues), "roles": principals, "source": principals,
}

// accessFileKeys are the keys of a node that only "acl load" reads.
var accessFileKeys = []string{"clauses", "annotations", "kind", "source_roles"}

// object reads a mapping into a struct. what names the mapping in errors.
func (d decoder) object(n *yaml.Node, into reflect.Value, what string) error {
	fields := fieldsOf(into.Type())
	into.FieldByName("Line").SetInt(int64(d.lineOf(n)))
	if short := shortField(into.Type()); short != nil && n.Kind == yaml.ScalarNode {
		return d.value(n, into.Field(short.index), short)
	}
	if n.ShortTag() != "!!map" {
		return d.errorf(n, "%s must be a mapping of keys to values", what)
	}
	for i := 0; i+1 < len(n.Content); i += 2 {
		key := n.Content[i]
		at := slices.IndexFunc(fields, func(f field) bool { return f.key == key.Value })
		if at < 0 {
			return d.unknownKey(key, into.Type(), what)
		}
		target := into.Field(fields[at].index)
		if !target.IsZero() {
			return d.errorf(key, "duplicate key %q", key.Value)
		}
		if err := d.value(n.Content[i+1], target, &fields[at]); err != nil {
			return err
		}
	}
	for _, f := range fields {
		if f.isRequired && into.Field(f.index).Len() == 0 {
			return d.errorf(n, "%s requires a value for %q", what, f.key)
		}
	}
	return nil
}

func (d decoder) unknownKey(key *yaml.Node, t reflect.Type, what string) error {
	if t == reflect.TypeFor[Node]() && slices.Contains(accessFileKeys, key.Value) {
		return d.errorf(key, `%q belongs into an access file, which "acquired acl load" reads`, key.Value)
	}
	var valid []string
	for _, f := range fieldsOf(t) {
		valid = append(valid, f.key)
	}
	return d.errorf(key, "unknown key %s in %s: the valid keys are %s", fault.Quote(key.Value), what, strings.Join(valid, ", "))
}

// value reads the value of a field, or an element of it.
func (d decoder) value(n *yaml.Node, into reflect.Value, f *field) error {
	// An empty value could mean "leave it" as well as "remove it".
	if n.ShortTag() == "!!null" {
		return d.errorf(n, "%s has no value: give one, write [] or {} for an empty list or mapping, or leave the key out", f.key)
	}
	switch into.Kind() {
	case reflect.Pointer:
		into.Set(reflect.New(into.Type().Elem()))
		return d.value(n, into.Elem(), f)
	case reflect.Struct:
		return d.object(n, into, f.key)
	case reflect.Slice:
		return d.list(n, into, f)
	case reflect.Map:
		return d.mapping(n, into, f)
	case reflect.Bool:
		var flag bool
		if n.ShortTag() != "!!bool" || n.Decode(&flag) != nil {
			return d.errorf(n, "%s must be true or false", f.key)
		}
		into.SetBool(flag)
		return nil
	}
	text, err := d.scalar(n, f.values, f.key)
	into.SetString(text)
	return err
}

func (d decoder) scalar(n *yaml.Node, f *format, what string) (string, error) {
	tag := n.ShortTag()
	isNumber := tag == "!!int" || tag == "!!float"
	isTime := tag == "!!timestamp" && f.pattern == timePattern
	if n.Kind != yaml.ScalarNode {
		return "", d.errorf(n, "%s must be a single value, not a list or a mapping", what)
	}
	text, err := f.canonical(n.Value)
	if err != nil {
		return "", d.errorf(n, "%s: %v", what, err)
	}
	if tag != "!!str" && !isTime && !(isNumber && f.isNumber) {
		return "", d.errorf(n, "%s: %s must be text: put it in quotes", what, fault.Quote(n.Value))
	}
	return text, nil
}

func (d decoder) list(n *yaml.Node, into reflect.Value, f *field) error {
	items := n.Content
	if f.isSingle && n.Kind != yaml.SequenceNode {
		items = []*yaml.Node{n}
	} else if n.ShortTag() != "!!seq" {
		return d.errorf(n, "%s must be a list", f.key)
	}
	if err := d.countEntries(n, len(items)); err != nil {
		return err
	}
	into.Set(reflect.MakeSlice(into.Type(), len(items), len(items)))
	seen := make(map[string]bool)
	for i, item := range items {
		if err := d.value(item, into.Index(i), f); err != nil {
			return err
		}
		id := identify(into.Index(i))
		if seen[id] && id != "" && !f.mayRepeat {
			return d.errorf(item, "%s is listed twice in %s", id, f.key)
		}
		seen[id] = true
	}
	return nil
}

// identify returns what must be unique about an entry of a list, or "".
func identify(entry reflect.Value) string {
	if entry.Kind() == reflect.String {
		return entry.String()
	}
	if first := fieldsOf(entry.Type().Elem())[0]; first.isID {
		return entry.Elem().Field(first.index).String()
	}
	return ""
}

func (d decoder) mapping(n *yaml.Node, into reflect.Value, f *field) error {
	if n.ShortTag() != "!!map" {
		return d.errorf(n, "%s must be a mapping of keys to values", f.key)
	}
	if err := d.countEntries(n, len(n.Content)/2); err != nil {
		return err
	}
	into.Set(reflect.MakeMap(into.Type()))
	for i := 0; i+1 < len(n.Content); i += 2 {
		name, err := d.scalar(n.Content[i], f.keys, "a key of "+f.key)
		if err != nil {
			return err
		}
		key := reflect.ValueOf(name)
		if into.MapIndex(key).IsValid() {
			return d.errorf(n.Content[i], "duplicate key %q", name)
		}
		element := reflect.New(into.Type().Elem()).Elem()
		if err := d.value(n.Content[i+1], element, f); err != nil {
			return err
		}
		into.SetMapIndex(key, element)
	}
	return nil
}
