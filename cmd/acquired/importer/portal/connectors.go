package portal

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/big"
	"path"
	"slices"
	"strings"
	"time"

	"acquired/client"
	"acquired/cmd/acquired/importer/award"
	"acquired/cmd/acquired/slurm/connector"
	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/frontend/provision"
)

// A slurmResource is a resource that has usage in the file, and whose jobs a connector also charges.
type slurmResource struct {
	connector.Progress
	rows []*awardRow
	// price is per billing second.
	price *big.Rat
	// exported is the latest export time of the rows. A row without one counts as exported at the start of the
	// import.
	exported time.Time
	// hasUnknownJobs reports whether the file may include uncharged jobs that the import cannot list.
	hasUnknownJobs bool
}

// rowsWithUsage returns the rows that have usage, by resource. A row without a resource uses the name of its
// pool.
func rowsWithUsage(projects []*project) map[string][]*awardRow {
	rows := make(map[string][]*awardRow)
	for _, proj := range projects {
		for _, r := range proj.awards {
			if !r.HasUsage {
				continue
			}
			resources := r.Resources
			if len(resources) == 0 {
				resources = []string{"/resource/" + path.Base(r.Source)}
			}
			for _, resource := range resources {
				rows[resource] = append(rows[resource], r)
			}
		}
	}
	return rows
}

// findSlurmResources fills in p.slurm. It skips resources that the caller may not view or meter, because the
// import does not require those permissions.
func (p *planner) findSlurmResources(ctx context.Context, projects []*project) error {
	rows := rowsWithUsage(projects)
	for _, resource := range slices.Sorted(maps.Keys(rows)) {
		prices, err := connector.ReadPrices(ctx, p.client, resource, rows[resource][0].Asset)
		if isFatal(ctx, err) {
			return err
		}
		if len(prices) == 0 {
			continue
		}
		plan := provision.DefaultPlan
		if prices[plan] == nil {
			plan = slices.Sorted(maps.Keys(prices))[0]
		}
		s := &slurmResource{Progress: connector.Progress{Resource: resource, Plan: plan}, rows: rows[resource], price: prices[plan]}
		for _, r := range s.rows {
			if exported := cmp.Or(r.asOf, p.begun); exported.After(s.exported) {
				s.exported = exported
			}
		}
		switch err := s.Read(ctx, p.client); {
		case isFatal(ctx, err):
			return err
		case err == nil:
			p.slurm = append(p.slurm, s)
		case len(p.accounts.Accounts) > 0:
			p.Warnings = append(p.Warnings, fmt.Sprintf("make sure that the connector of %s ran a round between the export and the import, because the import cannot check this: %v", resource, err))
		}
	}
	return nil
}

// readEndedJobs returns the jobs that the connectors may have yet to charge, as far as this host can list them.
func (p *planner) readEndedJobs(ctx context.Context) (all []award.EndedJob) {
	for _, s := range p.slurm {
		if s.Position().IsZero() {
			continue
		}
		s.hasUnknownJobs = s.Position().Before(s.exported)
		cluster := p.clusterOf(s)
		if cluster == "" || cluster != connector.LocalCluster() {
			continue
		}
		jobs, err := p.readJobsOf(ctx, s, cluster)
		if err != nil {
			p.Warnings = append(p.Warnings, fmt.Sprintf("cannot list the last jobs of %s: %v", s.Resource, err))
			continue
		}
		s.hasUnknownJobs = false
		all = append(all, jobs...)
	}
	return all
}

// clusterOf returns the Slurm cluster that is bound to a resource. If the file has only one resource, and only
// one cluster has accounts but no resource yet, it returns that cluster.
func (p *planner) clusterOf(s *slurmResource) string {
	accounts := p.accounts.Accounts
	isOfAnother := func(a *pb.SchedulerAccount) bool { return a.Cluster != accounts[0].Cluster || len(a.Resources) > 0 }
	if len(p.slurm) == 1 && len(accounts) > 0 && !slices.ContainsFunc(accounts, isOfAnother) {
		return accounts[0].Cluster
	}
	return p.accounts.ClusterFor("", s.Resource)
}

// readJobsOf lists a cluster's jobs that ended after the connector's position, with their cost and payer.
func (p *planner) readJobsOf(ctx context.Context, s *slurmResource, cluster string) (jobs []award.EndedJob, err error) {
	payers := make(map[string]string)
	req := &pb.RosterRequest{Resource: s.Resource, Plan: s.Plan, Measure: connector.Measure, Limit: 1000}
	for page, err := range client.Pages(ctx, p.client.Usage.Roster, req) {
		if err != nil {
			return nil, err
		}
		for _, listed := range page.Projects {
			payers[listed.Path] = listed.Payer
		}
	}
	err = connector.VisitEnded(ctx, s.ChargedUntil(), func(run connector.EndedRun) {
		owner := "/project/" + strings.ReplaceAll(run.Account, ".", "/")
		if bound := p.accounts.Projects(cluster, run.Account); len(bound) > 0 {
			owner = bound[0]
		}
		jobs = append(jobs, award.EndedJob{
			ID: run.ID, Project: owner, Payer: payers[owner], Resource: s.Resource, End: run.End,
			Cost: new(big.Rat).Mul(s.price, big.NewRat(run.Seconds, 1)), Asset: s.rows[0].Asset, Decimals: s.rows[0].from.decimals,
		})
	})
	return jobs, err
}

// planFirstRounds plans where connectors that have never run start to charge: at the time of the export,
// unless the plan already accounts for the jobs since an earlier start. It first drops the resources whose
// balances the plan does not change.
func (p *planner) planFirstRounds() {
	isChanged := func(r *awardRow) bool { return p.Rows[r.outcome].Result == toChange }
	p.slurm = slices.DeleteFunc(p.slurm, func(s *slurmResource) bool { return !slices.ContainsFunc(s.rows, isChanged) })
	for _, s := range p.slurm {
		if s.awaitsRound() {
			const warning = "the connector of %s last ran at %s, so later jobs in the file would be paid twice: keep it running, or import on a host of its cluster"
			p.Warnings = append(p.Warnings, fmt.Sprintf(warning, s.Resource, s.Position().UTC().Format(time.RFC3339)))
		}
		if s.CanStart() && s.hasUnknownJobs && len(p.accounts.Accounts) > 0 {
			const warning = "no connector has run for %s, so jobs since %s are paid only if the file includes them"
			p.Warnings = append(p.Warnings, fmt.Sprintf(warning, s.Resource, s.Position().UTC().Format(time.RFC3339)))
		}
		if s.CanStart() && (s.Position().IsZero() || s.hasUnknownJobs) {
			since := s.exported.Add(time.Second - 1).Truncate(time.Second) // Slurm has whole seconds
			p.starts = append(p.starts, func(ctx context.Context) error { return s.StartAt(ctx, p.client, "", since) })
		}
	}
}

// awaitsRound reports whether the import must wait for the connector to charge jobs that the file may include.
func (s *slurmResource) awaitsRound() bool { return s.hasUnknownJobs && s.HasRun() }
