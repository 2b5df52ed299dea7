package tree

import (
	"iter"
	"sync/atomic"

	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/path"
)

// Search lists the paths on which somebody may perform an operation. It decides where to look, and
// leaves the decision about each place to Allowed.
type Search struct {
	Operation command.Operation
	// Under, After and Barren are as for SubtreeBut.
	Under, After path.Path
	Barren       func(path.Path) bool
	// Allowed must give the same result for nodes to which the same clauses apply, and be false unless
	// Roles meet the clauses for View and Operation.
	Allowed func(path.Path) bool
	Roles   func() []path.Path
	// Exempt lifts both requirements, for operators and auditors.
	Exempt bool
}

// Paths returns the allowed paths in order.
func (s *Search) Paths(v *command.Reading) iter.Seq[path.Path] {
	if s.Exempt {
		return s.walk(v, new(atomic.Int64))
	}
	cache := spanCacheOf(v, s.Operation)
	cache.buildIfWorthwhile(v, s.Operation)
	if index := cache.index.Load(); index != nil && index.holdsAt(v.Time) {
		return func(yield func(path.Path) bool) {
			scan := spanScan{Search: s, candidates: index.candidates(v, s.Roles()), wasted: &cache.wasted}
			scan.run(v, yield)
		}
	}
	return s.walk(v, &cache.wasted)
}

// walk asks about every node that is not below a barren one, and counts the refusals in wasted.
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

// spanScan is a walk that asks once about each candidate span, and skips the others.
type spanScan struct {
	*Search
	candidates *spanCursor
	wasted     *atomic.Int64
	// fertile is the last directory that was not barren. Neither are its ancestors.
	fertile path.Path
}

func (s *spanScan) run(r kv.Reader, yield func(path.Path) bool) {
	if s.After == "" && s.Allowed(s.Under) && !yield(s.Under) {
		return
	}
	from := max(path.Path(below(s.Under)), justAfter(s.Under), justAfter(s.After))
	to := path.Path(behindBelow(s.Under))
	for from < to {
		from = s.readUntilGap(r, from, to, yield)
	}
}

// readUntilGap yields allowed paths until there are several nodes to skip, and returns where to continue.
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

// decide reports whether a node is allowed. The same holds for all later ones before end.
func (s *spanScan) decide(p path.Path) (allowed bool, end path.Path) {
	next := s.candidates.seek(p)
	if next == nil {
		return false, path.Path(behindBelow(path.Root))
	}
	if next.wasEmpty {
		s.wasted.Add(1)
	}
	if next.start <= p && s.Allowed(p) {
		return true, next.end
	}
	end = next.end
	if next.start > p {
		end = next.start
	}
	return false, s.skipBarren(p, end)
}

// skipBarren moves end past a barren directory that contains both it and the node.
func (s *spanScan) skipBarren(p, end path.Path) path.Path {
	for directory := range p.Parent().Ancestors() {
		if !directory.Covers(end) || !s.Under.Covers(directory) || directory.Covers(s.fertile) {
			continue
		}
		if s.Barren(directory) {
			return path.Path(behindBelow(directory))
		}
		s.fertile = directory
	}
	return end
}
