package idp

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const (
	maxOpenIDBytes = 1 << 20
	// openIDSkew is how far a provider's clock may be behind.
	openIDSkew = 2 * time.Minute
)

// OpenID is a provider with its freshly fetched discovery document. Nothing is cached between logins, so a new key or
// endpoint takes effect at once.
type OpenID struct {
	config   *pb.SourceConfig
	client   *http.Client
	provider *oidc.Provider
	metadata struct {
		Keys        string   `json:"jwks_uri"`
		Scopes      []string `json:"scopes_supported"`
		Contexts    []string `json:"acr_values_supported"`
		AuthMethods []string `json:"token_endpoint_auth_methods_supported"`
		// Only AD FS has this.
		AccessTokenIssuer string `json:"access_token_issuer"`
	}
}

// DiscoverOpenID reads the provider's discovery document.
func DiscoverOpenID(ctx context.Context, c *pb.SourceConfig) (*OpenID, error) {
	if err := cmp.Or(checkHTTPS(c.Url), checkNameTemplate(c.UserName)); err != nil {
		return nil, err
	}
	client, err := httpClient(c.Ca, maxOpenIDBytes, false)
	if err != nil {
		return nil, err
	}
	client.Timeout = Timeout
	o := &OpenID{config: c, client: client}
	if o.provider, err = oidc.NewProvider(oidc.ClientContext(ctx, client), c.Url); err == nil {
		err = o.provider.Claims(&o.metadata)
	}
	if err != nil {
		return nil, explainHTTP(c.Url, err)
	}
	return o, nil
}

// Keys fetches the provider's JWK Set.
func (o *OpenID) Keys(ctx context.Context) ([]byte, error) {
	return fetch(ctx, o.client, o.metadata.Keys)
}

// Scopes returns the scopes that a login requests.
func (o *OpenID) Scopes() []string {
	scopes := []string{oidc.ScopeOpenID}
	for _, usual := range []string{"profile", "email", "groups"} {
		// Request the usual scopes that the provider lists. If it lists none, assume profile and email.
		if slices.Contains(o.metadata.Scopes, usual) || len(o.metadata.Scopes) == 0 && usual != "groups" {
			scopes = append(scopes, usual)
		}
	}
	return append(scopes, o.config.Scopes...)
}

// OpenIDLogin holds the values that both halves of one login share.
type OpenIDLogin struct{ Redirect, State, Nonce, Verifier string }

func (o *OpenID) oauth(login OpenIDLogin, secret string) *oauth2.Config {
	endpoint := o.provider.Endpoint()
	// Choose how to send the client secret. By default the library tries both styles, and so sends the code twice.
	endpoint.AuthStyle = oauth2.AuthStyleInHeader
	if methods := o.metadata.AuthMethods; secret == "" || len(methods) > 0 && !slices.Contains(methods, "client_secret_basic") {
		endpoint.AuthStyle = oauth2.AuthStyleInParams
	}
	return &oauth2.Config{ClientID: o.config.Client, ClientSecret: secret, Endpoint: endpoint, RedirectURL: login.Redirect, Scopes: o.Scopes()}
}

// Begin returns the URL to send the browser to.
func (o *OpenID) Begin(login OpenIDLogin, fresh Freshness) (string, error) {
	options := []oauth2.AuthCodeOption{oidc.Nonce(login.Nonce), oauth2.S256ChallengeOption(login.Verifier)}
	options = append(options, o.demands(fresh)...)
	return o.oauth(login, "").AuthCodeURL(login.State, options...), checkHTTPS(o.provider.Endpoint().AuthURL)
}

// CheckClient returns an error if the provider rejects the client id or secret. It redeems a made-up code: the
// provider's error code then shows whether the client or only the code was rejected.
func (o *OpenID) CheckClient(ctx context.Context, redirect, secret string) error {
	_, err := o.oauth(OpenIDLogin{Redirect: redirect}, secret).Exchange(oidc.ClientContext(ctx, o.client), "check")
	if refused, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		if refused.ErrorCode == "invalid_client" || refused.ErrorCode == "unauthorized_client" {
			return fault.Conflict.New("the provider rejected the client id %s or its secret", fault.Quote(o.config.Client))
		}
		return nil
	}
	if err != nil {
		return explainHTTP(o.config.Url, err)
	}
	return nil
}

