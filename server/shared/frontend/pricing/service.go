package pricing

import (
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// deriveForService sets the per of a paid service's metric, which is the reported quantity that makes one priced unit.
// It fails if the unit does not name the measure, or if the user's per contradicts the count in the unit.
func deriveForService(m *pb.UsageMetric) error {
	if err := setServicePer(m); err != nil {
		return err
	}
	if m.PerMultiplier != 0 {
		return fault.Invalid.New("the unit is too large: the price is per %s, which is 2^64 %s or more: use a smaller unit", m.Unit, m.Name)
	}
	return nil
}

func setServicePer(m *pb.UsageMetric) error {
	priced := parseUnit(m.Unit)
	if m.Per != 0 {
		if !priced.hasDimension() && ownService.overcharge(m) != nil {
			return fault.Invalid.New("the price is per %s, but --per says %d: leave --per out", m.Unit, m.Per)
		}
		return nil
	}
	per, err := ownService.convert(m)
	if err != nil {
		return err
	}
	return setPer(m, per)
}
