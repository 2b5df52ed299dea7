package report

import (
	"acquired/fsm/acl"
	"acquired/fsm/internal/past"
	"acquired/fsm/kv"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/daily"
	"acquired/fsm/usage/internal/schema"
)

// consumerNames caches the names under which a query shows consumers. Its zero value is empty.
type consumerNames struct {
	shown    map[past.Reported]string
	ofRows   map[daily.Consumer]string
	ofSeries map[bill.HeldName]string
}

func cached[K comparable](names *map[K]string, key K, find func() string) string {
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

func (n *consumerNames) show(r kv.Reader, told *acl.Names, consumer past.Reported) string {
	return cached(&n.shown, consumer, func() string { return consumer.Show(r, told) })
}

func (s *statement) nameOfRow(c daily.Consumer) string {
	return cached(&s.consumers.ofRows, c, func() string { return s.sums.names.WhoseRow(c).Show(s.v, s.told) })
}

func (s *statement) nameOfSeries(one *bill.Series) string {
	return cached(&s.consumers.ofSeries, one.HeldName(), func() string { return daily.WhoseSeries(s.v, one).Show(s.v, s.told) })
}

type rowOfBill struct {
	bill     schema.BillKey
	consumer daily.Consumer
}

// nameOfException returns the name of the rows from which a series is taken out.
func (s *statement) nameOfException(one *bill.Series, key schema.BillKey, rows []rowOfBill) string {
	if daily.WhoseSeries(s.v, one).Person.Born != 0 {
		return s.nameOfSeries(one)
	}
	label := daily.LabelOf(s.v, one)
	for _, row := range rows {
		if row.consumer.Label == label && row.bill == key {
			return s.nameOfRow(row.consumer)
		}
	}
	return s.nameOfSeries(one)
}

// nameOfBuyer marks a removed person once her path is somebody else's.
func (s *statement) nameOfBuyer(person tree.Ref) string {
	if person.Born == 0 || person.Find(s.v) != nil || !s.told.Known(person.Path) {
		return s.told.Of(person.Current(s.v))
	}
	return s.consumers.show(s.v, s.told, past.Reported{Name: string(person.Path), Person: person})
}
