package tree

import (
	"slices"
	"strings"
	"sync/atomic"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree/grants"
	"acquired/fsm/tree/policy"
	"acquired/proto/fault"
)

// Kind is the type of a node.
type Kind uint8

// These values are stored, and must never change.
const (
	// Directory is a node that can have children.
	Directory Kind = iota
	// Leaf is a node that cannot have children.
	Leaf
	// Account is a ledger account. Only the ledger creates and removes it. It can have children.
	Account
	// Kept is a node that another domain manages, such as a project: see Keeper. Only that domain's commands
	// may create, rename or remove it. It can have children.
	Kept
)

// String returns the kind's name in the API.
func (k Kind) String() string {
	switch k {
	case Directory:
		return "directory"
	case Leaf:
		return "leaf"
	case Account:
		return "account"
	case Kept:
		return "kept"
	}
	return "unknown"
}

// Node is a named object, such as a user, a role or an account. The root always exists. Every other node
// has a parent, which is not a leaf.
type Node struct {
	Path path.Path
	Kind Kind
	// Created is the log index at which the node was created.
	Created uint64
	// NodeID is the node's unique id. It survives a rename, and is never reused: a node that is removed and
	// created again gets a new one. Its high bits are Created, and its low bits number the nodes that
	// were created at that index.
	NodeID uint64
	// Memo caches values that are derived from the state. It is not stored or replicated.
	Memo *Memo
}

func (n *Node) fields(f kv.Fields) kv.Fields {
	return f.Path(&n.Path).Uint8((*uint8)(&n.Kind)).Uint(&n.Created, &n.NodeID)
}

// Memo caches a node's access policies and the roles that it holds. All versions of the state that contain
// the node share one Memo, so each cached value records the versions for which it is valid.
type Memo struct {
	Rights atomic.Pointer[policy.Rights]
	Held   atomic.Pointer[policy.Held]
}

// The top-level directories. The root can have no other children.
const (
	Users     path.Path = "/user"
	Workloads path.Path = "/workload"
	Roles     path.Path = "/role"
	Data      path.Path = "/data"
	Accounts  path.Path = "/account"
	Queues    path.Path = "/queue"
	Projects  path.Path = "/project"
	Resources path.Path = "/resource"
	Drives    path.Path = "/drive"
)

// ProjectRoles holds the roles of projects: those of /project/a are below /role/in/a.
const ProjectRoles path.Path = "/role/in"

// The last path segments of a project's built-in roles, for its single manager and for its members.
const (
	ManagerRole = "+manager"
	MemberRole  = "+member"
)

var format1TopLevel = []path.Path{Accounts, Data, Queues, Roles, Users, Workloads}

// topLevelDirectories returns the top-level directories that a format (a version of the stored state) allows.
// Format 2 added Projects and Resources, and format 3 added Drives.
func topLevelDirectories(format uint32) []path.Path {
	if format < 2 {
		return format1TopLevel
	}
	if format < 3 {
		return []path.Path{Accounts, Data, Projects, Queues, Resources, Roles, Users, Workloads}
	}
	return []path.Path{Accounts, Data, Drives, Projects, Queues, Resources, Roles, Users, Workloads}
}

// Keeper returns a name for the Kept nodes in p's part of the tree, such as "projects". ok reports whether only the
// domain that manages those nodes may create a node at p. If ok is false, anyone with Write may create ordinary
// nodes there, as below /queue.
func Keeper(p path.Path) (what string, ok bool) {
	switch {
	case p == Projects || p == Resources || p == Drives:
		return "", false
	case Drives.Covers(p):
		return "drives", true
	case Projects.Covers(p):
		return "projects", true
	case Resources.Covers(p):
		return "resources", true
	case ProjectRoles.Covers(p):
		return "roles of projects", true
	case Queues.Covers(p):
		return "queues", false
	}
	return "", false
}

// IsProject reports whether p is below /project, where every node is a project.
func IsProject(p path.Path) bool { return p != Projects && Projects.Covers(p) }

// IsResource reports whether p is below /resource, where every node is a resource.
func IsResource(p path.Path) bool { return p != Resources && Resources.Covers(p) }

// ProjectOf returns the project that a project role belongs to: /project/a for /role/in/a/+member.
func ProjectOf(role path.Path) path.Path { return Projects + role.Parent()[len(ProjectRoles):] }

// IsRole reports whether a node is a role, as opposed to a directory of roles. Ordinary roles are leaves.
// Project roles are Kept nodes whose names start with "+".
func IsRole(n *Node) bool {
	return Roles.Covers(n.Path) && (n.Kind == Leaf || (n.Kind == Kept && n.Path.Base()[0] == '+'))
}

