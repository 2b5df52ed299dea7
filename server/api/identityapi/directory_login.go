package identityapi

import (
	"context"
	"strings"
	"time"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/source"
	pb "acquired/proto/acquired/v1"
	"acquired/server/auth/token"
	"acquired/server/transport/call"
)

// Directories checks passwords with LDAP sources. *sourceapi.API implements it.
type Directories interface {
	CheckPassword(ctx context.Context, source, user, password string, admit func(path.Path) error) (p path.Path, refusal string, err error)
}

// directoryLogin is a login whose password a directory checks.
type directoryLogin struct {
	source, user string
	// typed is the principal for the name as it was typed. Failures count against it until the directory has found
	// the user's entry.
	typed path.Path
}

// directoryFor reports whether the password for a typed user name is checked by an LDAP directory, and by which.
func (a *API) directoryFor(name string) (login directoryLogin, ok bool) {
	v := a.server.View(command.Caller{})
	defer v.Close()
	s, user := source.ForPassword(v, name[:min(len(name), path.MaxLength)])
	if s == nil {
		return login, false
	}
	config := s.Config(v)
	if config.NoPasswords && config.LocalPasswords {
		return login, false
	}
	into := config.Into
	typed, err := path.Parse(into + "/" + strings.ToLower(strings.TrimSpace(user)))
	if err != nil {
		typed = path.Path(into)
	}
	return directoryLogin{s.Name, user, typed}, true
}

// loginDirectory logs a user in with an LDAP password. It counts failures by directory entry and not by typed name,
// because a directory accepts many spellings of one name.
func (a *API) loginDirectory(ctx context.Context, login directoryLogin, req *pb.LoginPasswordRequest, lifetime time.Duration) (*pb.Credential, error) {
	attempt := loginAttempt{principal: login.typed, source: call.Source(ctx)}
	checkLockout := func(v *command.ReadView) error {
		defer v.Close()
		attempt.remembered = a.deviceOf(v, attempt.principal, req.Device) != ""
		return a.checkLockout(ctx, v, attempt)
	}
	if err := checkLockout(a.server.View(command.Caller{})); err != nil {
		return nil, err
	}
	unlock := func() {}
	defer func() { unlock() }()
	p, failure, err := a.config.Directories.CheckPassword(ctx, login.source, login.user, req.Password, func(entry path.Path) error {
		release, ok := a.passwords.attempts.Lock(ctx, string(entry))
		if !ok {
			return call.Busy("too many passwords are waiting to be checked")
		}
		unlock, attempt.principal = release, entry
		v, err := a.server.LatestView(ctx, command.Caller{})
		if err != nil {
			return err
		}
		return checkLockout(v)
	})
	if err != nil {
		return nil, err
	}
	v, err := a.server.LatestView(ctx, command.Caller{})
	if err != nil {
		return nil, err
	}
	defer v.Close()
	var factor secondFactor
	if failure == "" {
		if factor, err = a.checkSecondFactor(ctx, v, p, attempt.remembered, req); err != nil {
			return nil, err
		}
		failure = factor.failure
	}
	if factor.newCodes != nil {
		return &pb.Credential{Subject: string(p), NewCodes: factor.newCodes}, nil
	}
	a.recordAttempt(ctx, v, attempt, failure)
	if failure != "" {
		return nil, errPassword()
	}
	origin, err := a.directoryOrigin(ctx, v, p, factor.recovery != nil)
	if err != nil {
		return nil, err
	}
	claims := token.Claims{ID: token.NewID(), Subject: string(p), Method: command.BySource, Origin: origin}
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
