package console

import (
	"slices"
	"strings"
	"time"

	pb "acquired/proto/acquired/v1"
)

// This file builds the offers on the Resources pages. A customer is one of the user's projects. A project pays with
// allocations (grants of money, usually from a pool account) or through a payer (accounts that cover the rest). The
// currency (asset) of those funds, and the project's price class, decide which price applies.

const (
	// maxOfferedPrices is how many prices the list of resources shows for each. Its own page has all.
	maxOfferedPrices = 6
	// maxOfferedQueues is how many queues are examined for one page. Each needs a check of permissions.
	maxOfferedQueues = 100
)

// offer says what a resource costs the user, and how to get access to it.
type offer struct {
	*pb.ClaimResource
	Prices     []offeredPrice
	MorePrices bool
	// Priced reports that anybody has a price, even if the user has none.
	Priced bool
	// Funded are the user's projects that can pay for the resource. FreeIn are the funded projects that pay nothing,
	// because the plan has no price in their payer's asset and treats such usage as free.
	Funded, FreeIn []*customer
	// ByPayer are the funded projects that depend on a payer.
	ByPayer []*customer
	// Unfunded and Unknown are set only if no project is funded. Unknown are the projects that a parent project may pay
	// for, with funds that the user cannot see.
	Unfunded []unfundedCustomer
	Unknown  []*customer
	// Pool is the account to request an allocation from. It is set only for a manager of an unfunded project.
	Pool          string
	SlurmAccounts []string
	Queues        []offeredQueue
}

// unfundedCustomer is a project that cannot pay for a resource, with the reason.
type unfundedCustomer struct {
	*customer
	State fundsState
}

// HasPlans reports whether the resource has several plans, so that a queue must say which it uses.
func (o offer) HasPlans() bool {
	return slices.ContainsFunc(o.Prices, func(price offeredPrice) bool { return price.ShowsPlan })
}

// offeredPrice is a row of the price list. Its Projects is left empty if all of the user's projects pay this price.
type offeredPrice struct {
	priceRow
	// ShowsPlan and ShowsMetric report that the unit alone does not say what the price is for.
	ShowsPlan, ShowsMetric bool
	// From is set for a price that is announced.
	From int64
}

type offeredQueue struct {
	Path, Plan string
	// Project is the value for --project, or empty.
	Project   string
	MaySubmit bool
	// Request is the address of the form that asks for Submit, if the user lacks it and the cluster has grants.
	Request string
}

// catalogue has what the offers of one page share.
type catalogue struct {
	customers []*customer
	queues    []*pb.QueueDescription
	// MoreProjects and MoreQueues report that some of the user's projects, or some queues, were not examined.
	MoreProjects, MoreQueues bool
	// policy is nil until an offer needs a pool.
	policy *pb.RequestPolicy
}

// HasProjects is false for a user who sees the standard prices.
func (c *catalogue) HasProjects() bool { return len(c.customers) > 0 }

func (v *visit) newCatalogue() (c *catalogue, err error) {
	c = &catalogue{}
	if c.customers, c.MoreProjects, err = v.ownCustomers(); err != nil {
		return nil, err
	}
	queues, cursor, err := v.queues("", maxOfferedQueues)
	if err != nil && !isHidden(err) {
		return nil, err
	}
	c.queues, c.MoreQueues = queues, cursor != ""
	return c, nil
}

// offerOf returns the offer of a resource, given its price list.
func (c *catalogue) offerOf(v *visit, resource *pb.ClaimResource, prices priceList) (*offer, error) {
	o := &offer{ClaimResource: resource, Priced: len(prices.Rows) > 0}
	if o.Priced && c.HasProjects() {
		if err := v.addFunds(c.customers, resource.Path); err != nil {
			return nil, err
		}
	}
	o.choosePrices(prices, c.customers)
	o.sortCustomers(prices, c.customers)
	if err := c.addPool(v, o, prices); err != nil {
		return nil, err
	}
	return o, c.addQueues(v, o)
}

// choosePrices keeps the rows that one of the user's projects pays, or the standard ones if there is no project.
func (o *offer) choosePrices(prices priceList, customers []*customer) {
	now := time.Now().UnixNano()
	for _, row := range prices.Rows {
		row.Projects = projectsPaying(row, customers)
		isStandardForVisitor := len(customers) == 0 && row.Class == ""
		if len(row.Projects) == 0 && !isStandardForVisitor {
			continue
		}
		if len(row.Projects) == len(customers) {
			row.Projects = nil
		}
		price := offeredPrice{priceRow: row, ShowsMetric: row.Unit == "" || row.Unit == "unit"}
		for _, other := range prices.Rows {
			isSamePlan := other.Plan.Name == row.Plan.Name
			price.ShowsPlan = price.ShowsPlan || !isSamePlan
			price.ShowsMetric = price.ShowsMetric || isSamePlan && other.Unit == row.Unit && other.Metric.Name != row.Metric.Name
		}
		if row.Plan.FromUnixNanos > now {
			price.From = row.Plan.FromUnixNanos
		}
		if len(o.Prices) == maxOfferedPrices {
			o.MorePrices = true
			return
		}
		o.Prices = append(o.Prices, price)
	}
}

