package configapi

import (
	"cmp"
	"maps"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/billing"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/configfile"
	"acquired/server/shared/frontend/pricing"
)

// This file converts between the metrics of a file and those of the API. A metric's rule is how it counts: its unit,
// function, terms, calendar and per. The per follows from the rest, so the rule is either kept whole, or derived again
// as "price put" does.

// mergeMetrics sets the stated values in the metrics of a plan, which are copies of those in have.
func (n *nodePlan) mergeMetrics(plan *pricing.Plan, have *pb.UsagePlan, want *configfile.Plan) {
	hasNewRule, lacksPer := false, false
	for _, stated := range want.Metrics {
		m, stored := pricing.FindMetric(plan.UsagePlan, stated.Name), pricing.FindMetric(have, stated.Name)
		n.mergePrices(m, stated)
		if !keepsRule(m, stored, stated) {
			n.fail(stated.Line, fault.In("metric "+m.Name, setRule(plan, m, have, stated)))
			hasNewRule, lacksPer = true, lacksPer || stated.Per == ""
		}
		n.fail(stated.Line, fault.In("metric "+m.Name, mergeTiers(m, stored, stated)))
	}
	if !hasNewRule || n.err != nil {
		return
	}
	// Package pricing expects a plan within the cluster's limits.
	if _, err := billing.PutPlan.Needs(n.v, &pb.PutPlanRequest{Plan: withPlainScales(plan.UsagePlan)}); err != nil {
		n.fail(want.Line, err)
		return
	}
	if lacksPer {
		n.derive(plan, have, want)
	}
	for _, warning := range plan.Warnings() {
		n.warn(want.Line, warning)
	}
}

// derive sets the per of each metric that has none.
func (n *nodePlan) derive(plan *pricing.Plan, have *pb.UsagePlan, want *configfile.Plan) {
	for _, stated := range want.Metrics {
		if stated.MeasuredIn != "" {
			m := pricing.FindMetric(plan.UsagePlan, stated.Name)
			n.fail(stated.Line, asFault("metric "+m.Name, plan.DeriveMeasured(m, stated.MeasuredIn, have)))
		}
	}
	n.fail(want.Line, asFault("plan "+plan.Name, plan.Derive(have)))
	for _, stated := range want.Metrics {
		m, stored := pricing.FindMetric(plan.UsagePlan, stated.Name), pricing.FindMetric(have, stated.Name)
		m.Per = max(m.Per, 1)
		if stated.Terms == nil && hasTerms(stored) && !hasSameTerms(describeTerms(stored), describeTerms(m)) {
			n.fail(stated.Line, fault.In("metric "+m.Name, errNeedsTerms))
		}
	}
}

var errNeedsTerms = fault.Invalid.New(`it has terms in the cluster, so a change of how it counts requires "terms"`)

func hasTerms(m *pb.UsageMetric) bool { return m != nil && describeTerms(m) != nil }

// withPlainScales returns a copy of a plan whose validity does not depend on a per that is yet to be derived.
func withPlainScales(plan *pb.UsagePlan) *pb.UsagePlan {
	plain := proto.CloneOf(plan)
	for _, m := range plain.Metrics {
		if m.Per == 0 {
			m.Calendar, m.Tiers, m.Subprojects = false, nil, false
		}
	}
	return plain
}

// asFault converts an error of package pricing, which is always about the user's input.
func asFault(what string, err error) error {
	if err == nil {
		return nil
	}
	return fault.Invalid.New("%s: %v", what, err)
}

// keepsRule reports whether the file states nothing new about how a stored metric counts. m has the new prices.
func keepsRule(m, stored *pb.UsageMetric, want *configfile.Metric) bool {
	if stored == nil || want.MeasuredIn != "" {
		return false
	}
	if want.Per == "" && hasPrice(m) && !hasPrice(stored) {
		return false // nothing has checked the per of a free metric against its unit
	}
	have := describeMetric(stored)
	written := &pb.UsageMetric{Name: want.Name, Terms: termsFor(want.Terms), Before: termsFor(want.Before)}
	isSame := func(have, want string) bool { return want == "" || want == have }
	return (want.Unit == nil || *want.Unit == stored.Unit) && isSame(have.Function, want.Function) && isSame(have.Per, want.Per) &&
		isSame(cmp.Or(have.PerMultiplier, "1"), want.PerMultiplier) && isSame(strconv.FormatBool(stored.Calendar), flagText(want.Calendar)) &&
		(want.Terms == nil || hasSameTerms(have.Terms, describeTerms(written))) &&
		(want.Before == nil || hasSameTerms(have.Before, describeProducts(written.Before)))
}

func hasPrice(m *pb.UsageMetric) bool {
	return slices.ContainsFunc(pricing.AllPrices(m), func(price *pb.ClassPrice) bool { return price.Amount != "0" })
}

