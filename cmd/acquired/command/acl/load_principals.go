package acl

import (
	"slices"

	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/accessfile"
)

// markNewPrincipals turns the childless directories of an Access Manager dump that are meant to log in
// into leaves. A directory that the cluster already has stays one, so reloading a file changes nothing.
func markNewPrincipals(nodes []accessfile.Node, existing []*pb.ExportedNode) (notes []accessfile.Note) {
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
		if n.Kind != accessfile.Directory || staysDirectory[n.Path] || !identity.IsPrincipalPath(n.Path) {
			continue
		}
		hasKey := slices.ContainsFunc(n.Annotations, func(a accessfile.Annotation) bool { return a.Tag == tree.TagSSHKey })
		if hasKey {
			n.Kind = accessfile.Leaf
			notes = append(notes, accessfile.Note{Path: n.Path, Text: "becomes a principal even without a leaf mark, so that it can log in"})
		}
	}
	return notes
}
