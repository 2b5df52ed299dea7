package kv

import (
	"iter"
	"slices"
)

// A SearchIndex finds a table's records for queries. It exists only in memory, even if the table is stored, and is
// rebuilt when a store is opened. Keeping it up to date costs no work, so it can be added to a released table
// without a format or a migration. Only a View can read it, so no command depends on it.
type SearchIndex[V any] struct{ x *searchIndex }

// searchIndex is the untyped implementation of SearchIndex.
type searchIndex struct {
	index
	terms func(record any) []uint32
}

// NewSearchIndex declares a search index. The terms function returns a new slice with a record's terms.
func NewSearchIndex[K Key, V any](schema *Schema, of *Table[K, V], name string, terms func(*V) []uint32) *SearchIndex[V] {
	x := schema.newSearchIndex(of.t, name)
	x.terms = func(record any) []uint32 { return terms(record.(*V)) }
	return &SearchIndex[V]{x}
}

func (s *Schema) newSearchIndex(primary *table, name string) *searchIndex {
	t := s.newTable(name, Resident|Bookkeeping)
	t.append = func(b []byte, _ any) []byte { return b }
	t.memoryOnly, t.isIndex, t.uncounted = true, true, true
	x := &searchIndex{index: index{primary: primary, t: t, emptyValue: new(cell)}}
	primary.searchIndexes = append(primary.searchIndexes, x)
	return x
}

// Scan returns the records with the term, in key order.
func (x *SearchIndex[V]) Scan(v *View, term uint32) iter.Seq[V] {
	return indexValues[V](x.x.scanTerm(v, AppendUint32Key(x.x.t.newKey(), term), nil, false))
}

// Stamp is like Table.Stamp, but changes only when a record's terms do.
func (x *SearchIndex[V]) Stamp(v *View) uint64 { return x.x.t.stamp(v) }

// update changes only the entries that differ, because a record can have hundreds, and no budget limits this work.
// before is nil for an insert, and after for a delete.
func (x *searchIndex) update(tx *Tx, key string, before, after any) {
	oldTerms, newTerms := x.sortedTerms(before), x.sortedTerms(after)
	entryKey := func(term uint32) string {
		return string(AppendUint32Key(x.t.newKey(), term)) + key[len(x.primary.prefix):]
	}
	for _, term := range oldTerms {
		if _, kept := slices.BinarySearch(newTerms, term); !kept {
			tx.change(x.t, entryKey(term), nil, nil)
		}
	}
	for _, term := range newTerms {
		if _, existed := slices.BinarySearch(oldTerms, term); !existed {
			tx.change(x.t, entryKey(term), nil, x.emptyValue)
		}
	}
}

func (x *searchIndex) sortedTerms(record any) []uint32 {
	if record == nil {
		return nil
	}
	terms := x.terms(record)
	slices.Sort(terms)
	return slices.Compact(terms)
}
