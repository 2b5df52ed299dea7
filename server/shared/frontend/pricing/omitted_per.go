package pricing

import (
	"math/big"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// CheckOmittedPer refuses a valid plan in which a price has no per, and so is charged for a quantity of 1, although its
// unit is known to be another quantity. A per that is given may be a site's own definition of the unit, so it stands.
func CheckOmittedPer(plan *pb.UsagePlan) error {
	r := ownService
	if IsTier(plan.Resource) && plan.Name == DrivePlan {
		r = drives
	}
	for _, m := range plan.Metrics {
		if m.Per != 0 || m.PerMultiplier != 0 || !isCharged(m) {
			continue
		}
		per, err := r.convert(m)
		if err != nil || isOne(per) {
			continue
		}
		return omittedPer(m, per)
	}
	return nil
}

func omittedPer(m *pb.UsageMetric, per *big.Rat) error {
	refusal := fault.Invalid.New("metric %s has no per, so it would charge its price per %s for every quantity of 1", m.Name, m.Unit).With("metric", m.Name)
	if number := formatPer(per); number != "" {
		return refusal.WithMessage("%s: set per to %s to follow the unit, or to 1 if that is what you mean", refusal, number).With("per", number)
	}
	return refusal.WithMessage("%s: use Usage.SetPrice to follow the unit, or set per to 1 if that is what you mean", refusal)
}
