package usage

import (
	"slices"

	"acquired/fsm/money"
	"acquired/fsm/usage/internal/schema"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// maxClassPrices is how many prices for classes of customer a metric has, besides its ordinary ones.
const maxClassPrices = 112

// tariff selects one of a metric's prices.
type tariff struct {
	asset string
	// class is empty for the ordinary price.
	class string
}

// ForClass returns the plan with the prices that a class of customer pays.
func (p *planVersion) ForClass(class string) *planVersion {
	if class == "" {
		return p
	}
	priced := *p
	priced.metrics = slices.Clone(p.metrics)
	for i := range p.metrics {
		priced.metrics[i] = *p.metrics[i].forClass(class)
	}
	return &priced
}

func (m *metric) forClass(class string) *metric {
	if class == "" {
		return m
	}
	priced := *m
	priced.prices = slices.Clone(m.prices)
	for _, one := range m.prices {
		if i := m.priceIn(one.asset); i >= 0 && one.class == class {
			priced.prices[i].amount = one.amount
		}
	}
	return &priced
}

// addClassPrices must be called when the metric has its ordinary prices.
func (m *metric) addClassPrices(all []*pb.ClassPrice) error {
	if len(all) > maxClassPrices {
		return fault.Invalid.New("%d prices for classes: a metric has at most %d", len(all), maxClassPrices)
	}
	for _, one := range all {
		which := tariff{one.GetAsset(), one.GetClass()}
		if err := m.checkClassTariff(which); err != nil {
			return err
		}
		amount, err := money.Parse(one.GetAmount(), priceScale)
		if err != nil {
			return fault.In("price for class "+which.class, err)
		}
		if slices.ContainsFunc(m.prices, func(other price) bool { return other.tariff == which }) {
			return fault.Invalid.New("class %s has two prices in %s", which.class, which.asset)
		}
		m.prices = append(m.prices, price{which, amount})
	}
	return nil
}

func (m *metric) checkClassTariff(which tariff) error {
	switch err := schema.CheckName("class", which.class); {
	case err != nil:
		return err
	case which.class == standardClass:
		return fault.Invalid.New("the class %s pays the ordinary prices, and has none of its own", standardClass)
	case m.priceIn(which.asset) < 0:
		return fault.Invalid.New("class %s has a price in %s, which requires an ordinary price in that asset", which.class, fault.Quote(which.asset))
	}
	return nil
}
