package tree

import (
	"iter"
	"sync/atomic"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
)

// This file lists the paths that a principal can access. It relies on an index of spans. A span is a range of
// sorted paths to which the same clauses (access rules) apply, so one check decides the whole range. A path is
// "barren" if nothing below it is allowed, so its subtree can be skipped.

// Search lists the paths on which a principal may perform an operation. It chooses which paths to examine,
// and calls Allowed to decide on them. It uses an index if one is available (see span.go), and otherwise
// walks the subtree.
type Search struct {
	Operation command.Operation
	// Under is the root of the subtree to search, and After is the pagination cursor.
	Under, After path.Path
	// Barren reports whether nothing below a path is allowed. See skipBelow in DescendantsBut.
	Barren func(path.Path) bool
	// Allowed reports whether a path belongs in the results. It must give the same answer for nodes to which
	// the same clauses apply, and be false unless Roles satisfy the clauses for View and Operation.
	Allowed func(path.Path) bool
	// Roles returns the roles that the principal holds.
	Roles func() []path.Path
	// Exempt disables the index, which lifts both requirements on Allowed. It is for operators and auditors.
	Exempt bool
}

// Paths returns the allowed paths in order.
func (s *Search) Paths(v *command.ReadView) iter.Seq[path.Path] {
	if s.Exempt {
		return s.walk(v, new(atomic.Int64))
	}
	cache := spanCacheOf(v, s.Operation)
	kv.Unwatched(v, func() { cache.buildIfWorthwhile(v, s.Operation) }) // all callers share the index and its cost
	if index := cache.index.Load(); index != nil && index.holdsAt(v.Time) {
		return func(yield func(path.Path) bool) {
			scan := spanScan{Search: s, candidates: index.candidates(v, s.Roles()), wasted: &cache.wasted}
			scan.run(v, yield)
		}
	}
	return s.walk(v, &cache.wasted)
}

// walk calls Allowed for every node that Barren does not rule out. It adds each refusal to the wasted
// counter, which determines when an index is worth building.
func (s *Search) walk(r kv.Reader, wasted *atomic.Int64) iter.Seq[path.Path] {
	return func(yield func(path.Path) bool) {
		for n := range SubtreeBut(r, s.Under, s.After, s.Barren) {
			if !s.Allowed(n.Path) {
				wasted.Add(1)
			} else if !yield(n.Path) {
				return
			}
		}
	}
}

// spanScan is a search that uses the index. It calls Allowed once for each candidate span (a span that the
// principal's roles might give access to), and skips all other spans.
type spanScan struct {
	*Search
	candidates *spanCursor
	wasted     *atomic.Int64
	// lastNotBarren is the last directory for which Barren returned false. Barren must then be false for its
	// ancestors too, so they need no check.
	lastNotBarren path.Path
}

func (s *spanScan) run(r kv.Reader, yield func(path.Path) bool) {
	// The root of the subtree is outside the key range of its descendants, so check it separately on the first
	// page.
	if s.After == "" && s.Allowed(s.Under) && !yield(s.Under) {
		return
	}
	from := max(path.Path(descendantsStart(s.Under)), justAfter(s.Under), justAfter(s.After))
	to := path.Path(descendantsEnd(s.Under))
	for from < to {
		from = s.readUntilGap(r, from, to, yield)
	}
}

// readUntilGap yields allowed paths, and returns the key at which to continue. It steps over a single refused
// node, but returns at the second node of a refused range, so that run can seek past the range.
func (s *spanScan) readUntilGap(r kv.Reader, from, to path.Path, yield func(path.Path) bool) path.Path {
	allowed, end := false, from
	for n := range nodes.Between(r, from, to) {
		if n.Path >= end {
			allowed, end = s.decide(n.Path)
		} else if !allowed {
			return end
		}
		if allowed && !yield(n.Path) {
			break
		}
	}
	return to
}

// decide reports whether p is allowed. The same answer applies to all paths in [p, end).
func (s *spanScan) decide(p path.Path) (allowed bool, end path.Path) {
	next := s.candidates.seek(p)
	if next == nil {
		return false, path.Path(descendantsEnd(path.Root))
	}
	// The span had no node when the index was built, so the index is stale. Count that towards a rebuild.
	if next.wasEmpty {
		s.wasted.Add(1)
	}
	if next.start <= p && s.Allowed(p) {
		return true, next.end
	}
	// The path is refused. If it lies in the gap before the next candidate span, the refusal covers the gap.
	// Otherwise the refusal covers the span.
	end = next.end
	if next.start > p {
		end = next.start
	}
	return false, s.skipBarren(p, end)
}

// skipBarren extends the refused range [p, end), and returns its new end. If the range lies in a directory
// for which Barren is true, the rest of that directory is skipped too.
func (s *spanScan) skipBarren(p, end path.Path) path.Path {
	for directory := range p.Parent().Ancestors() {
		// Skip a directory that does not contain the whole range, is outside the search, or is known not to be
		// barren.
		if !directory.Covers(end) || !s.Under.Covers(directory) || directory.Covers(s.lastNotBarren) {
			continue
		}
		if s.Barren(directory) {
			return path.Path(descendantsEnd(directory))
		}
		s.lastNotBarren = directory
	}
	return end
}
