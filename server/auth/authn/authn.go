package authn

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"acquired/fsm"
	"acquired/fsm/core/command"
	"acquired/fsm/identity"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
	"acquired/server/auth/secrets"
	"acquired/server/auth/token"
	"acquired/server/store"
	"acquired/server/transport/call"
	"acquired/server/transport/pki"
)

// Config configures an Authenticator. The fields mean the same as in server.Config.
type Config struct {
	Cluster string
}

// Authenticator identifies the callers of a node.
type Authenticator struct {
	config     Config
	log        *slog.Logger
	store      *store.Store
	keyring    *secrets.Keyring
	tokens     *token.Verifier
	issuers    parsedIssuers
	discovered discoveredIssuers
	retries    chan struct{} // a semaphore for the second checks of CheckWithRetry

	failureLog *rate.Limiter
	suppressed atomic.Int64 // log lines that failureLog has dropped
}

// New returns the authenticator of a node.
func New(config Config, s *store.Store, keyring *secrets.Keyring, log *slog.Logger) (*Authenticator, error) {
	tokens, err := token.NewVerifier(config.Cluster)
	if err != nil {
		return nil, err
	}
	return &Authenticator{
		config: config, log: log, store: s, keyring: keyring, tokens: tokens, retries: make(chan struct{}, maxRetries),
		failureLog: rate.NewLimiter(failureLinesPerSecond, failureLineBurst),
	}, nil
}

// operatorPrefix turns the name in an operator's certificate into a principal.
const operatorPrefix = "/user/"

// Authenticate identifies the caller by its TLS certificate or its Authorization header. It returns
// fault.Unauthenticated for a bad credential, fault.Invalid for malformed headers, and fault.Unavailable
// if this node's state is too old to decide.
func (a *Authenticator) Authenticate(ctx context.Context, now time.Time) (*call.Info, error) {
	c := &call.Info{}
	if err := c.ReadHeaders(ctx); err != nil {
		return nil, err
	}
	conn, err := connectionOf(ctx)
	if err != nil {
		return nil, err
	}
	subject := conn.who
	tokens := metadata.ValueFromIncomingContext(ctx, call.HeaderToken)
	switch {
	case len(tokens) > 1, len(tokens) == 1 && conn.certified:
		return nil, fault.Unauthenticated.New("a call must use either a client certificate or one token, not both")
	case len(tokens) == 1:
		return c, a.authenticateToken(ctx, c, tokens[0], now)
	case !conn.certified:
		return nil, fault.Unauthenticated.New("authentication is required: the call has neither a certificate nor a token; send an access key or a token in the Authorization header")
	case subject.Role == pki.RoleNode:
		if err := authenticateNode(c, subject.Name, metadata.ValueFromIncomingContext(ctx, call.HeaderCaller)); err != nil {
			return c, err
		}
		return c, a.store.CheckPeerIsMember(ctx, c)
	}
	c.Caller = command.Caller{
		Principal: principalOf(subject), Operator: subject.Role == pki.RoleOperator, Method: command.ByCertificate, Issued: conn.issued.UnixNano(),
	}
	return c, nil
}

// authenticateToken verifies the token or access key in an Authorization header, and sets c.Caller.
func (a *Authenticator) authenticateToken(ctx context.Context, c *call.Info, header string, now time.Time) error {
	p, err := parseAuthorization(header)
	if err != nil {
		return err
	}
	var caller command.Caller
	err = a.CheckWithRetry(ctx, func(v *command.ReadView) (newer bool, err error) {
		caller, newer, err = a.verify(ctx, v, p, nil, now)
		return newer, err
	})
	if p.keyID != "" && fault.KindOf(err) == fault.Unauthenticated {
		a.LogLoginFailure(ctx, command.ByAccessKey, caller.Principal, call.Source(ctx), "unknown or expired access key, or a wrong secret")
	}
	if err != nil {
		return err
	}
	c.Caller = caller
	return nil
}

// CheckStanding returns an error if the caller's credential is no longer valid, for example because it
// was revoked.
func (a *Authenticator) CheckStanding(ctx context.Context, caller command.Caller) error {
	return a.CheckWithRetry(ctx, func(v *command.ReadView) (bool, error) {
		err := identity.CheckCredential(v, &caller, v.Time)
		return err != nil && NamesNewer(v, &caller), err
	})
}

// StandsHere reports whether the caller's credential is still valid according to this node's state, which may be
// stale.
func (a *Authenticator) StandsHere(caller *command.Caller) bool {
	v := a.store.View(command.Caller{})
	defer v.Close()
	return identity.CheckCredential(v, caller, v.Time) == nil
}

// authenticateNode sets the caller of a call from another node. A forwarded call names the caller that
// the other node has authenticated. Any other call is made by the cluster itself. CheckPeerIsMember then
// decides whether to trust that node.
func authenticateNode(c *call.Info, node string, forwarded []string) error {
	c.Node = node
	if len(forwarded) == 0 {
		c.Caller.Principal = command.System
		return nil
	}
	var caller statev1.Caller
	if err := proto.Unmarshal([]byte(forwarded[0]), &caller); err != nil {
		return fault.Unauthenticated.New("the caller's identity in the forwarded call is malformed")
	}
	c.Forwarded = true
	c.Caller = fsm.CallerOf(&caller)
	return nil
}
