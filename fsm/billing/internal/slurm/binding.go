package slurm

import (
	"cmp"
	"slices"
	"strings"

	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A binding stores a project's account on a Slurm cluster, and the mode in which the connector (the program that
// configures Slurm) enforces it. Only an administrator can bind an existing account, because an account can give access
// to partitions and has users of its own. Bindings refer to a cluster by name, because they can be created before its
// resource. Aliases, in contrast, are the account names that the connector has reported.

var (
	// BindAccount gives a project an account of a Slurm cluster.
	BindAccount = command.Since(4, command.Audited(command.Define(&schema.Commands, "usage.bind_account", mayBindAccount, bindAccount), noteBinding))
	// EnforceProject says whether the connector changes Slurm for a project.
	EnforceProject = command.Since(4, command.Audited(
		command.Define(&schema.Commands, "usage.enforce_project", mayEnforceProject, enforceProject), noteEnforcing))
)

const (
	// maxAccountName is how many characters of a name Slurm's database compares.
	maxAccountName = 42
	// maxBindings is on how many clusters a project can have a binding.
	maxBindings = 100
)

// The modes of a project or of a connector: see AccountBinding.
const (
	modeEnforce = "enforce"
	modeMembers = "members"
	modeObserve = "observe"
)

// connectorModeFormat is the first format that stores the mode of a connector.
const connectorModeFormat = 5

type bindingKey struct {
	project uint64
	cluster string
}

// AppendKey implements kv.Key.
func (k bindingKey) AppendKey(b []byte) []byte {
	return kv.StringKey(k.cluster).AppendKey(kv.AppendUint64Key(b, k.project))
}

// Binding is a project's account on a Slurm cluster.
type Binding struct {
	Project                tree.Ref
	Cluster, Account, Mode string
}

func (b *Binding) fields(f kv.Fields) kv.Fields {
	return f.With(b.Project.Fields).Text(&b.Cluster, &b.Account, &b.Mode)
}

func (b Binding) key() bindingKey { return bindingKey{b.Project.NodeID, b.Cluster} }

func accountTerm(cluster, account string) kv.StringKey { return kv.StringKey(account + " " + cluster) }

var (
	// Bindings has one row for each project and cluster.
	Bindings = kv.NewTable(&schema.Tables, "usage/binding", (*Binding).fields, Binding.key, 0).Filtered()

	bindingsByAccount = kv.NewIndex(&schema.Tables, Bindings, "usage/binding_by_account", func(b Binding, add func(kv.StringKey)) {
		if b.Account != "" {
			add(accountTerm(b.Cluster, b.Account))
		}
	})
)

func bindingsOf(r kv.Reader, project uint64) []Binding {
	return slices.Collect(Bindings.Between(r, bindingKey{project: project}, bindingKey{project: project + 1}))
}

// findBinding returns the binding that a request changes, which may be new.
func findBinding(tx *command.Tx, project, named string) (Binding, error) {
	n, err := schema.FindProject(tx, project)
	if err != nil {
		return Binding{}, err
	}
	cluster := chooseCluster(tx, named)
	if cluster == "" && tx.Format >= knownClusterFormat {
		// This cluster has no resource, so mayAdministerCluster has required Admin on all resources.
		cluster = onlyKnownCluster(tx)
	}
	if cluster == "" {
		return Binding{}, errNoCluster()
	}
	if b, ok := Bindings.Get(tx, bindingKey{n.NodeID, cluster}); ok {
		return b, nil
	}
	if len(bindingsOf(tx, n.NodeID)) == maxBindings {
		return Binding{}, fault.Exhausted.New("cannot add a Slurm account: %s has reached the limit of accounts on %d clusters", n.Path, maxBindings)
	}
	return Binding{Project: tree.RefTo(tx, n.Path), Cluster: cluster}, nil
}

func mayChangeBinding(r kv.Reader, project, cluster string) ([]command.Need, error) {
	p, invalid := schema.ParseProject(project)
	needs, err := mayAdministerCluster(r, cluster)
	return append(needs, command.Need{Operation: command.View, Path: p}), cmp.Or(invalid, err)
}

func mayBindAccount(r kv.Reader, req *pb.BindAccountRequest) ([]command.Need, error) {
	const first = "abcdefghijklmnopqrstuvwxyz0123456789_"
	name := req.Account
	if name != "" && (len(name) > maxAccountName || !strings.Contains(first, name[:1]) ||
		strings.Trim(name, first+".-") != "" || name == "root") {
		return nil, fault.Invalid.New("account %s is not a valid Slurm account name: use up to %d characters from a-z, 0-9 and _.-; it must not start with . or -, or be root",
			fault.Quote(name), maxAccountName)
	}
	return mayChangeBinding(r, req.Project, req.Cluster)
}

func onCluster(named string) string {
	if named == "" {
		return ""
	}
	return " on the cluster " + named
}

func noteBinding(req *pb.BindAccountRequest) *command.Note {
	if req.Account == "" {
		return schema.NoteAbout("take the Slurm account of "+req.Project+" away"+onCluster(req.Cluster), req.Project)
	}
	return schema.NoteAbout("give "+req.Project+" the Slurm account "+req.Account+onCluster(req.Cluster), req.Project)
}

func bindAccount(tx *command.Tx, req *pb.BindAccountRequest) (*pb.BindAccountResponse, error) {
	b, err := findBinding(tx, req.Project, req.Cluster)
	if err != nil {
		return nil, err
	}
	if req.Account == "" {
		unbind(tx, b)
		return &pb.BindAccountResponse{Index: tx.Index, Cluster: b.Cluster}, nil
	}
	if holder := holderOf(tx, b.Cluster, req.Account); holder != 0 && holder != b.Project.NodeID {
		return nil, fault.Conflict.New(`the account %s of the cluster %s belongs to another project: find it with "acquired slurm accounts", and unbind it first`,
			req.Account, b.Cluster)
	}
	if b.Account != "" && b.Account != req.Account {
		releaseAccounts(tx, b, func(account string) bool { return account == b.Account })
	}
	b.Account = req.Account
	Bindings.Put(tx.Tx, b)
	return &pb.BindAccountResponse{Index: tx.Index, Cluster: b.Cluster}, nil
}

// holderOf returns the node id (NodeID) of the project that has an account, by binding or by current alias, or 0.
func holderOf(r kv.Reader, cluster, account string) uint64 {
	for b := range bindingsByAccount.Scan(r, accountTerm(cluster, account), nil, false) {
		return b.Project.NodeID
	}
	for _, resource := range resourcesOf(r, cluster) {
		for a := range allAliases.All(r) {
			if a.key.Resource != resource.NodeID || a.current() != account {
				continue
			}
			// An alias does not count if its project has since been bound to another account.
			if b, _ := Bindings.Get(r, bindingKey{a.key.Project, cluster}); b.Account == "" {
				return a.key.Project
			}
		}
	}
	return 0
}

// accountNames returns the names that projects have or had on a resource.
func accountNames(r kv.Reader, resource uint64) map[string]bool {
	named := make(map[string]bool)
	for a := range allAliases.All(r) {
		for _, name := range a.names {
			named[name] = named[name] || a.key.Resource == resource
		}
	}
	return named
}

func unbind(tx *command.Tx, b Binding) { releaseAccounts(tx, b, func(string) bool { return true }) }

// releaseAccounts deletes a binding, and returns the chosen accounts of its project to the site. The connector then
// restores their settings.
func releaseAccounts(tx *command.Tx, b Binding, chosen func(account string) bool) {
	Bindings.Delete(tx.Tx, b.key())
	for _, resource := range resourcesOf(tx, b.Cluster) {
		key := funds.AllowanceKey{Project: b.Project.NodeID, Resource: resource.NodeID}
		projectAliases, _ := allAliases.Get(tx, key)
		if left := slices.DeleteFunc(slices.Clone(projectAliases.names), chosen); len(left) > 0 {
			allAliases.Put(tx.Tx, aliases{key, left})
		} else {
			allAliases.Delete(tx.Tx, key)
		}
		for _, account := range projectAliases.names {
			saved, ok := savedAssociations.Get(tx, associationKey{resource: resource.NodeID, account: account})
			if ok && chosen(account) && holderOf(tx, b.Cluster, account) == 0 {
				saved.managed = false
				saved.store(tx)
			}
		}
	}
}

func mayEnforceProject(r kv.Reader, req *pb.EnforceProjectRequest) ([]command.Need, error) {
	if req.Off && req.MembersOnly {
		return nil, fault.Invalid.New(`the settings "off" and "members-only" cannot be combined: choose one`)
	}
	return mayChangeBinding(r, req.Project, req.Cluster)
}

func noteEnforcing(req *pb.EnforceProjectRequest) *command.Note {
	if req.Off {
		return schema.NoteAbout("stop enforcing the funds and members of "+req.Project+" in Slurm"+onCluster(req.Cluster), req.Project)
	}
	if req.MembersOnly {
		return schema.NoteAbout("enforce the members, but not the funds, of "+req.Project+" in Slurm"+onCluster(req.Cluster), req.Project)
	}
	return schema.NoteAbout("enforce the funds and members of "+req.Project+" in Slurm"+onCluster(req.Cluster), req.Project)
}

func enforceProject(tx *command.Tx, req *pb.EnforceProjectRequest) (*pb.EnforceProjectResponse, error) {
	b, err := findBinding(tx, req.Project, req.Cluster)
	if err != nil {
		return nil, err
	}
	switch {
	case req.Off:
		b.Mode = modeObserve
	case req.MembersOnly:
		b.Mode = modeMembers
	default:
		b.Mode = modeEnforce
	}
	Bindings.Put(tx.Tx, b)
	res := &pb.EnforceProjectResponse{Index: tx.Index, Cluster: b.Cluster}
	if tx.Format >= connectorModeFormat {
		res.ConnectorMode = connectorMode(tx, b.Cluster)
	}
	return res, nil
}

// connectorModeTexts complete "the Slurm connector of /resource/hpc".
var connectorModeTexts = map[string]string{
	modeEnforce: "enforces funds and members",
	modeMembers: "enforces members, but no funds",
	modeObserve: "only observes",
	"":          "is of an older release, which does not report its mode",
}

// setConnectorMode audits a change of mode, because it overrides what administrators have set for projects.
func setConnectorMode(tx *command.Tx, c *funds.Connector, req *pb.AllowRequest) {
	// A call with neither a cluster nor a mode is taken to release the cluster, and is not audited as a change of mode.
	isReleasing := req.Cluster == "" && req.Mode == ""
	if c.Mode != req.Mode && !isReleasing {
		note := schema.NoteAbout("the Slurm connector of "+req.Resource+" "+connectorModeTexts[req.Mode], req.Resource)
		note.Details = "connector " + req.Connector
		tx.Note(note)
	}
	c.Mode = req.Mode
}

// connectorMode returns the mode of the connector that last called for a cluster, or "none".
func connectorMode(r kv.Reader, cluster string) string {
	last := funds.Connector{Mode: "none"}
	for bound := range boundClusters.All(r) {
		// Skip released clusters explicitly: a restore keeps the release, but brings back the connector's record.
		if bound.resource.Find(r) == nil || bound.name != cluster || bound.released {
			continue
		}
		c, ok := funds.Connectors.Get(r, schema.NodeID(bound.resource.NodeID))
		if ok && c.Name != "" && c.Seen >= last.Seen {
			last = c
		}
	}
	return last.Mode
}

// describeAccess adds to a project of the roster whether, and under which account, it may use the resource.
func describeAccess(v *command.ReadView, p *pb.RosterProject, projectNode, resource *tree.Node, cluster string) {
	if b, ok := Bindings.Get(v, bindingKey{projectNode.NodeID, strings.ToLower(cluster)}); ok {
		p.Binding = &pb.AccountBinding{Account: b.Account, Mode: b.Mode}
	}
	if reason := whyBarred(v, projectNode.Path, resource.Path, v.Time); reason != "" {
		p.Barred = reason
	}
	p.FundedElsewhere = len(p.Aliases) == 0 && isFundedElsewhere(v, projectNode.Path, resource.Path)
}
