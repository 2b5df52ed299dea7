package accessfile

import (
	"encoding/json"

	"acquired/proto/fault"
)

// bootNode is a node of the nested file from which Access Manager boots.
type bootNode struct {
	Path     string           `json:"path"`
	Meta     []bootAnnotation `json:"meta"`
	Children []bootNode       `json:"children"`
}

// bootAnnotation is an ACE, an applied role, a mark or a text, depending on its tag.
type bootAnnotation struct {
	Tag       string `json:"tag"`
	Data      string `json:"data"`
	Role      string `json:"role"`
	Operation string `json:"op"`
	Local     bool   `json:"local"`
	ACLs      []struct {
		Roles []string `json:"roles"`
	} `json:"acls"`
	Start json.Number `json:"startMillis"`
	End   json.Number `json:"endMillis"`
	// The cluster assigns its own numbers, so two ACEs that share one are both kept.
	Unique  json.Number `json:"unique"`
	Version json.Number `json:"version"`
	Global  json.Number `json:"global"`
}

// allNodes returns the nodes of a file in either layout.
func (f *oldFile) allNodes() ([]oldNode, error) {
	if f.Path == "" && f.Meta == nil && f.Children == nil {
		return f.Nodes, nil
	}
	return f.appendFlattened(f.Nodes)
}

// appendFlattened appends the node and its descendants.
func (b *bootNode) appendFlattened(nodes []oldNode) (_ []oldNode, err error) {
	flat := oldNode{Path: b.Path}
	for _, a := range b.Meta {
		if isNonzero(a.Start) || isNonzero(a.End) {
			return nil, fault.Invalid.New("node %.80q: the annotation %.20q has a start or end time, and cannot be loaded: remove it from the file, and add it with its times after the load", b.Path, a.Tag)
		}
		flat.add(a)
	}
	nodes = append(nodes, flat)
	for i := range b.Children {
		if nodes, err = b.Children[i].appendFlattened(nodes); err != nil {
			return nil, err
		}
	}
	return nodes, nil
}

func isNonzero(n json.Number) bool { return n != "" && n != "0" }

func (n *oldNode) add(a bootAnnotation) {
	switch a.Tag {
	case "dir": // the default
	case "leaf":
		n.Leaf = true
	case "applied-role":
		n.AppliedRoles = append(n.AppliedRoles, a.Role)
	case "ace":
		ace := oldACE{Operation: a.Operation, Local: a.Local}
		for _, list := range a.ACLs {
			ace.ACLs = append(ace.ACLs, list.Roles)
		}
		n.ACEs = append(n.ACEs, ace)
	default:
		n.Annotations = append(n.Annotations, oldAnnotation{Tag: a.Tag, Data: a.Data})
	}
}
