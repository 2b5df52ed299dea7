package accessfile

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"acquired/fsm/core/path"
)

// nodesPerPiece is how many nodes are encoded at once. The YAML library keeps every event of a document until its end,
// which takes over a hundred times the size of the text.
const nodesPerPiece = 100

// EncodeYAML returns u as a file that Parse can read. The form is canonical: equal universes give equal bytes.
func (u Universe) EncodeYAML() ([]byte, error) {
	if len(u.Nodes) == 0 {
		return encodeYAML(document(nil, nil))
	}
	nodes := u.sortedNodes()
	hasChildren := parents(nodes)
	const firstLine = "nodes:\n"
	file := []byte(firstLine)
	for piece := range slices.Chunk(nodes, nodesPerPiece) {
		text, err := encodeYAML(document(piece, hasChildren))
		if err != nil {
			return nil, err
		}
		file = append(file, text[len(firstLine):]...)
	}
	return file, nil
}

func encodeYAML(doc *yaml.Node) ([]byte, error) {
	var b bytes.Buffer
	e := yaml.NewEncoder(&b)
	e.SetIndent(2)
	if err := e.Encode(doc); err != nil {
		return nil, fmt.Errorf("encode as YAML: %w", err)
	}
	if err := e.Close(); err != nil {
		return nil, fmt.Errorf("encode as YAML: %w", err)
	}
	return b.Bytes(), nil
}

// EncodeJSON is like EncodeYAML, but returns JSON.
func (u Universe) EncodeJSON() []byte {
	if len(u.Nodes) == 0 {
		return []byte("{\n  \"nodes\": {}\n}\n")
	}
	nodes := u.sortedNodes()
	hasChildren := parents(nodes)
	const indent = "    "
	b := bytes.NewBufferString("{\n  \"nodes\": {\n")
	for i := range nodes {
		if i > 0 {
			b.WriteString(",\n")
		}
		n := &nodes[i]
		b.WriteString(indent)
		appendJSONScalar(b, n.key(hasChildren[n.Path]))
		b.WriteString(": ")
		appendJSON(b, n.body(hasChildren[n.Path]), indent)
	}
	b.WriteString("\n  }\n}\n")
	return b.Bytes()
}

func (u Universe) sortedNodes() []Node {
	nodes := slices.Clone(u.Nodes)
	sortNodes(nodes)
	return nodes
}

// document returns the syntax tree of a file with these nodes.
func document(nodes []Node, hasChildren map[path.Path]bool) *yaml.Node {
	all := &yaml.Node{Kind: yaml.MappingNode, Tag: "!!map"}
	for i := range nodes {
		n := &nodes[i]
		all.Content = append(all.Content, n.key(hasChildren[n.Path]), n.body(hasChildren[n.Path]))
	}
	if len(all.Content) == 0 {
		all.Style = yaml.FlowStyle
	}
	return &yaml.Node{Kind: yaml.MappingNode, Tag: "!!map", Content: []*yaml.Node{scalar("nodes"), all}}
}

// key returns a node's path in a file. A trailing slash marks a directory that would otherwise have another kind.
func (n *Node) key(hasChildren bool) *yaml.Node {
	name := string(n.Path)
	if n.Kind == Directory && defaultKind(n.Path, hasChildren) != Directory {
		name += "/"
	}
	return scalar(name)
}

// body returns the mapping that follows a node's path in a file.
func (n *Node) body(hasChildren bool) *yaml.Node {
	b := &yaml.Node{Kind: yaml.MappingNode, Tag: "!!map"}
	if n.Kind != Directory && n.Kind != defaultKind(n.Path, hasChildren) {
		put(b, "kind", scalar(n.Kind.String()))
	}
	putSource(b, n.Source)
	if len(n.Roles) > 0 {
		put(b, "roles", rolesNode(n.Roles))
	}
	if managed := n.sourceRoles(); len(managed) > 0 {
		put(b, "source_roles", setNode(managed))
	}
	if len(n.Clauses) > 0 {
		list := &yaml.Node{Kind: yaml.SequenceNode, Tag: "!!seq"}
		for i := range n.Clauses {
			list.Content = append(list.Content, n.Clauses[i].node())
		}
		put(b, "clauses", list)
	}
	if len(n.Grants) > 0 {
		put(b, "grants", permissionsNode("allow", n.permissions(false)))
	}
	if n.Denials != nil {
		put(b, "denials", permissionsNode("deny", n.permissions(true)))
	}
	if len(n.Annotations) > 0 {
		list := &yaml.Node{Kind: yaml.SequenceNode, Tag: "!!seq"}
		for i := range n.Annotations {
			list.Content = append(list.Content, n.Annotations[i].node())
		}
		put(b, "annotations", list)
	}
	if len(b.Content) == 0 {
		b.Style = yaml.FlowStyle
	}
	return b
}

// sourceRoles returns the roles that an identity source gave. A file lists them apart, because programs
// that read a dump expect a role without dates to be a string.
func (n *Node) sourceRoles() (managed []path.Path) {
	for _, r := range n.Roles {
		if r.Source != "" {
			managed = append(managed, r.Role)
		}
	}
	return managed
}

