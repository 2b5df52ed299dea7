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
	Roles   []path.Path
	// Exempt lifts both requirements, for operators and auditors.
	Exempt bool
}

// Paths returns the allowed paths in order.
func (s *Search) Paths(v *command.Reading) iter.Seq[path.Path] {
	if s.Exempt {
		return s.walk(v, new(atomic.Int64))
	}
	cache := spanCacheOf(v, s.Operation)
	if index := cache.indexIfWorthwhile(v, s.Operation); index != nil {
		return s.readSpans(v, index)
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

// readSpans asks once about each span that the roles may open.
func (s *Search) readSpans(r kv.Reader, index *spanIndex) iter.Seq[path.Path] {
	return func(yield func(path.Path) bool) {
		if s.After == "" && s.Allowed(s.Under) && !yield(s.Under) {
			return
		}
		from := max(path.Path(below(s.Under)), justAfter(s.Under), justAfter(s.After))
		to := path.Path(behindBelow(s.Under))
		for span := range index.candidates(s.Roles, from, to) {
			if !s.Allowed(span.first) {
				continue
			}
			for n := range nodes.Between(r, max(from, span.first), min(to, span.end)) {
				if !yield(n.Path) {
					return
				}
			}
		}
	}
}
