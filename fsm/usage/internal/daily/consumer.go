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
	// Person is the Born of the principal that the name stood for when the record was counted, or 0.
	Person uint64
	// Label stands for the name as the record has it.
	Label command.ID
}

// label numbers the name of a consumer, with the id of the first record that named it.
type label struct {
	name string
	id   command.ID
}

func (l *label) fields(f kv.Fields) kv.Fields { return f.Text(&l.name).With(l.id.Fields) }

var (
	// persons has a path for each Born, without which the tree cannot find a node.
	persons = kv.NewTable(&schema.Tables, "usage/person", (*tree.Ref).Fields,
		func(person tree.Ref) schema.NodeID { return schema.NodeID(person.Born) }, 0).Filtered()

	labels = kv.NewTable(&schema.Tables, "usage/label", (*label).fields,
		func(l label) kv.StringKey { return kv.StringKey(l.name) }, 0).Filtered()

	// labelsByID is a copy and not an index, so that a report can read thousands of names with one scan.
	labelsByID = kv.NewTable(&schema.Tables, "usage/label_by_id", (*label).fields, func(l label) command.ID { return l.id }, 0)
)

// Name returns the present path of a person, or the text of a label. A person who was removed has the
// path under which she was first counted.
func (c Consumer) Name(r kv.Reader) string {
	if c.Person != 0 {
		return string(Person(r, c.Person).Current(r))
	}
	return LabelName(r, c.Label)
}

// LabelName returns a consumer as its records name it.
func LabelName(r kv.Reader, id command.ID) string {
	l, _ := labelsByID.Get(r, id)
	return l.name
}

// ReadLabels adds the names of the oldest labels to a map, until that has a size.
func ReadLabels(r kv.Reader, names map[command.ID]string, size int) {
	for l := range labelsByID.All(r) {
		if len(names) >= size {
			return
		}
		names[l.id] = l.name
	}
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

// findConsumer returns the consumer of a record. It reports false if that needs a new label.
func findConsumer(r kv.Reader, s *bill.Series, record *bill.Record) (Consumer, bool) {
	if s.Consumer == "" {
		return Consumer{Person: record.Person}, true
	}
	l, ok := labels.Get(r, kv.StringKey(s.Consumer))
	return Consumer{record.Person, l.id}, ok
}
