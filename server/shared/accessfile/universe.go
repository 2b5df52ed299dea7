package accessfile

import (
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
)

// Limits of a file.
const (
	// MaxSize is in bytes.
	MaxSize = 256 << 20
	// MaxNodes is the most nodes in one file.
	MaxNodes = 1_000_000
)

// Universe is an access tree, or a part of one. The zero value has no nodes.
type Universe struct {
	// Nodes are sorted by path, without duplicates. A node's parents need not be included.
	Nodes []Node
}

// Kind says what a node is.
type Kind uint8

// The kinds of a node.
const (
	// Directory has nodes below it.
	Directory Kind = iota
	// Leaf cannot have nodes below it.
	Leaf
	// Account is a node that only the ledger can create.
	Account
	// Kept is a node that another domain manages, such as a project.
	Kept
)

var kindNames = [...]string{Directory: "directory", Leaf: "leaf", Account: "account", Kept: "kept"}

// String returns the kind's name in the API and in files.
func (k Kind) String() string {
	if int(k) < len(kindNames) {
		return kindNames[k]
	}
	return "unknown"
}

func parseKind(name string) (Kind, bool) {
	k := slices.Index(kindNames[:], strings.ToLower(name))
	return Kind(max(k, 0)), k >= 0
}

// Node is a path with its roles, rules and annotations.
type Node struct {
	Path path.Path
	Kind Kind
	// Roles are the applied roles, sorted by name and without duplicates.
	Roles []Role
	// Clauses are in the order of the file.
	Clauses []Clause
	// Annotations are the text annotations, in the order of the file.
	Annotations []Annotation
	// Grants and Denials are ordered by subject and operation. Denials is empty but not nil
	// if the file says that there are none: see Replace.
	Grants  []Grant
	Denials []Denial
	// Source names the identity source that manages the principal. A plan does not create such a node.
	Source string
}

// Period is a time of validity, in log time as nanoseconds since 1970. 0 means no start or no end.
type Period struct {
	Start, End int64
}

// Role is a role that is applied to a node.
type Role struct {
	Role path.Path
	Period
	// Source names the identity source that gave it. A plan does not apply such a role.
	Source string
}

// Clause restricts an operation to principals who hold at least one role from each set.
type Clause struct {
	// Unique is the clause's number on its node. 0 takes the next free one.
	Unique    uint64
	Operation command.Operation
	// Sets are each sorted. A clause without sets allows everybody, and one with an empty set allows nobody.
	Sets [][]path.Path
	// Local limits the clause to its own node. Otherwise it also applies below.
	Local bool
	// EndWidens must be set if the clause has an end, to confirm that its expiry may widen access.
	EndWidens bool
	Period
	// Default marks a clause that does not bind the holder of a grant. Strict is set if the file says "default: false"
	// explicitly, which matters to mode Replace.
	Default, Strict bool
}

// Annotation is a text on a node.
type Annotation struct {
	Tag string
	// Unique distinguishes annotations with the same tag. 0 takes the next free number.
	Unique uint64
	Text   string
	Period
	// Source names the identity source that wrote it. A plan does not write such an annotation.
	Source string
}

// Note is a remark about a file that the user should see. It is not an error.
type Note struct {
	Path path.Path
	Text string
}

// String returns the note as a line.
func (n Note) String() string { return string(n.Path) + ": " + n.Text }

// The top-level folders, which are always directories.
const (
	accountFolder path.Path = "/account"
	roleFolder    path.Path = "/role"
)

var tops = []path.Path{accountFolder, "/data", tree.Drives, tree.Projects, "/queue", tree.Resources, roleFolder, "/user", "/workload"}

// isTopLevel reports whether p is the root or a top-level folder. A file may list such a node even in mode
// Add, and a plan never removes it.
func isTopLevel(p path.Path) bool { return p == path.Root || slices.Contains(tops, p) }

// parents returns the set of all the nodes' ancestors.
func parents(nodes []Node) map[path.Path]bool {
	above := make(map[path.Path]bool)
	for i := range nodes {
		for p := nodes[i].Path; p != path.Root; {
			p = p.Parent()
			if above[p] {
				break
			}
			above[p] = true
		}
	}
	return above
}

// defaultKind returns the kind of a node whose file states none.
func defaultKind(p path.Path, hasChildren bool) Kind {
	if _, kept := tree.Keeper(p); kept {
		return Kept
	}
	switch {
	case hasChildren || isTopLevel(p):
		return Directory
	case accountFolder.Covers(p):
		return Account
	}
	return Leaf
}

func sortNodes(nodes []Node) {
	slices.SortFunc(nodes, func(a, b Node) int { return strings.Compare(string(a.Path), string(b.Path)) })
}

// normalSet sorts a set of roles in place and removes duplicates. It returns nil for an empty set.
func normalSet(set []path.Path) []path.Path {
	if len(set) == 0 {
		return nil
	}
	slices.Sort(set)
	return slices.Compact(set)
}
