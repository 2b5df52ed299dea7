package slurm

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/internal/connector"
	"acquired/cmd/acquired/internal/imported"
	"acquired/cmd/acquired/internal/portal"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// roster is what decides who joins a project. The zero value stands for a new project.
type roster struct {
	stored  *pb.ProjectDescription
	members []string
	// isFromPortal is set if a portal's export decides the members.
	isFromPortal bool
	// removed has the Unix names of the former members. It is nil until readRemoved.
	removed map[string]bool
	// isHistoryDenied is set if the caller may not ask for those.
	isHistoryDenied bool
}

func (r *roster) isArchived() bool { return r.stored.GetArchivedUnixNanos() != 0 }

func (im *importer) readRoster(ctx context.Context, project string) (*roster, error) {
	node, err := im.client.Acl.Describe(ctx, &pb.DescribeRequest{Path: project})
	if err != nil {
		return nil, err
	}
	stored, err := im.client.Project.Describe(ctx, &pb.DescribeProjectRequest{Path: project})
	if err != nil {
		return nil, err
	}
	r := &roster{stored: stored, isFromPortal: portal.DecidesMembers(node.Annotations)}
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

// readRemoved asks once for each project, because every question about the past is audited.
func (im *importer) readRemoved(ctx context.Context, r *roster) error {
	if r.stored == nil || r.removed != nil {
		return nil
	}
	past, err := imported.PastMembers(ctx, im.client, r.stored)
	r.isHistoryDenied = errors.Is(err, fault.Denied)
	if err != nil && !r.isHistoryDenied {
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
	principal, err := im.names.Find(user)
	if err != nil {
		return "", err
	}
	if principal == "" {
		principal = im.users + "/" + user
	}
	if name := im.names.NameOf(principal); !strings.EqualFold(name, user) {
		return "", fault.Conflict.New("%s is the Unix user %s, not %s: give another principal that name with acquired identity set-unix-name", principal, name, user)
	}
	directory := path.Dir(principal)
	if directory != im.users && strings.HasSuffix(directory, "-guests") && !im.names.HasName(principal) {
		return "", fault.Conflict.New("%s is a guest, who may have chosen that login: say who the Unix user %s is with acquired identity set-unix-name", principal, user)
	}
	return principal, nil
}

// importUsers returns an error, or nil, for each user.
func (im *importer) importUsers(ctx context.Context, result *importedAccount, a connector.Account, r *roster) (failures []error) {
	if !r.isArchived() {
		for _, principal := range r.members {
			im.recordAccess(principal, result.Project)
		}
	}
	for _, user := range a.Users {
		im.accessInSlurm.Add(user, result.Project)
		failures = append(failures, im.importUser(ctx, result, user, r))
	}
	return failures
}

func (im *importer) importUser(ctx context.Context, result *importedAccount, user string, r *roster) error {
	principal, err := im.principalOf(user)
	if err != nil || slices.Contains(r.members, principal) {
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
	result.AddedMembers++
	result.addedUsers = append(result.addedUsers, user)
	return nil
}

// whyLeftOut returns "" if a user of the account should join its project.
func (im *importer) whyLeftOut(ctx context.Context, result *importedAccount, principal string, r *roster) (string, error) {
	switch {
	case r.isArchived():
		return "which is archived", nil
	case im.leavers.HasLeft(principal, result.Project):
		return "having left its group in the directory", nil
	case r.isFromPortal:
		return "which has its members from a portal's export", nil
	}
	if err := im.readRemoved(ctx, r); err != nil {
		return "", err
	}
	user := im.names.NameOf(principal)
	if r.removed[user] {
		return "being a former member: to bring them back, use acquired project member add", nil
	}
	isRepeated := im.bound[result.Account] != ""
	if r.isHistoryDenied && isRepeated && len(im.names.Candidates(user)) > 0 {
		return "because telling new members from removed ones requires Audit on it: import as the operator, or use acquired project member add", nil
	}
	return "", nil
}

func (im *importer) addMember(ctx context.Context, project, principal string) error {
	err := im.ensurePrincipal(ctx, principal)
	if err == nil && !im.DryRun {
		err = imported.AddMember(ctx, im.client, &pb.AddMemberRequest{Project: project, Principal: principal})
	}
	if err == nil {
		im.recordAccess(principal, project)
	}
	return err
}

func (im *importer) recordAccess(principal, project string) {
	if im.names.CanSubmit(principal) {
		im.accessHere.Add(im.names.NameOf(principal), project)
	}
}
