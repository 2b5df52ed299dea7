package tree

import (
	"strings"
	"sync/atomic"

	"acquired/fsm/command"
	"acquired/fsm/internal/permission"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/policy"
	"acquired/proto/fault"
)

// Kind says what a node is.
type Kind uint8

// The kinds are stored: never change one.
const (
	// Directory has children.
	Directory Kind = iota
	// Leaf has none.
	Leaf
	// Account is kept by the ledger, which alone makes and removes it. Like a
	// directory it may have children.
	Account
	// Kept is made, renamed and removed by the commands of one domain alone: see
	// Keeper. Like a directory it may have children.
	Kept
)

// String gives the name of the kind in the API.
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

// Node is a name. The root always exists; every other node has a parent, which is no
// leaf.
type Node struct {
	Path path.Path
	Kind Kind
	// Created is the index of the command that made it.
	Created uint64
	// Born tells the node from all others there ever were, of whatever name: it is
	// Created and, in the lower bits, its place among those made at that index. A node
	// that is removed and made again is another one.
	Born uint64
	// Memo is what readers worked out about the node. It is no part of the state.
	Memo *Memo
}

func (n *Node) fields(f kv.Fields) kv.Fields {
	return f.Path(&n.Path).Uint8((*uint8)(&n.Kind)).Uint(&n.Created, &n.Born)
}

// Memo is shared by all versions of the state that have the same node: what is in
// it says for which it holds.
type Memo struct {
	Rights atomic.Pointer[policy.Rights]
	Held   atomic.Pointer[policy.Held]
}

// The folders at the top, and the only ones there may be.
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

// The last segments of the roles that the one manager of a project has, and its members.
const (
	ManagerRole = "+manager"
	MemberRole  = "+member"
)

var tops = []path.Path{Accounts, Data, Queues, Roles, Users, Workloads}

// topsSince gives the folders that there may be at the top since a format.
func topsSince(format uint32) []path.Path {
	if format < 2 {
		return tops
	}
	if format < 3 {
		return []path.Path{Accounts, Data, Projects, Queues, Resources, Roles, Users, Workloads}
	}
	return []path.Path{Accounts, Data, Drives, Projects, Queues, Resources, Roles, Users, Workloads}
}

// Keeper says what the kept nodes at a path are, such as "projects"; ok is false where everybody
// may make nodes who has Write.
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

// ProjectOf gives the project of a role of a project.
func ProjectOf(role path.Path) path.Path { return Projects + role.Parent()[len(ProjectRoles):] }

// IsRole says whether the node is a role, and no directory of roles. Those of projects
// are kept, and begin with "+".
func IsRole(n *Node) bool {
	return Roles.Covers(n.Path) && (n.Kind == Leaf || n.Kind == Kept && n.Path.Base()[0] == '+')
}

// MaxNodes is how many nodes a tree may have: all are in memory, at about half a
// KiB each.
const MaxNodes = 1 << 24

// Schema lists the tables of the package.
var Schema kv.Schema

var nodes = kv.NewHashed(&Schema, "tree/node", (*Node).fields,
	func(n Node) path.Path { return n.Path }, 0).HeldBy(withMemo)

// withMemo gives the node a memo, which lies beside it in memory.
func withMemo(n Node) *Node {
	held := &struct {
		Node
		memo Memo
	}{Node: n}
	held.Memo = &held.memo
	return &held.Node
}

// count is how many there are of what has a limit. Made of the nodes were made at
// the index.
type count struct{ nodes, boundaries, index, made uint64 }

func (c *count) fields(f kv.Fields) kv.Fields {
	return f.Uint(&c.nodes, &c.boundaries, &c.index, &c.made)
}

const theCount = kv.StringKey("nodes")

var counts = kv.NewTable(&Schema, "tree/count", (*count).fields, func(count) kv.StringKey { return theCount }, kv.Resident)

// root stands for the root until something hangs on it.
var root = &Node{Path: path.Root, Memo: new(Memo)}

// RootNode returns a node that stands for the root in any state, without a lookup.
func RootNode() *Node { return root }

// Find gives the node at the path, or nil. Nobody may change it.
func Find(r kv.Reader, p path.Path) *Node { return orRoot(nodes.Ref(r, p), p) }

// FindBoth is Find for two paths, in less time than two calls take.
func FindBoth(r kv.Reader, p, q path.Path) (*Node, *Node) {
	n, m := nodes.Refs(r, p, q)
	return orRoot(n, p), orRoot(m, q)
}

func orRoot(n *Node, p path.Path) *Node {
	if n == nil && p == path.Root {
		return root
	}
	return n
}

// Nearest gives the node at the path or, if there is none, at the nearest path
// above it that has one.
func Nearest(r kv.Reader, p path.Path) *Node {
	for {
		if n := Find(r, p); n != nil {
			return n
		}
		p = p.Parent()
	}
}

// Count gives how many nodes there are, without the root.
func Count(r kv.Reader) uint64 {
	c, _ := counts.Get(r, theCount)
	return c.nodes
}

// birthBits of Node.Born are its place among those made at one index.
const birthBits = 20

// maxMade is how many nodes may be made at one index.
const maxMade = 1<<birthBits - 1

