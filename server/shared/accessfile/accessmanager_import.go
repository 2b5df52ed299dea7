package accessfile

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
)

// ImportAccessManager is ParseAccessManager for a cluster that will also hold money, projects and files.
// It opens only the directories that Access Manager has, and recognizes principals without a leaf mark.
func ImportAccessManager(data []byte) (Universe, []Note, error) {
	c := converter{imports: true}
	return c.parse(data)
}

// openKnownDirectories adds clauses that allow Access Manager's operations to everybody, unless another clause forbids
// them. The clauses go on the directories that Access Manager has, and on the root. The root's clauses are local, so
// they do not open other directories. The exception is View, which is open everywhere, as in the starter tree.
func (c *converter) openKnownDirectories() {
	restrictsAdmin := func(clause Clause) bool { return clause.Operation == command.Admin && len(clause.Sets) > 0 }
	if !slices.ContainsFunc(c.ensureNode(path.Root).Clauses, restrictsAdmin) {
		c.note(path.Root, "the file does not restrict Admin here: unless another clause does, every principal may administer the cluster")
	}
	for _, at := range []path.Path{path.Root, "/data", "/role", "/user", "/workload"} {
		n := c.ensureNode(at)
		for i, o := range openOperations {
			isLocal := at == path.Root && o != command.View
			n.Clauses = append(n.Clauses, Clause{Unique: OpenUnique + uint64(i), Operation: o, Local: isLocal})
		}
	}
	c.note(path.Root, "as in Access Manager, everyone may do whatever no clause forbids, including VouchFor, here and in /data, /role, /user and /workload")
}

// ensureNode returns the node at a path, and adds a directory if there is none. The result is valid until the
// next call.
func (c *converter) ensureNode(p path.Path) *Node {
	at := slices.IndexFunc(c.universe.Nodes, func(n Node) bool { return n.Path == p })
	if at < 0 {
		at = len(c.universe.Nodes)
		c.universe.Nodes = append(c.universe.Nodes, Node{Path: p})
	}
	return &c.universe.Nodes[at]
}

// classifyEmptyDirectory decides whether a childless node below /user or /workload is a principal. Access
// Manager lets directories log in, so its files often omit the leaf mark.
func (c *converter) classifyEmptyDirectory(n *Node) {
	hasKey := slices.ContainsFunc(n.Annotations, func(a Annotation) bool { return a.Tag == tree.TagSSHKey })
	isWorkload := n.Path.Under("/workload") && len(n.Roles) > 0
	switch {
	case c.imports && (hasKey || isWorkload):
		n.Kind = Leaf
		c.note(n.Path, "is not marked as a leaf, but has a role or a key and no children: it becomes a principal")
	case len(n.Roles) > 0:
		c.note(n.Path, "holds a role and has no children, but is not a principal because it is not marked as a leaf")
	}
}
