package identity

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Consents lists the clients that a principal has logged in to, and RevokeConsent revokes one's access.
var (
	Consents      = command.DefineQuery(&Commands, "oauth.consents", mayManageConsents[*pb.ConsentsRequest], listConsents)
	RevokeConsent = command.Since(3, command.Define(&Commands, "oauth.revoke_consent", mayManageConsents[*pb.RevokeConsentRequest], revokeConsent))
)

// consent is what a principal has allowed a client.
type consent struct {
	clientBorn uint64
	// registered tells this client from an earlier registration of its workload.
	registered int64
	scopes     []string
	lastLogin  int64
}

func (c *consent) fields(f kv.Fields) kv.Fields {
	return f.Uint(&c.clientBorn).Int(&c.registered, &c.lastLogin).Texts(&c.scopes, MaxScopes)
}

// consentList has the consents of one principal.
type consentList struct {
	born uint64
	all  []consent
}

func (l *consentList) fields(f kv.Fields) kv.Fields {
	return kv.List(f.Uint(&l.born), &l.all, maxClients, (*consent).fields)
}

var consents = kv.NewTable(&Schema, "identity/consent", (*consentList).fields, func(l consentList) kv.Uint64Key { return kv.Uint64Key(l.born) }, 0)

// consentsOf returns a copy of a principal's consents, without those to clients that were removed.
func consentsOf(r kv.Reader, born uint64) []consent {
	l, _ := consents.Get(r, kv.Uint64Key(born))
	return slices.DeleteFunc(slices.Clone(l.all), func(one consent) bool {
		c, ok := clients.Get(r, kv.Uint64Key(one.clientBorn))
		return !ok || c.registered != one.registered
	})
}

func (c *Client) isSubjectOf(one consent) bool { return one.clientBorn == c.Workload.Born }

// HasConsent reports whether the principal has allowed the client all the scopes before.
func (c *Client) HasConsent(r kv.Reader, born uint64, scopes []string) bool {
	all := consentsOf(r, born)
	i := slices.IndexFunc(all, c.isSubjectOf)
	return i >= 0 && !slices.ContainsFunc(scopes, func(s string) bool { return !slices.Contains(all[i].scopes, s) })
}

func recordConsent(tx *command.Tx, born uint64, c *Client, scopes []string) {
	all := consentsOf(tx, born)
	if i := slices.IndexFunc(all, c.isSubjectOf); i >= 0 {
		scopes = slices.Concat(scopes, all[i].scopes)
		all = slices.Delete(all, i, i+1)
	}
	scopes = slices.Compact(slices.Sorted(slices.Values(scopes)))
	consents.Put(tx.Tx, consentList{born, append(all, consent{c.Workload.Born, c.registered, scopes, tx.Time})})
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

// listConsents names clients even if the principal may not View them, as the consent page did.
func listConsents(v *command.Reading, req *pb.ConsentsRequest) (*pb.ConsentsResponse, error) {
	who, err := consenter(v, v.Caller.Principal, req)
	if err != nil {
		return nil, err
	}
	res := &pb.ConsentsResponse{}
	for _, one := range consentsOf(v, who.Born) {
		c, _ := clientBorn(v, one.clientBorn)
		res.Consents = append(res.Consents, &pb.Consent{Client: string(c.Workload.Path), Scopes: one.scopes, LastLoginUnixNanos: one.lastLogin})
	}
	return res, nil
}

func revokeConsent(tx *command.Tx, req *pb.RevokeConsentRequest) (*pb.RevokeConsentResponse, error) {
	who, err := consenter(tx, tx.Caller.Principal, req)
	if err != nil {
		return nil, err
	}
	c, _ := RegisteredClient(tx, req.Client)
	all := consentsOf(tx, who.Born)
	if !slices.ContainsFunc(all, c.isSubjectOf) {
		return nil, fault.NotFound.New("%s has given no consent to %s", who.Path, fault.Quote(req.Client))
	}
	consents.Put(tx.Tx, consentList{who.Born, slices.DeleteFunc(all, c.isSubjectOf)})
	for _, e := range expiriesOf(tx, who.Born, maxGrants) {
		if g, _ := grants.Get(tx, kv.StringKey(e.id)); g.clientBorn == c.Workload.Born {
			g.end(tx)
		}
	}
	note := command.NoteOn("revoke consent", string(who.Path))
	note.Details = string(c.Workload.Path)
	tx.Note(note)
	return &pb.RevokeConsentResponse{Index: tx.Index}, nil
}
