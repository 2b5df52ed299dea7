package sourceapi

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"strings"

	"acquired/fsm/audit"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/source"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/auth/idp"
	"acquired/server/auth/token"
)

// A browser login has three steps, each on any node:
//
//  1. Begin gives the browser a cookie, and sends it to the provider.
//  2. FinishOpenID or FinishSAML verifies the provider's answer, uses up the login in the log, and
//     sends the browser on with a ticket. A SAML answer is a POST from another site, without the cookie.
//  3. Redeem gives a session for the ticket and the cookie together. Somebody who starts a login and has
//     a victim finish it lacks the ticket, and the victim lacks the cookie.

// Link is a source on the login page.
type Link struct {
	Name, Title string
	// AdmitsInvited reports that an invited guest can get an account through it.
	AdmitsInvited bool
}

// LoginLinks returns the sources that users log in with through a browser.
func (a *API) LoginLinks() (links []Link) {
	v := a.server.View(command.Caller{})
	defer v.Close()
	for _, s := range source.All(v) {
		if s.Kind != source.LDAP {
			links = append(links, Link{s.Name, cmp.Or(s.Config(v).Title, s.Name), s.AdmitsInvited()})
		}
	}
	return links
}

// Start says how a login begins.
type Start struct {
	Source string
	// Provider is the entity id of the SAML provider that the user chose.
	Provider string
	// Trial is the token in the address that Try returns.
	Trial string
	// Invitation is the code of the invitation that the user is about to accept, if any.
	Invitation string
	// Search narrows the providers to choose from.
	Search    string
	Freshness idp.Freshness
	// Address is the network address of the browser.
	Address string
}

// Started is where a login continues. Either URL or Chooser is set.
type Started struct {
	// URL is at the provider, and Secret is for the browser's cookie, whose name ends with Tag.
	URL, Secret, Tag string
	// Unreachable names a provider that this node cannot connect to. The browser may be able to.
	Unreachable string
	Chooser     *Chooser
}

// Begin starts a login.
func (a *API) Begin(ctx context.Context, start Start) (Started, error) {
	s, err := a.loadLatest(ctx, start.Source)
	if err != nil {
		return Started{}, err
	}
	if start.Trial != "" {
		if _, _, err := a.verify("trial", s.Name, start.Trial); err != nil {
			return Started{}, err
		}
	}
	state, secret, err := a.newState(s.Name, start.Trial != "", a.invitationOf(start.Invitation))
	if err != nil {
		return Started{}, err
	}
	var started Started
	switch s.Kind {
	case source.OpenID:
		started.URL, err = a.beginOpenID(ctx, s, state, start)
	case source.SAML:
		started, err = a.beginSAML(ctx, s, state, start)
	default:
		return started, fault.NotFound.New("source %s has no single sign-on: enter your user name and password on the login page", s.Name)
	}
	if err != nil {
		a.authn.LogLoginFailure(ctx, command.BySource, path.Path(s.config.Into), start.Address, err.Error())
		return started, forUser(s, err)
	}
	started.Secret, started.Tag = secret, TagOf(state.text)
	return started, nil
}

// Finished is the result of a provider's answer. Either Ticket or Checks is set.
type Finished struct {
	Ticket string
	// LoginTime goes to Redeem with the ticket.
	LoginTime string
	// Checks explain a trial login.
	Checks []*pb.SourceCheck
}

// A verifier checks a provider's response to a login. It returns verified attributes even if they describe no
// acceptable user, so that a trial login can show them.
type verifier func(loaded, loginState) (idp.Attributes, idp.User, error)

// finish verifies a provider's response, and returns a ticket or, for a trial login, a report.
func (a *API) finish(ctx context.Context, kind, stateText, address string, verify verifier) (Finished, error) {
	state, err := a.parseState(stateText)
	if err != nil {
		a.authn.LogLoginFailure(ctx, command.BySource, "", address, err.Error())
		return Finished{}, err
	}
	s, err := a.loadLatest(ctx, state.source)
	if err != nil {
		return Finished{}, err
	}
	if s.Kind != kind {
		return Finished{}, fault.Invalid.New("source %s is not of kind %s", s.Name, kind)
	}
	attributes, user, err := verify(s, state)
	if err == nil {
		err = idp.CheckRequirements(s.config, attributes, user)
	}
	if state.trial {
		return Finished{Checks: a.explainLogin(ctx, s, attributes, user, err)}, nil
	}
	var ticket string
	if err == nil {
		ticket, err = a.accept(ctx, s, state, user, address)
	}
	if err != nil {
		return Finished{}, a.refuse(ctx, s, user, address, err)
	}
	loginTime, err := a.signLoginTime(state, attributes.LoginTime())
	return Finished{Ticket: ticket, LoginTime: loginTime}, err
}

