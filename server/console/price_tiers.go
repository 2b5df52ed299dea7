package console

import (
	"cmp"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/pricing"
)

// This file defines the form for the free amount and the tiers of a price, which lower it for parts of a project's
// monthly quantity.

// tiersInForm is how many tiers the form has inputs for.
const tiersInForm = 3

var setTiers = action{
	title: "Set the discounts of {metric}", call: pb.Usage_SetPrice_FullMethodName, allowed: requires("Admin", "resource"),
	intro: "Each project can get an amount for free each month, and lower prices above some quantities (tiers). " +
		"This form replaces all present discounts, in every currency and for every class, so an empty one removes them.",
	inputs: slices.Concat(
		[]input{
			ofResource, {field: "plan", fixed: true}, {field: "prices.0.metric", fixed: true}, {field: "prices.0.asset", fixed: true},
			{field: "prices.0.free", label: "Free each month", help: "Such as 0.5 TB or 1000 core-hours.", optional: true},
		},
		tierInputs(),
		[]input{
			{field: "prices.0.subprojects", label: "Count each subproject separately"},
			{field: "from_unix_nanos", label: "First day", help: "In UTC. Once the price has been used, it must be the first of a month.", optional: true},
		},
	),
	initial: tierDefaults, facts: tierFacts, complete: completeTiers,
	send: sendPrice, forApproval: priceForApproval, answer: priceAnswer, next: toResource,
}

func tierInputs() (inputs []input) {
	for i := range tiersInForm {
		tier := fmt.Sprint("prices.0.tiers.", i)
		inputs = append(inputs,
			input{field: tier + ".above", as: boundInput(i), label: fmt.Sprintf("Tier %d: above", i+1), optional: true},
			input{field: tier + ".price", as: tierPriceInput(i), label: fmt.Sprintf("Tier %d: price of one unit", i+1), optional: true},
		)
	}
	inputs[0].help = "A monthly quantity, such as 10 TB."
	return inputs
}

func boundInput(tier int) string     { return fmt.Sprint("above-", tier+1) }
func tierPriceInput(tier int) string { return fmt.Sprint("price-", tier+1) }

func tierDefaults(v *visit, vs values) (values, error) {
	price := priceRefOf(vs)
	version, err := price.nextVersion(v)
	if err != nil || !pricing.FindMetric(version, price.metric).Subprojects {
		return nil, err
	}
	return values{"subprojects": "on"}, nil
}

// tierFacts shows the discounts of all prices of the metric, because they share its tiers.
func tierFacts(v *visit, vs values) ([]field, error) {
	price := priceRefOf(vs)
	version, err := price.nextVersion(v)
	if err != nil {
		return nil, err
	}
	metric := pricing.FindMetric(version, price.metric)
	discounts := pricing.DescribeTiers(metric, price.amountIn(version), price.asset)
	facts := []field{{"Resource", resourceName(price.resource)}, {"Price", price.describeIn(version)}, {"Present discounts", cmp.Or(discounts, "none")}}
	for _, other := range pricing.AllPrices(metric) {
		if other.Asset == price.asset && other.Class == price.class {
			continue
		}
		label := "Also replaced, in " + other.Asset
		if other.Class != "" {
			label += " for the class " + other.Class
		}
		facts = append(facts, field{label, cmp.Or(pricing.DescribeTiers(metric, other.Amount, other.Asset), "no discounts")})
	}
	return facts, nil
}

// completeTiers drops the tiers that were left empty, and repeats the stored price, which the API requires.
func completeTiers(v *visit, vs values, m proto.Message) error {
	req := m.(*pb.SetPriceRequest)
	change := req.Prices[0]
	for i, tier := range change.Tiers {
		switch {
		case tier.Above == "" && tier.Price != "":
			return fault.Invalid.New("enter the quantity above which this price applies").With("field", boundInput(i))
		case tier.Above != "" && tier.Price == "":
			return fault.Invalid.New("enter the price of this tier").With("field", tierPriceInput(i))
		}
	}
	change.Tiers = slices.DeleteFunc(change.Tiers, func(tier *pb.UsageTier) bool { return tier.Above == "" })
	price := priceRefOf(vs)
	version, err := price.versionAt(v, req.FromUnixNanos)
	change.Price, change.RemoveTiers = price.amountIn(version), true
	return err
}
