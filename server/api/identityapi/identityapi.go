package identityapi

import (
	"cmp"
	"context"
	"crypto/subtle"
	"crypto/x509"
	"fmt"
	"net/http"
	"time"

	"google.golang.org/grpc"

	"acquired/fsm"
	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/auth/authn"
	"acquired/server/auth/password"
	"acquired/server/auth/secrets"
	"acquired/server/auth/token"
	"acquired/server/rpc"
	"acquired/server/shared/textfile"
	"acquired/server/transport/call"
)

// API implements the calls that need more than a command or a query.
type API struct {
	pb.UnimplementedIdentityServer
	config    Config
	server    *rpc.Server
	keyring   *secrets.Keyring
	authn     *authn.Authenticator
	logins    *logins
	passwords *passwordLogins
}

// Config configures the API.
type Config struct {
	Cluster string
	// ConsoleURL is where people approve a device login. It is empty if there is no console.
	ConsoleURL string
	// Hasher hashes passwords in a separate process. If it is nil, the node hashes them itself.
	Hasher *password.Hasher
	// Directories checks the passwords of the users of LDAP sources.
	Directories Directories
	// RenewableUntil returns the latest expiry that a client certificate can be renewed to.
	RenewableUntil func(*x509.Certificate) (time.Time, error)
}

// New returns the identity API of a node.
func New(config Config, server *rpc.Server, keyring *secrets.Keyring, authenticator *authn.Authenticator) *API {
	return &API{config: config, server: server, keyring: keyring, authn: authenticator, logins: newLogins(), passwords: newPasswordLogins()}
}

// Service returns the calls, routes and commands that the identity API adds to a node.
func (a *API) Service() rpc.Service {
	return rpc.Service{
		Register: func(to grpc.ServiceRegistrar) { pb.RegisterIdentityServer(to, a) },
		InsideCalls: []string{
			pb.Identity_Login_FullMethodName, pb.Identity_Vouch_FullMethodName, pb.Identity_LoginSigned_FullMethodName,
			pb.Identity_Delegate_FullMethodName, pb.Identity_Inspect_FullMethodName, pb.Identity_RenewCertificate_FullMethodName,
			pb.Identity_CreateAccessKey_FullMethodName, pb.Identity_PutIssuer_FullMethodName, pb.Identity_SetPassword_FullMethodName,
			pb.Identity_NewCodes_FullMethodName, pb.Identity_SetCodes_FullMethodName, pb.Identity_LoginPassword_FullMethodName,
			pb.Identity_AskLogin_FullMethodName, pb.Identity_TakeLogin_FullMethodName, pb.Identity_Authenticate_FullMethodName,
		},
		Routes:         map[string]http.HandlerFunc{"GET /.well-known/jwks.json": a.jwks},
		SystemCommands: []string{identity.TakeCode.Name, identity.RecordAskedLogin.Name, identity.RecordLogin.Name, identity.NoteLogin.Name},
		Guards:         map[string]rpc.Guard{identity.ShowAskedLogin.Name: a.limitCodeGuesses, identity.AnswerLogin.Name: a.limitCodeGuesses},
	}
}

// vouch issues a credential for the request's subject, if the caller of v may vouch for (act as) that subject.
func (a *API) vouch(ctx context.Context, v *command.ReadView, req *pb.VouchRequest) (*pb.Credential, error) {
	subject, err := fsm.Ask(v, identity.Vouch, req)
	if err != nil {
		return nil, err
	}
	claims := token.Claims{
		ID: token.NewID(), Subject: subject.Subject, Method: command.ByVouching, Actors: actorsOf(identity.ActorsOf(v, &v.Caller)),
		Origin: identity.Origin(v, &v.Caller),
	}
	until, err := a.latestExpiry(v, path.Path(subject.Subject), []string{command.VouchFor.String()}, nil)
	if err != nil {
		return nil, err
	}
	return a.authn.Issue(ctx, v, claims, lifetimeOf(req.LifetimeSeconds), until)
}

func actorsOf(actors []command.Actor) (all []token.Actor) {
	for _, a := range actors {
		all = append(all, token.Actor{Subject: string(a.Principal), NodeID: a.NodeID, Epoch: a.Epoch, Session: a.Session, KeyID: a.Key})
	}
	return all
}

// Delegate issues a token that proves the caller's roles to another service. The token has the session and the actors
// (the principals who vouched) of the caller's own credential, so revoking that credential also revokes the token.
func (a *API) Delegate(ctx context.Context, req *pb.DelegateRequest) (*pb.DelegateResponse, error) {
	caller := call.Of(ctx).Caller
	v, err := a.server.LatestView(ctx, caller)
	if err != nil {
		return nil, err
	}
	defer v.Close()
	call.SetIndex(ctx, v.Index)
	res, err := fsm.Ask(v, acl.Delegate, req)
	if err != nil || res.Provider != "" {
		return res, err
	}
	at, err := path.Parse(req.Path)
	if err != nil {
		return nil, err
	}
	claims := token.Claims{
		ID: caller.Session, Delegated: true, Subject: string(caller.Principal), Method: caller.Method,
		Roles: res.Roles, Node: string(at), Actors: actorsOf(caller.Actors),
	}
	if claims.ID == "" {
		claims.ID = token.NewID()
	}
	until, err := a.latestExpiry(v, at, req.Operations, res.Roles)
	if err != nil {
		return nil, err
	}
	signed, err := a.authn.Issue(ctx, v, claims, lifetimeOf(req.LifetimeSeconds), until)
	if err != nil {
		return nil, err
	}
	res.Token, res.ExpiresUnix = signed.Token, signed.ExpiresUnix
	return res, nil
}

