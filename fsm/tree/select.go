package tree

import (
	"iter"
	"slices"

	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/selector"
)

// textsByLabel includes the texts that are not in force, because that depends on the time of a query.
var textsByLabel = kv.NewSearchIndex(&Schema, texts, "tree/text_by_label", func(t *nodeTexts) (terms []uint32) {
	for _, text := range t.all {
		terms = append(terms, selector.Label{Key: text.Tag, Value: text.Text}.Term())
	}
	return terms
})

// projectsByID leads from the records that hold only the id of a project to its node.
var projectsByID = kv.NewSearchIndex(&Schema, nodes, "tree/project_by_id", func(n *Node) []uint32 {
	if !IsProject(n.Path) {
		return nil
	}
	return []uint32{idTerm(n.NodeID)}
})

// idTerm hashes a node's id, by multiplying it by 2^64 divided by the golden ratio.
func idTerm(nodeID uint64) uint32 { return uint32(nodeID * 0x9e3779b97f4a7c15 >> 32) }

// ProjectWithID returns the path of the project with an id (Node.NodeID), or "".
func ProjectWithID(v *kv.View, nodeID uint64) path.Path {
	for n := range projectsByID.Scan(v, idTerm(nodeID)) {
		if n.NodeID == nodeID {
			return n.Path
		}
	}
	return ""
}

// A Selection says how a list finds the nodes that match a selector.
type Selection struct {
	Selector selector.Selector
	// Lookup yields at least the paths that have a label.
	Lookup func(selector.Label) iter.Seq[path.Path]
	// Labels returns the labels of a node. ok is false if the list must not show it, or its caller may not read them.
	Labels func(n *Node) (labels []selector.Label, ok bool)
}

// PathsWithText is a Selection.Lookup for text annotations.
func PathsWithText(v *kv.View, label selector.Label) iter.Seq[path.Path] {
	return func(yield func(path.Path) bool) {
		for t := range textsByLabel.Scan(v, label.Term()) {
			if !yield(t.path) {
				return
			}
		}
	}
}

// Filter is like Matching, but replaces the scan with the index if it can. The scan must be one of the subtree at
// dir, which starts after a cursor.
func (s Selection) Filter(r kv.Reader, scan iter.Seq[*Node], dir, after path.Path) iter.Seq[*Node] {
	if paths, ok := selector.Candidates(s.Selector, s.Lookup); ok {
		if after != "" {
			after = max(after, dir) // a scan with any cursor leaves out dir itself
		}
		return s.Matching(Among(r, paths, dir, after))
	}
	return s.Matching(scan)
}

// Matching yields the nodes that match, or all nodes if the selector is empty. A list must derive its cursor and the
// size of its page from these alone, so that they do not depend on labels that the caller may not read.
func (s Selection) Matching(nodes iter.Seq[*Node]) iter.Seq[*Node] {
	if s.Selector.IsEmpty() {
		return nodes
	}
	return func(yield func(*Node) bool) {
		for n := range nodes {
			if labels, ok := s.Labels(n); ok && s.Selector.Matches(labels) && !yield(n) {
				return
			}
		}
	}
}

// Among is like Subtree, but yields only the nodes at the given paths. It sorts that slice in place.
func Among(r kv.Reader, paths []path.Path, dir, after path.Path) iter.Seq[*Node] {
	slices.Sort(paths)
	paths = slices.Compact(paths)
	return func(yield func(*Node) bool) {
		for _, p := range paths {
			if p <= after || !dir.Covers(p) {
				continue
			}
			if n := Find(r, p); n != nil && !yield(n) {
				return
			}
		}
	}
}
