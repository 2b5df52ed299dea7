package tree

import (
	"strings"

	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
)

// capitalizedUsers indexes the nodes below Users whose names contain capital letters. The key is the path with the
// name in lower case, so /user/Ada is found under /user/ada.
var capitalizedUsers = kv.NewIndex(&Schema, nodes, "tree/capitalized_user", func(n Node, add func(path.Path)) {
	if !Users.Covers(n.Path) {
		return
	}
	if lower := withLowerCaseName(n.Path); lower != n.Path {
		add(lower)
	}
})

func withLowerCaseName(p path.Path) path.Path {
	name := p.Base()
	return p[:len(p)-len(name)] + path.Path(strings.ToLower(name))
}

// FindUserInAnyCase returns the node at a path below Users, or else one in the same directory whose name
// differs only in letter case, or nil.
func FindUserInAnyCase(r kv.Reader, p path.Path) *Node {
	lower := withLowerCaseName(p)
	if n := Find(r, p); n != nil {
		return n
	}
	if n := Find(r, lower); n != nil {
		return n
	}
	for n := range capitalizedUsers.Scan(r, lower, nil, false) {
		return Find(r, n.Path)
	}
	return nil
}
