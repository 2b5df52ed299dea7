package slurm

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/importer/award"
	"acquired/cmd/acquired/importer/imported"
	"acquired/cmd/acquired/importer/portal"
	"acquired/cmd/acquired/slurm/connector"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// roster has the facts about a project that decide which Slurm users join it. The zero value stands for a new project.
type roster struct {
	stored      *pb.ProjectDescription
	members     []string
	annotations []*pb.Annotation
	// associations has the ids of the Slurm associations (users in accounts) that were imported before.
	associations imported.Lists
	// confined has the members who are confined to a cluster, including by this import.
	confined imported.Lists
	// removed has the Unix names of the former members. It is nil until readRemoved.
	removed map[string]bool
}

func (r *roster) isArchived() bool { return r.stored.GetArchivedUnixNanos() != 0 }

func (im *importer) readRoster(ctx context.Context, project string, node *pb.DescribeResponse) (*roster, error) {
	stored, err := im.client.Project.Describe(ctx, &pb.DescribeProjectRequest{Path: project})
	if err != nil {
		return nil, err
	}
	r := &roster{stored: stored, annotations: node.Annotations}
	if noJobs := imported.ParseLists(node.Annotations, imported.NoJobsTag); len(noJobs) > 0 {
		allocations, err := award.List(ctx, im.client, project)
		if err != nil {
			return nil, err
		}
		im.noJobs[project] = award.KeptOff(noJobs, allocations, im.allAccounts, im.cluster)
	}
	for page, err := range client.Pages(ctx, im.client.Project.Members, &pb.ProjectMembersRequest{Project: project, Limit: 1000}) {
		if err != nil {
			return nil, err
		}
		for _, m := range page.Members {
			r.members = append(r.members, m.Principal)
		}
	}
	return r, nil
}

// readRemoved fills r.removed from the project's history, which also has the former members that no import has
// recorded. It asks only once for each project, because every query of the history is audited. If the caller lacks
// Audit, r.removed stays empty.
func (im *importer) readRemoved(ctx context.Context, r *roster) error {
	if r.stored == nil || r.removed != nil {
		return nil
	}
	past, err := imported.PastMembers(ctx, im.client, r.stored)
	if err != nil && !errors.Is(err, fault.Denied) {
		return err
	}
	r.removed = make(map[string]bool)
	for _, principal := range past {
		if !slices.Contains(r.members, principal) {
			r.removed[im.names.NameOf(principal)] = true
		}
	}
	return nil
}

// principalOf returns the principal of a Slurm user, which need not exist.
func (im *importer) principalOf(user string) (string, error) {
	return im.names.FindOr(user, im.users+"/"+user)
}

// isMember reports whether a Slurm user is in a project. A namesake outside the project does not matter.
func (im *importer) isMember(user string, r *roster) bool {
	return slices.ContainsFunc(im.names.Candidates(user), func(principal string) bool { return slices.Contains(r.members, principal) })
}

// importUsers returns an error, or nil, for each user.
func (im *importer) importUsers(ctx context.Context, result *importedAccount, a connector.Account, r *roster) (failures []error) {
	if !r.isArchived() {
		present := im.candidatesFor(a.Users)
		for _, principal := range r.members {
			if present[principal] || !im.isConfinedElsewhere(principal, r) {
				im.recordAccess(principal, result.Project)
			}
		}
	}
	for _, user := range a.Users {
		im.accessInSlurm.Add(user, result.Project)
		failures = append(failures, im.importUser(ctx, result, user, r))
	}
	if im.DryRun || r.isArchived() {
		return failures
	}
	err := r.associations.Store(ctx, im.client, result.Project, imported.AssociationsTag)
	if errors.Is(err, fault.Denied) {
		fmt.Fprintf(im.warnings, "warning: cannot record the imported users of %s, so a later import may bring removed ones back: %v\n", result.Project, err)
		return failures
	}
	return append(failures, err)
}

func (im *importer) importUser(ctx context.Context, result *importedAccount, user string, r *roster) error {
	ids := im.associations.Of(result.Account, user)
	if im.isMember(user, r) {
		r.associations.Add(im.cluster, ids...)
		return nil
	}
	principal, err := im.principalOf(user)
	if err != nil {
		return err
	}
	reason, err := im.whyLeftOut(ctx, result, principal, r)
	if err != nil {
		return err
	}
	if reason != "" {
		fmt.Fprintf(im.warnings, "warning: the Slurm user %s is not added to %s, %s\n", cli.Printable(user), result.Project, reason)
		return nil
	}
	if err := im.addMember(ctx, result.Project, principal); err != nil {
		return err
	}
	r.associations.Add(im.cluster, ids...)
	result.AddedMembers++
	result.addedUsers = append(result.addedUsers, user)
	return nil
}

// whyLeftOut returns the reason why a user of the account must not join its project, or "" if the user should join.
func (im *importer) whyLeftOut(ctx context.Context, result *importedAccount, principal string, r *roster) (string, error) {
	switch {
	case r.isArchived():
		return "which is archived", nil
	case im.leavers.HasLeft(principal, result.Project):
		return "having left its group in the directory", nil
	case portal.DecidesMembers(r.annotations):
		return "which has its members from a portal's export", nil
	}
	if err := im.readRemoved(ctx, r); err != nil {
		return "", err
	}
	user := im.names.NameOf(principal)
	wasImported := slices.ContainsFunc(im.associations.Of(result.Account, user), func(id string) bool { return r.associations.Has(im.cluster, id) })
	if wasImported || r.removed[user] {
		return "being a former member: to bring them back, use acquired project member add", nil
	}
	return "", nil
}

func (im *importer) addMember(ctx context.Context, project, principal string) error {
	err := im.ensurePrincipal(ctx, principal)
	if err == nil && !im.DryRun {
		err = imported.AddMember(ctx, im.client.Project, &pb.AddMemberRequest{Project: project, Principal: principal})
	}
	if err == nil {
		im.recordAccess(principal, project)
	}
	return err
}

func (im *importer) recordAccess(principal, project string) {
	if im.names.CanSubmit(principal) && !im.noJobs[project].Has(im.cluster, principal) {
		im.accessHere.Add(im.names.NameOf(principal), project)
	}
}