// Inspect describes a credential as this node sees it. Anyone who holds the credential may inspect it.
func (a *API) Inspect(ctx context.Context, req *pb.InspectRequest) (*pb.InspectResponse, error) {
	if err := a.server.WaitFresh(ctx); err != nil {
		return nil, err
	}
	if err := a.authn.CheckStanding(ctx, call.Of(ctx).Caller); err != nil {
		return nil, err
	}
	res, index, err := a.authn.Inspect(ctx, req.Token)
	call.SetIndex(ctx, index)
	if key := res.GetAccessKey(); key != nil {
		res.AccessKey = a.keyAsSeenBy(call.Of(ctx).Caller, key)
	}
	return res, err
}

// PutIssuer registers an external token issuer. It checks the keys, and encrypts a shared secret, before anything is
// written to the log.
func (a *API) PutIssuer(ctx context.Context, req *pb.PutIssuerRequest) (*pb.PutIssuerResponse, error) {
	algorithm := req.GetIssuer().GetAlgorithm()
	issuer, err := identity.Recordable(req.Issuer)
	if err != nil {
		return nil, err
	}
	record := &statev1.RecordIssuerRequest{Issuer: issuer, Keys: req.Keys, Replace: req.Replace}
	if issuer.Discover {
		return a.putDiscoveredIssuer(ctx, record)
	}
	if token.Algorithm(algorithm) != token.HS256 {
		text, err := textfile.Decode(req.Keys)
		if err != nil {
			return nil, fmt.Errorf("cannot parse the issuer's keys: %w", err)
		}
		record.Keys = text
	}
	if _, err := token.ParseKeys(token.Algorithm(algorithm), record.Keys); err != nil {
		return nil, err
	}
	if req.Issuer.Issuer == token.Audience(a.config.Cluster) {
		return nil, fault.Invalid.New("issuer %s is this cluster itself, and cannot be added as an external issuer", req.Issuer.Issuer)
	}
	if token.Algorithm(algorithm) == token.HS256 {
		if err := a.sealSecret(record); err != nil {
			return nil, err
		}
	}
	return rpc.Propose(ctx, a.server, identity.RecordIssuer, record)
}

// putDiscoveredIssuer registers an issuer whose keys are found by discovery. It authorizes the caller before it
// contacts the issuer to check the keys.
func (a *API) putDiscoveredIssuer(ctx context.Context, record *statev1.RecordIssuerRequest) (*pb.PutIssuerResponse, error) {
	v := a.server.View(call.Of(ctx).Caller)
	needs, err := identity.RecordIssuer.Needs(v, record)
	if err == nil {
		err = cmp.Or(identity.CheckCredential(v, &v.Caller, v.Time), acl.Allow(v, &v.Caller, v.Time, needs))
	}
	v.Close()
	if err == nil {
		_, err = authn.DiscoverKeys(ctx, record.Issuer.Issuer, record.Issuer.Ca, record.Issuer.Algorithm)
	}
	if err != nil {
		return nil, err
	}
	return rpc.Propose(ctx, a.server, identity.RecordIssuer, record)
}

// sealSecret replaces the shared secret in the record with its encrypted form. If the same secret is already stored,
// it reuses the stored ciphertext, because a retry must produce an identical request.
func (a *API) sealSecret(record *statev1.RecordIssuerRequest) error {
	name, secret := record.Issuer.Issuer, record.Keys
	v := a.server.View(command.Caller{})
	defer v.Close()
	root, err := a.keyring.RootKey(v)
	if err != nil {
		return err
	}
	record.RootKey = root.ID()
	if there, ok := identity.IssuerNamed(v, name); ok && there.RootKey == root.ID() {
		opened, err := root.Open(secrets.PurposeIssuer, name, there.Keys)
		if err == nil && subtle.ConstantTimeCompare(opened, secret) == 1 {
			record.Keys = there.Keys
			return nil
		}
	}
	record.Keys, err = root.Seal(secrets.PurposeIssuer, name, secret)
	return err
}

// sshLifetime is the default lifetime of a credential from an SSH key login.
const sshLifetime = time.Hour

// lifetimeOf converts a requested lifetime. Zero means the longest lifetime of a vouched credential.
func lifetimeOf(seconds int64) time.Duration {
	if seconds == 0 {
		seconds = identity.MaxVouchedSeconds
	}
	return time.Duration(seconds) * time.Second
}
