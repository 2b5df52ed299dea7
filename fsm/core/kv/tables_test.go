package kv_test

import (
	"strings"
	"testing"

	"acquired/fsm/core/kv"
)

// The tables of the tests: each kind, with a unique index and with one in which
// a record has any number of terms.
var (
	schema kv.Schema

	shelves = [...]*shelf{
		newShelf("a/stored", 0),
		newShelf("b/resident", kv.Resident),
		newShelf("c/stored", kv.Bookkeeping),
		newShelf("d/resident", kv.Resident|kv.Bookkeeping),
		newShelf("e/cells", kv.Resident),
	}
	stored, resident           = shelves[0], shelves[1]
	storedNotes, residentNotes = shelves[2], shelves[3]
	cells                      = shelves[4]
)

type shelf struct {
	records *kv.Table[number, record]
	byName  *kv.Index[kv.StringKey, record]
	byTag   *kv.Index[tag, record]
	hashed  bool
}

type record struct {
	id   number
	name string
	// tags is a set: bit n is tag n.
	tags  uint8
	value int64
}

type number uint32

func (n number) AppendKey(b []byte) []byte { return kv.AppendUint32Key(b, uint32(n)) }

type tag uint8

// AppendKey makes the key of the last tag end in the last byte there is.
func (t tag) AppendKey(b []byte) []byte { return append(b, 0xf8|byte(t)) }

const tags = 8

// newestRecords is how many records of c/stored a test of its filter keeps.
const newestRecords = 4000

func newShelf(name string, kind kv.Kind) *shelf {
	records := kv.NewTable(&schema, name, (*record).fields,
		func(r record) number { return r.id }, kind)
	if kind == 0 {
		records.Filtered().Queue()
	}
	if strings.HasSuffix(name, "/cells") {
		records.InCells()
	}
	newUnique := kv.NewUnique[kv.StringKey, number, record]
	if kind&kv.Resident != 0 {
		newUnique = kv.NewHashedUnique
	}
	byName := newUnique(&schema, records, name+"_by_name", func(r record) kv.StringKey { return kv.StringKey(r.name) })
	if kind == kv.Bookkeeping {
		byName.FilteredNewest(newestRecords)
	}
	return &shelf{
		records: records,
		byName:  byName,
		byTag: kv.NewIndex(&schema, records, name+"_by_tag", func(r record, add func(tag)) {
			for t := range tag(tags) {
				if r.tags&(1<<t) != 0 {
					add(t)
				}
			}
		}),
		hashed: kind&kv.Bookkeeping == 0,
	}
}

func (r *record) fields(f kv.Fields) kv.Fields {
	return f.Uint32((*uint32)(&r.id)).Text(&r.name).Uint8(&r.tags).Int(&r.value)
}

func appendRecord(b []byte, r record) []byte { return kv.Append(b, r.fields) }

func open(engine kv.Engine) *kv.Store { return kv.Open(engine, &schema) }

// write commits what do does.
func write(store *kv.Store, do func(tx *kv.Tx)) {
	tx := store.Begin()
	do(tx)
	tx.Commit()
}

func hashOf(store *kv.Store) kv.Hash {
	view := store.View()
	defer view.Close()
	return view.Hash()
}

// mustPanic runs do, which must panic with a message that has want in it.
func mustPanic(t *testing.T, want string, do func()) {
	t.Helper()
	defer func() {
		t.Helper()
		got, _ := recover().(string)
		if got == "" || !strings.Contains(got, want) {
			t.Errorf("it panicked with %q, want a panic with %q", got, want)
		}
	}()
	do()
}