// IndexOfBirth gives the index at which a node was made of Node.Born.
func IndexOfBirth(born uint64) uint64 { return born >> birthBits }

// bear counts one more node, and gives its Born. It refuses what there is too much of.
func bear(tx *command.Tx) (born uint64, err error) {
	c, _ := counts.Get(tx, theCount)
	if c.index != tx.Index {
		c.index, c.made = tx.Index, 0
	}
	switch {
	case c.nodes >= MaxNodes:
		return 0, fault.Exhausted.New("there are %d nodes, which is the most", c.nodes)
	case c.made >= maxMade:
		return 0, fault.Exhausted.New("%d nodes were made at index %d, which is the most", c.made, c.index)
	}
	c.nodes++
	c.made++
	counts.Put(tx.Tx, c)
	return c.index<<birthBits | c.made, nil
}

// Create makes a node, whose parent must be there and no leaf. It refuses what exists,
// and names at the top that are not among those there may be.
func Create(tx *command.Tx, p path.Path, kind Kind) error {
	if Find(tx, p) != nil {
		return fault.Exists.New("%s exists", p).With("path", string(p))
	}
	if err := checkNotAlias(tx, p); err != nil {
		return err
	}
	parent := Find(tx, p.Parent())
	switch {
	case parent == nil:
		return fault.NotFound.New("nothing at %s, which is to be the parent of %s", p.Parent(), p).With("path", string(p.Parent()))
	case parent.Kind == Leaf:
		return fault.Conflict.New("%s is no directory, so nothing can be below it", parent.Path).With("path", string(parent.Path))
	case parent.Path == path.Root:
		if err := checkTop(p, kind, topsSince(tx.Format)); err != nil {
			return err
		}
	}
	born, err := bear(tx)
	if err != nil {
		return err
	}
	if err := nodeLimit.Charge(tx, callerOf(tx), bornKey(born)); err != nil {
		return err
	}
	nodes.Insert(tx.Tx, Node{Path: p, Kind: kind, Created: tx.Index, Born: born})
	note(tx, Event{What: Created, Path: p})
	for i := range tx.Hooks {
		if created := tx.Hooks[i].Create; created != nil {
			created(tx, p)
		}
	}
	return nil
}

func checkTop(p path.Path, kind Kind, tops []path.Path) error {
	for _, top := range tops {
		if p == top && kind == Directory {
			return nil
		}
	}
	var names []string
	for _, top := range tops {
		names = append(names, string(top))
	}
	return fault.Invalid.New("%s: at the top there are only the directories %s", p, strings.Join(names, ", "))
}

// OpenAccount makes the node of an account, and the directories that are missing
// above it. A directory that is there becomes an account.
func OpenAccount(tx *command.Tx, p path.Path) error {
	if n := Find(tx, p); n != nil && n.Kind == Directory {
		nodes.Put(tx.Tx, Node{Path: p, Kind: Account, Created: n.Created, Born: n.Born})
		note(tx, Event{What: Created, Path: p})
		return nil
	}
	if err := CreateParents(tx, p); err != nil {
		return err
	}
	return Create(tx, p, Account)
}

// CloseAccount takes the node of an account away. If something is below it or hangs
// on it, it becomes a directory.
func CloseAccount(tx *command.Tx, p path.Path) {
	n := Find(tx, p)
	_, hasTexts := texts.Get(tx, p)
	if !hasTexts && len(Clauses(tx, p)) == 0 && !permission.IsMarked(tx, p) && !HasChildren(tx, p) {
		Delete(tx, p)
		return
	}
	note(tx, Event{What: Removed, Path: p})
	nodes.Put(tx.Tx, Node{Path: p, Kind: Directory, Created: n.Created, Born: n.Born})
}

// Keep makes a kept node. A leaf that is there becomes one, with what hangs on it.
func Keep(tx *command.Tx, p path.Path) error {
	n := Find(tx, p)
	if n == nil || n.Kind != Leaf {
		return Create(tx, p, Kept)
	}
	nodes.Put(tx.Tx, Node{Path: p, Kind: Kept, Created: n.Created, Born: n.Born})
	note(tx, Event{What: Created, Path: p})
	return nil
}

// CreateParents makes the directories that are missing above a path.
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

// Delete removes a node that has no children, with its annotations, after every domain has ended
// what depends on it. Call CheckRemove first.
func Delete(tx *command.Tx, p path.Path) {
	runRemovalHooks(tx, func(h *command.Hooks) {
		if h.Remove != nil {
			h.Remove(tx, p)
		}
	})
	n := Find(tx, p)
	for _, before := range BeforeDelete {
		before(tx, n)
	}
	keepContact(tx, n)
	renames.Delete(tx.Tx, bornKey(n.Born))
	nodeLimit.Release(tx, bornKey(n.Born))
	note(tx, Event{What: Removed, Path: p})
	asRemovalWork(tx, func() { permission.Forget(tx, permission.Node{Path: p, Born: n.Born}) })
	retiredVersions.Delete(tx.Tx, bornKey(n.Born))
	nodes.Delete(tx.Tx, p)
	texts.Delete(tx.Tx, p)
	clauseTable.Delete(tx.Tx, p)
	c, _ := counts.Get(tx, theCount)
	c.nodes--
	counts.Put(tx.Tx, c)
}
