package portal

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"acquired/cmd/acquired/importer/imported"
	pb "acquired/proto/acquired/v1"
)

// jobsColumn names a Slurm cluster that a member may use. Without the column, all members may use all clusters.
const jobsColumn = "jobs_on"

// readClusters collects the Slurm clusters that the members' rows name.
func (p *planner) readClusters(ctx context.Context, members []row) {
	if len(members) == 0 || !members[0].hasColumn(jobsColumn) {
		return
	}
	for _, r := range members {
		name := strings.ToLower(r.Cells[jobsColumn])
		if name != "" && name != imported.All && !slices.Contains(p.clusters, name) {
			p.clusters = append(p.clusters, name)
		}
	}
	p.warnOfUnknownClusters(ctx)
	if len(p.clusters) == 0 {
		p.clusters = []string{imported.All}
	}
}

// warnOfUnknownClusters warns of names that are neither a known cluster nor a resource. It skips the check if
// the file has only one cluster, because that name is not stored.
func (p *planner) warnOfUnknownClusters(ctx context.Context) {
	for _, name := range p.clusters {
		if len(p.clusters) == 1 || p.accounts.ClusterFor(name, "") != "" {
			continue
		}
		if _, err := p.client.Acl.Describe(ctx, &pb.DescribeRequest{Path: "/resource/" + name}); err != nil {
			const warning = "%s has %q, which is not a known Slurm cluster or resource: unless it is a ClusterName, it blocks nobody"
			p.Warnings = append(p.Warnings, fmt.Sprintf(warning, jobsColumn, name))
		}
	}
}

// admit records a row's cluster, and reports whether it is new for the member.
func (proj *project) admit(cluster, principal string) bool {
	if cluster == "" || proj.jobsOn.Has(cluster, principal) {
		return false
	}
	if proj.jobsOn == nil {
		proj.jobsOn = imported.Lists{}
	}
	proj.jobsOn.Add(cluster, principal)
	return true
}

func (proj *project) storedNoJobs() imported.Lists {
	return imported.ParseLists(proj.annotations, imported.NoJobsTag)
}

// planJobs blocks members from the clusters for which they have no active row.
func (p *planner) planJobs(projects []*project) {
	if len(p.clusters) == 0 {
		return
	}
	for _, proj := range projects {
		wanted := imported.Lists{}
		p.withhold(wanted, proj, imported.All)
		for _, principal := range slices.AppendSeq(slices.Clone(proj.joining), maps.Keys(proj.members)) {
			if isUser(principal) && !slices.Contains(proj.leaving, principal) {
				p.withhold(wanted, proj, principal)
			}
		}
		p.planNoJobs(proj, wanted)
	}
}

// withhold adds a member, or imported.All, to noJobs for each cluster to which no row admits them.
func (p *planner) withhold(noJobs imported.Lists, proj *project, principal string) {
	closed := slices.DeleteFunc(slices.Clone(p.clusters), func(cluster string) bool {
		if principal == imported.All {
			return len(proj.jobsOn[cluster])+len(proj.jobsOn[imported.All]) > 0
		}
		return proj.jobsOn.Has(cluster, principal)
	})
	if len(closed) == len(p.clusters) {
		closed = []string{imported.All}
	}
	for _, cluster := range closed {
		if !noJobs.Has(cluster, principal) {
			noJobs.Add(cluster, principal)
		}
	}
}

// planNoJobs plans to store which members are blocked from which cluster. Without Config.Update, it only
// blocks new members.
func (p *planner) planNoJobs(proj *project, wanted imported.Lists) {
	planned := wanted
	if !p.Update && proj.stored != nil {
		planned = proj.storedNoJobs()
		for _, principal := range proj.joining {
			if proj.members[principal] == nil {
				p.withhold(planned, proj, principal)
			}
		}
	}
	file := cmp.Or(p.Members, p.Projects)
	if !planned.Equal(wanted) {
		p.addUnlisted(file, p.difference(describeNoJobs(proj.path, wanted), nil))
	}
	if planned.Equal(proj.storedNoJobs()) {
		return
	}
	proj.noJobs = planned
	p.Rows = append(p.Rows, Outcome{File: file.Name, Result: toChange, Detail: describeNoJobs(proj.path, planned), write: func(ctx context.Context) error {
		return planned.Store(ctx, p.client, proj.path, imported.NoJobsTag)
	}})
}

func describeNoJobs(project string, noJobs imported.Lists) string {
	if len(noJobs) == 0 {
		return "let all members of " + project + " submit jobs"
	}
	var parts []string
	for _, cluster := range slices.Sorted(maps.Keys(noJobs)) {
		who := strings.ReplaceAll(strings.Join(noJobs[cluster], ", "), imported.All, "all members")
		parts = append(parts, who+" off "+strings.ReplaceAll(cluster, imported.All, "Slurm"))
	}
	return "in " + project + ", keep " + strings.Join(parts, ", and ")
}
