package web

import (
	"cmp"
	"path"
	"slices"
	"strings"

	pb "acquired/proto/acquired/v1"
)

// offeredPool returns the pool with an account, or nil.
func offeredPool(policy *pb.RequestPolicy, account string) *pb.RequestPool {
	for _, pool := range policy.GetOffered() {
		if pool.Account == account {
			return pool
		}
	}
	return nil
}

// poolOptions names the pools without their directory. If a name does not say what the pool pays for, the label adds that.
func poolOptions(policy *pb.RequestPolicy) (pools []option) {
	for _, pool := range policy.GetOffered() {
		name := cmp.Or(strings.Trim(strings.TrimPrefix(pool.Account, policy.Pools), "/"), path.Base(pool.Account))
		label := name + " (in " + pool.Asset + ")"
		if paysFor := resourceNames(pool.Resources); paysFor != name {
			label += ", for " + paysFor
		}
		pools = append(pools, option{pool.Account, label})
	}
	return pools
}

// resourceNames words the resources that funds pay for.
func resourceNames(resources []string) string {
	if len(resources) == 0 || slices.Contains(resources, "/resource") {
		return "all resources"
	}
	var names []string
	for _, resource := range resources {
		names = append(names, resourceName(resource))
	}
	return strings.Join(names, ", ")
}

// poolsFor returns the pools that name a resource, or one above it.
func (v *visit) poolsFor(resource string) (pools []*pb.RequestPool, _ error) {
	policy, err := v.requestPolicy()
	for _, pool := range policy.GetOffered() {
		if slices.ContainsFunc(pool.Resources, func(named string) bool { return isAtOrBelow(resource, named) }) {
			pools = append(pools, pool)
		}
	}
	return pools, err
}

// suggestSources suggests the pools, or any account in a centre that has none.
func suggestSources(v *visit) (accounts []string, _ error) {
	policy, err := v.requestPolicy()
	for _, pool := range policy.GetOffered() {
		accounts = append(accounts, pool.Account)
	}
	if err != nil || len(accounts) > 0 {
		return accounts, err
	}
	return suggestNodes("/account", isAllocationAccount)(v)
}

// grantDefaults chooses the pool if there is only one.
func grantDefaults(v *visit, _ values) (values, error) {
	policy, err := v.requestPolicy()
	if len(policy.GetOffered()) != 1 {
		return nil, err
	}
	return values{"source": policy.Offered[0].Account}, nil
}

// missingPoolFacts says what to do if there is no pool to choose.
func missingPoolFacts(v *visit, vs values) ([]field, error) {
	policy, err := v.requestPolicy()
	if err != nil || len(policy.Offered) > 0 || vs["source"] != "" {
		return nil, err
	}
	return []field{{"Note", `There is no pool to fund an allocation yet. An administrator creates one under Resources, with "New resource".`}}, nil
}
