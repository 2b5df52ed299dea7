package service

import (
	"cmp"
	"math/big"
	"strings"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/internal/lazyregexp"
	"acquired/fsm/unit"
	"acquired/fsm/usage"
	pb "acquired/proto/acquired/v1"
)

func (d *definition) parsePlan() error {
	amount, unitName, found := strings.Cut(d.Price, " per ")
	if !found {
		amount, unitName, _ = strings.Cut(d.Price, "/")
	}
	unitName = strings.TrimSpace(unitName)
	amount, asset, err := unit.SplitAmount(amount)
	if err != nil || asset == "" {
		return cli.Usage("--price %q is not a price such as '0.01 USD per token'", d.Price)
	}
	d.Per, err = MeasuresPerUnit(unitName, d.Metric, d.Per)
	if err != nil {
		return err
	}
	d.Price = unit.Price(amount, asset, unitName)
	d.amount = unit.Amount(amount, asset)
	d.plan = &pb.UsagePlan{
		Resource: d.Resource, Name: d.Plan, Revenue: []string{d.Revenue}, WithoutPrice: "fail",
		Metrics: []*pb.UsageMetric{{
			Name: d.Metric, Unit: unitName, Function: "sum", Per: d.Per, Prices: []*pb.UsagePrice{{Asset: asset, Amount: amount}},
		}},
	}
	// The command's rule validates a plan without reading the state.
	if _, err := usage.PutPlan.Needs(nil, &pb.PutPlanRequest{Plan: d.plan}); err != nil {
		return &cli.UsageError{Err: err}
	}
	return nil
}

var (
	// unitPattern splits a unit such as "10k tokens" into a number, a multiplier and a name. Each may be missing.
	unitPattern = lazyregexp.New(`(?s)^(\d+(?:,\d{3})*)? *(?:(k|K|M|hundred|thousand|million|billion)\b)? *(.*)$`)
	multipliers = map[string]int64{"": 1, "hundred": 100, "k": 1e3, "K": 1e3, "thousand": 1e3, "M": 1e6, "million": 1e6, "billion": 1e9}
	// prefixedUnit matches units such as "Mtok" and "GiB".
	prefixedUnit = lazyregexp.New(`^[kKMGT]`)
)

// MeasuresPerUnit returns how much of the measure is one unit of a price. The unit says so itself if it is
// a multiple of the metric, as "million tokens" is. given is the value of --per, or 0.
func MeasuresPerUnit(unitName, metric string, given uint64) (uint64, error) {
	parts := unitPattern().FindStringSubmatch(unitName)
	digits, multiplier, name := parts[1], parts[2], parts[3]
	count, _ := new(big.Int).SetString(cmp.Or(strings.ReplaceAll(digits, ",", ""), "1"), 10)
	count.Mul(count, big.NewInt(multipliers[multiplier]))
	isMetric := strings.EqualFold(strings.TrimSuffix(name, "s"), strings.TrimSuffix(metric, "s"))
	// Any word of a longer name may be a number, as in "ten tokens" or "dozen pages".
	hasSeveralWords := len(strings.Fields(name)) > 1
	mayBeMultiple := name != unitName || hasSeveralWords || prefixedUnit().MatchString(name)

	switch {
	case !isMetric && mayBeMultiple && given == 0:
		return 0, cli.Usage("the price is per %s: say with --per how many %s that is", unitName, metric)
	case !isMetric:
		return max(given, 1), nil
	case count.Sign() == 0 || !count.IsUint64():
		return 0, cli.Usage("the price is per %s: the number must be at least 1 and below 2^64", unitName)
	case given != 0 && given != count.Uint64():
		return 0, cli.Usage("the price is per %s, but --per says %d: leave --per out", unitName, given)
	}
	return count.Uint64(), nil
}