// accept records the login and returns its ticket.
func (a *API) accept(ctx context.Context, s loaded, state loginState, user idp.User, address string) (string, error) {
	want, err := a.convertLogin(ctx, s, user)
	if err != nil {
		return "", err
	}
	req := &statev1.AcceptSourceLoginRequest{
		Source: s.Name, Version: s.Version, Id: state.id(), ExpiresUnixNanos: state.expires.UnixNano(), User: want, Address: address,
		Invitation: state.invitation,
	}
	if err := a.tryLogin(ctx, req); err != nil {
		return "", err
	}
	if err := a.server.ForwardSystem(ctx, source.AcceptLogin.Name, req); err != nil {
		return "", err
	}
	after, err := a.server.LatestView(ctx, command.Caller{})
	if err != nil {
		return "", err
	}
	defer after.Close()
	p := s.Principal(after, user.ID)
	signed, err := a.sign("ticket", state.text, a.server.Clock().Now().Add(ticketLifetime), identify(after, p))
	return state.text + "~" + signed, err
}

// identify returns bytes that change when the principal is revoked, renamed or replaced: 8 bytes for its unique id
// (NodeID), 8 bytes for its credential epoch, and then its path.
func identify(v *command.ReadView, p path.Path) []byte {
	subject, _ := identity.SubjectOf(v, p)
	b := binary.BigEndian.AppendUint64(nil, subject.NodeID)
	return append(binary.BigEndian.AppendUint64(b, identity.CredentialEpoch(v, p, subject.NodeID)), p...)
}

// Redeem returns the credential of a finished login to the browser that started it.
func (a *API) Redeem(ctx context.Context, ticket, loginTime, browserSecret, address string) (*pb.Credential, error) {
	stateText, signed, _ := strings.Cut(ticket, "~")
	state, err := a.parseState(stateText)
	if err != nil {
		return nil, err
	}
	_, identified, err := a.verify("ticket", stateText, signed)
	if err != nil {
		return nil, err
	}
	v, err := a.server.LatestView(ctx, command.Caller{})
	if err != nil {
		return nil, err
	}
	defer v.Close()
	s, err := a.load(v, state.source)
	if err != nil {
		return nil, err
	}
	p := path.Path(identified[16:]) // the path follows two 8-byte numbers, see identify
	switch {
	case !state.startedBy(browserSecret):
		return nil, a.refuse(ctx, s, idp.User{}, address, errOtherBrowser())
	case string(identify(v, p)) != string(identified):
		return nil, fault.Denied.New("your account has just changed: log in again")
	}
	// The session id derives from the login, so redeeming a ticket twice gives the same session, and one logout ends
	// both copies.
	claims := token.Claims{ID: state.id(), Subject: string(p), Method: command.BySource, Origin: a.originOf(state, loginTime)}
	return a.authn.Issue(ctx, v, claims, token.MaxLifetime, 0)
}

func errOtherBrowser() error {
	return fault.Denied.New("this login was started in another browser, or cookies are blocked: start again")
}

// refuse logs and audits a failed login, and returns the error for its user.
func (a *API) refuse(ctx context.Context, s loaded, user idp.User, address string, cause error) error {
	reason := audit.Clip(a.withoutStranger(cause.Error(), s, user), audit.MaxDetails)
	a.authn.LogLoginFailure(ctx, command.BySource, path.Path(s.config.Into), address, reason)
	if a.auditedFailures.Allow() {
		// The error is ignored, because the failed login is already in the node's own log.
		_ = a.server.ForwardSystem(ctx, source.RefuseLogin.Name, &statev1.RefuseSourceLoginRequest{Source: s.Name, Reason: reason, Address: address})
	}
	return forUser(s, cause)
}

// forUser returns the error to show to the user. It omits the details that only admins may learn.
func forUser(s loaded, err error) error {
	title := cmp.Or(s.config.Title, s.Name)
	f, _ := errors.AsType[*fault.Fault](err)
	switch kind := fault.KindOf(err); {
	case kind == fault.Unavailable && f.Details["outside"] != "":
		return fault.Unserved(fault.Definite, "the identity provider %s is not answering: try again later", title)
	case kind == fault.Denied, kind == fault.Unavailable:
		return err
	}
	return fault.Denied.New("the login through %s could not be verified. An admin can see why with: acquired identity source try %s", title, s.Name)
}
