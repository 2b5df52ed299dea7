package kv

import (
	"bytes"
	"fmt"
)

// VerifyIndexes checks the indexes of the stored tables against their records, because the state hash does not
// cover index entries. It reads everything, and calls found for each entry that is missing, wrong or orphaned.
// It calls proceed for each record and entry, and stops if that returns an error.
func (s *Schema) VerifyIndexes(v *View, proceed func() error, found func(problem string)) error {
	for _, t := range s.tables {
		if t.resident() || len(t.indexes) == 0 {
			continue
		}
		damaged, err := v.damagedIndexes(t, proceed)
		if err != nil {
			return err
		}
		for _, x := range damaged {
			if err := v.reportIndexProblems(t, x, proceed, found); err != nil {
				return err
			}
		}
	}
	return nil
}

// damagedIndexes returns the table's indexes whose entries differ from those that the records require. Like the
// state hash, it compares sums of hashes, which needs no sorting and no memory.
func (v *View) damagedIndexes(t *table, proceed func() error) (damaged []*index, err error) {
	wantSums := make([]Hash, len(t.indexes))
	v.rows(t, t.prefix, t.end(), false)(func(key []byte, record any) bool {
		for i, x := range t.indexes {
			for _, w := range x.expectedEntries(key, record) {
				wantSums[i] = wantSums[i].plus(hashEntry(w.Key, w.Value))
			}
		}
		err = proceed()
		return err == nil
	})
	for i, x := range t.indexes {
		if err != nil {
			return nil, err
		}
		var sum Hash
		for entryKey, value := range v.v.snapshot.Scan(x.t.prefix, x.t.end(), false) {
			sum = sum.plus(hashEntry(entryKey, value))
			if err = proceed(); err != nil {
				return nil, err
			}
		}
		if sum != wantSums[i] {
			damaged = append(damaged, x)
		}
	}
	return damaged, err
}

func hashEntry(entryKey, value []byte) Hash {
	return hashRecord(append(appendHashedKey(make([]byte, 0, 2*keyBufferSize), entryKey), value...))
}

// reportIndexProblems finds the faults of a damaged index. It first looks for missing or wrong entries, and
// then for orphaned ones.
func (v *View) reportIndexProblems(t *table, x *index, proceed func() error, found func(problem string)) (err error) {
	name := x.t.name
	v.rows(t, t.prefix, t.end(), false)(func(key []byte, record any) bool {
		for _, w := range x.expectedEntries(key, record) {
			switch value, ok := v.v.snapshot.Get(w.Key); {
			case !ok:
				found(fmt.Sprintf("index %s has no entry %q of record %q", name, w.Key[len(name)+1:], key))
			case !bytes.Equal(value, w.Value):
				found(fmt.Sprintf("index %s: entry %q of record %q leads to %q", name, w.Key[len(name)+1:], key, value))
			}
		}
		err = proceed()
		return err == nil
	})
	if err != nil {
		return err
	}
	for entryKey, value := range v.v.snapshot.Scan(x.t.prefix, x.t.end(), false) {
		if !v.hasOwner(t, x, entryKey, value) {
			found(fmt.Sprintf("index %s: entry %q belongs to no record", name, entryKey[len(name)+1:]))
		}
		if err := proceed(); err != nil {
			return err
		}
	}
	return nil
}

// hasOwner reports whether some record requires the index entry.
func (v *View) hasOwner(t *table, x *index, entryKey, value []byte) bool {
	for _, key := range x.candidateOwners(entryKey, value) {
		record := v.value(t, key)
		if record == nil {
			continue
		}
		for _, w := range x.expectedEntries(key, record) {
			if bytes.Equal(w.Key, entryKey) {
				return true
			}
		}
	}
	return false
}

// expectedEntries returns the distinct entries that a record should have.
func (x *index) expectedEntries(key []byte, record any) (entries []Write) {
	collect := func(_ *index, _ *Tx, entryKey []byte, _ string) {
		for _, w := range entries {
			if bytes.Equal(w.Key, entryKey) {
				return
			}
		}
		w := Write{Key: bytes.Clone(entryKey)}
		if x.unique {
			w.Value = append(w.Value, key[len(x.primary.prefix):]...)
		}
		entries = append(entries, w)
	}
	buffer := make([]byte, 0, keyBufferSize)
	x.visitEntries(record, entryVisitor{index: x, recordKey: string(key), buffer: &buffer, visit: collect})
	return entries
}

// candidateOwners returns the full keys of the records to which an entry may belong. In a unique index, that is
// the entry's value. Otherwise it can be any suffix of the entry's key, because the length of the term is
// unknown.
func (x *index) candidateOwners(entryKey, value []byte) (keys [][]byte) {
	fullKey := func(key []byte) []byte { return append(append([]byte(nil), x.primary.prefix...), key...) }
	if x.unique {
		return [][]byte{fullKey(value)}
	}
	rest := entryKey[len(x.t.prefix):]
	for i := range rest {
		keys = append(keys, fullKey(rest[i:]))
	}
	return keys
}
