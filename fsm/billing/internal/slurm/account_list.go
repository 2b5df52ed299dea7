package slurm

import (
	"cmp"
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// SchedulerAccounts lists the accounts that projects have on a Slurm cluster, or on all.
var SchedulerAccounts = command.DefineQuery(&schema.Commands, "usage.scheduler_accounts", maySeeSchedulerAccounts, listSchedulerAccounts)

// allClusters stands for every cluster in a SchedulerAccountsRequest.
const allClusters = "*"

func maySeeSchedulerAccounts(_ kv.Reader, req *pb.SchedulerAccountsRequest) ([]command.Need, error) {
	if _, err := schema.ParseProject(req.Cursor); err != nil && req.Cursor != "" {
		return nil, command.BadCursor(req.Cursor)
	}
	needs, _ := command.Public(nil, req)
	_, err := command.Lines(req.Limit)
	return needs, cmp.Or(err, schema.CheckLabel("cluster", req.Cluster, 0))
}

// listedCluster is a cluster as the caller of SchedulerAccounts sees it.
type listedCluster struct {
	name      string
	resources []*tree.Node
	// visible has the paths of the resources that the caller may View.
	visible []string
	// connectorMode is empty if unknown.
	connectorMode string
}

func readListedCluster(v *command.ReadView, name string) listedCluster {
	c := listedCluster{name: name, resources: resourcesOf(v, name), connectorMode: connectorMode(v, name)}
	mayView := acl.MayOne(v, &v.Caller, v.Time, command.View)
	for _, resource := range c.resources {
		if mayView(resource.Path) {
			c.visible = append(c.visible, string(resource.Path))
		}
	}
	return c
}

// clusterNames returns the sorted names of the Slurm clusters that have a resource, or on which a project has a binding
// (an account or a mode that an administrator has set).
func clusterNames(r kv.Reader) (names []string) {
	for c := range boundClusters.All(r) {
		names = append(names, c.name)
	}
	for b := range Bindings.All(r) {
		names = append(names, b.Cluster)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func listSchedulerAccounts(v *command.ReadView, req *pb.SchedulerAccountsRequest) (*pb.SchedulerAccountsResponse, error) {
	var clusters []listedCluster
	chosen := chooseCluster(v, req.Cluster)
	if chosen == "" {
		chosen = onlyKnownCluster(v)
	}
	switch chosen {
	case "":
		return nil, errNoCluster()
	case allClusters:
		for _, name := range clusterNames(v) {
			clusters = append(clusters, readListedCluster(v, name))
		}
	default:
		clusters = append(clusters, readListedCluster(v, chosen))
	}
	limit, _ := command.Lines(req.Limit)
	mayRead := acl.MayOne(v, &v.Caller, v.Time, command.Read)
	res := &pb.SchedulerAccountsResponse{}
	for n := range tree.Descendants(v, tree.Projects, path.Path(req.Cursor)) {
		if n.Kind != tree.Kept || !mayRead(n.Path) {
			continue
		}
		var accounts []*pb.SchedulerAccount
		for _, c := range clusters {
			shown := c.describeAccount(v, n)
			if req.Cluster == allClusters {
				shown.Cluster, shown.Resources = c.name, c.visible
			}
			if shown.Account != "" || shown.Mode != "" {
				accounts = append(accounts, shown)
			}
		}
		if len(accounts) > 0 && len(res.Accounts) >= limit {
			res.Cursor = res.Accounts[len(res.Accounts)-1].Project
			break
		}
		res.Accounts = append(res.Accounts, accounts...)
	}
	return res, nil
}

// describeAccount returns a project's Slurm account on the cluster. An account that an administrator has bound to the
// project takes precedence over the name (alias) that the connector reported.
func (c *listedCluster) describeAccount(r kv.Reader, project *tree.Node) *pb.SchedulerAccount {
	b, _ := Bindings.Get(r, bindingKey{project.NodeID, c.name})
	shown := &pb.SchedulerAccount{Project: string(project.Path), Account: b.Account, Mode: b.Mode, ConnectorMode: c.connectorMode}
	if b.Account != "" {
		shown.BoundBy = "administrator"
	}
	for _, resource := range c.resources {
		projectAliases, _ := allAliases.Get(r, funds.AllowanceKey{Project: project.NodeID, Resource: resource.NodeID})
		if shown.Account == "" && projectAliases.current() != "" {
			shown.Account, shown.BoundBy = projectAliases.current(), "connector"
		}
		for _, name := range projectAliases.names {
			if name != shown.Account {
				shown.FormerAccounts = append(shown.FormerAccounts, name)
			}
		}
		saved, _ := savedAssociations.Get(r, associationKey{resource: resource.NodeID, account: shown.Account})
		shown.Managed = shown.Managed || saved.managed
	}
	return shown
}
