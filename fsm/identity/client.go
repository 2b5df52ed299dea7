package identity

import (
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file registers the applications (clients) that use the cluster as their OpenID provider. Each client is a
// workload, and is stored under that workload's node id (NodeID). A consent records the scopes that a user has
// allowed a client, and a grant is one login of a user at a client.

// PutClient registers a workload as a client of the OpenID provider, and RemoveClient undoes that.
// The server validates URLs and keys first.
var (
	PutClient    = command.Since(3, command.Audited(command.Define(&Commands, "oauth.put_client", mayPutClient, putClient), notePutClient))
	RemoveClient = command.Since(3, command.Audited(command.Essential(command.Define(&Commands, "oauth.remove_client", mayRemoveClient, removeClient)), noteRemoveClient))
)

// Limits of clients.
const (
	maxClients   = 1000
	maxRedirects = 16
	maxGroups    = 64
)

// A Client is an application that logs people in through the cluster. See pb.ClientSettings.
type Client struct {
	// Workload is the client's principal. Its current path is the client's OAuth id.
	Workload tree.Ref
	// Generation grows whenever the secret is set. Nodes derive the secret from it, and grants of
	// other generations are revoked.
	Generation int64
	// SecretIndex is the log index at which the secret was set.
	SecretIndex uint64

	Redirects, LogoutRedirects   []string
	Groups                       []path.Path
	Trusted, Public, Device, API bool
	Keys, Algorithm              string

	// registered distinguishes this registration from earlier registrations of the same workload. A consent is only
	// valid for the registration to which it was given.
	registered int64
	// epoch is the workload's number of revocations when the secret was set. Revoking the workload changes that
	// number, and so revokes the secret.
	epoch uint64
	// required lists roles and projects. A user must hold one of the roles, or be a member of one of the projects.
	// An empty list admits everybody.
	required []tree.Ref
}

func (c *Client) fields(f kv.Fields) kv.Fields {
	f = f.With(c.Workload.Fields).Int(&c.Generation, &c.registered).Uint(&c.SecretIndex, &c.epoch).Text(&c.Keys, &c.Algorithm)
	f = f.Texts(&c.Redirects, maxRedirects).Texts(&c.LogoutRedirects, maxRedirects).Paths(&c.Groups, maxGroups)
	f = f.Bool(&c.Trusted).Bool(&c.Public).Bool(&c.Device).Bool(&c.API)
	if f.End(len(c.required) == 0) {
		return f
	}
	return kv.List(f, &c.required, maxRequiredRoles, (*tree.Ref).Fields)
}

var clients = kv.NewTable(&Schema, "identity/client", (*Client).fields,
	func(c Client) kv.Uint64Key { return kv.Uint64Key(c.Workload.NodeID) }, kv.Resident)

// HasSecret reports whether the client authenticates with a secret.
func (c *Client) HasSecret() bool { return !c.Public && c.Keys == "" }

// Describe returns the client's settings.
func (c *Client) Describe() *pb.ClientSettings {
	described := &pb.ClientSettings{
		Id: string(c.Workload.Path), Redirects: c.Redirects, LogoutRedirects: c.LogoutRedirects,
		Trusted: c.Trusted, Public: c.Public, Device: c.Device, Api: c.API, Keys: c.Keys, Algorithm: c.Algorithm,
	}
	for _, role := range c.Groups {
		described.Groups = append(described.Groups, string(role))
	}
	for _, role := range c.required {
		described.RequiredRoles = append(described.RequiredRoles, string(role.Path))
	}
	return described
}

// AllClients returns the registered clients, including those that are disabled or revoked.
func AllClients(r kv.Reader) []Client {
	all := slices.Collect(clients.All(r))
	for i := range all {
		all[i] = all[i].withCurrentRoles(r)
		all[i].Workload.Path = all[i].Workload.Current(r)
	}
	return all
}

// HasClients reports whether any client is registered.
func HasClients(r kv.Reader) bool {
	for range clients.All(r) {
		return true
	}
	return false
}

// RegisteredClient returns the client with the id, even if its workload is disabled or revoked.
func RegisteredClient(r kv.Reader, id string) (Client, bool) {
	p, err := path.Parse(id)
	if err != nil {
		return Client{}, false
	}
	return clientByNodeID(r, tree.RefTo(r, p).NodeID)
}

// clientByNodeID returns the client whose workload has the given node id, with the workload's current path.
func clientByNodeID(r kv.Reader, nodeID uint64) (Client, bool) {
	c, ok := clients.Get(r, kv.Uint64Key(nodeID))
	c.Workload.Path = c.Workload.Current(r)
	return c, ok
}

// IsActive reports whether the client's workload is neither disabled nor revoked since it got its secret.
func (c *Client) IsActive(r kv.Reader) bool {
	return !Disabled(r, c.Workload.Path) && recordOf(r, c.Workload.Path).epoch == c.epoch
}

// mayPutClient requires Admin on the root, because a client learns the identity and roles of every user who logs in
// to it, including users whom the caller does not administer.
func mayPutClient(_ kv.Reader, req *pb.PutClientRequest) ([]command.Need, error) {
	c, err := parseClient(req.GetClient())
	needs := []command.Need{{Operation: command.Admin, Path: path.Root}}
	for _, role := range c.namedRoles() {
		needs = append(needs, command.Need{Operation: command.View, Path: role})
	}
	for _, role := range c.required {
		needs = append(needs, command.Need{Operation: command.View, Path: role.Path})
	}
	return append(needs, command.Need{Operation: command.Admin, Path: c.Workload.Path}), err
}

// namedRoles returns the entries of Groups that must exist in the tree. It leaves out the directory of project
// roles and its ancestors, because that directory is only created with the first project.
func (c *Client) namedRoles() []path.Path {
	return slices.DeleteFunc(slices.Clone(c.Groups), func(role path.Path) bool { return role.Covers(tree.ProjectRoles) })
}

func parseClient(in *pb.ClientSettings) (c Client, err error) {
	if c.Workload.Path, err = path.ParseBelow(tree.Workloads, "client", in.GetId()); err != nil {
		return c, err
	}
	switch {
	case max(len(in.Redirects), len(in.LogoutRedirects)) > maxRedirects || len(in.Groups) > maxGroups:
		return c, fault.Invalid.New("a client may have at most %d redirect URLs, %d logout URLs and %d groups", maxRedirects, maxRedirects, maxGroups)
	case in.Public && in.Keys != "":
		return c, fault.Invalid.New("a public client cannot have keys")
	case in.Public && !in.Device && len(in.Redirects) == 0:
		return c, fault.Invalid.New("a public client requires a redirect URL or the device flow")
	}
	for _, name := range in.Groups {
		role, err := path.Parse(name)
		if err != nil || !tree.Roles.Covers(role) {
			return c, fault.Invalid.New("groups %s: name a role or a directory of roles, such as %s for all projects", fault.Quote(name), tree.ProjectRoles)
		}
		c.Groups = append(c.Groups, role)
	}
	c.Redirects, c.LogoutRedirects, c.Keys, c.Algorithm = slices.Clone(in.Redirects), slices.Clone(in.LogoutRedirects), in.Keys, in.Algorithm
	c.Trusted, c.Public, c.Device, c.API = in.Trusted, in.Public, in.Device, in.Api
	c.required, err = parseRequiredRoles(in.RequiredRoles)
	return c, err
}

func putClient(tx *command.Tx, req *pb.PutClientRequest) (*pb.PutClientResponse, error) {
	c, _ := parseClient(req.Client)
	for _, role := range c.namedRoles() {
		if tree.Find(tx, role) == nil {
			return nil, command.NotFound(role)
		}
	}
	if err := c.bindRequiredRoles(tx); err != nil {
		return nil, err
	}
	p, err := findPrincipal(tx, req.Client.Id)
	if err != nil {
		return nil, err
	}
	if err := MayIssue(tx, p, 0); err != nil { // the secret is a credential of the workload that never expires
		return nil, err
	}
	c.Workload, c.epoch = tree.RefTo(tx, p), recordOf(tx, p).epoch
	old, exists := clientByNodeID(tx, c.Workload.NodeID)
	if exists && command.MustRepeatSettings(tx.Format, req.Replace) {
		if err := command.CheckNothingLeftOut("client "+string(p), old.Describe(), req.Client); err != nil {
			return nil, err
		}
	}
	c.registered, c.Generation, c.SecretIndex = old.registered, old.Generation, old.SecretIndex
	// Log time can stand still between entries, and indexes can repeat after a restore. Their sum is unique.
	unique := tx.Time + int64(tx.Index)
	if !exists {
		if len(AllClients(tx)) >= maxClients {
			return nil, fault.Exhausted.New("the limit of %d OpenID clients has been reached", maxClients)
		}
		c.registered = unique
	}
	// Start a new generation, which replaces the secret and revokes the grants, if the client is new, asks for a
	// new secret, has been revoked, or changes how it authenticates.
	if !exists || req.NewSecret || c.epoch != old.epoch || c.Public != old.Public || c.HasSecret() != old.HasSecret() {
		c.Generation, c.SecretIndex = max(unique, old.Generation+1), tx.Index
	}
	clients.Put(tx.Tx, c)
	return &pb.PutClientResponse{ClientId: string(p), Index: tx.Index}, nil
}

func mayRemoveClient(_ kv.Reader, req *pb.RemoveClientRequest) ([]command.Need, error) {
	return adminOf(req.Id)
}

func removeClient(tx *command.Tx, req *pb.RemoveClientRequest) (*pb.RemoveClientResponse, error) {
	c, ok := RegisteredClient(tx, req.Id)
	if !ok {
		return nil, fault.NotFound.New("%s is not an OpenID client", req.Id)
	}
	clients.Delete(tx.Tx, kv.Uint64Key(c.Workload.NodeID))
	return &pb.RemoveClientResponse{Index: tx.Index}, nil
}

// dropClientRecords deletes the registration and the consents of a principal that is removed.
func dropClientRecords(tx *command.Tx, p path.Path) {
	if tx.Format >= 3 {
		nodeID := kv.Uint64Key(tree.RefTo(tx, p).NodeID)
		clients.Delete(tx.Tx, nodeID)
		consents.Delete(tx.Tx, nodeID)
	}
}

// inheritClients keeps a restore from reviving replaced secrets and revoked tokens. If the backup (tx) is of the
// same cluster, each client gets the running cluster's record of the same registration. All grants are deleted.
func inheritClients(tx *command.Tx, cluster kv.Reader, isSameCluster bool) {
	for _, c := range slices.Collect(clients.All(tx)) {
		if newer, ok := clients.Get(cluster, kv.Uint64Key(c.Workload.NodeID)); isSameCluster && ok && newer.registered == c.registered {
			newer.SecretIndex = 0 // the index refers to the cluster's log, not the backup's
			clients.Put(tx.Tx, newer)
		}
	}
	for _, g := range slices.Collect(grants.All(tx)) {
		g.delete(tx)
	}
}

func notePutClient(req *pb.PutClientRequest) *command.Note {
	c := req.GetClient()
	note := command.NoteOn("put client", c.GetId())
	details := slices.Concat(c.GetRedirects(), c.GetGroups())
	for _, role := range c.GetRequiredRoles() {
		details = append(details, "requires "+role)
	}
	for _, option := range []struct {
		name string
		set  bool
	}{{"trusted", c.GetTrusted()}, {"public", c.GetPublic()}, {"device", c.GetDevice()}, {"api", c.GetApi()}, {"keys", c.GetKeys() != ""}, {"new secret", req.NewSecret}} {
		if option.set {
			details = append(details, option.name)
		}
	}
	note.Details = strings.Join(details, ", ")
	return note
}

func noteRemoveClient(req *pb.RemoveClientRequest) *command.Note {
	return command.NoteOn("remove client", req.Id)
}
