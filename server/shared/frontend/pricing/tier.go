package pricing

import (
	"context"
	"path"
	"slices"
	"strings"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A tier without a price is free. So a price under a mistyped name is paid by nobody, while the real tier stays free.

// TierDetail is the detail of a refusal that has the resource of a tier that no store has.
const TierDetail = "unknown_tier"

// StoreTiers returns the names of the tiers of all stores, in order. It requires Admin on /resource/storage.
func StoreTiers(ctx context.Context, api pb.BucketClient) (tiers []string, err error) {
	res, err := api.Stores(ctx, &pb.StoresRequest{})
	for _, registered := range res.GetStores() {
		for _, tier := range registered.GetStore().GetTiers() {
			tiers = append(tiers, tier.Name)
		}
	}
	slices.Sort(tiers)
	return tiers, err
}

// CheckNewTier refuses a price for a tier whose resource does not exist yet, unless it is among the stores' tiers, or
// there are none. Creating the resource first is how an administrator announces a future tier.
func CheckNewTier(resource string, tiers []string) error {
	name := path.Base(resource)
	if len(tiers) == 0 || slices.Contains(tiers, name) {
		return nil
	}
	return fault.NotFound.New("no store has a tier %s, so no drive would pay this price (tiers: %s)", fault.Quote(name), strings.Join(tiers, ", ")).
		With(TierDetail, resource)
}
