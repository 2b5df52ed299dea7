package slurm

import (
	"strings"

	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// boundCluster is the Slurm cluster that a resource stands for.
type boundCluster struct {
	resource tree.Ref
	name     string
	// released means that another cluster may take the resource. Until one does, the account names that the connector
	// reported still belong to this cluster.
	released bool
}

// knownClusterFormat is the first format that remembers a released cluster, and in which a command
// need not name a cluster that has no connector.
const knownClusterFormat = 5

func (c *boundCluster) fields(f kv.Fields) kv.Fields {
	f = f.With(c.resource.Fields).Text(&c.name)
	if f.End(!c.released) {
		return f
	}
	return f.Bool(&c.released)
}

var boundClusters = kv.NewTable(&schema.Tables, "usage/bound_cluster", (*boundCluster).fields,
	func(c boundCluster) schema.NodeID { return schema.NodeID(c.resource.NodeID) }, 0)

// bindCluster binds a resource to the first cluster that connects to it, and refuses any other.
func bindCluster(tx *command.Tx, resource *tree.Node, cluster string) error {
	if cluster == "" { // an older connector
		return nil
	}
	if err := schema.CheckLabel("cluster", cluster, 1); err != nil {
		return err
	}
	bound := boundClusters.Ref(tx, schema.NodeID(resource.NodeID))
	if bound == nil || bound.released {
		boundClusters.Put(tx.Tx, boundCluster{resource: tree.RefTo(tx, resource.Path), name: strings.ToLower(cluster)})
	}
	return checkCluster(tx, resource, cluster)
}

// releaseCluster frees a resource for another cluster.
func releaseCluster(tx *command.Tx, resource *tree.Node) {
	if tx.Format < knownClusterFormat {
		boundClusters.Delete(tx.Tx, schema.NodeID(resource.NodeID))
		return
	}
	bound, ok := boundClusters.Get(tx, schema.NodeID(resource.NodeID))
	if ok {
		bound.released = true
		boundClusters.Put(tx.Tx, bound)
	}
}

func checkCluster(r kv.Reader, resource *tree.Node, cluster string) error {
	bound, ok := boundClusters.Get(r, schema.NodeID(resource.NodeID))
	if !ok || bound.released || cluster == "" || bound.name == strings.ToLower(cluster) {
		return nil
	}
	return fault.Invalid.New(`%s belongs to the Slurm cluster %s, not %s: give each cluster its own resource, or first run "acquired slurm release"`,
		resource.Path, bound.name, fault.Quote(cluster)).With("path", string(resource.Path))
}

// resourcesOf returns the resources of a cluster, of which there is normally one. It returns released resources only if
// the cluster has no other.
func resourcesOf(r kv.Reader, cluster string) []*tree.Node {
	var connected, released []*tree.Node
	for c := range boundClusters.All(r) {
		n := c.resource.Find(r)
		switch {
		case n == nil || c.name != cluster:
		case c.released:
			released = append(released, n)
		default:
			connected = append(connected, n)
		}
	}
	if len(connected) == 0 {
		return released
	}
	return connected
}

// chooseCluster returns the cluster that a request names. If it names none, the result is the only connected cluster
// or, if all were released, the only known one. It is "" if there is no unique choice.
func chooseCluster(r kv.Reader, named string) string {
	if named != "" {
		return strings.ToLower(named)
	}
	var only string
	anyReleased := false
	for c := range boundClusters.All(r) {
		if c.released {
			anyReleased = true
			continue
		}
		if only != "" && c.name != only {
			return ""
		}
		only = c.name
	}
	if only == "" && anyReleased {
		return onlyKnownCluster(r)
	}
	return only
}

// onlyKnownCluster returns "" unless all resources and bindings belong to one cluster.
func onlyKnownCluster(r kv.Reader) string {
	names := clusterNames(r)
	if len(names) != 1 {
		return ""
	}
	return names[0]
}

func errNoCluster() error {
	return fault.Invalid.New(`the name of the Slurm cluster is required: it can be left out only if exactly one has connected since the last "acquired cluster upgrade"`)
}

// mayAdministerCluster requires Admin on the resource of a cluster, or on all resources while it has none.
func mayAdministerCluster(r kv.Reader, named string) ([]command.Need, error) {
	if err := schema.CheckLabel("cluster", named, 0); err != nil {
		return nil, err
	}
	var needs []command.Need
	for _, n := range resourcesOf(r, chooseCluster(r, named)) {
		needs = append(needs, command.Need{Operation: command.Admin, Path: n.Path})
	}
	if len(needs) == 0 {
		needs = append(needs, command.Need{Operation: command.Admin, Path: tree.Resources})
	}
	return needs, nil
}

// whyBarred says why a project must not use a resource, or returns "".
func whyBarred(r kv.Reader, projectPath, resource path.Path, now int64) string {
	if project.IsArchived(r, projectPath) {
		return "it is archived"
	}
	required := project.Required(r, projectPath)
	certified := project.Certified(r, resource, now)
	if certified.Reaches(required) {
		return ""
	}
	return "it requires the levels " + required.String() + ", and " + string(resource) + " is certified for " + certified.String()
}

// isFundedElsewhere reports whether a project has had funds, and none of them were for the resource.
func isFundedElsewhere(r kv.Reader, projectPath, resource path.Path) bool {
	funded := false
	for ; tree.IsProject(projectPath); projectPath = projectPath.Parent() {
		for a := range funds.AllocationsOfProject(r, tree.RefTo(r, projectPath).NodeID) {
			if a.Covers(r, resource) {
				return false
			}
			funded = true
		}
		for _, payer := range project.OwnPayers(r, projectPath) {
			if payer.PaysFor(resource) {
				return false
			}
			funded = true
		}
	}
	return funded
}
