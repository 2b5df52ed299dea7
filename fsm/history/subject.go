package history

import (
	"slices"

	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
)

// subject is the principal that a history query means by a path. Normally that is the path's present holder,
// followed through renames. If there is no such holder that the caller may see, or the holder did not exist in the
// queried period, the subject is whoever had the path at each time.
type subject struct {
	// nodeID is the unique node id of the present holder, or 0 to mean whoever had paths[0] at the time.
	nodeID uint64
	paths  []path.Path
}

func (q *question) subjectOf(p path.Path) subject {
	atPath := subject{paths: []path.Path{p}}
	today := tree.RefTo(q.present, p)
	if !identity.IsPrincipal(tree.Find(q.present, p)) || !q.knows(today) {
		return atPath
	}
	person := subject{today.NodeID, today.Paths(q.present)}
	existed := walk(q, func(then *kv.PastView, _ int64) bool { return person.find(then) != nil })
	if !slices.ContainsFunc(existed, func(s segment[bool]) bool { return s.value }) {
		return atPath
	}
	return person
}

// find returns the subject's node in a state of the past, or nil.
func (s subject) find(then kv.Reader) *tree.Node {
	if s.nodeID == 0 {
		return tree.Find(then, s.paths[0])
	}
	for _, p := range s.paths {
		if n := (tree.Ref{Path: p, NodeID: s.nodeID}).Find(then); n != nil {
			return n
		}
	}
	return nil
}
