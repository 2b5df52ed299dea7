package identity

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// Commands lists the package's commands and queries.
var Commands command.Set

// Schema lists the tables of the package.
var Schema kv.Schema

// IsPrincipalPath reports whether the path is below /user or /workload.
func IsPrincipalPath(p path.Path) bool {
	return tree.Users.Covers(p) && p != tree.Users || tree.Workloads.Covers(p) && p != tree.Workloads
}

// IsPrincipal reports whether the node is a principal: a leaf below /user or /workload.
func IsPrincipal(n *tree.Node) bool {
	return n != nil && n.Kind == tree.Leaf && IsPrincipalPath(n.Path)
}

// ParsePrincipal parses a path below /user or /workload. It does not check that the principal exists.
func ParsePrincipal(s string) (path.Path, error) {
	p, err := path.Parse(s)
	if err != nil {
		return "", err
	}
	if !IsPrincipalPath(p) {
		return "", fault.Invalid.New("invalid principal %[3]s: the path must be below %[1]s or %[2]s", tree.Users, tree.Workloads, p)
	}
	return p, nil
}
