package console

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"time"

	pb "acquired/proto/acquired/v1"
)

// This file works out which funds would pay for a resource in each of the user's projects, because the currency (asset)
// of those funds decides the price. Funds are allocations, which are grants of money for a period, and payers, which
// are accounts that pay for anything that allocations do not cover.

// maxCustomers limits the projects for which a page works out prices, because each project needs several API calls.
const maxCustomers = 20

// customer is one of the user's projects, with everything that decides which prices the project pays.
type customer struct {
	*pb.ProjectDescription
	// Manages reports that the user is its manager or a deputy.
	Manages bool
	class   string
	// funds are those of the project and of the projects above it, nearest first.
	funds []validFunds
	// mayHaveMoreFunds reports that the user may not see the funds of a project above it.
	mayHaveMoreFunds bool
	slurmAccounts    []slurmAccount
}

// validFunds are a project's own funds that are valid now.
type validFunds struct {
	// allocations are sorted by their end, which is also the order in which they pay.
	allocations []*pb.ProjectAllocation
	payers      []*pb.Payer
}

// ownCustomers returns the user's first projects that are not archived, and whether there are more.
func (v *visit) ownCustomers() (customers []*customer, more bool, _ error) {
	own, err := fetchAll("projects", v.projectsIn(&pb.ProjectsRequest{Member: v.Me.Principal}))
	if err != nil && !isHidden(err) {
		return nil, false, err
	}
	own = slices.DeleteFunc(own, func(p *pb.ProjectDescription) bool { return p.ArchivedUnixNanos != 0 })
	for _, project := range own[:min(len(own), maxCustomers)] {
		c, err := v.customerOf(project)
		if isHidden(err) { // the user may only View it
			continue
		}
		if err != nil {
			return nil, false, err
		}
		customers = append(customers, c)
	}
	return customers, len(own) > maxCustomers, nil
}

func (v *visit) customerOf(project *pb.ProjectDescription) (*customer, error) {
	classes, err := v.usage.Classes(v.Context(), &pb.ClassesRequest{Project: project.Path})
	if err != nil {
		return nil, err
	}
	c := &customer{ProjectDescription: project, class: classes.Class}
	c.Manages = project.Manager == v.Me.Principal || slices.Contains(project.Deputies, v.Me.Principal)
	if err := c.addFunds(v); err != nil {
		return nil, err
	}
	inSlurm := standing{ProjectDescription: project}
	if err := inSlurm.addSlurm(v); err != nil && !isHidden(err) {
		return nil, err
	}
	c.slurmAccounts = inSlurm.Slurm
	return c, nil
}

// addFunds loads the funds of the project and its ancestors. It stops at the first project that the user may not Read.
// That project's payer is visible, but cannot be trusted to decide the price, because a hidden allocation in another
// asset would pay first.
func (c *customer) addFunds(v *visit) error {
	res, err := v.project.Payers(v.Context(), &pb.PayersRequest{Project: c.Path})
	if err != nil {
		return err
	}
	now := time.Now().UnixNano()
	for project := c.Path; strings.HasPrefix(project, "/project/"); project = path.Dir(project) {
		allocations, err := fetchAll("allocations", v.allocationsIn(&pb.ListAllocationsRequest{Project: project, Current: true}))
		if isHidden(err) {
			c.mayHaveMoreFunds = true
			return nil
		}
		if err != nil {
			return err
		}
		var own validFunds
		for _, a := range allocations {
			if a.Project == project && a.State != "pending" {
				own.allocations = append(own.allocations, a)
			}
		}
		slices.SortStableFunc(own.allocations, func(a, b *pb.ProjectAllocation) int { return cmp.Compare(a.EndUnixNanos, b.EndUnixNanos) })
		for _, p := range res.Payers {
			if p.Project == project && p.FromUnixNanos <= now {
				own.payers = append(own.payers, p)
			}
		}
		c.funds = append(c.funds, own)
	}
	return nil
}

// fundsState says whether a project's funds can pay for new usage. The templates use its values.
type fundsState string

const (
	fundsAvailable fundsState = "available"
	fundsMissing   fundsState = "missing"
	fundsUsedUp    fundsState = "used up"
	fundsFrozen    fundsState = "frozen"
	// fundsOfPayer means that a payer applies. Its accounts may be empty or frozen, but members cannot see that.
	fundsOfPayer fundsState = "payer"
)

func (s fundsState) mayPay() bool { return s == fundsAvailable || s == fundsOfPayer }

// fundsFor returns the asset in which the project pays for a plan today, or "" if it has no funds for it.
// It follows "The funds of an item" in docs/reference/payments.md.
func (c *customer) fundsFor(plan *pb.UsagePlan) (asset string, state fundsState) {
	for _, funds := range c.funds {
		for _, a := range funds.allocations {
			if paysFor(a.Resources, plan.Resource) && hasPriceIn(plan, a.Asset) {
				return a.Asset, funds.stateIn(a.Asset, plan.Resource)
			}
		}
		if payer := funds.payerFor(plan.Resource); payer != nil {
			return payer.Asset, fundsOfPayer
		}
	}
	return "", fundsMissing
}

// payerFor returns the payer that names the resource most closely, or nil.
func (f validFunds) payerFor(resource string) (closest *pb.Payer) {
	for _, p := range f.payers {
		if closeness(p.Resources, resource) > closeness(closest.GetResources(), resource) {
			closest = p
		}
	}
	return closest
}

// stateIn returns the state of the funds in an asset that has an allocation for the resource.
func (f validFunds) stateIn(asset, resource string) fundsState {
	state := fundsUsedUp
	for _, a := range f.allocations {
		if a.Asset != asset || !paysFor(a.Resources, resource) || isUsedUp(a) {
			continue
		}
		if a.State != "frozen" {
			return fundsAvailable
		}
		state = fundsFrozen
	}
	if f.payerFor(resource).GetAsset() == asset {
		return fundsOfPayer
	}
	return state
}

// closeness measures how specifically a list of resource paths covers a resource. It returns the length of the longest
// path that is the resource or one of its ancestors, or 0 if there is no such path.
func closeness(resources []string, resource string) (length int) {
	for _, named := range resources {
		if isAtOrBelow(resource, named) {
			length = max(length, len(named))
		}
	}
	return length
}

// paysFor reports whether the resources of an allocation or a pool include a resource.
func paysFor(resources []string, resource string) bool {
	return len(resources) == 0 || closeness(resources, resource) > 0
}

func hasPriceIn(plan *pb.UsagePlan, asset string) bool {
	return slices.ContainsFunc(plan.Metrics, func(m *pb.UsageMetric) bool {
		return slices.ContainsFunc(m.Prices, func(p *pb.UsagePrice) bool { return p.Asset == asset })
	})
}
