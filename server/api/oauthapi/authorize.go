package oauthapi

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"net/url"
	"slices"
	"strings"
	"unicode/utf8"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
	"acquired/server/auth/authn"
	"acquired/server/auth/token"
)

// AuthorizePath is where clients send browsers.
const AuthorizePath = "/oauth/authorize"

// Limits of parameters, in bytes.
const (
	maxState = 2048
	maxNonce = 512
)

var errNotAdmitted = refuse("access_denied", "the user lacks the role or project membership that this application requires")

// An Answer is what the user has chosen on the consent page.
type Answer int

// The answers.
const (
	NotAsked Answer = iota
	Allowed
	Denied
)

// A Step is what the browser must do next. One of Redirect, Login and Consent is set.
type Step struct {
	// Redirect is the client's URL, with a code or an error.
	Redirect string
	// Login is the page to continue at once the user has logged in.
	Login string
	// Consent is the question for the user.
	Consent *Question
	// Principal is who is logged in, if anyone.
	Principal string
}

// A Question asks a user whether a client may have the scopes.
type Question struct {
	Client string
	// Destination is the host that receives the code.
	Destination string
	Scopes      []string
}

// authorization is a request whose client and redirect URL are valid.
type authorization struct {
	query  url.Values
	client identity.Client
	scopes []string
	prompt []string
	// hintedSubject is the user whom the client expects, or empty.
	hintedSubject string
}

// Authorize handles an authorization request from a browser that has the console's credential, or
// none. It returns an error only if that must be shown to the user instead of sent to the client.
func (p *Provider) Authorize(ctx context.Context, query url.Values, credential string, answer Answer) (step Step, err error) {
	err = p.read(ctx, func(v *command.ReadView, now int64) error {
		a := authorization{query: query}
		var ok bool
		if a.client, ok = activeClient(v, query.Get("client_id")); !ok || len(query["client_id"]) > 1 {
			return fault.Invalid.New("the application that sent you here is not registered, or is disabled: its client_id is %s", fault.Quote(query.Get("client_id")))
		}
		if len(query["redirect_uri"]) != 1 || !isRegistered(a.client.Redirects, query.Get("redirect_uri")) {
			return fault.Invalid.New("the redirect_uri %s is not registered for %s", fault.Quote(query.Get("redirect_uri")), a.client.Workload.Path)
		}
		err := a.parse()
		if err == nil {
			err = p.readHint(v, now, &a)
		}
		if err == nil {
			step, err = p.decide(v, now, &a, credential, answer)
		}
		if e, ok := errors.AsType[*protocolError](err); ok {
			step, err = p.respond(&a, url.Values{"error": {e.code}, "error_description": {e.description}}), nil
		}
		return err
	})
	return step, err
}

func (a *authorization) parse() (err error) {
	q := a.query
	a.prompt = strings.Fields(q.Get("prompt"))
	challenge, challengeErr := base64.RawURLEncoding.Strict().DecodeString(q.Get("code_challenge"))
	_, validMaxAge := parseMaxAge(q.Get("max_age"))
	switch pkce := q.Get("code_challenge")+q.Get("code_challenge_method") != ""; {
	case hasRepeats(q):
		return refuse("invalid_request", "a parameter is repeated")
	case q.Has("request"):
		return refuse("request_not_supported", "request objects are not supported")
	case q.Has("request_uri"):
		return refuse("request_uri_not_supported", "request objects are not supported")
	case q.Get("response_type") == "":
		return refuse("invalid_request", "response_type is missing")
	case q.Get("response_type") != "code":
		return refuse("unsupported_response_type", "response_type must be code")
	case q.Get("response_mode") != "" && q.Get("response_mode") != "query":
		return refuse("invalid_request", "response_mode must be query")
	case len(q.Get("state")) > maxState || len(q.Get("nonce")) > maxNonce || !utf8.ValidString(q.Get("nonce")):
		return refuse("invalid_request", "state must be at most 2048 bytes, and nonce at most 512 bytes of UTF-8")
	case a.client.Public && !pkce:
		return refuse("invalid_request", "a public client must use PKCE")
	case pkce && (q.Get("code_challenge_method") != "S256" || challengeErr != nil || len(challenge) != sha256.Size):
		return refuse("invalid_request", "PKCE requires code_challenge_method S256 and a code_challenge of 43 characters")
	case len(a.prompt) > 1 && slices.Contains(a.prompt, "none"):
		return refuse("invalid_request", "prompt none cannot be combined with other values")
	case q.Get("max_age") != "" && !validMaxAge:
		return refuse("invalid_request", "max_age must be a number of seconds")
	}
	a.scopes, err = parseScopes(&a.client, q.Get("scope"))
	return err
}