// Finish redeems the code in the provider's redirect, and returns the verified claims.
func (o *OpenID) Finish(ctx context.Context, login OpenIDLogin, secret string, query url.Values, now time.Time) (Attributes, error) {
	if query.Has("error") {
		return nil, fault.Denied.New("your provider refused the login: %.60s", query.Get("error"))
	}
	if query.Has("iss") && query.Get("iss") != o.config.Url {
		return nil, fault.Unauthenticated.New("the login response is from the issuer %s, not %s", fault.Quote(query.Get("iss")), o.config.Url)
	}
	ctx = oidc.ClientContext(ctx, o.client)
	tokens, err := o.oauth(login, secret).Exchange(ctx, query.Get("code"), oauth2.VerifierOption(login.Verifier))
	if refused, ok := errors.AsType[*oauth2.RetrieveError](err); ok { // its text may repeat the request
		return nil, fault.Unauthenticated.New("the provider did not redeem the code for tokens: HTTP status %d, %.60s", refused.Response.StatusCode, refused.ErrorCode)
	}
	if err != nil {
		return nil, explainHTTP(o.config.Url, err)
	}
	raw, _ := tokens.Extra("id_token").(string)
	id, err := o.provider.VerifierContext(ctx, &oidc.Config{ClientID: o.config.Client, Now: func() time.Time { return now.Add(-openIDSkew) }}).Verify(ctx, raw)
	if err != nil {
		return nil, fault.Unauthenticated.New("the ID token is invalid: %.200s", err.Error())
	}
	claims := make(Attributes)
	switch err := id.Claims(&claims); {
	case err != nil || id.Subject == "":
		return nil, fault.Unauthenticated.New("the ID token has no subject")
	case id.Nonce != login.Nonce:
		return nil, fault.Unauthenticated.New("the ID token has the nonce of another login")
	case cmp.Or(claims.first("azp"), o.config.Client) != o.config.Client:
		return nil, fault.Unauthenticated.New("the ID token was issued to the client %s, not to this cluster", fault.Quote(claims.first("azp")))
	}
	delete(claims, "nonce")
	if o.provider.UserInfoEndpoint() == "" {
		return claims, nil
	}
	// Many providers put only the subject into the ID token.
	info, err := o.provider.UserInfo(ctx, oauth2.StaticTokenSource(tokens))
	// AD FS rejects its own access tokens at the userinfo endpoint, but puts all claims into the ID token.
	if err != nil && strings.HasPrefix(err.Error(), "401") && o.namesUser(claims) && o.settlesGroups(claims) {
		return claims, nil
	}
	if err != nil || info.Subject != id.Subject || info.Claims(&claims) != nil {
		return nil, fault.Unauthenticated.New("the provider's userinfo endpoint failed, or describes another subject")
	}
	return claims, nil
}

// namesUser reports whether the claims of an ID token suffice to name the user.
func (o *OpenID) namesUser(claims Attributes) bool {
	if o.config.UserName != "" {
		_, err := claims.expand(o.config.UserName)
		return err == nil
	}
	return claims.first("preferred_username", "upn", "unique_name", "email") != ""
}

// settlesGroups reports whether the ID token alone gives enough information about the user's groups. Otherwise a
// login without userinfo would end the user's memberships. AD FS omits the claim only for a user in no group.
func (o *OpenID) settlesGroups(claims Attributes) bool {
	_, listed := claims[o.groupsClaim()]
	return listed || !o.mapsGroups() || o.metadata.AccessTokenIssuer != ""
}

func (o *OpenID) groupsClaim() string { return cmp.Or(o.config.Groups, "groups") }

func (o *OpenID) mapsGroups() bool { return len(o.config.Members)+len(o.config.Roles) > 0 }

// UnmarshalJSON adds the claims that are not set yet. Nested ones get names with dots, such as
// realm_access.roles.
func (a *Attributes) UnmarshalJSON(data []byte) error { return a.addJSON("", data) }

func (a Attributes) addJSON(prefix string, data []byte) error {
	var claims map[string]json.RawMessage
	if err := json.Unmarshal(data, &claims); err != nil {
		return err
	}
	for name, raw := range claims {
		name = prefix + name
		if raw[0] == '{' {
			if err := a.addJSON(name+".", raw); err != nil {
				return err
			}
			continue
		}
		var values []json.RawMessage
		if json.Unmarshal(raw, &values) != nil {
			values = []json.RawMessage{raw}
		}
		if len(a[name]) > 0 {
			continue
		}
		if values != nil { // keep an empty list, which differs from a missing claim
			a[name] = nil
		}
		for _, value := range values {
			var text string
			if json.Unmarshal(value, &text) != nil {
				text = string(value)
			}
			a[name] = append(a[name], text)
		}
	}
	return nil
}

// User returns the account that verified claims describe.
func (o *OpenID) User(claims Attributes) (user User, err error) {
	groups := o.groupsClaim()
	if claims.first("_claim_names."+groups) != "" && o.mapsGroups() {
		return user, fault.Denied.New("you are in more groups than your provider sends at login: ask its admin to send only the groups assigned to this application")
	}
	user = User{ID: o.config.Url + " " + claims.first("sub"), DisplayName: claims.first("name"), Groups: claims[groups]}
	user.LinkValues = o.linkValues(claims)
	switch claims.first("email_verified") {
	case "true":
		user.Email = claims.first("email")
	case "": // the claim is optional
		user.UnverifiedEmail = claims.first("email")
	}
	if o.config.UserName == "" {
		user.Name = usableName(user.ID, claims.first("preferred_username"), user.Email, claims.first("upn"))
		isNameless := user.Name == usableName(user.ID)
		if isNameless && pathSegment().MatchString(user.UnverifiedEmail) {
			user.UnverifiedName = user.UnverifiedEmail
		}
		return user, nil
	}
	// A user name must not be built from an unverified address, so the result goes into UnverifiedName at most.
	if strings.Contains(o.config.UserName, "{email}") && claims.first("email") != user.Email {
		name, err := claims.expand(o.config.UserName)
		if err == nil && user.UnverifiedEmail != "" {
			user.UnverifiedName = name
		}
		return user, nil // without a name, only a linked account logs in
	}
	user.Name, err = claims.expand(o.config.UserName)
	return user, err
}

// usableName returns the first candidate that can be a segment of a path, or else a name derived from the id.
func usableName(id string, candidates ...string) string {
	for _, name := range candidates {
		if pathSegment().MatchString(name) {
			return name
		}
	}
	sum := sha256.Sum256([]byte(id))
	return "u-" + hex.EncodeToString(sum[:8])
}
