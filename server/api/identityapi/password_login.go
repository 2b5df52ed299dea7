package identityapi

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base32"
	"encoding/base64"
	"errors"
	"net/url"
	"time"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/source"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/auth/password"
	"acquired/server/auth/token"
	"acquired/server/rpc"
	"acquired/server/transport/call"
	"acquired/server/transport/limit"
)

// This file implements passwords and two-factor login. "Codes" are a user's TOTP and recovery codes, and a remembered
// device may log in without a code. The keys for all of them derive from the seed, the cluster's master secret.

const (
	// passwordTimeout is how long a password may wait to be hashed. maxWaitingPasswords is how many may wait.
	passwordTimeout     = 5 * time.Second
	maxWaitingPasswords = 32
	codeSecret          = 20
)

// passwordLogins is a node's state for password and device logins.
type passwordLogins struct {
	// sources counts failed logins by network address. names counts, by user name, the failures that could not be
	// recorded in the cluster's state.
	names, sources *limit.Failures
	// codes counts, by caller, the attempts to use a device login code that does not exist.
	codes *limit.Failures
	// attempts lets one attempt per name run at a time, so that each sees the failures before it.
	attempts limit.KeyedLock
	// Both are semaphores. hashing admits one hash at a time, because a hash needs a core and much memory. places
	// admits the call that is hashing and the calls that wait for their turn.
	hashing, places chan struct{}
	// fallbackKey is the key that countedName uses while the cluster has no seed.
	fallbackKey []byte
}

func newPasswordLogins() *passwordLogins {
	return &passwordLogins{
		names: limit.NewFailures(failuresByName), sources: limit.NewFailures(failuresBySource), codes: limit.NewFailures(failuresByName),
		hashing: make(chan struct{}, 1), places: make(chan struct{}, 1+maxWaitingPasswords),
		fallbackKey: []byte(rand.Text()),
	}
}

// enter admits a call that hashes a password of the principal, and waits for earlier such calls.
func (p *passwordLogins) enter(ctx context.Context, principal path.Path) (leave func(), err error) {
	select {
	case p.places <- struct{}{}:
	default:
		return nil, call.Busy("%d passwords are waiting to be checked, and no more can be queued", maxWaitingPasswords)
	}
	ctx, cancel := context.WithTimeout(ctx, passwordTimeout)
	defer cancel()
	unlock, ok := p.attempts.Lock(ctx, string(principal))
	if !ok {
		<-p.places
		return nil, call.Busy("too many passwords are waiting to be checked")
	}
	return func() { unlock(); <-p.places }, nil
}

// hash runs work, which hashes a password, once no other hash is running. The caller must have called enter.
func (p *passwordLogins) hash(ctx context.Context, work func() error) error {
	ctx, cancel := context.WithTimeout(ctx, passwordTimeout)
	defer cancel()
	select {
	case p.hashing <- struct{}{}:
		defer func() { <-p.hashing }()
		return work()
	case <-ctx.Done():
		return call.Busy("too many passwords are waiting to be checked")
	}
}

// passwordKey returns the secret key that goes into every password hash.
func (a *API) passwordKey(v *command.ReadView) ([]byte, error) {
	return a.keyring.Derive(v, passwords, "acquired password v1", sha256.Size)
}

// totpSecrets derives the TOTP secret and the recovery codes from the id of a two-factor setup.
func (a *API) totpSecrets(v *command.ReadView, id string) (secret []byte, recovery []string, err error) {
	secret, err = a.keyring.Derive(v, secondFactors, "acquired one-time codes v1 "+id, codeSecret)
	if err != nil {
		return nil, nil, err
	}
	random, err := a.keyring.Derive(v, secondFactors, "acquired recovery codes v1 "+id, password.RecoveryBytes(identity.RecoveryCodes))
	return secret, password.RecoveryCodes(random, identity.RecoveryCodes), err
}

// errPassword is the error for every failed password login, so that it does not reveal the reason.
func errPassword() error {
	return fault.Unauthenticated.New("login refused: wrong user name, password or two-factor code")
}

