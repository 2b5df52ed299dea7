package console

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/unit"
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
	inputs: []input{
		ofResource, {field: "plan", fixed: true}, {field: "prices.0.metric", fixed: true}, {field: "prices.0.asset", fixed: true},
		{field: "prices.0.free", label: "Free each month", help: "Such as 0.5 TB or 1000 core-hours.", optional: true},
	},
	moreInputs: tierInputs, initial: tierDefaults, facts: tierFacts, complete: completeTiers,
	send: sendPrice, forApproval: priceForApproval, answer: tiersAnswer, next: toResource,
}

// tierInputs returns the inputs of the tiers, with a price for each currency of the metric, and those that follow them.
func tierInputs(v *visit) (inputs []input, _ error) {
	assets := assetsOfTiers(v)
	for i := range tiersInForm {
		inputs = append(inputs, input{as: boundInput(i), label: fmt.Sprintf("Tier %d: above", i+1), optional: true})
		label := fmt.Sprintf("Tier %d: price of one unit", i+1)
		if len(assets) == 0 {
			inputs = append(inputs, input{as: tierPriceInput(i, ""), label: label, optional: true})
		}
		for _, asset := range assets {
			inputs = append(inputs, input{as: tierPriceInput(i, asset), label: label + " in " + asset, optional: true})
		}
	}
	inputs[0].help = "A monthly quantity, such as 10 TB."
	return append(inputs,
		input{field: "prices.0.subprojects", label: "Count each subproject separately"},
		input{field: "from_unix_nanos", label: "First day", help: "In UTC. Once the price has been used, it must be the first of a month.", optional: true},
	), nil
}

// assetsOfTiers returns the currencies in which the form's metric has a price, or nil if there is only one.
func assetsOfTiers(v *visit) (assets []string) {
	vs := values{"resource": qualify("/resource", v.FormValue("resource"))}
	for _, name := range []string{"plan", "metric", "asset", "from"} {
		vs[name] = v.FormValue(name)
	}
	version, _ := discountedVersion(v, vs) // tierFacts reports an error
	for _, each := range pricing.FindMetric(version, vs["metric"]).GetPrices() {
		assets = append(assets, each.Asset)
	}
	if len(assets) < 2 {
		return nil
	}
	return assets
}

func boundInput(tier int) string { return fmt.Sprint("above-", tier+1) }

// tierPriceInput takes no asset if the metric has only one.
func tierPriceInput(tier int, asset string) string {
	if asset == "" {
		return fmt.Sprint("price-", tier+1)
	}
	return fmt.Sprint("price-", tier+1, "-", asset)
}

// discountedVersion returns the version whose discounts the form replaces: that of its first day, or else tomorrow's.
func discountedVersion(v *visit, vs values) (*pb.UsagePlan, error) {
	start, _ := parseDate(vs["from"], 0) // submitting the form reports a malformed day
	return priceRefOf(vs).versionAt(v, max(start, calendar.NextDay(time.Now().UnixNano())))
}

// tierDefaults fills in the stored discounts, so that saving the form keeps those that the user has not edited.
func tierDefaults(v *visit, vs values) (values, error) {
	version, err := discountedVersion(v, vs)
	if err != nil {
		return nil, err
	}
	metric := pricing.FindMetric(version, vs["metric"])
	stored, _ := tiersAsInputs(metric)
	if metric.Subprojects {
		stored["subprojects"] = "on"
	}
	return stored, nil
}

// tiersAsInputs returns a metric's discounts as the form's values, and whether it has inputs for all of them.
func tiersAsInputs(metric *pb.UsageMetric) (stored values, isComplete bool) {
	stored, isComplete = values{}, true
	row := 0
	for i, tier := range metric.Tiers {
		bound := tier.UpTo + tier.Above
		if name := cmp.Or(tier.Unit, metric.Unit); name != "" {
			bound += " " + name
		}
		isFree := isZero(tier.Price) && !slices.ContainsFunc(tier.Prices, func(p *pb.UsagePrice) bool { return !isZero(p.Amount) })
		switch {
		case i == 0 && tier.UpTo != "" && isFree:
			stored["free"] = bound
		case tier.Above != "" && row < tiersInForm:
			stored[boundInput(row)] = bound
			for _, usual := range metric.Prices {
				amount := tier.Price
				if at := slices.IndexFunc(tier.Prices, func(p *pb.UsagePrice) bool { return p.Asset == usual.Asset }); at >= 0 {
					amount = tier.Prices[at].Amount
				}
				// The form has one of these inputs, depending on the number of currencies.
				stored[tierPriceInput(row, "")], stored[tierPriceInput(row, usual.Asset)] = amount, amount
			}
			row++
		default:
			isComplete = false
		}
	}
	return stored, isComplete
}

func tiersAnswer(_ *visit, _ values, res proto.Message) (done string, warnings []string) {
	return describeSaved(res.(*pb.SetPriceResponse), "discounts", "They apply"), nil
}

// tierFacts shows the discounts of all prices of the metric, because they share its tiers.
func tierFacts(v *visit, vs values) ([]field, error) {
	price := priceRefOf(vs)
	version, err := discountedVersion(v, vs)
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
	if _, isComplete := tiersAsInputs(metric); !isComplete {
		facts = append(facts, field{"Note", "This form has no fields for some of these tiers, so saving it removes them."})
	}
	return facts, nil
}

// completeTiers adds the tiers that were filled in, and repeats the stored price, which the API requires.
func completeTiers(v *visit, vs values, m proto.Message) error {
	req := m.(*pb.SetPriceRequest)
	change := req.Prices[0]
	price := priceRefOf(vs)
	version, err := price.versionAt(v, req.FromUnixNanos)
	if err != nil {
		return err
	}
	metric := pricing.FindMetric(version, price.metric)
	change.Price, change.RemoveTiers, change.Tiers = price.amountIn(version), true, nil
	for i := range tiersInForm {
		tier, err := readTier(vs, i, metric)
		if err != nil {
			return err
		}
		if tier.Above != "" {
			change.Tiers = append(change.Tiers, tier)
		}
	}
	return nil
}

// readTier returns a tier of the form. It requires a bound and all prices, or none of them.
func readTier(vs values, i int, metric *pb.UsageMetric) (*pb.UsageTier, error) {
	tier := &pb.UsageTier{Above: vs[boundInput(i)]}
	if typed, hasOnePrice := vs[tierPriceInput(i, "")]; hasOnePrice {
		tier.Price = typed
		return tier, checkTierPrice(tier, typed, i, "")
	}
	for _, usual := range metric.Prices {
		typed := vs[tierPriceInput(i, usual.Asset)]
		if err := checkTierPrice(tier, typed, i, usual.Asset); err != nil {
			return nil, err
		}
		if typed == "" {
			continue
		}
		amount, err := unit.ParsePrice(typed, usual.Asset, metric.Unit)
		if err := cmp.Or(pricing.CheckDecimalMark(typed), err); err != nil {
			return nil, aboutInput(err, tierPriceInput(i, usual.Asset))
		}
		tier.Prices = append(tier.Prices, &pb.UsagePrice{Asset: usual.Asset, Amount: amount})
	}
	return tier, nil
}

func checkTierPrice(tier *pb.UsageTier, typed string, i int, asset string) error {
	switch {
	case tier.Above == "" && typed != "":
		return fault.Invalid.New("enter the quantity above which this price applies").With("field", boundInput(i))
	case tier.Above != "" && typed == "":
		return fault.Invalid.New("enter the price of this tier").With("field", tierPriceInput(i, asset))
	}
	return nil
}
