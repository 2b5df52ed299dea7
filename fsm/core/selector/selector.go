// Package selector parses and matches selectors, such as "team=ocean,tier!=gold". Their syntax is that of
// Kubernetes' label selectors, with double quotes added for keys and values that need them.
//
// The package knows no state. Each list supplies the labels that its caller may read, and an index.
// See docs/adr/0066-selectors.md.
package selector

import (
	"iter"
	"slices"
)

// A Label is a key and its value: a text annotation, a project's field, an account's metadatum or a job's tag.
type Label struct{ Key, Value string }

// A Selector is a list of requirements, all of which must hold. The zero value matches everything.
type Selector struct{ requirements []requirement }

// A requirement holds if some label has the key and one of the values, or any value if values is nil.
// A negated requirement holds if no label does.
type requirement struct {
	key     string
	values  []string
	negated bool
}

// IsEmpty reports whether the selector has no requirements.
func (s Selector) IsEmpty() bool { return len(s.requirements) == 0 }

// HasEquality reports whether Candidates can use an index.
func (s Selector) HasEquality() bool {
	return slices.ContainsFunc(s.requirements, requirement.isEquality)
}

func (r requirement) isEquality() bool { return !r.negated && r.values != nil }

// Keys returns the key of each requirement.
func (s Selector) Keys() (keys []string) {
	for _, r := range s.requirements {
		keys = append(keys, r.key)
	}
	return keys
}

// Matches reports whether the labels meet every requirement. A key may occur more than once.
func (s Selector) Matches(labels []Label) bool {
	for _, r := range s.requirements {
		if slices.ContainsFunc(labels, r.names) == r.negated {
			return false
		}
	}
	return true
}

func (r requirement) names(l Label) bool {
	return l.Key == r.key && (r.values == nil || slices.Contains(r.values, l.Value))
}

// The most index entries that Candidates reads for one requirement. The first round keeps a common value from
// being read at length when another requirement has a rare one.
const (
	fewCandidates = 50
	// MaxCandidates is the limit of the second round. With more matches, a scan soon fills a page.
	MaxCandidates = 5000
)

// Candidates returns a superset of the matching things, unsorted and possibly with duplicates. lookup must yield at
// least the things that have a label. If ok is false, no equality is selective enough, and the caller must scan.
//
// The result depends on things that the user may not see, so a response must not show which way it was found.
func Candidates[T any](s Selector, lookup func(Label) iter.Seq[T]) (candidates []T, ok bool) {
	for _, limit := range []int{fewCandidates, MaxCandidates} {
		for _, r := range s.requirements {
			if !r.isEquality() {
				continue
			}
			found, complete := collectUpTo(limit, r, lookup)
			if complete {
				return found, true
			}
		}
	}
	return nil, false
}

func collectUpTo[T any](limit int, r requirement, lookup func(Label) iter.Seq[T]) (found []T, ok bool) {
	for _, value := range r.values {
		for thing := range lookup(Label{r.key, value}) {
			if len(found) == limit {
				return nil, false
			}
			found = append(found, thing)
		}
	}
	return found, true
}
