package accessfile

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// This file parses the nodes of an access file: each path with its applied roles, its clauses (access rules) and its
// text annotations.

// kindUnspecified is the temporary kind of a node for which the file states none. The default kind depends on whether
// the node has children, which is known only after the whole file has been read.
const kindUnspecified Kind = 0xff

// file parses the top-level mapping of a file or block.
func (p *parser) file(top *yaml.Node) error {
	found := false
	err := p.mapping(top, "a file", field{"nodes", func(n *yaml.Node) error {
		found = true
		return p.entries(n)
	}})
	if err == nil && !found {
		err = p.errorf(top, `the file has no nodes: list them under "nodes:"`)
	}
	return err
}

// universe fills in the default kinds and validates the nodes, once all of them have been read.
func (p *parser) universe() (Universe, error) {
	hasChildren := parents(p.nodes)
	for i := range p.nodes {
		n := &p.nodes[i]
		if n.Kind == kindUnspecified {
			n.Kind = defaultKind(n.Path, hasChildren[n.Path])
		}
		if err := n.check(hasChildren[n.Path]); err != nil {
			return Universe{}, fault.Invalid.New("%s:%d: %s: %s", p.name, p.lines[i], n.Path, err)
		}
	}
	sortNodes(p.nodes)
	return Universe{Nodes: p.nodes}, nil
}

// entries parses the mapping from paths to nodes.
func (p *parser) entries(n *yaml.Node) error {
	if n.Kind == yaml.ScalarNode && n.ShortTag() == "!!null" {
		return nil
	}
	if n.Kind != yaml.MappingNode || n.ShortTag() != "!!map" {
		return p.errorf(n, `"nodes" must be a mapping from paths to their settings`)
	}
	for i := 0; i+1 < len(n.Content); i += 2 {
		if err := p.entry(n.Content[i], n.Content[i+1]); err != nil {
			return err
		}
	}
	return nil
}

// entry parses one path with its settings, and adds the node to the result. It rejects a duplicate path.
func (p *parser) entry(key, body *yaml.Node) error {
	if p.visit != nil {
		return p.visit(Entry{Key: key, Body: body, LineOffset: p.lineOffset})
	}
	if len(p.nodes) == MaxNodes {
		return p.errorf(key, "too many nodes: the limit is %d per file; split it, and load the parts with --merge", MaxNodes)
	}
	node, err := p.node(key, body)
	if err != nil {
		return err
	}
	if p.seen[node.Path] {
		return p.errorf(key, "%s is listed twice", node.Path)
	}
	if p.seen == nil {
		p.seen = make(map[path.Path]bool)
	}
	p.seen[node.Path] = true
	p.nodes = append(p.nodes, node)
	p.lines = append(p.lines, p.lineOffset+key.Line)
	return nil
}

// node parses a path and its settings. A trailing slash marks a directory, and the settings may be empty.
func (p *parser) node(key, body *yaml.Node) (n Node, err error) {
	if n.Path, err = p.path(key); err != nil {
		return n, err
	}
	n.Kind = kindUnspecified
	if strings.HasSuffix(key.Value, "/") {
		n.Kind = Directory
	}
	if body.Kind == yaml.ScalarNode && body.ShortTag() == "!!null" {
		return n, nil
	}
	// "source_roles" refers to "roles" and "source", so it is parsed after all other fields.
	var sourceRoles *yaml.Node
	err = p.mapping(body, "a node",
		field{"kind", func(v *yaml.Node) error { return p.kind(v, &n) }},
		field{"roles", func(v *yaml.Node) error { return p.roles(v, &n) }},
		field{"clauses", func(v *yaml.Node) error {
			return p.list(v, "clauses", func(item *yaml.Node) error { return p.clause(item, &n) })
		}},
		field{"annotations", func(v *yaml.Node) error {
			return p.list(v, "annotations", func(item *yaml.Node) error { return p.annotation(item, &n) })
		}},
		field{"grants", func(v *yaml.Node) error { return p.grants(v, &n) }},
		field{"denials", func(v *yaml.Node) error { return p.denials(v, &n) }},
		p.source(&n.Source),
		field{"source_roles", func(v *yaml.Node) error { sourceRoles = v; return nil }},
	)
	if err != nil || sourceRoles == nil {
		return n, err
	}
	err = p.markSourceRoles(sourceRoles, &n)
	return n, err
}

// markSourceRoles reads "source_roles", which lists the roles that the node's identity source has granted.
func (p *parser) markSourceRoles(v *yaml.Node, n *Node) error {
	if n.Source == "" {
		return p.errorf(v, "source_roles requires source")
	}
	return p.list(v, "source_roles", func(item *yaml.Node) error {
		role, err := p.role(item)
		for i := range n.Roles {
			if n.Roles[i].Role == role {
				n.Roles[i].Source = n.Source
			}
		}
		return err
	})
}

func (p *parser) kind(v *yaml.Node, n *Node) error {
	kind, ok := parseKind(v.Value)
	switch {
	case !ok || v.Kind != yaml.ScalarNode:
		return p.errorf(v, "kind must be directory, leaf, account or kept, not %.40q", v.Value)
	case n.Kind == Directory && kind != Directory:
		return p.errorf(v, "%s ends with a slash, so its kind must be directory", n.Path)
	}
	n.Kind = kind
	return nil
}

// roles reads a list of roles, or a single role.
func (p *parser) roles(v *yaml.Node, n *Node) error {
	if v.Kind != yaml.SequenceNode {
		return p.appliedRole(v, n)
	}
	err := p.list(v, "roles", func(item *yaml.Node) error { return p.appliedRole(item, n) })
	slices.SortStableFunc(n.Roles, func(a, b Role) int { return strings.Compare(string(a.Role), string(b.Role)) })
	return err
}

