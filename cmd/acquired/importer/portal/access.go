package portal

import (
	"context"
	"maps"
	"path"
	"slices"

	"acquired/client"
	"acquired/cmd/acquired/importer/award"
	"acquired/cmd/acquired/importer/imported"
	pb "acquired/proto/acquired/v1"
)

// compareAccess finds the users who gain or lose access through the plan. The Slurm connector admits the
// members of projects that are not archived.
func (p *planner) compareAccess(ctx context.Context) error {
	if err := p.findAffectedProjects(ctx); err != nil {
		return err
	}
	before, after := imported.Access{}, imported.Access{}
	for _, proj := range p.projects {
		if proj == nil {
			continue
		}
		noJobs := proj.storedNoJobs()
		if proj.stored != nil && proj.stored.ArchivedUnixNanos == 0 {
			p.recordAccess(before, proj, noJobs, slices.Collect(maps.Keys(proj.members)))
		}
		if proj.noJobs != nil {
			noJobs = proj.noJobs
		}
		p.recordAccess(after, proj, noJobs, p.plannedMembers(ctx, proj))
	}
	p.Access = imported.CompareAccess(before, after)
	return nil
}

func (p *planner) recordAccess(access imported.Access, proj *project, noJobs imported.Lists, members []string) {
	clusters := p.clusters
	if len(clusters) == 0 {
		clusters = []string{imported.All}
	}
	for _, cluster := range clusters {
		through := proj.path
		if len(clusters) > 1 {
			through += " on " + cluster
		}
		keptOff := award.KeptOff(noJobs, proj.allocations, p.accounts, cluster)
		for _, principal := range members {
			if p.names.CanSubmit(principal) && !keptOff.Has(cluster, principal) {
				access.Add(p.names.NameOf(principal), through)
			}
		}
	}
}

// plannedMembers returns a project's members after the plan is applied, or nil if it will be archived.
func (p *planner) plannedMembers(ctx context.Context, proj *project) []string {
	if p.isArchived(ctx, proj.path) {
		return nil
	}
	for name := proj.path; name != "/project"; name = path.Dir(name) {
		if slices.Contains(p.archiving, name) {
			return nil
		}
	}
	members := slices.AppendSeq(slices.Clone(proj.joining), maps.Keys(proj.members))
	return slices.DeleteFunc(members, func(principal string) bool { return slices.Contains(proj.leaving, principal) })
}

// findAffectedProjects loads the projects that matter for access although no row names them: subprojects that
// are archived or unarchived with their parent, and the other projects of users who may lose one.
func (p *planner) findAffectedProjects(ctx context.Context) error {
	for _, name := range slices.AppendSeq(slices.Clone(p.archiving), maps.Keys(p.reopened)) {
		if err := p.findAll(ctx, &pb.ProjectsRequest{Under: name}); err != nil {
			return err
		}
	}
	losing := make(map[string]bool)
	for _, proj := range p.projects {
		if proj == nil || proj.stored.GetArchivedUnixNanos() != 0 {
			continue
		}
		planned := p.plannedMembers(ctx, proj)
		for principal := range proj.members {
			if p.names.CanSubmit(principal) && (!slices.Contains(planned, principal) || proj.noJobs != nil) {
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

// findAll loads the projects that match a request, except those that the caller may not read.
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
