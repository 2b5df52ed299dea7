package priceplan

import (
	"slices"

	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/money"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A price class is a category of customer, such as "industry", for which a metric can have prices of its own. A class
// without such a price pays the ordinary price.

// StandardClass is the class that always pays the ordinary prices, even if the parent project has another class.
const StandardClass = "standard"

// MaxClassPrices is how many prices for classes of customer a metric has, besides its ordinary ones.
const MaxClassPrices = 112

// Tariff selects one of a metric's prices.
type Tariff struct {
	Asset string
	// Class is empty for the ordinary price.
	Class string
}

// ForClass returns the plan with the prices that a class of customer pays.
func (v *Version) ForClass(class string) *Version {
	if class == "" {
		return v
	}
	priced := *v
	priced.Metrics = slices.Clone(v.Metrics)
	for i := range v.Metrics {
		priced.Metrics[i] = *v.Metrics[i].ForClass(class)
	}
	return &priced
}

// ForClass returns the metric with the prices that a class of customer pays.
func (m *Metric) ForClass(class string) *Metric {
	if class == "" {
		return m
	}
	priced := *m
	priced.Prices = slices.Clone(m.Prices)
	for _, one := range m.Prices {
		if i := m.PriceIn(one.Asset); i >= 0 && one.Class == class {
			priced.Prices[i].Amount = one.Amount
		}
	}
	return &priced
}

// AddClassPrices validates the prices for classes, and adds them. The metric must already have its ordinary prices.
func (m *Metric) AddClassPrices(all []*pb.ClassPrice) error {
	if len(all) > MaxClassPrices {
		return fault.Invalid.New("too many class prices in the metric: %d given, and the limit is %d", len(all), MaxClassPrices)
	}
	for _, one := range all {
		tariff := Tariff{one.GetAsset(), one.GetClass()}
		if err := m.checkClassTariff(tariff); err != nil {
			return err
		}
		amount, err := money.Parse(one.GetAmount(), PriceScale)
		if err != nil {
			return fault.In("price for class "+tariff.Class, err)
		}
		if slices.ContainsFunc(m.Prices, func(other Price) bool { return other.Tariff == tariff }) {
			return fault.Invalid.New("class %s has two prices in %s", tariff.Class, tariff.Asset)
		}
		m.Prices = append(m.Prices, Price{tariff, amount})
	}
	return nil
}

func (m *Metric) checkClassTariff(tariff Tariff) error {
	switch err := schema.CheckName("class", tariff.Class); {
	case err != nil:
		return err
	case tariff.Class == StandardClass:
		return fault.Invalid.New("class %s cannot have its own prices: it always pays the ordinary prices", StandardClass)
	case m.PriceIn(tariff.Asset) < 0:
		return fault.Invalid.New("class %s has a price in %s, which requires an ordinary price in that asset", tariff.Class, fault.Quote(tariff.Asset))
	}
	return nil
}
