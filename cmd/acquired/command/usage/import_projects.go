package usage

import (
	"context"
	"slices"
	"strings"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/importer/accounting"
	"acquired/cmd/acquired/slurm/accountmap"
	pb "acquired/proto/acquired/v1"
)

// projectFinder maps the accounts in an accounting file, such as Slurm accounts, to projects. The keys of its maps
// are account names in lower case.
type projectFinder struct {
	resource string
	// chosen comes from --account, and fallback from --project.
	chosen   map[string]string
	fallback string
	slurm    *accountmap.Map
	// named lists the projects that match each account name, either by their path or by an annotation.
	named map[string][]string
}

func newProjectFinder(ctx context.Context, c *client.Client, flags *importFlags) (f *projectFinder, err error) {
	f = &projectFinder{resource: flags.resource, chosen: make(map[string]string)}
	for account, project := range flags.accounts {
		f.chosen[strings.ToLower(account)], err = cli.ParsePath(project)
		if err != nil {
			return nil, err
		}
	}
	if flags.project != "" {
		f.fallback, err = cli.ParsePath(flags.project)
		if err != nil {
			return nil, err
		}
	}
	f.named, err = readProjectNames(ctx, c)
	if err != nil {
		return nil, err
	}
	f.slurm, err = accountmap.Read(ctx, c, accountmap.AllClusters)
	return f, err
}

// readProjectNames returns the projects that match each account name. An annotation does not take precedence over a
// path: if both match, the account is ambiguous. Otherwise a user who may annotate one project could take over the
// usage of another.
func readProjectNames(ctx context.Context, c *client.Client) (map[string][]string, error) {
	named := make(map[string][]string)
	for page, err := range client.Pages(ctx, c.Acl.Export, &pb.ExportRequest{Path: "/project"}) {
		if err != nil {
			return nil, err
		}
		for _, n := range page.Nodes {
			project := n.Node.Path
			if !strings.HasPrefix(project, "/project/") {
				continue
			}
			name := accountmap.DefaultAccount(project)
			named[name] = append(named[name], project)
			for _, a := range n.Annotations {
				if a.Tag == accountmap.Tag {
					name := strings.ToLower(a.GetText())
					named[name] = append(named[name], project)
				}
			}
		}
	}
	for name, projects := range named {
		slices.Sort(projects)
		named[name] = slices.Compact(projects)
	}
	return named, nil
}

// hasOwnProject reports whether an account has a project without the help of --project.
func (f *projectFinder) hasOwnProject(account string) bool {
	account = strings.ToLower(account)
	return f.chosen[account] != "" || len(f.named[account]) > 0 || len(f.slurm.Projects(accountmap.AllClusters, account)) > 0
}

// find returns the project of a line, or several if its account is ambiguous.
func (f *projectFinder) find(l *accounting.Line) []string {
	account := strings.ToLower(l.Account)
	_, clusterOfFile, _ := strings.Cut(l.Record.Source, "/")
	cluster := f.slurm.ClusterFor(clusterOfFile, f.resource)
	bound := f.slurm.Projects(cluster, account)
	// If the file comes from another cluster, such as a predecessor of the resource's cluster, the resource's account
	// mappings are only the last resort.
	isOtherCluster := clusterOfFile != "" && clusterOfFile != cluster
	switch {
	case f.chosen[account] != "":
		return []string{f.chosen[account]}
	case len(bound) > 0 && !isOtherCluster:
		return bound
	case len(f.named[account]) > 0:
		return f.named[account]
	case f.fallback != "":
		return []string{f.fallback}
	case cluster == "" && clusterOfFile == "": // such as a table of bookings that are billed by Slurm account
		return f.slurm.Projects(accountmap.AllClusters, account)
	}
	return bound
}
