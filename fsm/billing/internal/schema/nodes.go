package schema

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
)

// This file has helpers for the nodes of the tree that billing refers to: projects and resources.

// FindProject returns the node of a project. The caller must already have validated the path.
func FindProject(r kv.Reader, project string) (*tree.Node, error) {
	p, _ := ParseProject(project)
	if n := tree.Find(r, p); n != nil {
		return n, nil
	}
	return nil, command.NotFound(p)
}

// FindResource returns the node of a resource. If the resource does not exist, the permission check has already refused
// every caller except a cluster operator, who passes all such checks.
func FindResource(r kv.Reader, resource string) (*tree.Node, error) {
	p, _ := ParseResource(resource)
	if n := tree.Find(r, p); n != nil {
		return n, nil
	}
	return nil, command.NotFound(p)
}

// IsSameNode reports whether the node at p has the unique id nodeID. It returns false if that node was removed, even if a
// new node has been created at the same path.
func IsSameNode(r kv.Reader, p path.Path, nodeID uint64) bool {
	n := tree.Find(r, p)
	return n != nil && n.NodeID == nodeID
}

// NeedAdmin requires Admin on a resource.
func NeedAdmin(resource string) ([]command.Need, error) {
	p, err := ParseResource(resource)
	return []command.Need{{Operation: command.Admin, Path: p}}, err
}

// NoteAbout returns an audit note that the readers of the paths can see.
func NoteAbout(what string, paths ...string) *command.Note {
	n := &command.Note{What: what}
	for _, s := range paths {
		if p, err := path.Parse(s); err == nil {
			n.Accounts = append(n.Accounts, p)
		}
	}
	return n
}
