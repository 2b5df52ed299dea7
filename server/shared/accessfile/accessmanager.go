package accessfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/proto/fault"
)

// This file converts the files of Access Manager, another access control service. Its access control entries (ACEs)
// become clauses, which are our access rules, and each ACL of an ACE becomes one set of roles in the clause.

// OpenUnique is the unique number of the first of the seven clauses that ParseAccessManager adds to the root.
// The others have the following numbers.
const OpenUnique = 9_000_000_000_000_001

// openOperations lists the operations of Access Manager.
var openOperations = []command.Operation{
	command.View, command.Read, command.Write, command.Admin, command.UseRole, command.ApplyRole, command.VouchFor,
}

// oldFile is a file of Access Manager: either a dump of its store, as a list of nodes, or its boot file.
type oldFile struct {
	bootNode
	Nodes []oldNode `json:"nodes"`
}

type oldNode struct {
	Path         string          `json:"path"`
	Leaf         bool            `json:"leaf"`
	AppliedRoles []string        `json:"applied_roles"`
	ACEs         []oldACE        `json:"aces"`
	Annotations  []oldAnnotation `json:"annotations"`
}

type oldACE struct {
	Operation string     `json:"op"`
	Local     bool       `json:"local"`
	ACLs      [][]string `json:"acls"`
}

type oldAnnotation struct {
	Tag  string `json:"tag"`
	Data string `json:"data"`
}

// ParseAccessManager converts an access tree from Access Manager, which allows everything that no clause
// forbids. To keep that behaviour, it adds a clause to the root that allows each of Access Manager's
// operations to everybody. The notes describe changes and doubtful cases. The error is a fault.Invalid.
func ParseAccessManager(data []byte) (Universe, []Note, error) {
	return new(converter).parse(data)
}

func (c *converter) parse(data []byte) (Universe, []Note, error) {
	if len(data) > MaxSize {
		return Universe{}, nil, fault.Invalid.New("the file is too large: it has %d bytes, and the limit is %d", len(data), MaxSize)
	}
	var file oldFile
	d := json.NewDecoder(bytes.NewReader(data))
	d.DisallowUnknownFields()
	if err := d.Decode(&file); err != nil {
		at := d.InputOffset()
		if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
			at = syntax.Offset
		}
		return Universe{}, nil, fault.Invalid.New("line %d: %s", lineAt(data, at), err)
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return Universe{}, nil, fault.Invalid.New("line %d: unexpected data after the end of the JSON value", lineAt(data, d.InputOffset()))
	}
	nodes, err := file.allNodes()
	if err != nil {
		return Universe{}, nil, err
	}
	if len(nodes) >= MaxNodes {
		return Universe{}, nil, fault.Invalid.New("too many nodes: the file has %d, and must have fewer than %d", len(nodes), MaxNodes)
	}
	if err := c.convert(nodes); err != nil {
		return Universe{}, nil, err
	}
	return c.universe, c.notes, nil
}

func lineAt(data []byte, offset int64) int { return 1 + bytes.Count(data[:offset], []byte("\n")) }

// converter converts Access Manager's nodes into a Universe.
type converter struct {
	universe Universe
	notes    []Note
	// imports selects the rules of ImportAccessManager.
	imports bool
}

func (c *converter) note(p path.Path, text string) {
	c.notes = append(c.notes, Note{Path: p, Text: text})
}

