package pricing

import (
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// DeriveForService sets the per of a paid service's metric. It refuses to assume a size or a count, and a given
// per that contradicts a count.
func DeriveForService(m *pb.UsageMetric) error {
	priced := parseUnit(m.Unit)
	if m.Per != 0 {
		if priced.time == nil && priced.size == nil && Service.overcharge(m) != nil {
			return fault.Invalid.New("the price is per %s, but --per says %d: leave --per out", m.Unit, m.Per)
		}
		return nil
	}
	c, err := Service.convert(m)
	if err != nil {
		return err
	}
	isPlain := priced.size == nil && priced.count.Cmp(one()) == 0 && (priced.time != nil || !mayBeMultiple(m.Unit))
	if c.isAssumed && !isPlain {
		return fault.Invalid.New("the price is per %s: say with --per how many %s that is", m.Unit, m.Name)
	}
	return setPer(m, c.per)
}
