package pricing

import (
	"context"
	"fmt"
	"math/big"
	"slices"
	"time"

	"acquired/fsm/core/calendar"
	pb "acquired/proto/acquired/v1"
)

// Up to format 9, a unit that did not name its measure got a guessed scale, which the stored plan keeps. This file finds
// such prices. A plan does not record who chose a scale, so some of them were given by the user.

// GuessedScales describes each price of a resource whose scale may have been guessed, with the quantity that it is
// charged for. Like [Cluster.Check], it skips versions that end by tomorrow.
func (c *Cluster) GuessedScales(ctx context.Context, api pb.UsageClient, resource string) (guesses []string, err error) {
	versions, err := VersionsFrom(ctx, api, resource, calendar.NextDay(time.Now().UnixNano()))
	if err != nil {
		return nil, ignoreHidden(err)
	}
	for _, version := range versions {
		plan, err := c.Open(ctx, version)
		if err != nil {
			return nil, err
		}
		for _, m := range plan.Metrics {
			if !plan.mayBeGuessed(m) {
				continue
			}
			own := ownPart(m)
			guess := fmt.Sprintf("plan %s charges the price per %q for %s=%s",
				plan.Name, m.Unit, measureName(withoutCommonFactor(own)), formatNumber(scaleOf(own), 0))
			if !slices.Contains(guesses, guess) {
				guesses = append(guesses, guess)
			}
		}
	}
	return guesses, nil
}

// mayBeGuessed reports whether a stored price has a scale that does not follow from its unit, but that an earlier release
// could have derived. Any other scale came from per or measured_in.
func (p *Plan) mayBeGuessed(stored *pb.UsageMetric) bool {
	own := ownPart(stored)
	if !isCharged(stored) || p.hasDerivedScale(own) {
		return false
	}
	if mainMeasures(withoutCommonFactor(own)) == nil { // the user's factors do the conversion
		return false
	}
	priced, measured := parseUnit(own.Unit), accrue(own, p.measuredBy(own))
	counted := priced.in(measured)
	priced.count = measured.count
	described := priced.in(measured)
	return slices.ContainsFunc([]*big.Rat{one(), counted, described}, func(guess *big.Rat) bool { return guess.Cmp(scaleOf(own)) == 0 })
}
