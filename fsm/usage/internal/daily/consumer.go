package daily

import (
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/schema"
)

// Consumer says whose usage a row has. It is zero for records without a consumer.
type Consumer struct {
	// Person is the Born of the principal that had the name when the usage began, or 0.
	Person uint64
	// Label stands for the name as the record has it.
	Label command.ID
}

// label numbers the name of a consumer in one period, with the id of the first record that named it.
type label struct {
	key bill.ConsumerID
	bill.HeldName
	id command.ID
	// oldIndex is the lowest oldIndexOf among the records without a person, or 0.
	oldIndex uint64
}

func (l *label) fields(f kv.Fields) kv.Fields {
	return l.id.Fields(f.Array(l.key[:]).Text(&l.Name)).Int(&l.Since).Uint(&l.oldIndex)
}

var (
	// persons has a path for each Born, without which the tree cannot find a node.
	persons = kv.NewTable(&schema.Tables, "usage/person", (*tree.Ref).Fields,
		func(person tree.Ref) schema.NodeID { return schema.NodeID(person.Born) }, 0).Filtered()

	labels = kv.NewTable(&schema.Tables, "usage/label", (*label).fields,
		func(l label) bill.ConsumerID { return l.key }, 0).Filtered()

	// labelsByID is a copy and not an index, so that a report can read thousands of names with one scan.
	labelsByID = kv.NewTable(&schema.Tables, "usage/label_by_id", (*label).fields, func(l label) command.ID { return l.id }, 0)
)

// Name returns the present path of a person, or the text of a label. A person who was removed has the
// path under which she was first counted.
func (c Consumer) Name(r kv.Reader) string {
	if c.Person != 0 {
		return string(Person(r, c.Person).Current(r))
	}
	return c.HeldName(r).Name
}

// HeldName returns the consumer as its records name it.
func (c Consumer) HeldName(r kv.Reader) bill.HeldName {
	l, _ := labelsByID.Get(r, c.Label)
	return l.HeldName
}

// Person returns a reference to the person of a record or a row.
func Person(r kv.Reader, born uint64) tree.Ref {
	person, _ := persons.Get(r, schema.NodeID(born))
	return person
}

func storePerson(tx *command.Tx, person tree.Ref) {
	if person.Born != 0 && persons.Ref(tx, schema.NodeID(person.Born)) == nil {
		persons.Insert(tx.Tx, person)
	}
}

// findConsumer returns the consumer of a record that was added.
func findConsumer(r kv.Reader, s *bill.Series, record *bill.Record) Consumer {
	l, _ := labels.Get(r, s.ConsumerID())
	return l.consumerOf(record)
}

func (l *label) consumerOf(r *bill.Record) Consumer {
	return Consumer{Person: r.Person, Label: l.id}
}

// storeConsumer returns the consumer of a new record, and brings its label up to date.
func (w *Writer) storeConsumer(tx *command.Tx, s *bill.Series, r *bill.Record) Consumer {
	if s.Consumer == "" {
		return Consumer{Person: r.Person}
	}
	key := s.ConsumerID()
	l := w.labels[key]
	if l == nil {
		l = labels.Ref(tx, key)
	}
	if l == nil {
		l = &label{key: key, HeldName: s.HeldName(), id: r.Key.ID}
		l.store(tx)
	}
	if r.Person == 0 && r.Key.ID.Index < tx.Index { // the backfill adds it
		l = l.withOldIndex(tx, oldIndexOf(tx, s, r))
	}
	if w.labels != nil {
		w.labels[key] = l
	}
	return l.consumerOf(r)
}

func (l *label) withOldIndex(tx *command.Tx, index uint64) *label {
	if index == 0 || l.oldIndex != 0 && l.oldIndex <= index {
		return l
	}
	changed := *l
	changed.oldIndex = index
	changed.store(tx)
	return &changed
}

func (l *label) store(tx *command.Tx) {
	labels.Put(tx.Tx, *l)
	labelsByID.Put(tx.Tx, *l)
}