// MaxNodes is the maximum number of nodes. All nodes are held in memory, at about 512 bytes each.
const MaxNodes = 1 << 24

// Schema lists the tables of the package.
var Schema kv.Schema

var nodes = kv.NewHashed(&Schema, "tree/node", (*Node).fields,
	func(n Node) path.Path { return n.Path }, 0).HeldBy(withMemo)

// withMemo returns a copy of the node with an empty Memo. One allocation holds both, so they are adjacent
// in memory.
func withMemo(n Node) *Node {
	combined := &struct {
		Node
		memo Memo
	}{Node: n}
	combined.Memo = &combined.memo
	return &combined.Node
}

// treeCounts is the single record with the counters for the tree's limits and node ids.
type treeCounts struct {
	nodes          uint64 // at most MaxNodes
	boundaries     uint64 // at most MaxBoundaries
	lastIndex      uint64 // the last log index at which a node was created
	createdAtIndex uint64 // the number of nodes created at lastIndex
}

func (c *treeCounts) fields(f kv.Fields) kv.Fields {
	return f.Uint(&c.nodes, &c.boundaries, &c.lastIndex, &c.createdAtIndex)
}

const countsKey = kv.StringKey("nodes")

var counts = kv.NewTable(&Schema, "tree/count", (*treeCounts).fields, func(treeCounts) kv.StringKey { return countsKey }, kv.Resident)

// root is the root node, which exists without a record in the table.
var root = &Node{Path: path.Root, Memo: new(Memo)}

// RootNode returns the root node without a lookup. It is valid in any state.
func RootNode() *Node { return root }

// Find returns the node at a path, or nil. The caller must not modify it.
func Find(r kv.Reader, p path.Path) *Node { return orRoot(nodes.Ref(r, p), p) }

// FindBoth looks up two paths. It is faster than two calls of Find.
func FindBoth(r kv.Reader, p, q path.Path) (*Node, *Node) {
	n, m := nodes.Refs(r, p, q)
	return orRoot(n, p), orRoot(m, q)
}

// orRoot returns n, the result of looking up p, or the root node if p is the root and has no record.
func orRoot(n *Node, p path.Path) *Node {
	if n == nil && p == path.Root {
		return root
	}
	return n
}

// Nearest returns the node at a path or, if there is none, its nearest existing ancestor.
func Nearest(r kv.Reader, p path.Path) *Node {
	for {
		if n := Find(r, p); n != nil {
			return n
		}
		p = p.Parent()
	}
}

// Count returns the number of nodes, excluding the root.
func Count(r kv.Reader) uint64 {
	c, _ := counts.Get(r, countsKey)
	return c.nodes
}

// sequenceBits is the number of low bits of Node.NodeID that number the nodes created at one log index.
const sequenceBits = 20

// maxCreatedPerIndex is the maximum number of nodes that one log entry can create.
const maxCreatedPerIndex = 1<<sequenceBits - 1

// IndexOfBirth returns the log index at which a node was created, given its id (Node.NodeID).
func IndexOfBirth(nodeID uint64) uint64 { return nodeID >> sequenceBits }

// allocateNodeID counts a new node and returns its id. It enforces MaxNodes and maxCreatedPerIndex.
func allocateNodeID(tx *command.Tx) (nodeID uint64, err error) {
	c, _ := counts.Get(tx, countsKey)
	if c.lastIndex != tx.Index {
		c.lastIndex = tx.Index
		c.createdAtIndex = 0
	}
	switch {
	case c.nodes >= MaxNodes:
		return 0, fault.Exhausted.New("the access tree has reached its limit of %d nodes", c.nodes)
	case c.createdAtIndex >= maxCreatedPerIndex:
		return 0, fault.Exhausted.New("too many nodes were created at once: log entry %[2]d has reached the limit of %[1]d", c.createdAtIndex, c.lastIndex)
	}
	c.nodes++
	c.createdAtIndex++
	counts.Put(tx.Tx, c)
	return c.lastIndex<<sequenceBits | c.createdAtIndex, nil
}

