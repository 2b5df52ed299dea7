package daily

import (
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/tree"
	"acquired/fsm/tree/tenure"
)

// This file stores who the daily sums of usage belong to. A consumer is the user name that a usage record reports, such
// as a login, and a person is the principal behind that name, identified by its unique id (NodeID). The sums store
// neither name: they refer to a label, which holds the consumer's name, and to the person's id.

// Consumer identifies the user of a row's usage. It is zero for records without a consumer.
type Consumer struct {
	// Person is the NodeID of the principal that had the name when the usage began, or 0.
	Person uint64
	// Label stands for the name as the record has it.
	Label command.ID
}

// label gives a consumer's name an id: the id of the first record with that name. If the name passes to another person,
// it gets a new label.
type label struct {
	key bill.ConsumerID
	bill.HeldName
	id command.ID
	// old describes the label's records from before Format that have no person.
	old oldUsage
	// hasPerson means that some record with this label has a person. If there is old usage too, the records may belong
	// to two different people.
	hasPerson bool
}

func (l *label) fields(f kv.Fields) kv.Fields {
	f = l.id.Fields(f.Array(l.key[:]).Text(&l.Name)).Int(&l.Since)
	return f.Uint(&l.old.index).Int(&l.old.first, &l.old.last).Bool(&l.hasPerson)
}

var (
	// persons stores the path of each person, because the tree cannot find a node by its NodeID alone.
	persons = kv.NewTable(&schema.Tables, "usage/person", (*tree.Ref).Fields,
		func(person tree.Ref) schema.NodeID { return schema.NodeID(person.NodeID) }, 0).Filtered()

	labels = kv.NewTable(&schema.Tables, "usage/label", (*label).fields,
		func(l label) bill.ConsumerID { return l.key }, 0).Filtered()

	// labelsByID is a copy and not an index, so that a report can read thousands of names with one scan.
	labelsByID = kv.NewTable(&schema.Tables, "usage/label_by_id", (*label).fields, func(l label) command.ID { return l.id }, 0)
)

// Name returns the present path of a person, or the text of a label. A person who was removed has the
// path under which they were first counted.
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
func Person(r kv.Reader, nodeID uint64) tree.Ref {
	person, _ := persons.Get(r, schema.NodeID(nodeID))
	return person
}

func storePerson(tx *command.Tx, person tree.Ref) {
	if person.NodeID != 0 && persons.Ref(tx, schema.NodeID(person.NodeID)) == nil {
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
		l = &label{key: key, HeldName: s.HeldName(), id: r.Key.ID, hasPerson: r.Person != 0}
		l.store(tx)
	}
	if r.Person != 0 && !l.hasPerson {
		l = new(*l)
		l.hasPerson = true
		l.store(tx)
	}
	// A record from an earlier log entry is being added by the backfill.
	if r.Person == 0 && r.Key.ID.Index < tx.Index {
		l = l.addOldUsage(tx, oldUsageOf(tx, s, r))
	}
	if w.labels != nil {
		w.labels[key] = l
	}
	return l.consumerOf(r)
}

// addOldUsage extends the label's old usage to cover more. It stores and returns the updated label.
func (l *label) addOldUsage(tx *command.Tx, more oldUsage) *label {
	if more.index == 0 {
		return l
	}
	// Only a name that is a path needs the time of the last record, and updating it costs a write for each record.
	if !tenure.IsPath(l.Name) {
		more.last = 0
	}
	changed := *l
	changed.old = more
	if l.old.index != 0 {
		changed.old = oldUsage{min(l.old.index, more.index), min(l.old.first, more.first), max(l.old.last, more.last)}
	}
	if changed.old != l.old {
		changed.store(tx)
	}
	return &changed
}

func (l *label) store(tx *command.Tx) {
	labels.Put(tx.Tx, *l)
	labelsByID.Put(tx.Tx, *l)
}
