package console

import (
	"errors"
	"path"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/pricing"
	"acquired/server/shared/frontend/provision"
)

// This file defines the form that creates a resource with its price and its pool. A pool is the account from which the
// centre grants money (allocations) to projects.

var newResource = action{
	title: "New resource", call: pb.Claim_PutResource_FullMethodName, perform: createResource,
	intro: "A resource is a cluster or service that projects use. It gets a price, and a pool from which you grant allocations that pay only for it.",
	inputs: []input{
		{field: "path", as: "resource", label: "Name", help: "Such as hpc or gpu-cluster, without spaces. Applicants choose the resource by this name.", under: "/resource", creates: true},
		{as: "kind", label: "Kind", options: func(*visit, values) ([]option, error) {
			return []option{
				{"slurm", "Slurm cluster, priced per core-hour"},
				{"queue", "Built-in job queue, priced per core-hour"},
				{"service", "Other service, priced per unit"},
				{"free", "Quotas only, with no price or pool"},
			}, nil
		}},
		{as: "price", label: "Price", help: "Of one core-hour or unit."},
		{as: "asset", label: "Currency", help: "Such as EUR, or SU for service units. The accounts that get its name keep this currency, even if you remove the resource.", suggest: suggestAssets, kind: currencyKind},
		newCurrencyInput,
		{as: "weight", label: "Slurm's billing for one core", help: "The CPU weight in TRESBillingWeights. The default is 1.", optional: true},
	},
	initial: resourceDefaults, done: "Created {resource}.", next: toResource,
}

var removeResource = action{
	title: "Remove {resource}", call: pb.Claim_RemoveResource_FullMethodName, allowed: requires("Admin", "resource"), button: "Remove resource",
	inputs: []input{{field: "path", as: "resource", fixed: true}}, facts: removedResourceFacts,
	warning: "This cannot be undone. It deletes the resource's prices and quotas, and takes it out of every payer. Its bills stay. " +
		"Allocations for it do not prevent this, and keep their money until they end or you cancel them.",
	done: "Removed {resource}.", next: to("/claims/"),
}

// removedResourceFacts names the allocations for the resource, and the pools that applicants could still choose.
func removedResourceFacts(v *visit, vs values) (facts []field, _ error) {
	pools, err := v.poolsFor(vs["resource"])
	for _, pool := range pools {
		if slices.Equal(pool.Resources, []string{vs["resource"]}) {
			facts = append(facts, field{"Pool", pool.Account + " stays. Close it under Accounts, so that applicants cannot choose it."})
			facts = append(facts, field{"Name", "A new resource with this name must also be in " + pool.Asset + ", and cannot be created once the pool is closed. " +
				`To charge in another currency, keep the resource and choose "Add a price".`})
		}
	}
	if err != nil {
		return facts, err
	}
	allocations, err := v.allocationFactsWhere("Still funded by", func(a *pb.ProjectAllocation) bool { return slices.Contains(a.Resources, vs["resource"]) })
	return append(facts, allocations...), err
}

// resourceDefaults proposes a currency that the centre uses or, in an empty centre, to create service units.
func resourceDefaults(v *visit, _ values) (values, error) {
	assets, err := suggestAssets(v)
	switch {
	case len(assets) == 0:
		return values{"price": "1", "asset": "SU", newCurrencyInput.name(): "on"}, err
	case len(assets) == 1:
		return values{"price": "1", "asset": assets[0]}, err
	}
	return values{"price": "1"}, err
}

// createResource creates the resource. It validates as much as possible first, so that an error appears beside the
// input that caused it.
func createResource(v *visit, vs values, req proto.Message) (confirmation, error) {
	if vs["kind"] == "free" {
		_, err := v.claim.PutResource(v.once(), req.(*pb.PutResourceRequest))
		return confirmation{}, err
	}
	policy, err := v.requestPolicy()
	if err != nil {
		return confirmation{}, err
	}
	// Flatten the name, because an account that is nested below another pool is not offered as a pool.
	name := strings.ReplaceAll(resourceName(vs["resource"]), "/", "-")
	price, err := typedPrice(vs)
	if err != nil {
		return confirmation{}, err
	}
	price.Revenue = path.Join(provision.RevenueDirectory, name)
	if err := v.checkUnpriced(price.Resource); err != nil {
		return confirmation{}, err
	}
	r, err := provision.Prepare(v.Context(), v.Caller, price, path.Join(policy.Pools, name))
	if refusal, ok := errors.AsType[*fault.Fault](err); ok && refusal.Details["field"] == "core_weight" {
		return confirmation{}, aboutInput(err, "weight")
	}
	if err != nil {
		return confirmation{}, err
	}
	if err := v.checkNewResource(r, policy); err != nil {
		return confirmation{}, err
	}
	// Provisioning creates a missing currency.
	if _, err := chosenCurrencyOf(vs).isMissing(v); err != nil {
		return confirmation{}, err
	}
	if err := v.provisionResource(r); err != nil {
		return confirmation{}, err
	}
	var warnings []string
	if offeredPool(policy, policy.Pools) != nil {
		warnings = append(warnings, "applicants cannot choose the new pool "+r.Pool+", because "+policy.Pools+" is a pool itself and not a directory")
	}
	if vs["kind"] == "queue" {
		warnings = append(warnings, "jobs also need a queue that uses this resource and its price list "+fault.Quote(r.Preview.Plan)+": create one with acquired queue create")
	}
	return confirmation{done: "Created " + vs["resource"] + ". " + r.Preview.Prices[0].Example + ".", warnings: warnings}, nil
}

