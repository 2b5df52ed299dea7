package sourceapi

import (
	"context"
	"errors"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/source"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
	"acquired/server/auth/idp"
	"acquired/server/transport/call"
)

// CheckPassword checks a password with the named LDAP source. After it has found the user's entry, and before it
// sends the password, it calls admit with the principal that the entry has or would get. An error from admit stops
// the login. CheckPassword returns the principal that logged in, or the reason for a refusal.
func (a *API) CheckPassword(ctx context.Context, name, user, password string, admit func(path.Path) error) (p path.Path, refusal string, err error) {
	select {
	case a.directoryLogins <- struct{}{}:
		defer func() { <-a.directoryLogins }()
	default:
		return "", "", call.Busy("%d passwords are being checked with a directory", maxDirectoryLogins)
	}
	s, err := a.loadLatest(ctx, name)
	if err != nil {
		return "", "", err
	}
	if s.config.NoPasswords {
		return "", "", errNoPasswords(s.Name)
	}
	directory, err := idp.DialLDAP(ctx, s.config, s.secret)
	if err != nil {
		return "", "", a.directoryDown(ctx, s, err)
	}
	defer directory.Close()
	entry, err := directory.FindUser(s.typedName(user))
	if errors.Is(err, fault.NotFound) {
		return "", err.Error(), nil
	}
	if err != nil {
		return "", "", a.directoryDown(ctx, s, err)
	}
	v := a.server.View(command.Caller{})
	p = s.Principal(v, entry.ID)
	v.Close()
	if p == "" {
		if p, err = path.Parse(s.config.Into + "/" + entry.Name); err != nil {
			return "", "the entry's name cannot be part of a path", nil
		}
	}
	if err := admit(p); err != nil {
		return "", "", err
	}
	refusal, err = directory.CheckPassword(entry, password)
	switch {
	case err != nil:
		return "", "", a.directoryDown(ctx, s, err)
	case refusal != "":
		return "", refusal, nil
	case entry.Expired:
		return "", "the entry has expired", nil
	case entry.Locked:
		return "", "the entry is locked", nil
	}
	return a.admitEntry(ctx, s, entry)
}

func (s loaded) typedName(text string) idp.TypedName {
	name, domain := source.SplitLoginName(text)
	return idp.TypedName{Text: text, Name: name, Domain: domain, OwnDomain: source.HasLoginDomain(s.config, domain)}
}

func errNoPasswords(source string) error {
	return fault.Unauthenticated.New("source %s does not accept passwords: log in through your organisation's provider, or with an ssh key", source)
}

// directoryDown logs why a directory cannot be used, and returns an error that is safe to show to an unauthenticated
// caller.
func (a *API) directoryDown(ctx context.Context, s loaded, err error) error {
	a.authn.LogLoginFailure(ctx, command.BySource, path.Path(s.config.Into), call.Source(ctx), err.Error())
	return fault.Unserved(fault.Definite, "the directory %s is unavailable, so your password cannot be checked: try again later, or log in with an ssh key", s.Name).With("outside", s.Name)
}

// admitEntry completes a login whose password is correct. It stores a new, renamed or unlocked user at once, so that
// the user need not wait for the next sync. Other changes are left to the sync, which checks them against the whole
// directory.
func (a *API) admitEntry(ctx context.Context, s loaded, entry idp.User) (p path.Path, refusal string, err error) {
	v, err := a.server.LatestView(ctx, command.Caller{})
	if err != nil {
		return "", "", err
	}
	defer v.Close()
	plan, err := newPlanner(v, s)
	if err != nil { // the user has shown the password, so may learn the reason
		return "", "", fault.Conflict.New("logins through %s are suspended, so ask an admin: %v", s.Name, err)
	}
	if !plan.admits(entry) {
		return "", notInRequiredGroup, nil
	}
	want := plan.convert(entry)
	// Keep all existing grants, because only a sync can tell whether a missing group was hidden from the search.
	held, _ := s.Grants(plan.tx, s.Principal(v, entry.ID))
	want.Grants = union(want.Grants, held)
	want.LoggedIn = true
	o := plan.try(entry.DN, want)
	if err := o.LoginError(plan.tx); err != nil {
		return "", err.Error(), nil
	}
	if o.Principal != s.Principal(v, entry.ID) || o.Enabled || o.FirstLogin {
		err = a.server.ForwardSystem(ctx, source.UpdateUsers.Name, &statev1.UpdateSourceUsersRequest{Source: s.Name, Version: s.Version, Users: []*statev1.SourceUser{want}})
	}
	if err != nil {
		return "", "", err
	}
	after, err := a.server.LatestView(ctx, command.Caller{})
	if err != nil {
		return "", "", err
	}
	defer after.Close()
	if p = s.Principal(after, entry.ID); p == "" {
		return "", "the entry has no principal", nil
	}
	return p, "", nil
}