// setRule sets the stated parts of a metric's rule. Without a per in the file, it leaves Per 0, to be derived.
func setRule(plan *pricing.Plan, m *pb.UsageMetric, have *pb.UsagePlan, want *configfile.Metric) error {
	m.Function = cmp.Or(want.Function, m.Function)
	if want.Unit != nil {
		m.Unit = *want.Unit
	}
	switch {
	case m.Function == "":
		return fault.Invalid.New(`it does not exist yet, so it requires "function"`)
	case want.Per != "" && want.MeasuredIn != "":
		return fault.Invalid.New("give either per or measured_in")
	case want.Per == "" && want.PerMultiplier != "":
		return fault.Invalid.New("per_multiplier requires per")
	case want.Per == "" && want.MeasuredIn == "" && want.Terms == nil && hasTerms(m):
		return errNeedsTerms
	}
	if per := configfile.Number(want.Per); per != m.Per || want.PerMultiplier != "" {
		m.Per, m.PerMultiplier = per, configfile.Number(want.PerMultiplier)
	}
	// Stored terms can have factors that came from deriving the old per, which must not be applied twice.
	if want.Terms != nil || want.Per == "" {
		m.Terms = termsFor(want.Terms)
	}
	if want.Before != nil {
		m.Before = termsFor(want.Before)
	}
	if want.Calendar != nil {
		m.Calendar = *want.Calendar
	} else if want.Per == "" {
		m.Calendar = false
		plan.InheritCalendar(m, have)
	}
	return nil
}

func (p *planner) mergePrices(m *pb.UsageMetric, want *configfile.Metric) {
	have := describeMetric(m)
	m.Prices = pricesFor(p.merged(have.Prices, want.Prices))
	classes := make(map[string]map[string]string)
	maps.Copy(classes, have.ClassPrices)
	for _, class := range surplus(p, have.ClassPrices, want.ClassPrices) {
		delete(classes, class)
	}
	for class, prices := range want.ClassPrices {
		classes[class] = p.merged(classes[class], prices)
	}
	m.ClassPrices = nil
	for _, class := range sortedKeys(classes) {
		for _, price := range pricesFor(classes[class]) {
			m.ClassPrices = append(m.ClassPrices, &pb.ClassPrice{Class: class, Asset: price.Asset, Amount: price.Amount})
		}
	}
	if want.RoundUp != nil {
		m.RoundUp = nil
		for _, measure := range sortedKeys(want.RoundUp) {
			m.RoundUp = append(m.RoundUp, &pb.UsageStep{Measure: measure, Step: want.RoundUp[measure]})
		}
	}
}

// merged returns the entries that a map will have.
func (p *planner) merged(have, want map[string]string) map[string]string {
	all := make(map[string]string)
	if !p.prunes || want == nil {
		maps.Copy(all, have)
	}
	maps.Copy(all, want)
	return all
}

func pricesFor(amounts map[string]string) (prices []*pb.UsagePrice) {
	for _, asset := range sortedKeys(amounts) {
		prices = append(prices, &pb.UsagePrice{Asset: asset, Amount: amounts[asset]})
	}
	return prices
}

func termsFor(stated []*configfile.Term) (terms []*pb.UsageTerm) {
	for _, want := range stated {
		term := &pb.UsageTerm{Measures: want.Measures}
		if factor, err := strconv.ParseInt(cmp.Or(want.Factor, "1"), 10, 64); err == nil && factor != 0 {
			term.Factor = factor
		} else {
			term.DecimalFactor = want.Factor
		}
		terms = append(terms, term)
	}
	return terms
}

// mergeTiers sets the tiers of a metric that has its unit and prices. stored may be nil.
func mergeTiers(m, stored *pb.UsageMetric, want *configfile.Metric) error {
	if want.Tiers == nil && len(m.Tiers) > 0 && m.Unit != stored.Unit {
		return fault.Invalid.New(`it has tiers in the cluster, so a change of its unit requires "tiers"`)
	}
	if want.Tiers != nil {
		m.Tiers = nil
		m.Subprojects = m.Subprojects && len(want.Tiers) > 0
	}
	for _, stated := range want.Tiers {
		tier, err := boundFor(m, stated)
		if err != nil {
			return err
		}
		tier.Price, tier.Prices = stated.Price, pricesFor(stated.Prices)
		// The cluster stores a single price, and prices that are all 0, without their assets.
		hasAllAssets := slices.EqualFunc(tier.Prices, m.Prices, func(a, b *pb.UsagePrice) bool { return a.Asset == b.Asset })
		isFree := !slices.ContainsFunc(tier.Prices, func(price *pb.UsagePrice) bool { return price.Amount != "0" })
		if tier.Price == "" && len(tier.Prices) > 0 && hasAllAssets && (isFree || len(tier.Prices) == 1) {
			tier.Price, tier.Prices = tier.Prices[0].Amount, nil
		}
		m.Tiers = append(m.Tiers, tier)
	}
	if want.Subprojects != nil {
		m.Subprojects = *want.Subprojects
	}
	return nil
}

