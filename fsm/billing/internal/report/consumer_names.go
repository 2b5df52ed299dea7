package report

import (
	"acquired/fsm/acl"
	"acquired/fsm/acl/past"
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/daily"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/kv"
	"acquired/fsm/tree"
)

// A consumer is the user name in a usage record. Because a name can pass to another person, queries must work out whom
// it meant. Names come from rows of the daily sums, or from series (groups of records with equal labels).

// consumerNames caches the names under which a query shows consumers. Its zero value is empty.
type consumerNames struct {
	shown    map[past.Reported]string
	ofRows   map[daily.Consumer]string
	ofSeries map[bill.HeldName]string
}

func cachedName[K comparable](names *map[K]string, key K, find func() string) string {
	if *names == nil {
		*names = make(map[K]string)
	}
	name, known := (*names)[key]
	if !known {
		name = find()
		(*names)[key] = name
	}
	return name
}

func (n *consumerNames) show(r kv.Reader, names *acl.Names, consumer past.Reported) string {
	return cachedName(&n.shown, consumer, func() string { return consumer.Show(r, names) })
}

func (s *statement) nameOfRow(c daily.Consumer) string {
	return cachedName(&s.consumers.ofRows, c, func() string { return s.sums.names.WhoseRow(c).Show(s.v, s.names) })
}

func (s *statement) nameOfSeries(series *bill.Series) string {
	return cachedName(&s.consumers.ofSeries, series.HeldName(), func() string { return daily.WhoseSeries(s.v, series).Show(s.v, s.names) })
}

type rowOfBill struct {
	bill     schema.BillKey
	consumer daily.Consumer
}

// nameOfException returns the consumer's name for a series that is subtracted from the daily sums and read separately.
// If its person is unknown, the name must match that of the row which included the series.
func (s *statement) nameOfException(series *bill.Series, key schema.BillKey, rows []rowOfBill) string {
	if daily.WhoseSeries(s.v, series).Person.NodeID != 0 {
		return s.nameOfSeries(series)
	}
	label := daily.LabelOf(s.v, series)
	for _, row := range rows {
		if row.consumer.Label == label && row.bill == key {
			return s.nameOfRow(row.consumer)
		}
	}
	return s.nameOfSeries(series)
}

// nameOfBuyer returns the name of the person who incurred an expense. If that person was removed and somebody else has
// the same path, the name is marked so that the two are not confused.
func (s *statement) nameOfBuyer(person tree.Ref) string {
	if person.NodeID == 0 || person.Find(s.v) != nil || !s.names.Known(person.Path) {
		return s.names.Of(person.Current(s.v))
	}
	return s.consumers.show(s.v, s.names, past.Reported{Name: string(person.Path), Person: person})
}