// appliedRole parses a role, given as a name or as a mapping with a start and an end, and adds it to the node.
func (p *parser) appliedRole(v *yaml.Node, n *Node) (err error) {
	var r Role
	if v.Kind == yaml.ScalarNode {
		r.Role, err = p.role(v)
	} else {
		err = p.mapping(v, "a role",
			field{"role", func(v *yaml.Node) (err error) { r.Role, err = p.role(v); return err }},
			p.time("start", &r.Start), p.time("end", &r.End),
		)
	}
	switch {
	case err != nil:
		return err
	case r.Role == "":
		return p.errorf(v, "the role is missing")
	}
	if err := r.check(); err != nil {
		return p.errorAt(v, err)
	}
	n.Roles = append(n.Roles, r)
	return nil
}

// clause reads a clause, and adds a copy for each of its operations.
func (p *parser) clause(v *yaml.Node, n *Node) error {
	var c Clause
	var operations []command.Operation
	hasTo := false
	err := p.mapping(v, "a clause",
		field{"allow", func(v *yaml.Node) (err error) { operations, err = p.operations(v, "allow"); return err }},
		field{"to", func(v *yaml.Node) (err error) {
			hasTo = true
			c.Sets, err = p.sets(v)
			return err
		}},
		p.flag("local", &c.Local), p.unique(&c.Unique),
		p.time("start", &c.Start), p.time("end", &c.End), p.flag("end_widens", &c.EndWidens),
		field{"default", func(v *yaml.Node) error {
			err := p.flag("default", &c.Default).read(v)
			c.Strict = !c.Default
			return err
		}},
	)
	switch {
	case err != nil:
		return err
	case operations == nil:
		return p.errorf(v, `the clause requires "allow", with one or more operations`)
	case !hasTo:
		return p.errorf(v, `the clause requires "to": everyone, nobody, or roles`)
	case c.Unique != 0 && len(operations) > 1:
		return p.errorf(v, `"unique: %d" can identify only one clause, so the clause must have one operation, not %d`, c.Unique, len(operations))
	}
	if err := c.check(); err != nil {
		return p.errorAt(v, err)
	}
	for _, operation := range operations {
		c.Operation = operation
		n.Clauses = append(n.Clauses, c)
	}
	return nil
}

func (p *parser) operations(v *yaml.Node, key string) ([]command.Operation, error) {
	if v.Kind != yaml.SequenceNode {
		o, err := p.operation(v)
		return []command.Operation{o}, err
	}
	var all []command.Operation
	err := p.list(v, key, func(item *yaml.Node) error {
		o, err := p.operation(item)
		if err == nil && slices.Contains(all, o) {
			err = p.errorf(item, "%s is listed twice", o)
		}
		all = append(all, o)
		return err
	})
	return all, err
}

// These words are special values of "to". A clause for everyone has no sets of roles to satisfy, and a clause for
// nobody has an empty set, which no caller can satisfy.
const (
	wordEveryone = "everyone"
	wordNobody   = "nobody"
)

// sets reads the "to" field of a clause, and returns sets of roles. A caller needs one role from each set: [a, b]
// requires a or b, and [[a, b], [c]] also requires c.
func (p *parser) sets(v *yaml.Node) ([][]path.Path, error) {
	switch {
	case v.Kind == yaml.ScalarNode && strings.EqualFold(v.Value, wordEveryone):
		return nil, nil
	case v.Kind == yaml.ScalarNode && strings.EqualFold(v.Value, wordNobody):
		return [][]path.Path{nil}, nil
	case v.Kind == yaml.ScalarNode:
		role, err := p.role(v)
		return [][]path.Path{{role}}, err
	case v.Kind != yaml.SequenceNode || len(v.Content) == 0:
		return nil, p.errorf(v, `"to" must be everyone, nobody, a role, a list of roles, or a list of such lists`)
	case v.Content[0].Kind != yaml.SequenceNode:
		set, err := p.set(v)
		return [][]path.Path{set}, err
	}
	var all [][]path.Path
	err := p.list(v, "to", func(item *yaml.Node) error {
		if item.Kind != yaml.SequenceNode {
			return p.errorf(item, `"to" must be a list of roles or a list of lists, not a mixture`)
		}
		set, err := p.set(item)
		all = append(all, set)
		return err
	})
	return all, err
}

func (p *parser) set(v *yaml.Node) ([]path.Path, error) {
	var set []path.Path
	err := p.list(v, "a set of roles", func(item *yaml.Node) error {
		if item.Kind == yaml.SequenceNode {
			return p.errorf(item, `"to" must be a list of roles or a list of lists, not a mixture`)
		}
		role, err := p.role(item)
		set = append(set, role)
		return err
	})
	return normalSet(set), err
}

func (p *parser) annotation(v *yaml.Node, n *Node) error {
	var a Annotation
	err := p.mapping(v, "an annotation",
		field{"tag", func(v *yaml.Node) (err error) { a.Tag, err = p.text(v, "a tag"); return err }},
		field{"text", func(v *yaml.Node) (err error) { a.Text, err = p.text(v, "a text"); return err }},
		p.unique(&a.Unique), p.time("start", &a.Start), p.time("end", &a.End), p.source(&a.Source),
	)
	if err != nil {
		return err
	}
	if err := a.check(); err != nil {
		return p.errorAt(v, err)
	}
	if !tree.IsClausePlaceholder(a.Tag) {
		n.Annotations = append(n.Annotations, a)
		return nil
	}
	c, err := a.clause()
	if err != nil {
		return p.errorAt(v, err)
	}
	n.Clauses = append(n.Clauses, c)
	return nil
}
