package tree

import (
	"cmp"
	"iter"
	"math"
	"slices"
	"sort"

	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/path"
)

// A span is a run of nodes, in the order of their paths, to which the same clauses apply. It starts at
// the node first, and stops before end.
type span struct{ first, end path.Path }

// spanIndex finds the spans in which some roles may allow an operation. The index of clauses by role
// cannot do that: it does not lead to the few unrestricted nodes among many restricted siblings.
type spanIndex struct {
	// spans are in order. They leave out the root, and the nodes to which no clause gives access.
	spans []span
	// open has the positions of the spans that require no role. byRole has each other span under the
	// roles of one of the sets that it requires.
	open   []int
	byRole map[path.Path][]int
	// The same clauses are in force at all log times from from to before until.
	from, until int64
}

// newSpanIndex returns nil if more than limit nodes have clauses.
func newSpanIndex(v *command.Reading, o command.Operation, limit int64) *spanIndex {
	x := &spanIndex{byRole: make(map[path.Path][]int), until: math.MaxInt64}
	x.limitPeriod(Clauses(v, path.Root), v.Time)
	cuts := []path.Path{justAfter(path.Root), path.Path(behindBelow(path.Root))}
	for p := range ClausesBelow(v, path.Root) {
		if limit == 0 {
			return nil
		}
		limit--
		x.limitPeriod(Clauses(v, p), v.Time)
		// A node and its descendants are two ranges, because "/a-b" sorts between "/a" and "/a/b".
		cuts = append(cuts, p, justAfter(p), path.Path(below(p)), path.Path(behindBelow(p)))
	}
	slices.Sort(cuts)
	for i, end := range cuts[1:] {
		for first := range nodes.Between(v, cuts[i], end) {
			if sets, ok := requiredSets(v, v.Time, first.Path, o); ok {
				x.add(span{first.Path, end}, sets)
			}
			break
		}
	}
	return x
}

// justAfter returns a key between a path and all later ones.
func justAfter(p path.Path) path.Path { return p + "\x01" }

// limitPeriod narrows the period of the index to one in which none of the clauses starts or expires.
func (x *spanIndex) limitPeriod(clauses []Clause, now int64) {
	for _, c := range clauses {
		for _, boundary := range [...]int64{c.Start, c.End} {
			if boundary > now {
				x.until = min(x.until, boundary)
			} else {
				x.from = max(x.from, boundary)
			}
		}
	}
}

func (x *spanIndex) holdsAt(now int64) bool { return x.from <= now && now < x.until }

// requiredSets returns the role sets of the clauses for View and an operation that apply to a path,
// deepest first. ok is false if one of the two has no clause.
func requiredSets(r kv.Reader, now int64, p path.Path, o command.Operation) (sets [][]path.Path, ok bool) {
	var hasClause [command.OperationCount]bool
	for above := range p.Ancestors() {
		for _, c := range Clauses(r, above) {
			applies := c.InForce(now) && (!c.Local || above == p)
			if applies && (c.Operation == o || c.Operation == command.View) {
				hasClause[c.Operation] = true
				sets = append(sets, c.Sets...)
			}
		}
	}
	slices.Reverse(sets)
	return sets, hasClause[o] && hasClause[command.View]
}

// add appends a span. Any of its sets would be correct as its key. The one with the least used role
// keeps spans from piling up under a role that everybody holds.
func (x *spanIndex) add(s span, sets [][]path.Path) {
	position := len(x.spans)
	x.spans = append(x.spans, s)
	if len(sets) == 0 {
		x.open = append(x.open, position)
		return
	}
	rarest := slices.MinFunc(sets, func(a, b []path.Path) int { return cmp.Compare(x.leastUse(a), x.leastUse(b)) })
	for _, role := range rarest {
		x.byRole[role] = append(x.byRole[role], position)
	}
}

// leastUse returns the smallest number of spans that a role of the set has, or 0 for an empty set.
func (x *spanIndex) leastUse(set []path.Path) (least int) {
	for i, role := range set {
		if use := len(x.byRole[role]); i == 0 || use < least {
			least = use
		}
	}
	return least
}

// candidates returns the spans that overlap a range of paths and that the roles may open, in order.
func (x *spanIndex) candidates(roles []path.Path, from, to path.Path) iter.Seq[span] {
	positions := slices.Clone(x.overlapping(x.open, from, to))
	for _, role := range roles {
		positions = append(positions, x.overlapping(x.byRole[role], from, to)...)
	}
	slices.Sort(positions)
	positions = slices.Compact(positions)
	return func(yield func(span) bool) {
		for _, position := range positions {
			if !yield(x.spans[position]) {
				return
			}
		}
	}
}

func (x *spanIndex) overlapping(positions []int, from, to path.Path) []int {
	start := sort.Search(len(positions), func(i int) bool { return x.spans[positions[i]].end > from })
	rest := positions[start:]
	count := sort.Search(len(rest), func(i int) bool { return x.spans[rest[i]].first >= to })
	return rest[:count]
}
