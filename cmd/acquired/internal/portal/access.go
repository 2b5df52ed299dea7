package portal

import (
	"context"
	"maps"
	"path"
	"slices"

	"acquired/client"
	"acquired/cmd/acquired/internal/award"
	"acquired/cmd/acquired/internal/imported"
	pb "acquired/proto/acquired/v1"
)

// compareAccess finds who gains or loses access through the plan. The connector admits the members of
// projects that are not archived.
func (p *planner) compareAccess(ctx context.Context) error {
	if err := p.findAffectedProjects(ctx); err != nil {
		return err
	}
	before, after := imported.Access{}, imported.Access{}
	for _, of := range p.projects {
		if of == nil {
			continue
		}
		noJobs := of.storedNoJobs()
		if of.stored != nil && of.stored.ArchivedUnixNanos == 0 {
			p.recordAccess(before, of, noJobs, slices.Collect(maps.Keys(of.members)))
		}
		if of.noJobs != nil {
			noJobs = of.noJobs
		}
		p.recordAccess(after, of, noJobs, p.plannedMembers(ctx, of))
	}
	p.Access = imported.CompareAccess(before, after)
	return nil
}

func (p *planner) recordAccess(access imported.Access, of *project, noJobs imported.Lists, members []string) {
	clusters := p.clusters
	if len(clusters) == 0 {
		clusters = []string{imported.All}
	}
	for _, cluster := range clusters {
		through := of.path
		if len(clusters) > 1 {
			through += " on " + cluster
		}
		keptOff := award.KeptOff(noJobs, of.allocations, p.accounts, cluster)
		for _, principal := range members {
			if p.names.CanSubmit(principal) && !keptOff.Has(cluster, principal) {
				access.Add(p.names.NameOf(principal), through)
			}
		}
	}
}

// plannedMembers returns the members once the plan is applied, or nobody if the project is archived then.
func (p *planner) plannedMembers(ctx context.Context, of *project) []string {
	if p.isArchived(ctx, of.path) {
		return nil
	}
	for name := of.path; name != "/project"; name = path.Dir(name) {
		if slices.Contains(p.archiving, name) {
			return nil
		}
	}
	members := slices.AppendSeq(slices.Clone(of.joining), maps.Keys(of.members))
	return slices.DeleteFunc(members, func(principal string) bool { return slices.Contains(of.leaving, principal) })
}

// findAffectedProjects reads the projects that no row needs to name: the subprojects that are archived or
// unarchived with another, and the other projects of those who lose one.
func (p *planner) findAffectedProjects(ctx context.Context) error {
	for _, name := range slices.AppendSeq(slices.Clone(p.archiving), maps.Keys(p.reopened)) {
		if err := p.findAll(ctx, &pb.ProjectsRequest{Under: name}); err != nil {
			return err
		}
	}
	losing := make(map[string]bool)
	for _, of := range p.projects {
		if of == nil || of.stored.GetArchivedUnixNanos() != 0 {
			continue
		}
		planned := p.plannedMembers(ctx, of)
		for principal := range of.members {
			if p.names.CanSubmit(principal) && (!slices.Contains(planned, principal) || of.noJobs != nil) {
				losing[principal] = true
			}
		}
	}
	for principal := range losing {
		if err := p.findAll(ctx, &pb.ProjectsRequest{Member: principal}); err != nil {
			return err
		}
	}
	return nil
}

// findAll leaves out the projects that the caller may not read.
func (p *planner) findAll(ctx context.Context, req *pb.ProjectsRequest) error {
	for page, err := range client.Pages(ctx, p.client.Project.Projects, req) {
		if err != nil {
			return err
		}
		for _, listed := range page.Projects {
			if _, err := p.find(ctx, listed.Path); isFatal(ctx, err) {
				return err
			}
		}
	}
	return nil
}
