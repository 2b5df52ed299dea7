package acl

import (
	"slices"

	"acquired/cmd/acquired/access/universe"
	"acquired/fsm/identity"
	"acquired/fsm/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// markNewPrincipals turns the childless directories of an Access Manager dump that are meant to log in
// into leaves. A directory that the cluster already has stays one, so reloading a file changes nothing.
func markNewPrincipals(nodes []universe.Node, existing []*pb.ExportedNode) (notes []universe.Note) {
	staysDirectory := make(map[path.Path]bool)
	for _, n := range existing {
		staysDirectory[path.Path(n.Node.Path)] = n.Node.Kind == "directory"
	}
	for i := range nodes {
		for above := range nodes[i].Path.Ancestors() {
			if above != nodes[i].Path {
				staysDirectory[above] = true
			}
		}
	}
	for i := range nodes {
		n := &nodes[i]
		if n.Kind != universe.Directory || staysDirectory[n.Path] || !identity.IsPrincipalPath(n.Path) {
			continue
		}
		hasKey := slices.ContainsFunc(n.Annotations, func(a universe.Annotation) bool { return a.Tag == tree.TagSSHKey })
		if hasKey {
			n.Kind = universe.Leaf
			notes = append(notes, universe.Note{Path: n.Path, Text: "becomes a principal even without a leaf mark, so that it can log in"})
		}
	}
	return notes
}
