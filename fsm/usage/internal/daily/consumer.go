package daily

import (
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/schema"
)

// Consumer says whose usage a row has. At most one field is set, and none for records without a consumer.
type Consumer struct {
	// Person is the Born of a principal.
	Person uint64
	// Label stands for a name that was no principal's when the record was counted.
	Label command.ID
}

// label numbers a consumer that is no principal, with the id of the first record that named it.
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

	labelsByID = kv.NewUnique(&schema.Tables, labels, "usage/label_by_id", func(l label) command.ID { return l.id })
)

// Name returns the present path of a person, or the text of a label. A person who was removed has the
// path under which she was first counted.
func (c Consumer) Name(r kv.Reader) string {
	if c.Person != 0 {
		return string(Person(r, c.Person).Current(r))
	}
	l, _ := labelsByID.Find(r, c.Label)
	return l.name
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
	if record.Person != 0 || s.Consumer == "" {
		return Consumer{Person: record.Person}, true
	}
	l, ok := labels.Get(r, kv.StringKey(s.Consumer))
	return Consumer{Label: l.id}, ok
}
