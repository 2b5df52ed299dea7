package accessfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/proto/fault"
)

// Parse reads a file, as JSON if it begins with a brace and otherwise as YAML. It rejects unknown keys,
// anchors and aliases. The error is a fault.Invalid with the file's name and the line.
func Parse(data []byte, name string) (Universe, error) {
	if len(data) > MaxSize {
		return Universe{}, fault.Invalid.New("%s is too large: it has %d bytes, and the limit is %d", name, len(data), MaxSize)
	}
	p, err := readFile(data, func() *parser { return &parser{name: name, maxValues: maxValues} })
	if err != nil {
		return Universe{}, err
	}
	return p.universe()
}

// Entry is a path of a file with its settings, as YAML. Add LineOffset to their line numbers.
type Entry struct {
	Key, Body  *yaml.Node
	LineOffset int
	// Index counts the entries before this one. It starts again at 0 if the file is read again.
	Index int
}

// ReadEntries reads a file that has the layout of an access file, but other settings. It holds about valueLimit keys
// and values in memory at most, so convert must not keep the YAML. convert may see an entry twice.
func ReadEntries[T any](data []byte, name string, valueLimit int, convert func(Entry) (T, error)) (all []T, err error) {
	collect := func(entry Entry) error {
		entry.Index = len(all)
		converted, err := convert(entry)
		all = append(all, converted)
		return err
	}
	_, err = readFile(data, func() *parser {
		all = nil
		return &parser{name: name, maxValues: valueLimit, visit: collect}
	})
	return all, err
}

// readFile returns the parser that has read a file. It needs a second one if the file cannot be read in blocks.
func readFile(data []byte, newParser func() *parser) (*parser, error) {
	p := newParser()
	if bytes.HasPrefix(bytes.TrimLeft(data, " \t\r\n"), []byte("{")) {
		return p, p.readJSON(data)
	}
	err := p.readBlocks(data)
	cause, ok := errors.AsType[notInBlocks](err)
	if !ok {
		return p, err
	}
	if !p.fitsInOneTree(data) {
		return nil, fault.Invalid.New(`%v; a file this large must be valid YAML in the layout of "acl dump", or JSON`, cause)
	}
	p = newParser()
	return p, p.readWhole(data)
}

func (p *parser) readWhole(data []byte) error {
	top, err := p.read(data)
	if err != nil {
		return err
	}
	return p.file(top)
}

// parser reads one file, and keeps the nodes in their order.
type parser struct {
	name string
	// maxValues limits the size of one syntax tree.
	maxValues int
	// visit, unless it is nil, gets each entry in place of the parser.
	visit func(Entry) error
	// lineOffset is the number of lines before the current block.
	lineOffset int
	nodes      []Node
	// lines has the line number of each node.
	lines []int
	seen  map[path.Path]bool
}

// read returns the syntax tree of a YAML file, which must contain exactly one document.
func (p *parser) read(data []byte) (*yaml.Node, error) {
	d := yaml.NewDecoder(bytes.NewReader(data))
	var doc, more yaml.Node
	switch err := d.Decode(&doc); {
	case errors.Is(err, io.EOF):
		return nil, fault.Invalid.New(`%s: the file is empty, but must start with "nodes:"`, p.name)
	case err != nil:
		return nil, p.malformed(err)
	}
	if err := d.Decode(&more); !errors.Is(err, io.EOF) {
		if err != nil {
			return nil, p.malformed(err)
		}
		return nil, p.errorAt(&more, fault.Invalid.New("a second YAML document starts here, but the file must contain only one"))
	}
	if err := p.refuseAliases(&doc); err != nil {
		return nil, err
	}
	if len(doc.Content) != 1 {
		return nil, fault.Invalid.New(`%s: the file is empty, but must start with "nodes:"`, p.name)
	}
	return doc.Content[0], nil
}

// malformed converts a YAML syntax error to the form "FILE:LINE: message".
func (p *parser) malformed(err error) error {
	message := strings.TrimPrefix(err.Error(), "yaml: ")
	if line, rest, ok := strings.Cut(strings.TrimPrefix(message, "line "), ": "); ok {
		if number, err := strconv.Atoi(line); err == nil {
			return fault.Invalid.New("%s:%d: %s", p.name, p.lineOffset+number, rest)
		}
	}
	return fault.Invalid.New("%s: %s", p.name, message)
}

func (p *parser) refuseAliases(n *yaml.Node) error {
	if n.Kind == yaml.AliasNode || n.Anchor != "" {
		return p.errorAt(n, fault.Invalid.New("anchors and aliases are not allowed"))
	}
	for _, below := range n.Content {
		if err := p.refuseAliases(below); err != nil {
			return err
		}
	}
	return nil
}