// typedPrice returns the call that sets the price of a new resource.
func typedPrice(vs values) (*pb.SetPriceRequest, error) {
	price := &pb.PriceChange{Price: vs["price"], Asset: vs["asset"]}
	req := &pb.SetPriceRequest{Resource: vs["resource"], Reporter: vs["kind"], Prices: []*pb.PriceChange{price}}
	switch vs["kind"] {
	case pricing.ForSlurm:
		req.CoreWeight = 1
	case pricing.ForQueue:
		price.Unit = "core-hour"
	case pricing.ForService:
		price.Metric, price.Unit = "amount", "unit"
	default:
		return nil, fault.Invalid.New("%.30q is not a kind of resource", vs["kind"]).With("field", "kind")
	}
	if text := vs["weight"]; text != "" {
		weight, err := strconv.ParseUint(text, 10, 64)
		if err != nil || weight == 0 {
			return nil, fault.Invalid.New("%.30q is not a whole number from 1 to 2^32", text).With("field", "weight")
		}
		req.CoreWeight = weight
	}
	return req, nil
}

func (v *visit) provisionResource(r *provision.Resource) error {
	tx := client.NewTransaction(v.Caller)
	if err := r.AddTo(v.Context(), v.Caller, tx); err != nil {
		return err
	}
	return v.commit(tx)
}

// checkUnpriced accepts a resource that exists without a price, such as one that had only quotas.
func (v *visit) checkUnpriced(resource string) error {
	hasPrices, err := hasItems(v.plansOf(resource, ""))
	if err != nil {
		return aboutInput(err, "resource")
	}
	if hasPrices {
		return fault.Exists.New("%s already exists: change its prices on its page", resource).With("field", "resource")
	}
	return nil
}

// checkNewResource refuses a resource that the user may not create, or whose accounts exist for another purpose.
func (v *visit) checkNewResource(r *provision.Resource, policy *pb.RequestPolicy) error {
	resource, account := r.Price.Resource, r.Price.Revenue
	err := v.requireAhead(
		need{"Write", path.Dir(resource)}, need{"Admin", resource},
		need{"Write", path.Dir(r.Pool)}, need{"Admin", path.Dir(r.Pool)},
		need{"Write", path.Dir(account)}, need{"Spend", account},
	)
	if err != nil {
		return err
	}
	revenue, err := v.ledger.Account(v.Context(), &pb.AccountRequest{Path: account})
	if err != nil && !isHidden(err) {
		return aboutInput(err, "resource")
	}
	if err == nil && revenue.Asset != r.Asset() {
		return fault.Exists.New("the account %s already exists in %s: choose that currency or another name", account, revenue.Asset).With("field", "asset")
	}
	if pool, _ := v.ledger.Account(v.Context(), &pb.AccountRequest{Path: r.Pool}); pool.GetState() == "closed" {
		return fault.Exists.New("the pool %s is closed: choose another name", r.Pool).With("field", "resource")
	}
	return r.CheckPool(policy)
}

// requireAhead checks permissions on paths that may not exist yet. For a missing path it checks the nearest existing
// ancestor, whose permissions the path will inherit.
func (v *visit) requireAhead(needs ...need) error {
	for _, n := range needs {
		at := n.path
		for ; at != "/"; at = path.Dir(at) {
			if _, err := v.acl.Describe(v.Context(), &pb.DescribeRequest{Path: at}); err == nil {
				break
			} else if !isHidden(err) {
				return err
			}
		}
		allowed, err := v.can(n.operation, at)
		if err != nil {
			return err
		}
		if !allowed {
			return fault.Denied.New("creating this requires %s on %s", n.operation, at)
		}
	}
	return nil
}