// LoginPassword checks the password on this node, so neither the log nor another node sees it. The use of a
// two-factor code is recorded in the log, so that nobody can reuse the code at another node.
func (a *API) LoginPassword(ctx context.Context, req *pb.LoginPasswordRequest) (*pb.Credential, error) {
	lifetime, err := loginLifetime(req.LifetimeSeconds)
	if err != nil {
		return nil, err
	}
	if len(req.Remember) > identity.MaxLoginLabel {
		return nil, fault.Invalid.New("a device's label must be at most %d bytes long, not %d", identity.MaxLoginLabel, len(req.Remember))
	}
	if login, ok := a.directoryFor(expandLogin(req.Principal)); ok {
		return a.loginDirectory(ctx, login, req, lifetime)
	}
	// The local state is enough to turn away most attempts during a lockout.
	local := a.server.View(command.Caller{})
	p, err := identity.ParsePrincipal(expandLogin(req.Principal))
	if err != nil {
		local.Close()
		// What was typed is not logged: it may be a password.
		a.authn.LogLoginFailure(ctx, command.ByPassword, "", call.Source(ctx), "invalid user name")
		return nil, errPassword()
	}
	// An address that is locked out cannot have bare names looked up.
	if a.passwords.sources.Allows(limit.Source(call.Source(ctx)), a.server.Clock().Real(time.Now())) {
		p = source.ForLogin(local, p)
	}
	attempt := loginAttempt{principal: p, source: call.Source(ctx), remembered: a.deviceOf(local, p, req.Device) != ""}
	err = a.checkLockout(ctx, local, attempt)
	local.Close()
	if err != nil {
		return nil, err
	}
	v, leave, err := a.enterWithLatestView(ctx, p)
	if err != nil {
		return nil, err
	}
	defer leave()
	defer v.Close()
	attempt.remembered = a.deviceOf(v, p, req.Device) != ""
	return a.loginPassword(ctx, v, attempt, req, lifetime)
}

// enterWithLatestView joins the queue for password checks, and then returns the latest state. While the cluster has
// no leader, it waits outside the queue.
func (a *API) enterWithLatestView(ctx context.Context, p path.Path) (v *command.ReadView, leave func(), err error) {
	err = a.server.Hold(ctx, func() (err error) {
		leave, err = a.passwords.enter(ctx, p)
		if err != nil {
			return err
		}
		v, err = a.server.LatestView(call.WithoutHold(ctx), command.Caller{})
		if err != nil {
			leave()
		}
		return err
	})
	return v, leave, err
}

func (a *API) loginPassword(ctx context.Context, v *command.ReadView, attempt loginAttempt, req *pb.LoginPasswordRequest, lifetime time.Duration) (*pb.Credential, error) {
	failure, err := a.verifyPassword(ctx, v, attempt, req.Password)
	record, _ := identity.PasswordOf(v, attempt.principal)
	var factor secondFactor
	switch {
	case err != nil || failure != "":
	case mustEnrol(v, attempt.principal): // even on a device that was remembered without a code
		factor, err = a.checkSecondFactor(ctx, v, attempt.principal, attempt.remembered, req)
		failure = factor.failure
	case !attempt.remembered:
		factor.device, failure, err = a.takeCode(ctx, v, record, req)
	}
	if err != nil {
		return nil, err
	}
	if factor.newCodes != nil {
		return &pb.Credential{Subject: string(attempt.principal), NewCodes: factor.newCodes}, nil
	}
	a.recordAttempt(ctx, v, attempt, failure)
	if failure != "" {
		return nil, errPassword()
	}
	claims := token.Claims{ID: token.NewID(), Subject: string(attempt.principal), Method: command.ByPassword, Origin: record.Origin()}
	showedCode := record.Codes != "" || factor.recovery != nil
	if showedCode {
		claims.Origin = record.OriginWithCode()
	}
	credential, err := a.authn.Issue(ctx, v, claims, lifetime, 0)
	if err != nil {
		return nil, err
	}
	credential.RecoveryCodes = factor.recovery
	if factor.device != "" {
		credential.Device, err = a.deviceSecret(v, factor.device)
	}
	return credential, err
}

// verifyPassword returns why the password is refused, or "" if it is correct. The reason is for logs only. A hash is
// computed in every case, so that timing does not reveal the reason.
func (a *API) verifyPassword(ctx context.Context, v *command.ReadView, attempt loginAttempt, text string) (failure string, err error) {
	record, hasPassword := identity.PasswordOf(v, attempt.principal)
	var key []byte
	if _, ok := identity.CurrentSeed(v); ok {
		if key, err = a.passwordKey(v); err != nil {
			return "", err
		}
	}
	right := false
	err = a.passwords.hash(ctx, func() error {
		if err := a.checkLockout(ctx, v, attempt); err != nil {
			return err
		}
		right = a.config.Hasher.Is(key, record.Hash, text[:min(len(text), password.Max)]) && len(text) <= password.Max
		return nil
	})
	switch _, exists := identity.SubjectOf(v, attempt.principal); {
	case err != nil:
		return "", err
	case !exists:
		return "no such principal", nil
	case identity.Disabled(v, attempt.principal):
		return "the principal is disabled", nil
	case !hasPassword || !record.HasHash():
		return "the principal has no password", nil
	case !right:
		return "wrong password", nil
	}
	if source := loginPolicy(v, attempt.principal).ManagedBy; source != "" {
		return "right local password, but the principal must log in through source " + source, nil
	}
	return "", nil
}