// errorAt prefixes an error with the file's name and the node's line.
func (p *parser) errorAt(n *yaml.Node, err error) error {
	return fault.Invalid.New("%s:%d: %s", p.name, p.lineOffset+n.Line, err)
}

func (p *parser) errorf(n *yaml.Node, format string, args ...any) error {
	return p.errorAt(n, fmt.Errorf(format, args...))
}

// field is a valid key of a mapping, with the function that parses its value.
type field struct {
	key  string
	read func(*yaml.Node) error
}

// mapping reads a mapping that has only these keys, each at most once.
func (p *parser) mapping(n *yaml.Node, what string, fields ...field) error {
	if n.Kind != yaml.MappingNode || n.ShortTag() != "!!map" {
		return p.errorf(n, "%s must be a mapping of keys to values", what)
	}
	seen := make([]bool, len(fields))
	for i := 0; i+1 < len(n.Content); i += 2 {
		key := n.Content[i]
		at := slices.IndexFunc(fields, func(f field) bool { return f.key == key.Value })
		switch {
		case at < 0 || key.Kind != yaml.ScalarNode:
			return p.errorf(key, "unknown key %.40q in %s: the valid keys are %s", key.Value, what, keys(fields))
		case seen[at]:
			return p.errorf(key, "duplicate key %q", key.Value)
		}
		seen[at] = true
		if err := fields[at].read(n.Content[i+1]); err != nil {
			return err
		}
	}
	return nil
}

func keys(fields []field) string {
	var names []string
	for _, f := range fields {
		names = append(names, f.key)
	}
	return strings.Join(names, ", ")
}

// list reads each item of a list.
func (p *parser) list(n *yaml.Node, what string, read func(*yaml.Node) error) error {
	if n.Kind != yaml.SequenceNode || n.ShortTag() != "!!seq" {
		return p.errorf(n, "%s must be a list", what)
	}
	for _, item := range n.Content {
		if err := read(item); err != nil {
			return err
		}
	}
	return nil
}

func (p *parser) text(n *yaml.Node, what string) (string, error) {
	if n.Kind != yaml.ScalarNode || n.ShortTag() != "!!str" {
		return "", p.errorf(n, "%s must be a string: quote values that look like another type", what)
	}
	return n.Value, nil
}

func (p *parser) flag(key string, to *bool) field {
	return field{key, func(n *yaml.Node) error {
		if n.Kind != yaml.ScalarNode || n.ShortTag() != "!!bool" || n.Decode(to) != nil {
			return p.errorf(n, "%s must be true or false", key)
		}
		return nil
	}}
}

func (p *parser) unique(to *uint64) field {
	return field{"unique", func(n *yaml.Node) error {
		unique, err := strconv.ParseUint(n.Value, 10, 64)
		if n.Kind != yaml.ScalarNode || n.ShortTag() != "!!int" || err != nil || unique == 0 || unique > maxUnique {
			return p.errorAt(n, badUnique)
		}
		*to = unique
		return nil
	}}
}

func (p *parser) time(key string, to *int64) field {
	return field{key, func(n *yaml.Node) (err error) {
		if n.Kind != yaml.ScalarNode {
			return p.errorf(n, "%s must be a time", key)
		}
		if *to, err = parseTime(n.Value); err != nil {
			return p.errorAt(n, err)
		}
		return nil
	}}
}

func (p *parser) source(to *string) field {
	return field{"source", func(n *yaml.Node) (err error) {
		if *to, err = p.text(n, "a source"); err == nil && *to == "" {
			return p.errorf(n, "source must be the name of an identity source")
		}
		return err
	}}
}

func (p *parser) path(n *yaml.Node) (path.Path, error) {
	name, err := p.text(n, "a path")
	if err != nil {
		return "", err
	}
	parsed, err := path.Parse(name)
	if err != nil {
		return "", p.errorAt(n, err)
	}
	return parsed, nil
}

// role reads the path of a role.
func (p *parser) role(n *yaml.Node) (path.Path, error) {
	role, err := p.path(n)
	if err != nil {
		return "", err
	}
	if err := checkRole(role); err != nil {
		return "", p.errorAt(n, err)
	}
	return role, nil
}

func (p *parser) operation(n *yaml.Node) (command.Operation, error) {
	name, err := p.text(n, "an operation")
	if err != nil {
		return 0, err
	}
	o, err := command.ParseOperation(name)
	if err != nil {
		return 0, p.errorAt(n, err)
	}
	return o, nil
}