func rolesNode(roles []Role) *yaml.Node {
	list := flow(yaml.SequenceNode)
	roles = slices.Clone(roles)
	slices.SortStableFunc(roles, func(a, b Role) int { return strings.Compare(string(a.Role), string(b.Role)) })
	for _, r := range roles {
		item := scalar(string(r.Role))
		if r.Period != (Period{}) {
			item = flow(yaml.MappingNode)
			put(item, "role", scalar(string(r.Role)))
			r.Period.put(item)
		}
		list.Content = append(list.Content, item)
	}
	return list
}

func (c *Clause) node() *yaml.Node {
	n := flow(yaml.MappingNode)
	put(n, "allow", scalar(c.Operation.String()))
	put(n, "to", setsNode(c.Sets))
	if c.Local {
		put(n, "local", &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!bool", Value: "true"})
	}
	if c.Default || c.Strict {
		put(n, "default", &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!bool", Value: strconv.FormatBool(c.Default)})
	}
	putUnique(n, c.Unique)
	c.Period.put(n)
	if c.EndWidens {
		put(n, "end_widens", &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!bool", Value: "true"})
	}
	return n
}

// setsNode encodes a clause's sets of roles in their shortest form.
func setsNode(sets [][]path.Path) *yaml.Node {
	switch {
	case len(sets) == 0:
		return scalar(wordEveryone)
	case len(sets) == 1 && len(sets[0]) == 0:
		return scalar(wordNobody)
	case len(sets) == 1 && len(sets[0]) == 1:
		return scalar(string(sets[0][0]))
	case len(sets) == 1:
		return setNode(sets[0])
	}
	list := flow(yaml.SequenceNode)
	for _, set := range sets {
		list.Content = append(list.Content, setNode(set))
	}
	return list
}

func setNode(set []path.Path) *yaml.Node {
	list := flow(yaml.SequenceNode)
	for _, role := range normalSet(slices.Clone(set)) {
		list.Content = append(list.Content, scalar(string(role)))
	}
	return list
}

func (a *Annotation) node() *yaml.Node {
	n := &yaml.Node{Kind: yaml.MappingNode, Tag: "!!map"}
	put(n, "tag", scalar(a.Tag))
	if !strings.Contains(a.Text, "\n") {
		n.Style = yaml.FlowStyle
	}
	if a.Text != "" {
		put(n, "text", scalar(a.Text))
	}
	putUnique(n, a.Unique)
	a.Period.put(n)
	putSource(n, a.Source)
	return n
}

// permissionsNode writes one item for all operations that have the same subject and end.
func permissionsNode(key string, all []permission) *yaml.Node {
	list := &yaml.Node{Kind: yaml.SequenceNode, Tag: "!!seq"}
	for _, group := range groupPermissions(all) {
		operations := flow(yaml.SequenceNode)
		for _, name := range group.operationNames() {
			operations.Content = append(operations.Content, scalar(name))
		}
		if len(operations.Content) == 1 {
			operations = operations.Content[0]
		}
		item := flow(yaml.MappingNode)
		put(item, key, operations)
		put(item, "to", scalar(string(group[0].to)))
		Period{End: group[0].end}.put(item)
		list.Content = append(list.Content, item)
	}
	return list
}

func putSource(to *yaml.Node, source string) {
	if source != "" {
		put(to, "source", scalar(source))
	}
}

func (p Period) put(to *yaml.Node) {
	if p.Start != 0 {
		put(to, "start", scalar(timeText(p.Start)))
	}
	if p.End != 0 {
		put(to, "end", scalar(timeText(p.End)))
	}
}

func putUnique(to *yaml.Node, unique uint64) {
	if unique != 0 {
		put(to, "unique", &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!int", Value: strconv.FormatUint(unique, 10)})
	}
}

func put(to *yaml.Node, key string, value *yaml.Node) {
	to.Content = append(to.Content, scalar(key), value)
}

func flow(kind yaml.Kind) *yaml.Node {
	tag := "!!map"
	if kind == yaml.SequenceNode {
		tag = "!!seq"
	}
	return &yaml.Node{Kind: kind, Tag: tag, Style: yaml.FlowStyle}
}

// scalar encodes a string. A multi-line string uses the literal style if it is printable ASCII and no line has
// surrounding spaces. Otherwise it is quoted.
func scalar(s string) *yaml.Node {
	n := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: s}
	if strings.ContainsFunc(s, func(r rune) bool { return r != '\n' && (r < ' ' || r > '~') }) {
		n.Style = yaml.DoubleQuotedStyle
	}
	if strings.Contains(s, "\n") {
		n.Style = yaml.LiteralStyle
		for line := range strings.SplitSeq(s, "\n") {
			if strings.TrimSpace(line) != line || strings.ContainsFunc(line, func(r rune) bool { return r > '~' || r < ' ' }) {
				n.Style = yaml.DoubleQuotedStyle
			}
		}
	}
	return n
}
