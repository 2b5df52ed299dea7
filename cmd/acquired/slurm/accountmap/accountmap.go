// Package accountmap finds the project of a scheduler's account. The cluster stores the map: the accounts
// that administrators have bound, and those that the Slurm connector has named. Importers read it
// through this package, so that they put a job where the connector would.
package accountmap

import (
	"context"
	"maps"
	"slices"
	"strings"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
)

// Tag is the annotation that gives a project another account name than its default one.
const Tag = "slurm-account"

// AllClusters stands for every Slurm cluster.
const AllClusters = "*"

// DefaultAccount returns "physics.lab" for /project/Physics/lab.
func DefaultAccount(project string) string {
	return strings.ToLower(strings.ReplaceAll(strings.TrimPrefix(project, "/project/"), "/", "."))
}

type key struct{ cluster, account string }

// Map has the Slurm accounts of the projects that the caller may Read. It ignores the case of clusters and accounts.
type Map struct {
	// Accounts are those that were read, by project.
	Accounts []*pb.SchedulerAccount

	// current and former map an account to the projects that have it now, and to those that had it earlier.
	current, former map[key][]string
	clusters        map[string]bool
	// connected has the cluster of each resource.
	connected map[string]string
}

// Read returns the map of one Slurm cluster, or of AllClusters.
func Read(ctx context.Context, c *client.Client, cluster string) (*Map, error) {
	m := &Map{
		current: make(map[key][]string), former: make(map[key][]string),
		clusters: make(map[string]bool), connected: make(map[string]string),
	}
	req := &pb.SchedulerAccountsRequest{Cluster: cluster, Limit: 1000}
	for page, err := range client.Pages(ctx, c.Usage.SchedulerAccounts, req) {
		if err != nil {
			return nil, err
		}
		for _, a := range page.Accounts {
			if cluster != AllClusters {
				a.Cluster = strings.ToLower(cluster)
			}
			m.add(a)
		}
	}
	return m, nil
}

func (m *Map) add(a *pb.SchedulerAccount) {
	if a.Account == "" {
		return
	}
	m.Accounts = append(m.Accounts, a)
	m.clusters[a.Cluster] = true
	for _, resource := range a.Resources {
		m.connected[resource] = a.Cluster
	}
	for _, cluster := range []string{a.Cluster, AllClusters} {
		addProject(m.current, key{cluster, a.Account}, a.Project)
		for _, name := range a.FormerAccounts {
			addProject(m.former, key{cluster, name}, a.Project)
		}
	}
}

func addProject(projects map[key][]string, k key, project string) {
	if !slices.Contains(projects[k], project) {
		projects[k] = append(projects[k], project)
	}
}

// Projects returns the projects that have an account now or, if there are none, the projects that had it earlier. There
// can be several if clusters disagree, or if the name has passed from one project to another.
func (m *Map) Projects(cluster, account string) []string {
	k := key{strings.ToLower(cluster), strings.ToLower(account)}
	if len(m.current[k]) > 0 {
		return m.current[k]
	}
	return m.former[k]
}

// ClusterFor returns the Slurm cluster whose accounts apply to a job. That is the cluster that the job names, if the
// map has accounts for it, or else the cluster of the job's resource. It returns "" if there is none.
func (m *Map) ClusterFor(named, resource string) string {
	if m.clusters[strings.ToLower(named)] {
		return named
	}
	return m.connected[resource]
}

// ResourceOf returns the resource of a cluster, or else the path of a resource with that name.
func (m *Map) ResourceOf(cluster string) string {
	for _, resource := range slices.Sorted(maps.Keys(m.connected)) {
		if m.connected[resource] == cluster {
			return resource
		}
	}
	return "/resource/" + cluster
}
