package kv

import "iter"

// A RawKey is the encoded key of a record. Raw keys of one table sort as its keys do.
type RawKey string

// A trigger is called with pointers to a record before and after a change. Nil means no record.
type trigger func(tx *Tx, key RawKey, before, after any)

// OnChange registers do to be called after every change to a record, with the old and the new record. Nil means
// no record. Its writes to other tables are undone together with the change. It must not modify the records or
// their table. Call OnChange at package level.
//
//go:noinline
func (t *Table[K, V]) OnChange(do func(tx *Tx, key RawKey, before, after *V)) {
	t.t.addTrigger(func(tx *Tx, key RawKey, before, after any) {
		old, _ := before.(*V)
		current, _ := after.(*V)
		do(tx, key, old, current)
	})
}

//go:noinline
func (t *table) addTrigger(run trigger) { t.triggers = append(t.triggers, run) }

// runTriggers calls the table's triggers, except while a store is loading its existing records.
func (tx *Tx) runTriggers(t *table, key string, before, after any) {
	if tx.loading {
		return
	}
	for _, run := range t.triggers {
		run(tx, RawKey(key[len(t.prefix):]), before, after)
	}
}

// Name returns the name of the table.
func (t *Table[K, V]) Name() string { return t.t.name }

// FromRaw is From with raw keys, for a scan that continues in a later transaction.
//
//go:noinline
func (t *Table[K, V]) FromRaw(r Reader, from RawKey) iter.Seq2[RawKey, V] {
	return func(yield func(RawKey, V) bool) {
		t.t.visitFromRaw(r, from, func(key RawKey, record any) bool { return yield(key, *record.(*V)) })
	}
}

func (t *table) visitFromRaw(r Reader, from RawKey, yield func(RawKey, any) bool) {
	t.scan(r, append(t.newKey(), from...), nil, false)(func(_ []byte, record any) bool {
		return yield(RawKey(t.appendKey(nil, record)), record)
	})
}