func (c *converter) convert(nodes []oldNode) error {
	for i := range nodes {
		n, err := c.node(&nodes[i])
		if err != nil {
			return fault.Invalid.New("node %.80q: %s", nodes[i].Path, err)
		}
		c.universe.Nodes = append(c.universe.Nodes, n)
	}
	if c.imports {
		c.openKnownDirectories()
	} else {
		c.openRoot()
	}
	sortNodes(c.universe.Nodes)
	above := parents(c.universe.Nodes)
	for i := range c.universe.Nodes {
		n := &c.universe.Nodes[i]
		if i > 0 && c.universe.Nodes[i-1].Path == n.Path {
			return fault.Invalid.New("node %s is listed twice", n.Path)
		}
		// A childless directory below /user or /workload may be a principal that lacks its leaf mark.
		if n.Kind == Directory && !above[n.Path] && n.Path.Depth() > 1 && inPrincipals(n.Path) {
			c.classifyEmptyDirectory(n)
		}
		if n.Kind == Leaf && above[n.Path] {
			n.Kind = Directory
			c.note(n.Path, "is marked as a leaf, but has children: it becomes a directory")
		}
		if err := n.check(above[n.Path]); err != nil {
			return fault.Invalid.New("node %s: %s", n.Path, err)
		}
	}
	if !c.imports { // an import leaves this to the plan, which also knows the cluster's roles
		c.noteDangling()
	}
	return nil
}

func inPrincipals(p path.Path) bool { return p.Under("/user") || p.Under("/workload") }

func (c *converter) node(old *oldNode) (n Node, err error) {
	if n.Path, err = path.Parse(old.Path); err != nil {
		return n, err
	}
	if old.Leaf {
		n.Kind = Leaf
	}
	if err := c.roles(&n, old.AppliedRoles); err != nil {
		return n, err
	}
	for _, ace := range old.ACEs {
		clause := Clause{Local: ace.Local}
		if clause.Operation, err = command.ParseOperation(ace.Operation); err != nil {
			return n, err
		}
		for _, names := range ace.ACLs {
			set, err := paths(names)
			if err != nil {
				return n, err
			}
			clause.Sets = append(clause.Sets, normalSet(set))
		}
		n.Clauses = append(n.Clauses, clause)
	}
	for _, a := range old.Annotations {
		n.Annotations = append(n.Annotations, Annotation{Tag: a.Tag, Text: a.Data})
		if a.Tag == "principal" || a.Tag == "role" || a.Tag == "data" {
			n.Kind = Leaf // Access Manager's boot files mark leaves with these tags
		}
	}
	return n, nil
}

func paths(names []string) ([]path.Path, error) {
	all := make([]path.Path, len(names))
	for i, name := range names {
		var err error
		if all[i], err = path.Parse(name); err != nil {
			return nil, err
		}
	}
	return all, nil
}

func (c *converter) roles(n *Node, names []string) error {
	applied, err := paths(names)
	if err != nil {
		return err
	}
	once := normalSet(applied)
	if len(once) < len(names) {
		c.note(n.Path, "has a role twice: it is applied once")
	}
	for _, role := range once {
		n.Roles = append(n.Roles, Role{Role: role})
	}
	return nil
}

// openRoot adds a clause to the root for each operation, which allows it to everybody unless another clause forbids it.
func (c *converter) openRoot() {
	root := c.ensureNode(path.Root)
	var names []string
	for i, o := range openOperations {
		root.Clauses = append(root.Clauses, Clause{Unique: OpenUnique + uint64(i), Operation: o})
		names = append(names, o.String())
	}
	c.note(path.Root, "gets clauses that allow "+strings.Join(names, ", ")+" to everyone, as Access Manager does where nothing forbids it")
}

// noteDangling adds a note for each role that is named but not defined.
func (c *converter) noteDangling() {
	there := make(map[path.Path]bool)
	for i := range c.universe.Nodes {
		there[c.universe.Nodes[i].Path] = true
	}
	for i := range c.universe.Nodes {
		n := &c.universe.Nodes[i]
		for _, role := range n.namedRoles() {
			if !there[role] {
				there[role] = true // report each role only once
				c.note(n.Path, "names the role "+string(role)+", which does not exist")
			}
		}
	}
}

// namedRoles returns the roles that are applied to the node or named in its clauses, with duplicates.
func (n *Node) namedRoles() []path.Path {
	var all []path.Path
	for _, r := range n.Roles {
		all = append(all, r.Role)
	}
	for i := range n.Clauses {
		all = append(all, slices.Concat(n.Clauses[i].Sets...)...)
	}
	return all
}
