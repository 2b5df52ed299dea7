package console

import (
	"cmp"
	"slices"

	pb "acquired/proto/acquired/v1"
)

// centreStatus is what needs an administrator's attention.
type centreStatus struct {
	// Troubled has the projects with the most urgent funding problems, and Debts those with the largest debts.
	// TroubledCount and DebtCount are the lengths of the full lists.
	Troubled, Debts          []*funding
	TroubledCount, DebtCount int
	// Owed has the sum of all debts in each asset.
	Owed map[string]*total
	// HasStoppedPayers reports that a project's payer is frozen or closed.
	HasStoppedPayers bool
	// Steps is the setup checklist of a new centre.
	Steps []setupStep
	// Unhealthy are the members of the cluster that are down or behind.
	Unhealthy []*pb.NodeStatus
	health
}

func centreStatusOf(v *visit) (*centreStatus, error) {
	all, err := fundings(v, 0)
	if err != nil {
		return nil, err
	}
	c := &centreStatus{Owed: make(map[string]*total)}
	for _, f := range all {
		if f.Owed != "" {
			c.Debts = append(c.Debts, f)
			c.Owed[f.Asset] = cmp.Or(c.Owed[f.Asset], &total{}).add(f.Owed)
		}
		c.HasStoppedPayers = c.HasStoppedPayers || f.StoppedPayer != ""
		if f.Trouble() != "" {
			c.Troubled = append(c.Troubled, f)
		}
	}
	slices.SortStableFunc(c.Troubled, mostUrgent)
	slices.SortStableFunc(c.Debts, func(a, b *funding) int { return cmp.Compare(approximate(b.Owed), approximate(a.Owed)) })
	c.TroubledCount, c.DebtCount = len(c.Troubled), len(c.Debts)
	c.Troubled, c.Debts = c.Troubled[:min(len(c.Troubled), overviewRows)], c.Debts[:min(len(c.Debts), overviewRows)]
	if c.Steps, err = v.setupSteps(); err != nil && !isHidden(err) {
		return nil, err
	}
	c.Unhealthy, err = v.unhealthyNodes()
	if err != nil && !isHidden(err) {
		return nil, err
	}
	return c, c.check(v, c.pollConnectors)
}

func (v *visit) unhealthyNodes() ([]*pb.NodeStatus, error) {
	status, err := pb.NewClusterClient(v.Caller).Status(v.Context(), &pb.StatusRequest{})
	return slices.DeleteFunc(status.GetNodes(), func(n *pb.NodeStatus) bool { return n.Healthy || n.Suffrage == "none" }), err
}

func mostUrgent(a, b *funding) int {
	return cmp.Or(
		cmp.Compare(slices.Index(troubles, a.Trouble()), slices.Index(troubles, b.Trouble())),
		cmp.Compare(earliest(a.RunsOut, a.End), earliest(b.RunsOut, b.End)))
}

// addDebts adds a project's overdue bills to its fundings, which are its sums of allocations for each asset. A debt in
// an asset without a funding gets a new funding.
func addDebts(sums []*funding, overdue []*pb.UsageBill) []*funding {
	for _, b := range overdue {
		i := slices.IndexFunc(sums, func(f *funding) bool { return f.Asset == b.Asset || f.Asset == "" })
		if i < 0 {
			first := sums[0]
			i = len(sums)
			sums = append(sums, &funding{Project: first.Project, Title: first.Title, Manager: first.Manager, Department: first.Department, Award: first.Award})
		}
		sums[i].Asset, sums[i].Owed = b.Asset, new(total).add(sums[i].Owed, b.Due).String()
	}
	return sums
}