// decide sends the user to log in or to consent if necessary, and otherwise issues an authorization code.
func (p *Provider) decide(v *command.ReadView, now int64, a *authorization, credential string, answer Answer) (Step, error) {
	user, ok := p.user(v, now, credential)
	silent, api := slices.Contains(a.prompt, "none"), identity.CallsAPI(a.scopes)
	consented := a.client.Trusted || a.client.HasConsent(v, user.NodeID, a.scopes)
	ask := !consented || slices.Contains(a.prompt, "consent")
	stale, unmet := a.needsLogin(&user, now)
	// The first consent to API access requires a recent login, so that an unattended browser is not enough to hand
	// over the user's permissions.
	if api && !consented {
		stale = stale || user.Issued/1e9 < (now-identity.RecentNanos)/1e9
	}
	switch {
	case answer == Denied:
		return Step{}, refuse("access_denied", "the user denied the request")
	case (!ok || stale) && silent:
		return Step{}, refuse("login_required", "the user must log in")
	case !ok || stale:
		return Step{Login: a.afterLogin(now), Principal: string(user.Principal)}, nil
	case unmet != nil:
		return Step{}, unmet
	case !a.client.Admits(v, user.Principal, now):
		return Step{}, errNotAdmitted
	case api && len(user.Actors) > 0: // the token would not show who vouched
		return Step{}, refuse("access_denied", `the scope "acquired" cannot be granted from a login that another principal vouched for`)
	case ask && silent:
		return Step{}, refuse("consent_required", "the user must consent")
	case ask && answer == NotAsked:
		to, _ := url.Parse(a.query.Get("redirect_uri"))
		question := &Question{Client: string(a.client.Workload.Path), Destination: cmp.Or(to.Host, to.Scheme), Scopes: a.scopes}
		return Step{Consent: question, Principal: string(user.Principal)}, nil
	}
	code, err := p.seal(v, kindCode, &statev1.AuthorizationCode{
		Grant: a.grant(v, now, &user), ExpiresUnixNanos: now + int64(codeLifetime),
		Redirect: a.query.Get("redirect_uri"), Challenge: a.query.Get("code_challenge"), Nonce: a.query.Get("nonce"),
	})
	return p.respond(a, url.Values{"code": {code}}), err
}

// user returns who is logged in with the credential. A client's access token is not a login.
func (p *Provider) user(v *command.ReadView, now int64, credential string) (command.Caller, bool) {
	claims, err := p.authn.VerifyCredential(v, credential)
	if err != nil || claims.Delegated || claims.Method == command.ByOAuth {
		return command.Caller{}, false
	}
	user, err := authn.CallerOfClaims(claims)
	if err != nil || identity.CheckCredential(v, &user, now) != nil {
		return command.Caller{}, false
	}
	return user, true
}

// grant returns the request that stores the client's authorization once the code is redeemed.
func (a *authorization) grant(v *command.ReadView, now int64, user *command.Caller) *statev1.StartGrantRequest {
	g := newGrant(token.NewID(), &a.client, a.scopes)
	g.Principal, g.Born, g.Epoch = string(user.Principal), user.NodeID, user.Epoch
	g.AuthenticatedUnixNanos, g.LoginSession, g.Revocations = authn.LoginTime(user.Origin, user.Issued), user.Session, a.client.Revocations(v, user.NodeID)
	g.ExpiresUnixNanos = min(now+int64(codeLifetime+tokenLifetime), user.Expires)
	// Actors are principals who vouched for this login. A grant cannot track their revocation, so it stays
	// short-lived.
	if len(user.Actors) > 0 {
		return g
	}
	g.Origin = identity.Origin(v, user)
	if slices.Contains(a.scopes, identity.ScopeOffline) {
		g.ExpiresUnixNanos = capOfflineAccess(v, now, user.Principal, identity.GrantLimit(user, now))
	}
	return g
}

// capOfflineAccess shortens an expiry to the key lifetime of the user's identity sources.
func capOfflineAccess(v *command.ReadView, now int64, user path.Path, expires int64) int64 {
	if lifetime := command.FindLoginPolicy(v, v.Hooks, user).KeyLifetime; lifetime != 0 {
		return min(expires, now+lifetime)
	}
	return expires
}

func newGrant(id string, c *identity.Client, scopes []string) *statev1.StartGrantRequest {
	return &statev1.StartGrantRequest{Id: id, ClientBorn: c.Workload.NodeID, ClientGeneration: c.Generation, Scopes: scopes}
}

// respond sends the browser back to the client.
func (p *Provider) respond(a *authorization, values url.Values) Step {
	values.Set("iss", p.issuer)
	return Step{Redirect: withQuery(a.query.Get("redirect_uri"), values, a.query.Get("state"))}
}

// withQuery adds the values and the client's state to a registered URL, which keeps its own query.
func withQuery(address string, values url.Values, state string) string {
	if state != "" && len(state) <= maxState {
		values.Set("state", state)
	}
	switch {
	case len(values) == 0:
		return address
	case strings.Contains(address, "?"):
		return address + "&" + values.Encode()
	}
	return address + "?" + values.Encode()
}

// AfterLogout returns the client's URL that a logout request asks to return to. It returns "" if that
// is not registered, or if the request has an id_token_hint that was not issued to the client.
func (p *Provider) AfterLogout(query url.Values) string {
	v := p.server.View(command.Caller{})
	defer v.Close()
	client := query.Get("client_id")
	if text := query.Get("id_token_hint"); text != "" {
		// An unverified hint, whose key is retired, is accepted. It proves nothing, but neither does client_id, and
		// the URL must be registered in either case.
		h, ok := p.verifyHint(v, v.Time, text)
		if !ok || client != "" && client != h.Client {
			return ""
		}
		client = h.Client
	}
	address := query.Get("post_logout_redirect_uri")
	if c, ok := activeClient(v, client); !ok || !isRegistered(c.LogoutRedirects, address) {
		return ""
	}
	return withQuery(address, url.Values{}, query.Get("state"))
}
