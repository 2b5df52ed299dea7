package identityapi

import (
	"cmp"
	"context"
	"crypto/subtle"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/time/rate"

	"acquired/client"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/auth/sshlogin"
	"acquired/server/auth/token"
	"acquired/server/transport/call"
)

const (
	// loginSkew is how far the client's clock may be from the node's.
	loginSkew = time.Minute
	// loginsPerSecond limits the signature checks that unauthenticated callers can cause.
	loginsPerSecond, loginBurst = 50, 100
	// nonceBytes is the length of a nonce, maxNonces how many a node remembers.
	nonceBytes, maxNonces = 16, 1 << 16
)

// logins remembers recent nonces, to prevent replays.
type logins struct {
	rate *rate.Limiter

	mu   sync.Mutex
	seen map[string]time.Time // nonce to when it can be forgotten
}

func newLogins() *logins {
	return &logins{
		rate: rate.NewLimiter(loginsPerSecond, loginBurst),
		seen: make(map[string]time.Time),
	}
}

// use records a nonce. It returns an error if the nonce was seen before, or if too many nonces are remembered.
func (l *logins) use(nonce []byte, now time.Time) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, ok := l.seen[string(nonce)]; ok {
		return errLogin()
	}
	if len(l.seen) >= maxNonces {
		for old, until := range l.seen {
			if until.Before(now) {
				delete(l.seen, old)
			}
		}
	}
	if len(l.seen) >= maxNonces {
		return call.Busy("too many logins (%d within %s)", maxNonces, 2*loginSkew)
	}
	l.seen[string(nonce)] = now.Add(2 * loginSkew)
	return nil
}

// forget lets the nonce be used again.
func (l *logins) forget(nonce []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.seen, string(nonce))
}

// errLogin is the error for every failed login, so it does not reveal whether the principal exists.
func errLogin() error {
	return fault.Unauthenticated.New("login refused: the principal does not exist, the SSH key is not registered for it, "+
		"the signature is invalid, or the clock is off by more than %s", loginSkew)
}

// Login issues a credential in exchange for a signature made with one of the principal's ssh keys.
func (a *API) Login(ctx context.Context, req *pb.LoginRequest) (*pb.Credential, error) {
	credential, err := a.loginBySignature(ctx, req)
	if fault.KindOf(err) == fault.Unauthenticated {
		p, _ := identity.ParsePrincipal(req.Principal)
		a.authn.LogLoginFailure(ctx, command.BySSH, p, call.Source(ctx), err.Error())
	}
	return credential, err
}

func (a *API) loginBySignature(ctx context.Context, req *pb.LoginRequest) (*pb.Credential, error) {
	now := a.server.Clock().Real(time.Now())
	if !a.logins.rate.AllowN(now, 1) {
		return nil, call.Busy("more than %d logins per second", loginsPerSecond)
	}
	if longest := int64(token.MaxLifetime / time.Second); req.LifetimeSeconds < 0 || req.LifetimeSeconds > longest {
		return nil, fault.Invalid.New("the lifetime of an SSH key login must be 1 to %d seconds, not %d", longest, req.LifetimeSeconds)
	}
	key, err := ssh.ParsePublicKey(req.PublicKey)
	if err != nil || len(req.Nonce) != nonceBytes || len(req.Principal) > path.MaxLength {
		return nil, errLogin()
	}
	if at := time.Unix(req.Unix, 0); at.Before(now.Add(-loginSkew)) || at.After(now.Add(loginSkew)) {
		return nil, errLogin()
	}
	var signature ssh.Signature
	if err := ssh.Unmarshal(req.Signature, &signature); err != nil {
		return nil, errLogin()
	}
	statement := client.LoginStatement(a.config.Cluster, req.Principal, req.Unix, req.Nonce)
	// Reject ssh-rsa, because that signature algorithm uses SHA-1.
	if signature.Format == ssh.KeyAlgoRSA || key.Verify(statement, &signature) != nil {
		return nil, errLogin()
	}
	if err := a.logins.use(req.Nonce, now); err != nil {
		return nil, err
	}
	credential, err := a.loginByKey(ctx, req.Principal, key, cmp.Or(time.Duration(req.LifetimeSeconds)*time.Second, sshLifetime))
	if fault.KindOf(err) == fault.Unavailable {
		a.logins.forget(req.Nonce) // the client will retry with the same nonce
	}
	return credential, err
}

// loginByKey issues a credential for a verified key, if the principal has that key in the cluster's
// latest state.
func (a *API) loginByKey(ctx context.Context, principal string, key ssh.PublicKey, lifetime time.Duration) (*pb.Credential, error) {
	v, err := a.server.LatestView(ctx, command.Caller{})
	if err != nil {
		return nil, err
	}
	defer v.Close()
	p, expires, known := knownKey(v, principal, key)
	if !known {
		return nil, errLogin()
	}
	claims := token.Claims{ID: token.NewID(), Subject: string(p), Method: command.BySSH, Origin: sshLoginOrigin(v, p, key, expires)}
	return a.authn.Issue(ctx, v, claims, lifetime, expires)
}

// knownKey reports whether the key is one of the principal's, and the log time at which it expires; 0 is never. For a
// full path, the check takes as long for an unknown principal as for a principal without keys.
func knownKey(v *command.ReadView, principal string, key ssh.PublicKey) (p path.Path, expires int64, known bool) {
	p, err := principalOfLogin(v, principal)
	if err != nil {
		return "", 0, false
	}
	offered := key.Marshal()
	for _, one := range identity.SSHKeyAnnotations(v, p, v.Time) {
		stored, err := sshlogin.ParseAuthorizedKey(one.Text)
		if err != nil || subtle.ConstantTimeCompare(stored.Marshal(), offered) != 1 {
			continue
		}
		// If the key is listed several times, the latest expiry applies.
		if !known || one.End == 0 || expires != 0 && one.End > expires {
			expires, known = one.End, true
		}
	}
	return p, expires, known
}

// KnowsSSHKey reports whether the key is one of the principal's in the state of this node.
func (a *API) KnowsSSHKey(_ context.Context, principal string, key ssh.PublicKey) bool {
	v := a.server.View(command.Caller{})
	defer v.Close()
	_, _, known := knownKey(v, principal, key)
	return known
}

// LoginSSH returns a credential for a principal that has proved the key to the ssh server.
func (a *API) LoginSSH(ctx context.Context, principal string, key ssh.PublicKey) (string, error) {
	credential, err := a.loginByKey(ctx, principal, key, sshLifetime)
	return credential.GetToken(), err
}
