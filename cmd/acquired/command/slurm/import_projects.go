package slurm

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"acquired/cmd/acquired/importer/award"
	"acquired/cmd/acquired/importer/portal"
	"acquired/cmd/acquired/slurm/accountmap"
	"acquired/cmd/acquired/slurm/connector"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// findProject returns the path for an account's project, which is normally nested as the account is. A portal's
// export has no nesting, so "project import" may already have created the project elsewhere.
func (im *importer) findProject(ctx context.Context, a connector.Account, nested string) (string, error) {
	if project := im.bound[a.Name]; project != "" {
		return project, nil
	}
	spellings := im.namesakes.Of(accountmap.DefaultAccount(nested))
	if len(spellings) == 1 && strings.EqualFold(spellings[0], nested) {
		nested = spellings[0]
	}
	for _, namesake := range im.namesakes.Of(a.Name) {
		if namesake == nested || im.boundTo[namesake] != "" {
			continue
		}
		isSame, err := im.isProjectOf(ctx, namesake, a, slices.Contains(spellings, nested))
		if err != nil && !errors.Is(err, fault.Denied) && !errors.Is(err, fault.NotFound) {
			return "", err
		}
		if isSame {
			return namesake, nil
		}
	}
	return nested, nil
}

// isProjectOf reports whether a project with the account's name really belongs to the account. That is so if the
// project came from a portal's export. It is also so if no project exists at the nested path, and this project is below
// --into and is managed by a user or coordinator of the account.
func (im *importer) isProjectOf(ctx context.Context, project string, a connector.Account, hasNested bool) (bool, error) {
	allocations, err := award.List(ctx, im.client, project)
	if err != nil {
		return false, err
	}
	node, err := im.client.Acl.Describe(ctx, &pb.DescribeRequest{Path: project})
	if err != nil {
		return false, err
	}
	if portal.IsFromPortal(node.Annotations) || slices.ContainsFunc(allocations, award.FromPortal) {
		return true, nil
	}
	if hasNested || !strings.HasPrefix(project, im.into+"/") {
		return false, nil
	}
	stored, err := im.client.Project.Describe(ctx, &pb.DescribeProjectRequest{Path: project})
	if err != nil {
		return false, err
	}
	for _, user := range slices.Concat(a.Coordinators, a.Users) {
		if principal, err := im.principalOf(user); err == nil && principal == stored.Manager {
			fmt.Fprintf(im.warnings, "warning: the account %s goes to %s, whose manager is in it: for another project, use acquired slurm bind\n", a.Name, project)
			return true, nil
		}
	}
	return false, nil
}