// deviceOf returns the id of the remembered device that has the secret, or "".
func (a *API) deviceOf(v *command.ReadView, p path.Path, secret string) (id string) {
	if secret == "" {
		return ""
	}
	record, _ := identity.PasswordOf(v, p)
	for _, one := range identity.DevicesOf(v, record) {
		want, err := a.deviceSecret(v, one.ID)
		if err == nil && subtle.ConstantTimeCompare([]byte(want), []byte(secret)) == 1 {
			id = one.ID
		}
	}
	return id
}

func (a *API) deviceSecret(v *command.ReadView, id string) (string, error) {
	secret, err := a.keyring.Derive(v, rememberedDevices, "acquired remembered device v1 "+id, sha256.Size)
	return base64.RawURLEncoding.EncodeToString(secret), err
}

func loginLifetime(seconds int64) (time.Duration, error) {
	longest := int64(token.MaxLifetime / time.Second)
	if seconds < 0 || seconds > longest {
		return 0, fault.Invalid.New("a login's lifetime must be 1 to %d seconds, not %d", longest, seconds)
	}
	return time.Duration(cmp.Or(seconds, longest)) * time.Second, nil
}

// takeCode uses up a TOTP code or a recovery code, if the principal has two-factor login. It returns the id of the
// newly remembered device, if the request asks for one, or the reason why the code is refused.
func (a *API) takeCode(ctx context.Context, v *command.ReadView, of identity.Password, req *pb.LoginPasswordRequest) (device, failure string, err error) {
	take := &statev1.TakeCodeRequest{Principal: string(of.Principal), Id: of.Codes, Label: req.Remember}
	if req.Remember != "" {
		take.Device = token.NewID()
	}
	if of.Codes != "" {
		secret, recovery, err := a.totpSecrets(v, of.Codes)
		if err != nil {
			return "", "", err
		}
		if take.Recovery = password.Recovery(recovery, req.Code); take.Recovery == 0 {
			step, ok := password.Step(secret, req.Code, a.server.Clock().Real(time.Now()))
			if !ok {
				return "", "right password, but a wrong or missing two-factor code", nil
			}
			take.Step = step
		}
	} else if take.Device == "" {
		return "", "", nil
	}
	err = a.server.ForwardSystem(ctx, identity.TakeCode.Name, take)
	if fault.KindOf(err) == fault.Unauthenticated {
		return "", "right password, but the two-factor code was already used", nil
	}
	return take.Device, "", err
}

// SetPassword sets a password. It hashes the password first, so that only the hash reaches the log.
func (a *API) SetPassword(ctx context.Context, req *pb.SetPasswordRequest) (*pb.SetPasswordResponse, error) {
	c := call.Of(ctx)
	p, err := identity.ParsePrincipal(req.Principal)
	if err != nil {
		return nil, err
	}
	if err := password.CheckFor(p.Base(), req.Password); err != nil {
		return nil, err
	}
	if err := a.keyring.EnsureSeed(); err != nil {
		return nil, err
	}
	leave, err := a.passwords.enter(ctx, p)
	if err != nil {
		return nil, err
	}
	defer leave()
	v, err := a.server.LatestView(ctx, c.Caller)
	if err != nil {
		return nil, err
	}
	defer v.Close()
	// A revoked credential must not be able to try passwords.
	if err := identity.CheckCredential(v, &v.Caller, v.Time); err != nil {
		return nil, err
	}
	key, err := a.passwordKey(v)
	if err != nil {
		return nil, err
	}
	seed, _ := identity.CurrentSeed(v)
	record := &statev1.RecordPasswordRequest{Principal: string(p), Seed: seed.ID}
	// The salt is deterministic, so a retried request produces the same hash.
	salt := password.Salt(key, string(p)+" "+c.RequestID)
	hash := func() error {
		record.Hash = a.config.Hasher.HashWithParameters(key, salt, req.Password)
		return nil
	}
	if err := a.passwords.hash(ctx, hash); err != nil {
		return nil, err
	}
	before, there := identity.PasswordOf(v, p)
	// Users who change their own password must give the current one. Operators need not.
	if there && before.HasHash() && p == c.Caller.Principal && !c.Caller.Operator {
		if err := identity.CheckUnmanaged(loginPolicy(v, p), p); err != nil {
			return nil, err
		}
		current := req.Current
		if bytes.HasPrefix(before.Hash, salt) { // a retry, after which the new password is the current one
			current = req.Password
		}
		if err := a.verifyCurrentPassword(ctx, v, current); err != nil {
			return nil, err
		}
	}
	res, err := rpc.Propose(ctx, a.server, identity.RecordPassword, record)
	if f, ok := errors.AsType[*fault.Fault](err); ok && f.Details[acl.DetailTwoPeople] != "" {
		return nil, fault.Denied.New("%s has a two-person rule, and an approval request cannot contain a password: ask an operator to set it, or request a login key for %s instead",
			f.Details[acl.DetailTwoPeople], p).With("path", string(p))
	}
	return res, err
}

