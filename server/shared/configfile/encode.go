package configfile

import (
	"bytes"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Header begins a file that has nodes.
const Header = "nodes:\n"

// maxFlowWidth is about the longest list or mapping that is written on one line.
const maxFlowWidth = 100

// Append appends a node to a file that begins with Header. Equal nodes give equal text.
func Append(file []byte, n *Node) ([]byte, error) {
	name := string(n.Path)
	if n.IsDirectory && n.Path.Depth() > 1 {
		name += "/"
	}
	body := toYAML(reflect.ValueOf(n), nil)
	if len(body.Content) > 0 {
		body.Style = 0
	}
	entry := &yaml.Node{Kind: yaml.MappingNode, Content: []*yaml.Node{text(name), body}}
	var encoded bytes.Buffer
	encoder := yaml.NewEncoder(&encoded)
	encoder.SetIndent(2)
	if err := encoder.Encode(&yaml.Node{Kind: yaml.MappingNode, Content: []*yaml.Node{text("nodes"), entry}}); err != nil {
		return nil, err
	}
	if err := encoder.Close(); err != nil {
		return nil, err
	}
	return append(file, encoded.Bytes()[len(Header):]...), nil
}

// toYAML converts the value of a field, or an element of it. A struct needs no field.
func toYAML(v reflect.Value, f *field) *yaml.Node {
	switch v.Kind() {
	case reflect.Pointer:
		return toYAML(v.Elem(), f)
	case reflect.Struct:
		return structToYAML(v)
	case reflect.Bool:
		return &yaml.Node{Kind: yaml.ScalarNode, Value: strconv.FormatBool(v.Bool())}
	case reflect.Slice:
		list := &yaml.Node{Kind: yaml.SequenceNode}
		for i := range v.Len() {
			list.Content = append(list.Content, toYAML(v.Index(i), f))
		}
		if f.isSingle && v.Len() == 1 && v.Index(0).Kind() == reflect.String {
			return list.Content[0]
		}
		return withStyle(list)
	case reflect.Map:
		mapping := &yaml.Node{Kind: yaml.MappingNode}
		keys := v.MapKeys()
		slices.SortFunc(keys, func(a, b reflect.Value) int { return strings.Compare(a.String(), b.String()) })
		for _, key := range keys {
			mapping.Content = append(mapping.Content, text(key.String()), toYAML(v.MapIndex(key), f))
		}
		return withStyle(mapping)
	}
	if f.values.isNumber && decimalSyntax.MatchString(v.String()) {
		return &yaml.Node{Kind: yaml.ScalarNode, Value: v.String()}
	}
	return text(v.String())
}

func structToYAML(v reflect.Value) *yaml.Node {
	mapping := &yaml.Node{Kind: yaml.MappingNode}
	for _, f := range fieldsOf(v.Type()) {
		if value := v.Field(f.index); !value.IsZero() {
			mapping.Content = append(mapping.Content, text(f.key), toYAML(value, &f))
		}
	}
	if shortField(v.Type()) != nil && len(mapping.Content) == 2 {
		return mapping.Content[1]
	}
	return withStyle(mapping)
}

// withStyle puts a short list or mapping on one line.
func withStyle(n *yaml.Node) *yaml.Node {
	if widthOf(n) <= maxFlowWidth {
		n.Style = yaml.FlowStyle
	}
	return n
}

func widthOf(n *yaml.Node) int {
	width := len(n.Value) + 2
	for _, part := range n.Content {
		width += widthOf(part)
	}
	return width
}

func text(s string) *yaml.Node {
	n := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: s}
	isFlagInOldYAML := slices.Contains([]string{"y", "n", "yes", "no", "on", "off"}, strings.ToLower(s))
	if isFlagInOldYAML || strings.ContainsFunc(s, func(r rune) bool { return !strconv.IsPrint(r) }) {
		n.Style = yaml.DoubleQuotedStyle
	}
	return n
}

// Describe returns a struct of this package on one line, for people.
func Describe[T any](section *T) string { return describe(toYAML(reflect.ValueOf(section), nil)) }

func describe(n *yaml.Node) string {
	var parts []string
	switch n.Kind {
	case yaml.SequenceNode:
		for _, item := range n.Content {
			parts = append(parts, describe(item))
		}
		return "[" + strings.Join(parts, ", ") + "]"
	case yaml.MappingNode:
		for i := 0; i+1 < len(n.Content); i += 2 {
			parts = append(parts, describe(n.Content[i])+": "+describe(n.Content[i+1]))
		}
		return "{" + strings.Join(parts, ", ") + "}"
	}
	if n.Value == "" || n.Style == yaml.DoubleQuotedStyle || strings.ContainsAny(n.Value, ",{}[]") {
		return strconv.Quote(n.Value)
	}
	return n.Value
}

// A Change is a value in which two structs differ. Before or After is empty if that struct omits it.
type Change struct{ Key, Before, After string }

// Compare returns the differences between two structs of this package, sorted by key. A list is one value.
func Compare[T any](before, after *T) (changes []Change) {
	oldValues, newValues := make(map[string]string), make(map[string]string)
	flatten(oldValues, "", toYAML(reflect.ValueOf(before), nil))
	flatten(newValues, "", toYAML(reflect.ValueOf(after), nil))
	all := maps.Clone(oldValues)
	maps.Copy(all, newValues)
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if oldValues[key] != newValues[key] {
			changes = append(changes, Change{key, oldValues[key], newValues[key]})
		}
	}
	return changes
}

func flatten(into map[string]string, key string, n *yaml.Node) {
	if n.Kind != yaml.MappingNode {
		into[strings.TrimPrefix(key, ".")] = describe(n)
		return
	}
	for i := 0; i+1 < len(n.Content); i += 2 {
		flatten(into, key+"."+n.Content[i].Value, n.Content[i+1])
	}
}
