package identity

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A consent records the OAuth scopes that a principal has allowed a client (an application that logs users in
// through the cluster). Principals and clients are identified by their node ids.

// Consents lists the clients that a principal has logged in to, and RevokeConsent revokes one's access.
var (
	Consents      = command.DefineQuery(&Commands, "oauth.consents", mayManageConsents[*pb.ConsentsRequest], listConsents)
	RevokeConsent = command.Since(3, command.Essential(command.Define(&Commands, "oauth.revoke_consent", mayManageConsents[*pb.RevokeConsentRequest], revokeConsent)))
)

// consent is one principal's consent to one client.
type consent struct {
	clientNodeID uint64
	// registered identifies the client's registration, so that the consent does not apply if the workload is
	// registered again.
	registered int64
	// scopes is empty if the consent was revoked.
	scopes    []string
	lastLogin int64
	// revocations counts how often the consent was revoked. An authorization code carries this count, so a
	// revocation invalidates the codes that were issued before it.
	revocations uint64
}

func (c *consent) fields(f kv.Fields) kv.Fields {
	return f.Uint(&c.clientNodeID, &c.revocations).Int(&c.registered, &c.lastLogin).Texts(&c.scopes, MaxScopes)
}

// consentList has the consents of one principal.
type consentList struct {
	nodeID uint64
	all    []consent
}

func (l *consentList) fields(f kv.Fields) kv.Fields {
	return kv.List(f.Uint(&l.nodeID), &l.all, maxClients, (*consent).fields)
}

var consents = kv.NewTable(&Schema, "identity/consent", (*consentList).fields, func(l consentList) kv.Uint64Key { return kv.Uint64Key(l.nodeID) }, 0)

// consentsOf returns a copy of a principal's consents. It leaves out consents to clients that have been removed or
// registered again.
func consentsOf(r kv.Reader, nodeID uint64) []consent {
	l, _ := consents.Get(r, kv.Uint64Key(nodeID))
	return slices.DeleteFunc(slices.Clone(l.all), func(entry consent) bool {
		c, ok := clients.Get(r, kv.Uint64Key(entry.clientNodeID))
		return !ok || c.registered != entry.registered
	})
}

// isSubjectOf reports whether a consent was given to this client.
func (c *Client) isSubjectOf(entry consent) bool { return entry.clientNodeID == c.Workload.NodeID }

// consentOf returns a principal's consent to the client. Without a consent, the scopes are empty.
func (c *Client) consentOf(r kv.Reader, nodeID uint64) consent {
	all := consentsOf(r, nodeID)
	if i := slices.IndexFunc(all, c.isSubjectOf); i >= 0 {
		return all[i]
	}
	return consent{clientNodeID: c.Workload.NodeID, registered: c.registered}
}

func (c *Client) putConsent(tx *command.Tx, nodeID uint64, entry consent) {
	consents.Put(tx.Tx, consentList{nodeID, append(slices.DeleteFunc(consentsOf(tx, nodeID), c.isSubjectOf), entry)})
}

// HasConsent reports whether the principal has allowed the client all the scopes before.
func (c *Client) HasConsent(r kv.Reader, nodeID uint64, scopes []string) bool {
	allowed := c.consentOf(r, nodeID).scopes
	return len(allowed) > 0 && !slices.ContainsFunc(scopes, func(s string) bool { return !slices.Contains(allowed, s) })
}

// Revocations returns how often the principal has revoked the client's access.
func (c *Client) Revocations(r kv.Reader, nodeID uint64) uint64 {
	return c.consentOf(r, nodeID).revocations
}

// recordConsent adds scopes to a principal's consent, and records the time of the login. revocations is the count
// at the time of the authorization. If the consent has been revoked since, the login is refused.
func recordConsent(tx *command.Tx, nodeID uint64, c *Client, scopes []string, revocations uint64) error {
	entry := c.consentOf(tx, nodeID)
	if entry.revocations != revocations {
		return unauthenticated("the authorization was revoked")
	}
	entry.scopes, entry.lastLogin = slices.Compact(slices.Sorted(slices.Values(slices.Concat(scopes, entry.scopes)))), tx.Time
	c.putConsent(tx, nodeID, entry)
	return nil
}

type consentRequest interface {
	proto.Message
	GetPrincipal() string
}

func mayManageConsents[Req consentRequest](r kv.Reader, req Req) ([]command.Need, error) {
	if req.GetPrincipal() == "" {
		return command.Public(r, req)
	}
	p, err := ParsePrincipal(req.GetPrincipal())
	return []command.Need{{Operation: command.Admin, Path: p, OrSelf: true}}, err
}

// consenter returns the principal that a request names, or else the caller.
func consenter(r kv.Reader, caller path.Path, req consentRequest) (tree.Ref, error) {
	p, err := findPrincipal(r, cmp.Or(req.GetPrincipal(), string(caller)))
	return tree.RefTo(r, p), err
}

// listConsents names each client even if the principal may not View it, because the consent page has already shown
// that name.
func listConsents(v *command.ReadView, req *pb.ConsentsRequest) (*pb.ConsentsResponse, error) {
	who, err := consenter(v, v.Caller.Principal, req)
	if err != nil {
		return nil, err
	}
	res := &pb.ConsentsResponse{}
	for _, entry := range consentsOf(v, who.NodeID) {
		if c, _ := clientByNodeID(v, entry.clientNodeID); len(entry.scopes) > 0 {
			res.Consents = append(res.Consents, &pb.Consent{Client: string(c.Workload.Path), Scopes: entry.scopes, LastLoginUnixNanos: entry.lastLogin})
		}
	}
	return res, nil
}

func revokeConsent(tx *command.Tx, req *pb.RevokeConsentRequest) (*pb.RevokeConsentResponse, error) {
	who, err := consenter(tx, tx.Caller.Principal, req)
	if err != nil {
		return nil, err
	}
	c, _ := RegisteredClient(tx, req.Client)
	entry := c.consentOf(tx, who.NodeID)
	if len(entry.scopes) == 0 {
		return nil, fault.NotFound.New("%s has given no consent to %s", who.Path, fault.Quote(req.Client))
	}
	entry.scopes, entry.revocations = nil, entry.revocations+1
	c.putConsent(tx, who.NodeID, entry)
	// Also revoke the principal's grants (active logins) at this client.
	for _, e := range expiriesOf(tx, who.NodeID, maxGrants) {
		if g, _ := grants.Get(tx, kv.StringKey(e.id)); g.clientNodeID == c.Workload.NodeID {
			g.end(tx)
		}
	}
	note := command.NoteOn("revoke consent", string(who.Path))
	note.Details = string(c.Workload.Path)
	tx.Note(note)
	return &pb.RevokeConsentResponse{Index: tx.Index}, nil
}
