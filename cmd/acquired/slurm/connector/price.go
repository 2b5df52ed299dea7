package connector

import (
	"context"
	"math/big"
	"time"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
)

// ReadPrices returns the current price of a billing second in an asset, for each plan of a resource that has one.
func ReadPrices(ctx context.Context, c *client.Client, resource, asset string) (map[string]*big.Rat, error) {
	current := make(map[string]*pb.UsagePlan)
	for page, err := range client.Pages(ctx, c.Usage.Plans, &pb.PlansRequest{Resource: resource}) {
		if err != nil {
			return nil, err
		}
		for _, version := range page.Plans {
			if version.FromUnixNanos <= time.Now().UnixNano() && version.FromUnixNanos >= current[version.Name].GetFromUnixNanos() {
				current[version.Name] = version
			}
		}
	}
	prices := make(map[string]*big.Rat)
	for name, version := range current {
		for _, metric := range version.Metrics {
			for _, price := range metric.Prices {
				amount, ok := new(big.Rat).SetString(price.Amount)
				if ok && prices[name] == nil && metric.Name == Measure && len(metric.Terms) <= 1 && price.Asset == asset {
					prices[name] = amount.Quo(amount, new(big.Rat).SetUint64(max(1, metric.Per)))
				}
			}
		}
	}
	return prices, nil
}
