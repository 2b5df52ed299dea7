package identity

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// To vouch for a principal is to obtain a temporary credential in its name, as a service does to act for a user. It
// requires the VouchFor permission. The new credential lists the vouching principals as its "actors".

// Vouch checks that the caller may obtain a credential for a principal. The node that received the call creates the
// credential, because secrets are not part of the replicated state.
var Vouch = command.DefineQuery(&Commands, "identity.vouch", mayVouch, vouch)

// MaxVouchedSeconds is the maximum lifetime of a vouched credential, and of a credential that shows roles to a data
// service.
const MaxVouchedSeconds = 30 * 60

func mayVouch(_ kv.Reader, req *pb.VouchRequest) ([]command.Need, error) {
	p, err := ParsePrincipal(req.Subject)
	if err != nil {
		return nil, err
	}
	if err := CheckLifetime(req.LifetimeSeconds); err != nil {
		return nil, err
	}
	return []command.Need{{Operation: command.VouchFor, Path: p}}, nil
}

// CheckLifetime refuses a requested lifetime that is negative or longer than MaxVouchedSeconds.
func CheckLifetime(seconds int64) error {
	if seconds < 0 || seconds > MaxVouchedSeconds {
		return fault.Invalid.New("the lifetime must be 1 to %d seconds, not %d", MaxVouchedSeconds, seconds)
	}
	return nil
}

func vouch(v *command.ReadView, req *pb.VouchRequest) (*pb.Credential, error) {
	return checkVouch(v, &v.Caller, req, v.Time)
}

func checkVouch(r kv.Reader, caller *command.Caller, req *pb.VouchRequest, now int64) (*pb.Credential, error) {
	p, err := ParsePrincipal(req.Subject)
	if err != nil {
		return nil, err
	}
	n := tree.Find(r, p)
	switch {
	case n == nil:
		return nil, command.NotFound(p)
	case !IsPrincipal(n):
		return nil, fault.Conflict.New("%s is a directory, not a principal", p).With("path", string(p))
	case Disabled(r, p):
		return nil, fault.Conflict.New("%s is disabled", p).With("path", string(p))
	case caller.Method == command.ByIssuer:
		return nil, fault.Denied.New("a token of an outside issuer cannot vouch for another principal: use a login, an access key or a certificate")
	case caller.Method == command.ByOAuth:
		return nil, fault.Denied.New("the token of an OpenID client cannot vouch: use a login, an access key or a certificate")
	case len(caller.Actors) >= MaxActors:
		return nil, fault.Denied.New("cannot vouch again: the credential has reached the limit of %d vouching principals in a chain", len(caller.Actors))
	case isPasswordAlone(caller.Origin) && HoldsTwoFactorRole(r, p, now):
		return nil, fault.Denied.New("a role of %s requires two-factor login: to vouch, log in with a code, a key or a certificate", p).With("path", string(p))
	}
	return &pb.Credential{Subject: string(p)}, nil
}

// Subject identifies a principal by its node id (NodeID), and holds the number of its revocations (Epoch).
type Subject struct {
	NodeID, Epoch uint64
}

// SubjectOf returns the Subject of a principal; ok is false if there is none at the path.
func SubjectOf(r kv.Reader, p path.Path) (s Subject, ok bool) {
	n := tree.Find(r, p)
	if !IsPrincipal(n) {
		return s, false
	}
	return Subject{NodeID: n.NodeID, Epoch: recordOf(r, p).epoch}, true
}

// ActorsOf returns the actors for a credential that the caller obtains for another principal: the caller, followed
// by the caller's own actors.
func ActorsOf(r kv.Reader, caller *command.Caller) []command.Actor {
	self := command.Actor{Principal: caller.Principal, Session: caller.Session, Key: caller.Key}
	if caller.Method == command.ByAccessKey {
		self.Key = "" // Key must name a signing key, and an access key signs no credentials
	}
	if n := tree.Find(r, caller.Principal); !caller.Operator && n != nil {
		self.NodeID = n.NodeID
	}
	self.Epoch = CredentialEpoch(r, self.Principal, self.NodeID)
	return append([]command.Actor{self}, caller.Actors...)
}
