package web

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"time"

	pb "acquired/proto/acquired/v1"
)

// maxCustomers is for how many of the user's projects a page works out prices. Each needs a few calls.
const maxCustomers = 20

// customer is one of the user's projects, with all that decides which prices it pays.
type customer struct {
	*pb.ProjectDescription
	// Manages reports that the user is its manager or a deputy.
	Manages bool
	class   string
	// funds are those that are valid now, in the order in which they pay.
	funds []validFunds
	// mayHaveMoreFunds reports that the user may not see the funds of a project above it.
	mayHaveMoreFunds bool
	slurmAccounts    []slurmAccount
}

// validFunds are an allocation or a payer.
type validFunds struct {
	project, asset string
	// resources is empty for all.
	resources []string
	isPayer   bool
	// end is set for an allocation.
	end int64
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
	if err := c.addAllocations(v); err != nil {
		return nil, err
	}
	if err := c.addPayers(v); err != nil {
		return nil, err
	}
	// The nearest project pays. Its allocations come before its payers, and the one that ends soonest is first.
	slices.SortStableFunc(c.funds, func(a, b validFunds) int {
		return cmp.Or(cmp.Compare(len(b.project), len(a.project)), compareBools(a.isPayer, b.isPayer), cmp.Compare(a.end, b.end))
	})
	inSlurm := standing{ProjectDescription: project}
	if err := inSlurm.addSlurm(v); err != nil && !isHidden(err) {
		return nil, err
	}
	c.slurmAccounts = inSlurm.Slurm
	return c, nil
}

// compareBools sorts false before true.
func compareBools(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}

// addAllocations also asks the projects above, which pay for the resources that the project has no funds for.
func (c *customer) addAllocations(v *visit) error {
	for project := c.Path; strings.HasPrefix(project, "/project/"); project = path.Dir(project) {
		allocations, err := fetchAll("allocations", v.allocationsIn(&pb.ListAllocationsRequest{Project: project, Current: true}))
		if isHidden(err) {
			c.mayHaveMoreFunds = true
			return nil
		}
		if err != nil {
			return err
		}
		for _, a := range allocations {
			if a.State != "pending" {
				c.funds = append(c.funds, validFunds{project: a.Project, asset: a.Asset, resources: a.Resources, end: a.EndUnixNanos})
			}
		}
	}
	return nil
}

func (c *customer) addPayers(v *visit) error {
	res, err := v.project.Payers(v.Context(), &pb.PayersRequest{Project: c.Path})
	if err != nil {
		return err
	}
	now := time.Now().UnixNano()
	for _, p := range res.Payers {
		if p.FromUnixNanos <= now {
			c.funds = append(c.funds, validFunds{project: p.Project, asset: p.Asset, resources: p.Resources, isPayer: true})
		}
	}
	return nil
}

// assetFor returns the asset in which the project pays for a plan today, or "" if it has no funds for it.
// It follows "The funds of an item" in docs/reference/payments.md.
func (c *customer) assetFor(plan *pb.UsagePlan) string {
	var payer validFunds
	for _, f := range c.funds {
		switch {
		case payer.isPayer && f.project != payer.project:
			return payer.asset
		case f.isPayer && closeness(f.resources, plan.Resource) > closeness(payer.resources, plan.Resource):
			payer = f
		case !f.isPayer && paysFor(f.resources, plan.Resource) && hasPriceIn(plan, f.asset):
			return f.asset
		}
	}
	return payer.asset
}

// closeness is the length of the most specific of some resources that is at or above a resource, or 0.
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
		hasStandard := slices.ContainsFunc(m.Prices, func(p *pb.UsagePrice) bool { return p.Asset == asset })
		return hasStandard || slices.ContainsFunc(m.ClassPrices, func(p *pb.ClassPrice) bool { return p.Asset == asset })
	})
}
