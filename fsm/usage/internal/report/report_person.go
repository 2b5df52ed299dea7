package report

import (
	"slices"

	"acquired/fsm/usage/internal/daily"
	"acquired/proto/fault"
)

// byPerson fills the consumer's column with the principal whose usage it is, whatever name the records have.
const byPerson = "person"

func checkByPerson(by []string) error {
	for _, other := range []string{"consumer", "space", "instance", byPeriod} {
		if slices.Contains(by, other) {
			return fault.Invalid.New("a report cannot be by both person and %s: leave out one or the other", other)
		}
	}
	return nil
}

// nameOf returns the consumer's column for a row of the daily sums.
func (b *builder) nameOf(c daily.Consumer) string {
	if !b.isByPerson {
		return b.consumerName(c.Label)
	}
	name, ok := b.persons[c]
	if !ok {
		name = b.personName(c)
		b.persons[c] = name
	}
	return name
}

func (b *builder) personName(c daily.Consumer) string {
	person := daily.Person(b.v, c.Person)
	if person.Born == 0 || !b.told.Known(person.Current(b.v)) {
		return asReported(b.consumerName(c.Label))
	}
	n := person.Find(b.v)
	if n == nil {
		return string(person.Path) + " (removed)"
	}
	return string(n.Path)
}

// asReported marks a consumer without a known person, because the name may be somebody else's by now.
func asReported(consumer string) string {
	if consumer == "" {
		return ""
	}
	return consumer + " (as reported)"
}