// projectsPaying returns the projects that would pay the price in row. A project without funds matches a price in any
// asset, because it may later get funds in any of them.
func projectsPaying(row priceRow, customers []*customer) (projects []string) {
	for _, c := range customers {
		asset, _ := c.fundsFor(row.Plan)
		if row.appliesTo(c.class) && (asset == "" || asset == row.Asset) {
			projects = append(projects, c.Path)
		}
	}
	return projects
}

// sortCustomers finds out which of the user's projects can pay for the resource.
func (o *offer) sortCustomers(prices priceList, customers []*customer) {
	if !o.Priced {
		return
	}
	for _, c := range customers {
		state, hasFreePlan := c.fundsForAny(prices)
		switch {
		case state == fundsAvailable:
			o.addFunded(c)
		case state == fundsOfPayer:
			o.addFunded(c)
			o.ByPayer = append(o.ByPayer, c)
		case state == fundsMissing && hasFreePlan:
			o.addFunded(c)
			o.FreeIn = append(o.FreeIn, c)
		case state == fundsMissing && c.hasHiddenFunds(prices):
			o.Unknown = append(o.Unknown, c)
		default:
			o.Unfunded = append(o.Unfunded, unfundedCustomer{c, state})
		}
	}
	if len(o.Funded) > 0 {
		o.Unfunded, o.Unknown = nil, nil
	}
}

// fundsForAny returns the state of the first funds that may pay one of the prices. hasFreePlan reports that the project
// has funds for a plan under which usage is free if their asset has no price.
func (c *customer) fundsForAny(prices priceList) (state fundsState, hasFreePlan bool) {
	state = fundsMissing
	for _, row := range prices.Rows {
		asset, stateForPlan := c.fundsFor(row.Plan)
		if asset == row.Asset && !state.mayPay() {
			state = stateForPlan
		}
		if asset != "" && row.Plan.WithoutPrice == "free" {
			hasFreePlan = true
		}
	}
	return state, hasFreePlan
}

func (o *offer) addFunded(c *customer) {
	o.Funded = append(o.Funded, c)
	for _, account := range c.slurmAccounts {
		if account.Resource == o.Path {
			o.SlurmAccounts = append(o.SlurmAccounts, account.Name)
		}
	}
}

// addPool chooses the most specific pool that pays for the resource, in an asset that has a price.
func (c *catalogue) addPool(v *visit, o *offer, prices priceList) (err error) {
	if !slices.ContainsFunc(o.Unfunded, func(project unfundedCustomer) bool { return project.Manages }) {
		return nil
	}
	if c.policy == nil {
		if c.policy, err = v.poolPolicy(); err != nil {
			return err
		}
	}
	closest := -1
	for _, pool := range c.policy.Offered {
		hasPrice := slices.ContainsFunc(prices.Rows, func(row priceRow) bool { return row.Asset == pool.Asset })
		if hasPrice && paysFor(pool.Resources, o.Path) && closeness(pool.Resources, o.Path) > closest {
			o.Pool, closest = pool.Account, closeness(pool.Resources, o.Path)
		}
	}
	return nil
}

func (c *catalogue) addQueues(v *visit, o *offer) (err error) {
	for _, q := range c.queues {
		if q.Resource != o.Path || q.Audit {
			continue
		}
		queue := offeredQueue{Path: q.Path, Plan: q.Plan, Project: o.projectToName()}
		if queue.MaySubmit, err = v.canAny(need{"Submit", q.Path}); err != nil {
			return err
		}
		if !queue.MaySubmit {
			queue.Request = formAddress("grant-permission", "path", q.Path, "to", v.Me.Principal, "operations", "View,Submit")
		}
		o.Queues = append(o.Queues, queue)
	}
	return nil
}

// projectToName returns the value for --project: a placeholder if the user has to choose, or "" without funds.
func (o *offer) projectToName() string {
	switch len(o.Funded) {
	case 0:
		return ""
	case 1:
		return strings.TrimPrefix(o.Funded[0].Path, "/project/")
	}
	return "PROJECT"
}
