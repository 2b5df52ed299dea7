package history

import (
	"slices"

	"acquired/fsm/identity"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
)

// subject is whom a question about a path is about: its present holder, under whatever path she had at the
// time. If she did not exist in the period, or there is none, it is about those who had the path then.
type subject struct {
	// born is 0 for the holders of the time.
	born  uint64
	paths []path.Path
}

func (q *question) subjectOf(p path.Path) subject {
	atPath := subject{paths: []path.Path{p}}
	today := tree.RefTo(q.present, p)
	if !identity.IsPrincipal(tree.Find(q.present, p)) || !q.knows(today) {
		return atPath
	}
	person := subject{today.Born, today.Paths(q.present)}
	existed := walk(q, func(then *kv.PastView, _ int64) bool { return person.find(then) != nil })
	if !slices.ContainsFunc(existed, func(s segment[bool]) bool { return s.value }) {
		return atPath
	}
	return person
}

// find returns the subject's node in a state of the past, or nil.
func (s subject) find(then kv.Reader) *tree.Node {
	if s.born == 0 {
		return tree.Find(then, s.paths[0])
	}
	for _, p := range s.paths {
		if n := (tree.Ref{Path: p, Born: s.born}).Find(then); n != nil {
			return n
		}
	}
	return nil
}