// Create creates a node, counts it against the caller's limit, and runs each domain's Create hook. The
// path must be free, and its parent must exist and not be a leaf. Only the fixed top-level directories can
// be created in the root.
func Create(tx *command.Tx, p path.Path, kind Kind) error {
	if Find(tx, p) != nil {
		return fault.Exists.New("%s already exists", p).With("path", string(p))
	}
	if err := checkNotAlias(tx, p); err != nil {
		return err
	}
	parent := Find(tx, p.Parent())
	switch {
	case parent == nil:
		return fault.NotFound.New("cannot create %[2]s: its parent %[1]s does not exist", p.Parent(), p).With("path", string(p.Parent()))
	case parent.Kind == Leaf:
		return fault.Conflict.New("cannot create anything below %s: it is not a directory", parent.Path).With("path", string(parent.Path))
	case parent.Path == path.Root:
		if err := checkTopLevel(p, kind, topLevelDirectories(tx.Format)); err != nil {
			return err
		}
	}
	nodeID, err := allocateNodeID(tx)
	if err != nil {
		return err
	}
	if err := nodeLimit.Charge(tx, callerOf(tx), nodeIDKey(nodeID)); err != nil {
		return err
	}
	nodes.Insert(tx.Tx, Node{Path: p, Kind: kind, Created: tx.Index, NodeID: nodeID})
	recordEvent(tx, Event{What: Created, Path: p})
	for i := range tx.Hooks {
		if hook := tx.Hooks[i].Create; hook != nil {
			hook(tx, p)
		}
	}
	return nil
}

// checkTopLevel refuses a child of the root that is not one of the allowed directories.
func checkTopLevel(p path.Path, kind Kind, allowed []path.Path) error {
	if kind == Directory && slices.Contains(allowed, p) {
		return nil
	}
	var names []string
	for _, dir := range allowed {
		names = append(names, string(dir))
	}
	return fault.Invalid.New("%s: the only top-level directories allowed are %s", p, strings.Join(names, ", "))
}

// OpenAccount creates the node of an account, and any missing parent directories. An existing directory at
// the path becomes the account.
func OpenAccount(tx *command.Tx, p path.Path) error {
	if n := Find(tx, p); n != nil && n.Kind == Directory {
		nodes.Put(tx.Tx, Node{Path: p, Kind: Account, Created: n.Created, NodeID: n.NodeID})
		recordEvent(tx, Event{What: Created, Path: p})
		return nil
	}
	if err := CreateParents(tx, p); err != nil {
		return err
	}
	return Create(tx, p, Account)
}

// CloseAccount removes the node of an account. If the node has children, texts or access rules, it becomes
// a directory instead.
func CloseAccount(tx *command.Tx, p path.Path) {
	n := Find(tx, p)
	_, hasTexts := texts.Get(tx, p)
	if !hasTexts && len(Clauses(tx, p)) == 0 && !grants.IsMarked(tx, p) && !HasChildren(tx, p) {
		Delete(tx, p)
		return
	}
	recordEvent(tx, Event{What: Removed, Path: p})
	nodes.Put(tx.Tx, Node{Path: p, Kind: Directory, Created: n.Created, NodeID: n.NodeID})
}

// Keep creates a Kept node. An existing leaf at the path is converted, and retains its id and annotations.
func Keep(tx *command.Tx, p path.Path) error {
	n := Find(tx, p)
	if n == nil || n.Kind != Leaf {
		return Create(tx, p, Kept)
	}
	nodes.Put(tx.Tx, Node{Path: p, Kind: Kept, Created: n.Created, NodeID: n.NodeID})
	recordEvent(tx, Event{What: Created, Path: p})
	return nil
}

// CreateParents creates the missing ancestors of a path as directories.
func CreateParents(tx *command.Tx, p path.Path) error {
	for above := range p.Parent().Ancestors() {
		if Find(tx, above) != nil {
			continue
		}
		if err := Create(tx, above, Directory); err != nil {
			return err
		}
	}
	return nil
}

// BeforeDelete is called before a node is deleted.
//
// Deprecated: Set Hooks.Remove in the fsm.Domain.
var BeforeDelete []func(tx *command.Tx, n *Node)

// Delete removes a node that has no children, with its annotations. Each domain's Remove hook runs first,
// to clean up the records that depend on the node. Call CheckRemove before Delete.
func Delete(tx *command.Tx, p path.Path) {
	runRemovalHooks(tx, func(h *command.Hooks) {
		if h.Remove != nil {
			h.Remove(tx, p)
		}
	})
	n := Find(tx, p)
	for _, hook := range BeforeDelete {
		hook(tx, n)
	}
	keepContact(tx, n)
	renames.Delete(tx.Tx, nodeIDKey(n.NodeID))
	nodeLimit.Release(tx, nodeIDKey(n.NodeID))
	// Record the event before deleting the node's rules, which decide who may see it.
	recordEvent(tx, Event{What: Removed, Path: p})
	asRemovalWork(tx, func() { grants.Forget(tx, grants.Node{Path: p, NodeID: n.NodeID}) })
	retiredVersions.Delete(tx.Tx, nodeIDKey(n.NodeID))
	nodes.Delete(tx.Tx, p)
	texts.Delete(tx.Tx, p)
	clauseTable.Delete(tx.Tx, p)
	c, _ := counts.Get(tx, countsKey)
	c.nodes--
	counts.Put(tx.Tx, c)
}
