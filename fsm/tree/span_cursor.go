package tree

import (
	"cmp"
	"slices"
	"sort"

	"acquired/fsm/kv"
	"acquired/fsm/path"
)

// spanCursor merges the spans of several roles, only as far as a page needs them.
type spanCursor struct {
	spans []span
	// lists have the remaining positions. None is empty, and the one that starts earliest is last.
	lists [][]int32
}

func latestFirst(a, b []int32) int { return cmp.Compare(b[0], a[0]) }

// candidates returns the spans that the roles may open.
func (x *spanIndex) candidates(r kv.Reader, roles []path.Path) *spanCursor {
	var lists [][]int32
	nodesChanged := nodes.Stamp(r) != x.nodesStamp
	for _, role := range append([]path.Path{anyRole}, roles...) {
		if known := x.byRole[role]; known != nil {
			lists = append(lists, known.occupied)
			if nodesChanged {
				lists = append(lists, known.empty)
			}
		}
	}
	lists = slices.DeleteFunc(lists, func(list []int32) bool { return len(list) == 0 })
	slices.SortFunc(lists, latestFirst)
	return &spanCursor{spans: x.spans, lists: lists}
}

// seek returns the first span that ends after a path, or nil. It only moves forward.
func (c *spanCursor) seek(p path.Path) *span {
	for len(c.lists) > 0 {
		last := len(c.lists) - 1
		list := c.lists[last]
		if first := &c.spans[list[0]]; first.end > p {
			return first
		}
		c.lists = c.lists[:last]
		passed := sort.Search(len(list), func(i int) bool { return c.spans[list[i]].end > p })
		if rest := list[passed:]; len(rest) > 0 {
			at, _ := slices.BinarySearchFunc(c.lists, rest, latestFirst)
			c.lists = slices.Insert(c.lists, at, rest)
		}
	}
	return nil
}