// boundFor returns a tier without its prices.
func boundFor(m *pb.UsageMetric, want *configfile.Tier) (*pb.UsageTier, error) {
	tier := &pb.UsageTier{UpTo: want.UpTo, Above: want.Above}
	if want.Unit == "" && want.Per == "" {
		alone := &pb.UsageMetric{Name: m.Name, Unit: m.Unit, Function: m.Function, Calendar: m.Calendar, Tiers: []*pb.UsageTier{tier}}
		return tier, pricing.ConvertTiers(alone)
	}
	if want.Unit == m.Unit && want.Per == "1" {
		return tier, nil
	}
	tier.Unit, tier.Per = want.Unit, want.Per
	if strings.Trim(want.Per, "0123456789/") == "" {
		if per, ok := new(big.Rat).SetString(want.Per); ok {
			tier.Per = per.RatString()
		}
	}
	return tier, nil
}

// describeMetric returns a metric as a file writes it. Two metrics charge the same if their descriptions are equal.
func describeMetric(m *pb.UsageMetric) *configfile.Metric {
	described := &configfile.Metric{
		Name: m.Name, Function: m.Function, Terms: describeTerms(m), Before: describeProducts(m.Before),
		Per: configfile.Count(max(m.Per, 1)), Prices: describePrices(m.Prices), Subprojects: onlyIfTrue(&m.Subprojects),
	}
	if m.Unit != "" {
		described.Unit = new(m.Unit)
	}
	if m.PerMultiplier > 1 {
		described.PerMultiplier = configfile.Count(m.PerMultiplier)
	}
	if m.Function == "gauge" || m.Calendar {
		described.Calendar = new(m.Calendar)
	}
	for _, rounding := range m.RoundUp {
		put(&described.RoundUp, rounding.Measure, configfile.Amount(rounding.Step))
	}
	for _, price := range m.ClassPrices {
		amounts := described.ClassPrices[price.Class]
		put(&amounts, price.Asset, configfile.Amount(price.Amount))
		put(&described.ClassPrices, price.Class, amounts)
	}
	for _, tier := range m.Tiers {
		one := describeBound(m, tier)
		one.Price, one.Prices = configfile.Amount(tier.Price), describePrices(tier.Prices)
		described.Tiers = append(described.Tiers, one)
	}
	return described
}

func describePrices(prices []*pb.UsagePrice) (amounts map[string]string) {
	for _, price := range prices {
		put(&amounts, price.Asset, configfile.Amount(price.Amount))
	}
	return amounts
}

// describeBound writes a bound as people do, such as "0.5 TB", if that is read back as the same bound.
func describeBound(m *pb.UsageMetric, tier *pb.UsageTier) *configfile.Tier {
	number, unitName := configfile.Amount(cmp.Or(tier.UpTo, tier.Above)), cmp.Or(tier.Unit, m.Unit)
	with := func(bound string) *configfile.Tier {
		if tier.UpTo != "" {
			return &configfile.Tier{UpTo: bound}
		}
		return &configfile.Tier{Above: bound}
	}
	for _, bound := range []string{number + " " + unitName, number} {
		read, err := boundFor(m, with(bound))
		isSame := err == nil && cmp.Or(read.UpTo, read.Above) == number && read.Unit == tier.Unit && read.Per == tier.Per
		if isSame && configfile.IsQuantity(bound) {
			return with(bound)
		}
	}
	exact := with(number)
	exact.Unit, exact.Per = unitName, cmp.Or(tier.Per, "1")
	return exact
}

// describeTerms returns nil for a metric that counts only the measure of its name.
func describeTerms(m *pb.UsageMetric) []*configfile.Term {
	terms := describeProducts(m.Terms)
	if len(terms) == 1 && terms[0].Factor == "" && slices.Equal(terms[0].Measures, []string{m.Name}) {
		return nil
	}
	return terms
}

func describeProducts(terms []*pb.UsageTerm) (described []*configfile.Term) {
	for _, term := range terms {
		one := &configfile.Term{Factor: configfile.Amount(cmp.Or(term.DecimalFactor, strconv.FormatInt(cmp.Or(term.Factor, 1), 10)))}
		if len(term.Measures) > 0 {
			one.Measures = term.Measures
			omit("1", &one.Factor)
		}
		described = append(described, one)
	}
	return described
}

func hasSameTerms(a, b []*configfile.Term) bool {
	return slices.EqualFunc(a, b, func(a, b *configfile.Term) bool { return a.Factor == b.Factor && slices.Equal(a.Measures, b.Measures) })
}