// verifyCurrentPassword checks the caller's own password. A wrong one counts as a failed login.
func (a *API) verifyCurrentPassword(ctx context.Context, v *command.ReadView, current string) error {
	// The caller is logged in, so it counts as a remembered device: other people's failed logins must not keep it
	// from changing its password.
	attempt := loginAttempt{principal: v.Caller.Principal, source: call.Source(ctx), remembered: true}
	if c := call.Of(ctx); c.Forwarded {
		attempt.source = "a client of " + c.Node
	}
	failure, err := a.verifyPassword(ctx, v, attempt, current)
	if err != nil || failure == "" {
		return err
	}
	a.recordAttempt(ctx, v, attempt, "wrong current password in a password change")
	return fault.Denied.New("the current password is wrong").With("field", "current")
}

// NewCodes starts a two-factor setup by returning a TOTP secret. Nothing is stored, because the cluster can derive
// the secret again from the returned id.
func (a *API) NewCodes(ctx context.Context, _ *pb.NewCodesRequest) (*pb.NewCodesResponse, error) {
	caller := call.Of(ctx).Caller
	if err := a.server.WaitFresh(ctx); err != nil {
		return nil, err
	}
	if err := a.authn.CheckStanding(ctx, caller); err != nil {
		return nil, err
	}
	v := a.server.View(caller)
	defer v.Close()
	if _, ok := identity.PasswordOf(v, caller.Principal); !ok && !loginPolicy(v, caller.Principal).Directory {
		return nil, fault.Conflict.New("%s has no password: set one before you set up two-factor login", caller.Principal)
	}
	return a.newCodes(v, caller.Principal)
}

func (a *API) newCodes(v *command.ReadView, p path.Path) (*pb.NewCodesResponse, error) {
	id := token.NewID()
	secret, _, err := a.totpSecrets(v, id)
	if err != nil {
		return nil, err
	}
	text := base32.StdEncoding.WithPadding(base32.NoPadding).EncodeToString(secret)
	address := url.URL{
		Scheme: "otpauth", Host: "totp", Path: "/acquired:" + p.Base(),
		RawQuery: url.Values{"secret": {text}, "issuer": {"acquired"}}.Encode(),
	}
	return &pb.NewCodesResponse{Id: id, Secret: text, Address: address.String()}, nil
}

// SetCodes turns two-factor login on, once the caller shows a valid code for the secret from NewCodes.
func (a *API) SetCodes(ctx context.Context, req *pb.SetCodesRequest) (*pb.SetCodesResponse, error) {
	v := a.server.View(call.Of(ctx).Caller)
	defer v.Close()
	if len(req.Id) != identity.SessionDigits {
		return nil, fault.Invalid.New("invalid id for two-factor codes: use the id that NewCodes returned")
	}
	secret, recovery, err := a.totpSecrets(v, req.Id)
	if err != nil {
		return nil, err
	}
	step, ok := password.Step(secret, req.Code, a.server.Clock().Real(time.Now()))
	if !ok {
		return nil, fault.Invalid.New("wrong two-factor code: enter the code that the app shows now, and check the phone's clock").With("field", "code")
	}
	seed, _ := identity.CurrentSeed(v)
	res, err := rpc.Propose(ctx, a.server, identity.RecordCodes, &statev1.RecordCodesRequest{
		Principal: string(call.Of(ctx).Caller.Principal), Id: req.Id, Seed: seed.ID, Step: step,
	})
	if err != nil {
		return nil, err
	}
	return &pb.SetCodesResponse{Index: res.Index, RecoveryCodes: recovery}, nil
}
