package accessfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"acquired/proto/fault"
)

// maxJSONDepth is deeper than any valid file.
const maxJSONDepth = 16

// readJSON reads a JSON file. It converts each node to a YAML syntax tree, so that one parser handles both
// formats. The YAML library itself rejects some valid JSON.
func (p *parser) readJSON(data []byte) error {
	if !utf8.Valid(data) {
		return fault.Invalid.New("%s: the file is not UTF-8", p.name)
	}
	r := jsonReader{parser: p, data: data, decoder: json.NewDecoder(bytes.NewReader(data)), line: 1}
	r.decoder.UseNumber()
	if err := r.file(); err != nil {
		return err
	}
	if _, err := r.decoder.Token(); !errors.Is(err, io.EOF) {
		return r.errorf("unexpected data after the end of the JSON value")
	}
	return nil
}

// file reads the top-level object. It parses the members of "nodes" one at a time, to save memory.
func (r *jsonReader) file() error {
	if _, err := r.next(); err != nil { // the brace
		return err
	}
	top := &yaml.Node{Kind: yaml.MappingNode, Tag: "!!map", Line: r.line}
	for r.decoder.More() {
		key, err := r.value(1)
		if err != nil {
			return err
		}
		value := &yaml.Node{Kind: yaml.MappingNode, Tag: "!!map", Line: r.line}
		if key.Value == "nodes" && len(top.Content) == 0 && r.peek() == '{' {
			err = r.nodes()
		} else {
			value, err = r.value(1)
		}
		if err != nil {
			return err
		}
		top.Content = append(top.Content, key, value)
	}
	if _, err := r.next(); err != nil {
		return err
	}
	return r.parser.file(top)
}

// peek returns the first character of the next value, or 0 at the end.
func (r *jsonReader) peek() byte {
	rest := bytes.TrimLeft(r.data[r.decoder.InputOffset():], ": \t\r\n")
	if len(rest) == 0 {
		return 0
	}
	return rest[0]
}

func (r *jsonReader) nodes() error {
	if _, err := r.next(); err != nil {
		return err
	}
	for r.decoder.More() {
		r.values = 0 // the previous node's tree is no longer held
		key, err := r.value(2)
		if err != nil {
			return err
		}
		body, err := r.value(2)
		if err != nil {
			return err
		}
		if err := r.entry(key, body); err != nil {
			return err
		}
	}
	_, err := r.next()
	return err
}

type jsonReader struct {
	*parser
	data    []byte
	decoder *json.Decoder
	// counted is the byte offset up to which newlines have been counted, and line is the line number there.
	line, counted int
	// values counts the elements of the syntax tree that is being built.
	values int
}

// next reads a token, and sets r.line to the line on which it ends.
func (r *jsonReader) next() (json.Token, error) {
	token, err := r.decoder.Token()
	at := int(r.decoder.InputOffset())
	r.line += bytes.Count(r.data[r.counted:at], []byte("\n"))
	r.counted = at
	switch {
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return nil, r.errorf("unexpected end of file")
	case err != nil:
		return nil, r.errorf("%s", err)
	}
	return token, nil
}

func (r *jsonReader) errorf(format string, args ...any) error {
	return r.parser.errorf(&yaml.Node{Line: r.line}, format, args...)
}

func (r *jsonReader) value(depth int) (*yaml.Node, error) {
	token, err := r.next()
	if err != nil {
		return nil, err
	}
	r.values++
	if r.values > r.maxValues {
		return nil, r.errorf("the node is too large: the limit is %d keys and values", r.maxValues)
	}
	n := &yaml.Node{Kind: yaml.ScalarNode, Line: r.line}
	switch token := token.(type) {
	case json.Delim:
		return n, r.readContainer(n, token, depth)
	case string:
		n.Tag, n.Value = "!!str", token
	case json.Number:
		n.Tag, n.Value = "!!int", token.String()
		if strings.ContainsAny(n.Value, ".eE") {
			n.Tag = "!!float"
		}
	case bool:
		n.Tag, n.Value = "!!bool", "false"
		if token {
			n.Value = "true"
		}
	case nil:
		n.Tag = "!!null"
	}
	return n, nil
}

// readContainer reads the contents of an object or array, after its opening delimiter.
func (r *jsonReader) readContainer(n *yaml.Node, open json.Delim, depth int) error {
	if depth == maxJSONDepth {
		return r.errorf("the JSON is nested more than %d levels deep", maxJSONDepth)
	}
	n.Kind, n.Tag = yaml.MappingNode, "!!map"
	if open == '[' {
		n.Kind, n.Tag = yaml.SequenceNode, "!!seq"
	}
	for r.decoder.More() {
		below, err := r.value(depth + 1)
		if err != nil {
			return err
		}
		n.Content = append(n.Content, below)
	}
	_, err := r.next()
	return err
}

// appendJSON writes a YAML syntax tree as JSON. Nodes in flow style stay on one line.
func appendJSON(b *bytes.Buffer, n *yaml.Node, indent string) {
	// The content of a mapping alternates between keys and values, so each member takes two entries.
	open, end, step := "{", "}", 2
	switch n.Kind {
	case yaml.ScalarNode:
		appendJSONScalar(b, n)
		return
	case yaml.SequenceNode:
		open, end, step = "[", "]", 1
	}
	if len(n.Content) == 0 {
		b.WriteString(open + end)
		return
	}
	inner := indent + "  "
	first, between, last := "\n"+indent+"  ", ",\n"+indent+"  ", "\n"+indent
	if n.Style&yaml.FlowStyle != 0 {
		inner, first, between, last = indent, "", ", ", ""
	}
	b.WriteString(open + first)
	for i := 0; i < len(n.Content); i += step {
		if i > 0 {
			b.WriteString(between)
		}
		if step == 2 {
			appendJSONScalar(b, n.Content[i])
			b.WriteString(": ")
		}
		appendJSON(b, n.Content[i+step-1], inner)
	}
	b.WriteString(last + end)
}

func appendJSONScalar(b *bytes.Buffer, n *yaml.Node) {
	if n.Tag != "!!str" {
		b.WriteString(n.Value)
		return
	}
	e := json.NewEncoder(b)
	e.SetEscapeHTML(false)
	_ = e.Encode(n.Value) // encoding a string to memory cannot fail
	b.Truncate(b.Len() - 1)
}
