package tree

import (
	"cmp"
	"math"
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
)

// This file builds the in-memory index that speeds up Search. It cuts the sorted paths into spans: ranges in
// which the same clauses apply to every path. For example, if only /a has clauses, /a is one span, its
// descendants are another, and the gaps around them are spans too. Spans are indexed by the roles that they
// require, so a search only visits the spans listed under the principal's roles or under anyRole.

// A span is a range of paths [start, end) to which the same clauses apply.
type span struct {
	start, end path.Path
	// wasEmpty is set if the span contained no node when the index was built.
	wasEmpty bool
}

// spanIndex finds the spans in which given roles might allow one operation. ClausesNaming is not enough for
// this: it cannot find the few nodes without clauses among many siblings that have them.
type spanIndex struct {
	// spans are in order, and cover all paths except the root.
	spans []span
	// byRole lists each accessible span under every role of one of its required role sets: see add.
	byRole map[path.Path]*roleSpans
	// nodesStamp is the version of the nodes table at build time. wasEmpty is reliable until it changes.
	nodesStamp uint64
	// The index is valid for log times in [from, until), during which no clause starts or expires.
	from, until int64
	// bytesLeft is how much more memory the index may use.
	bytesLeft int
}

// anyRole is the key in byRole for the spans that require no role.
const anyRole path.Path = ""

// roleSpans lists a role's spans, as ascending positions in spanIndex.spans, split by span.wasEmpty.
type roleSpans struct {
	occupied, empty []int32
	// uses counts the spans whose clauses name the role, and lastUse is the position of the last one.
	uses, lastUse int
}

// The approximate sizes of the parts of an index, for its memory limit.
const (
	bytesPerSpan     = 40
	bytesPerRole     = 112
	bytesPerPosition = 8
)

// newSpanIndex builds the index for an operation. It returns nil if more than maxNodes nodes have clauses, or
// if the index would need more than maxBytes.
func newSpanIndex(v *command.ReadView, o command.Operation, maxNodes int64, maxBytes int) *spanIndex {
	x := &spanIndex{
		byRole:     map[path.Path]*roleSpans{anyRole: {}},
		nodesStamp: nodes.Stamp(v), until: math.MaxInt64, bytesLeft: maxBytes,
	}
	cuts := x.findCuts(v, maxNodes)
	if cuts == nil {
		return nil
	}
	// The first pass counts how many spans name each role. The second pass needs those counts to choose the roles
	// under which it lists each span.
	x.spans = make([]span, len(cuts)-1)
	for i := 0; i < len(x.spans) && x.bytesLeft >= 0; i++ {
		x.spans[i] = span{start: cuts[i], end: cuts[i+1]}
		sets, _ := requiredSets(v, v.Time, cuts[i], o)
		x.countUses(i, sets)
	}
	for i := 0; i < len(x.spans) && x.bytesLeft >= 0; i++ {
		if sets, ok := requiredSets(v, v.Time, cuts[i], o); ok {
			x.spans[i].wasEmpty = !hasNodeBetween(v, cuts[i], cuts[i+1])
			x.add(i, sets)
		}
	}
	if x.bytesLeft < 0 {
		return nil
	}
	return x
}

// findCuts returns the sorted keys at which the spans start and end. It returns nil if more than maxNodes nodes
// have clauses, or if the index runs out of memory.
func (x *spanIndex) findCuts(v *command.ReadView, maxNodes int64) []path.Path {
	var cuts []path.Path
	addRange := func(start, end path.Path) {
		cuts = append(cuts, start, end)
		x.bytesLeft -= 2*bytesPerSpan + len(start) + len(end)
	}
	addRange(justAfter(path.Root), path.Path(descendantsEnd(path.Root)))
	for c := range clauseTable.All(v) {
		if maxNodes == 0 || x.bytesLeft < 0 {
			return nil
		}
		maxNodes--
		x.limitPeriod(c.all, v.Time)
		if c.path == path.Root {
			continue
		}
		// A node and its descendants are two ranges, because "/a-b" sorts between "/a" and "/a/b".
		addRange(c.path, justAfter(c.path))
		addRange(path.Path(descendantsStart(c.path)), path.Path(descendantsEnd(c.path)))
		if ProjectRoles.Covers(c.path) {
			addRange(c.path+"/+", c.path+"/,") // the names that start with "+": see HasClausesOf
		}
	}
	slices.Sort(cuts)
	return slices.Compact(cuts)
}

func hasNodeBetween(r kv.Reader, start, end path.Path) bool {
	for range nodes.Between(r, start, end) {
		return true
	}
	return false
}

// justAfter returns a key that sorts after p, and before every later path.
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

// requiredSets returns the role sets of the clauses that apply to a path, for View and for the operation,
// deepest first. ok is false if View or the operation has no clause.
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

// countUses increments roleSpans.uses once for each distinct role in a span's sets.
func (x *spanIndex) countUses(position int, sets [][]path.Path) {
	for _, set := range sets {
		for _, role := range set {
			switch roleEntry := x.byRole[role]; {
			case x.bytesLeft < 0:
				return
			case roleEntry == nil:
				x.byRole[role] = &roleSpans{uses: 1, lastUse: position}
				x.bytesLeft -= bytesPerRole
			case roleEntry.lastUse != position:
				roleEntry.uses++
				roleEntry.lastUse = position
			}
		}
	}
}

// add lists a span under the roles of one of its sets. Any set would be correct, because access requires a
// role from each. Choosing the set with the least used role keeps spans from piling up under a role that
// everybody holds.
func (x *spanIndex) add(position int, sets [][]path.Path) {
	rarest := []path.Path{anyRole}
	if len(sets) > 0 {
		rarest = slices.MinFunc(sets, func(a, b []path.Path) int { return cmp.Compare(x.leastUse(a), x.leastUse(b)) })
	}
	for _, role := range rarest {
		list := &x.byRole[role].occupied
		if x.spans[position].wasEmpty {
			list = &x.byRole[role].empty
		}
		*list = append(*list, int32(position))
		x.bytesLeft -= bytesPerPosition
	}
}

// leastUse returns the smallest number of spans that name a role of the set, or 0 for an empty set.
func (x *spanIndex) leastUse(set []path.Path) (least int) {
	for i, role := range set {
		if uses := x.byRole[role].uses; i == 0 || uses < least {
			least = uses
		}
	}
	return least
}
