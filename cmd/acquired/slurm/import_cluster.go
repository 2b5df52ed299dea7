package slurm

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/internal/imported"
	pb "acquired/proto/acquired/v1"
)

// An import gives access to its own cluster only: see imported.OnlyTag.

// isOnAnotherCluster reports whether a project has an account there.
func (im *importer) isOnAnotherCluster(project string) bool {
	return slices.ContainsFunc(im.allAccounts.Accounts, func(a *pb.SchedulerAccount) bool {
		return a.Project == project && !strings.EqualFold(a.Cluster, im.cluster)
	})
}

// confine keeps the connectors of other clusters from adding principals, or imported.All, to a project.
func (im *importer) confine(ctx context.Context, project string, annotations []*pb.Annotation, principals ...string) error {
	if im.DryRun {
		return nil
	}
	lists := imported.ParseLists(annotations, imported.OnlyTag)
	lists.Add(im.cluster, principals...)
	return lists.Store(ctx, im.client, project, imported.OnlyTag)
}

// confineNewMembers must precede their memberships, on which a running connector acts.
func (im *importer) confineNewMembers(ctx context.Context, result *importedAccount, users []string, r *roster) error {
	if !im.isOnAnotherCluster(result.Project) {
		return nil
	}
	var joining []string
	for _, user := range users {
		principal, err := im.principalOf(user)
		if err != nil || im.isMember(user, r) { // importUser reports the error
			continue
		}
		reason, err := im.whyLeftOut(ctx, result, principal, r)
		if err != nil {
			return err
		}
		if reason == "" {
			joining = append(joining, principal)
		}
	}
	im.confined += len(joining)
	return im.confine(ctx, result.Project, r.annotations, joining...)
}

func (im *importer) printConfined(w io.Writer) {
	if im.confined > 0 {
		fmt.Fprintf(w, "The annotation %s limits %s to the cluster %s\n", imported.OnlyTag, cli.Count(im.confined, "new member"), im.cluster)
	}
}
