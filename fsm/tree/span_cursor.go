package tree

import (
	"cmp"
	"slices"
	"sort"

	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
)

// spanCursor iterates over the spans of several roles in path order. A span is a range of paths to which the same
// clauses apply. The cursor merges the roles' lists lazily, because one page of results may need only a few spans.
type spanCursor struct {
	spans []span
	// lists holds each role's remaining spans, as ascending positions in spans. No list is empty, and the list with
	// the earliest span comes last.
	lists [][]int32
}

func latestFirst(a, b []int32) int { return cmp.Compare(b[0], a[0]) }

// candidates returns a cursor over the spans to which the roles might give access.
func (x *spanIndex) candidates(r kv.Reader, roles []path.Path) *spanCursor {
	var lists [][]int32
	nodesChanged := nodes.Stamp(r) != x.nodesStamp
	for _, role := range append([]path.Path{anyRole}, roles...) {
		if roleEntry := x.byRole[role]; roleEntry != nil {
			lists = append(lists, roleEntry.occupied)
			// A span that was empty when the index was built may have gained a node since.
			if nodesChanged {
				lists = append(lists, roleEntry.empty)
			}
		}
	}
	lists = slices.DeleteFunc(lists, func(list []int32) bool { return len(list) == 0 })
	slices.SortFunc(lists, latestFirst)
	return &spanCursor{spans: x.spans, lists: lists}
}

// seek returns the first span that ends after a path, or nil. The cursor only moves forward.
func (c *spanCursor) seek(p path.Path) *span {
	for len(c.lists) > 0 {
		last := len(c.lists) - 1
		list := c.lists[last]
		if first := &c.spans[list[0]]; first.end > p {
			return first
		}
		// Drop this list's spans that end at or before p, and reinsert the rest of the list in order.
		c.lists = c.lists[:last]
		passed := sort.Search(len(list), func(i int) bool { return c.spans[list[i]].end > p })
		if rest := list[passed:]; len(rest) > 0 {
			at, _ := slices.BinarySearchFunc(c.lists, rest, latestFirst)
			c.lists = slices.Insert(c.lists, at, rest)
		}
	}
	return nil
}
