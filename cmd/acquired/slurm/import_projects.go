package slurm

import (
	"context"
	"errors"
	"slices"
	"strings"

	"acquired/cmd/acquired/internal/accountmap"
	"acquired/cmd/acquired/internal/award"
	"acquired/cmd/acquired/internal/connector"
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
		if errors.Is(err, fault.Unavailable) {
			return "", err
		}
		if isSame {
			return namesake, nil
		}
	}
	return nested, nil
}

// isProjectOf tells an account's project from one that only has its name: it came from the portal or, if
// the account has no nested project, one of the account's users is in it.
func (im *importer) isProjectOf(ctx context.Context, project string, a connector.Account, hasNested bool) (bool, error) {
	allocations, err := award.List(ctx, im.client, project)
	if err != nil {
		return false, err
	}
	r, err := im.readRoster(ctx, project)
	if err != nil {
		return false, err
	}
	if r.isFromPortal || slices.ContainsFunc(allocations, award.FromPortal) {
		return true, nil
	}
	if hasNested || !strings.HasPrefix(project, im.into+"/") {
		return false, nil
	}
	return slices.ContainsFunc(a.Users, func(user string) bool {
		principal, err := im.principalOf(user)
		return err == nil && slices.Contains(r.members, principal)
	}), nil
}
