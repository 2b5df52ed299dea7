package console

import (
	"cmp"
	"path"
	"slices"
	"strings"

	pb "acquired/proto/acquired/v1"
)

// A pool is an account from which the centre grants money (allocations) to projects. It can be limited to certain
// resources. A pool's namesake is the resource with the same name, such as /resource/hpc for the pool hpc.

// poolPolicy returns the request policy, with the pools as the forms offer them. Users choose a pool by its name, so a
// pool that lists no resources is limited to its namesake, if that resource exists.
func (v *visit) poolPolicy() (*pb.RequestPolicy, error) {
	policy, err := v.requestPolicy()
	for _, pool := range policy.GetOffered() {
		if len(pool.Resources) > 0 {
			continue
		}
		namesake := "/resource/" + poolName(policy, pool)
		_, err := v.acl.Describe(v.Context(), &pb.DescribeRequest{Path: namesake})
		if err == nil {
			pool.Resources = []string{namesake}
		} else if !isHidden(err) {
			return nil, err
		}
	}
	return policy, err
}

func poolName(policy *pb.RequestPolicy, pool *pb.RequestPool) string {
	return cmp.Or(strings.Trim(strings.TrimPrefix(pool.Account, policy.Pools), "/"), path.Base(pool.Account))
}

// limitToNamesake limits an allocation from a pool to the pool's namesake, even if the pool's metadata does not. It
// keeps resources that the user has named.
func (v *visit) limitToNamesake(grant *pb.GrantAllocationRequest) error {
	policy, err := v.poolPolicy()
	pool := offeredPool(policy, grant.GetSource())
	if pool != nil && len(grant.Resources) == 0 && resourceNames(pool.Resources) == poolName(policy, pool) {
		grant.Resources = pool.Resources
	}
	return err
}

// sourceKind is the input type for a source account. A short name such as hpc means the pool with that name, unless the
// user can see /account/hpc.
var sourceKind = &kind{
	read: func(v *visit, _ values, typed string) (string, error) {
		account := qualify("/account", typed)
		policy, err := v.requestPolicy()
		pool := offeredPool(policy, qualify(policy.GetPools(), typed))
		if pool == nil {
			return account, err
		}
		_, err = v.acl.Describe(v.Context(), &pb.DescribeRequest{Path: account})
		if isHidden(err) {
			return pool.Account, nil
		}
		return account, err
	},
}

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
		name := poolName(policy, pool)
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
	policy, err := v.poolPolicy()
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
