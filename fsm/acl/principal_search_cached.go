package acl

import (
	"iter"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
)

// cachedHolders yields the nodes to which a role of the set is applied, and their descendants, which inherit the
// role. It reads from a cache, and may yield a node more than once.
func cachedHolders(v *command.ReadView, set []path.Path) iter.Seq[*tree.Node] {
	return func(yield func(*tree.Node) bool) {
		for _, role := range set {
			for n := range AppliedTo(v, role) {
				if !yieldWithDescendants(v, n, yield) {
					return
				}
			}
		}
	}
}

// yieldWithDescendants yields a node and all nodes below it, and reports whether to continue.
func yieldWithDescendants(v *command.ReadView, top *tree.Node, yield func(*tree.Node) bool) bool {
	if top.Kind == tree.Leaf {
		return yield(top)
	}
	for n := range tree.Subtree(v, top.Path, "") {
		if !yield(n) {
			return false
		}
	}
	return true
}
