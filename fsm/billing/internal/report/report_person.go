package report

import (
	"slices"

	"acquired/fsm/acl/past"
	"acquired/fsm/billing/internal/daily"
	"acquired/proto/fault"
)

// byPerson groups a report by the principal that the usage belongs to, whichever name the records use. The principal is
// shown in the consumer column.
const byPerson = "person"

func checkByPerson(by []string) error {
	for _, other := range []string{"consumer", "space", "instance", byPeriod} {
		if slices.Contains(by, other) {
			return fault.Invalid.New("cannot group a report by both person and %s: choose one", other)
		}
	}
	return nil
}

// nameOf returns the consumer's column for a row of the daily sums.
func (b *builder) nameOf(c daily.Consumer) string {
	if !b.isByPerson {
		return b.names.Label(c)
	}
	return cachedName(&b.personNames, c, func() string { return b.personOf(c) })
}

// personOf returns the principal's name if the caller may see it, and otherwise the name that the records reported.
func (b *builder) personOf(c daily.Consumer) string {
	person := b.names.PersonOfRow(c)
	if person.NodeID != 0 && b.visibleNames.Known(person.Current(b.v)) {
		return past.Show(b.v, b.visibleNames, person)
	}
	return past.AsReported(b.names.Label(c))
}
