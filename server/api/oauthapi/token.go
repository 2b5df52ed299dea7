package oauthapi

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"

	"acquired/fsm/core/command"
	"acquired/fsm/identity"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
	"acquired/server/auth/token"
)

// This file implements the OAuth token endpoint. A grant is the stored record of what a client may do for a user, and
// every token refers to one. NodeID is the unique id of a principal or client. Unlike a path, it is never reused.

// token is the token endpoint.
func (p *Provider) token(r *clientRequest) (object, error) {
	var exchange func(*clientRequest) (issuance, error)
	switch r.form.Get("grant_type") {
	case "authorization_code":
		exchange = p.redeemCode
	case "refresh_token":
		exchange = p.refresh
	case "client_credentials":
		exchange = p.clientCredentials
	case deviceGrantType:
		exchange = p.redeemDeviceCode
	case "":
		return nil, r.require("grant_type")
	default:
		return nil, refuse("unsupported_grant_type", "unsupported grant_type: the discovery document lists the supported ones")
	}
	key, err := p.signingKey(r.ctx) // before a code is spent, because it may take a while or fail
	if err != nil {
		return nil, err
	}
	i, err := exchange(r)
	if err != nil {
		return nil, invalidGrant(err)
	}
	response, err := p.issue(r.ctx, i, key)
	return response, invalidGrant(err)
}

// An issuance describes the tokens to issue for a grant, once the client's request has been accepted.
type issuance struct {
	grant, nonce string
	// refreshes counts the grant's refreshes. The refresh token carries the count, so that its reuse is detected.
	refreshes uint64
	// scopes, if set, replace the grant's in the access token and the ID token.
	scopes []string
}

func (p *Provider) redeemCode(r *clientRequest) (issuance, error) {
	code := &statev1.AuthorizationCode{}
	err := p.read(r.ctx, func(v *command.ReadView, now int64) error {
		switch {
		case r.form.Get("code") == "":
			return r.require("code")
		case !p.open(v, kindCode, r.form.Get("code"), code) || code.Grant.ClientBorn != r.client.Workload.NodeID:
			return refuse("invalid_grant", "the code was not issued to this client")
		case code.ExpiresUnixNanos <= now:
			return refuse("invalid_grant", "the code has expired")
		case code.Redirect != r.form.Get("redirect_uri"):
			return refuse("invalid_grant", "redirect_uri does not match the one in the authorization request")
		case !matchesChallenge(r.form.Get("code_verifier"), code.Challenge):
			return refuse("invalid_grant", "code_verifier does not match the code_challenge of the authorization request")
		}
		return nil
	})
	if err != nil {
		return issuance{}, err
	}
	err = p.server.ForwardSystem(r.ctx, identity.StartGrant.Name, code.Grant)
	if errors.Is(err, fault.Exists) {
		err = p.endReused(r.ctx, code.Grant.Id, err)
	}
	return issuance{grant: code.Grant.Id, nonce: code.Nonce}, err
}

// matchesChallenge checks a PKCE verifier, which must have at least 43 characters. It also rejects a verifier that
// has no challenge, because an attacker could otherwise strip PKCE from a request.
func matchesChallenge(verifier, challenge string) bool {
	if challenge == "" {
		return verifier == ""
	}
	digest := sha256.Sum256([]byte(verifier))
	return len(verifier) >= 43 && subtle.ConstantTimeCompare([]byte(base64.RawURLEncoding.EncodeToString(digest[:])), []byte(challenge)) == 1
}

// endReused revokes a grant whose code or refresh token was used twice, because one of the two users stole it.
func (p *Provider) endReused(ctx context.Context, grant string, refusal error) error {
	if err := p.server.ForwardSystem(ctx, identity.EndGrant.Name, &statev1.EndGrantRequest{Id: grant, Reason: refusal.Error()}); err != nil {
		return err
	}
	return refusal
}

func (p *Provider) refresh(r *clientRequest) (issuance, error) {
	t := &statev1.GrantToken{}
	var narrowed []string
	err := p.read(r.ctx, func(v *command.ReadView, now int64) error {
		if !p.open(v, kindRefresh, r.form.Get("refresh_token"), t) {
			return cmp.Or(r.require("refresh_token"), refuse("invalid_grant", "the refresh token was not issued to this client"))
		}
		g, c, err := identity.ActiveGrant(v, t.Grant, now)
		switch {
		case err != nil:
			return err
		case c.Workload.NodeID != r.client.Workload.NodeID:
			return refuse("invalid_grant", "the refresh token was not issued to this client")
		}
		narrowed, err = narrowScopes(&c, g.Scopes, r.form.Get("scope"))
		return err
	})
	if err != nil {
		return issuance{}, err
	}
	err = p.server.ForwardSystem(r.ctx, identity.RefreshGrant.Name, &statev1.RefreshGrantRequest{Id: t.Grant, Refreshes: t.Refreshes})
	if errors.Is(err, fault.Conflict) {
		err = p.endReused(r.ctx, t.Grant, err)
	}
	return issuance{grant: t.Grant, refreshes: t.Refreshes + 1, scopes: narrowed}, err
}

// clientCredentials gives a client a credential of its own workload.
func (p *Provider) clientCredentials(r *clientRequest) (issuance, error) {
	if r.client.Public {
		return issuance{}, refuse("unauthorized_client", "a public client cannot use the client_credentials grant")
	}
	asked, err := parseOwnScopes(r.form.Get("scope"))
	if err != nil {
		return issuance{}, err
	}
	g := newGrant(token.NewID(), &r.client, asked)
	err = p.read(r.ctx, func(v *command.ReadView, now int64) error {
		workload := r.client.Workload
		g.Principal, g.Born, g.Epoch = string(workload.Path), workload.NodeID, identity.CredentialEpoch(v, workload.Path, workload.NodeID)
		g.AuthenticatedUnixNanos, g.ExpiresUnixNanos = now, now+int64(tokenLifetime)
		return nil
	})
	if err == nil {
		err = p.server.ForwardSystem(r.ctx, identity.StartGrant.Name, g)
	}
	return issuance{grant: g.Id}, err
}

// issue returns the tokens of a grant, with the claims of the current state.
func (p *Provider) issue(ctx context.Context, i issuance, key *jose.JSONWebKey) (response object, err error) {
	var idClaims, gatewayClaims object
	err = p.read(ctx, func(v *command.ReadView, now int64) error {
		g, c, err := identity.ActiveGrant(v, i.grant, now)
		if err != nil {
			return err
		}
		expires, offline := min(now+int64(tokenLifetime), g.Expires), slices.Contains(g.Scopes, identity.ScopeOffline)
		if i.scopes != nil {
			g.Scopes = i.scopes
		}
		response = object{"token_type": "Bearer", "expires_in": (expires - now) / 1e9, "scope": strings.Join(g.Scopes, " ")}
		claimsExpire := claimsValidUntil(v, now, &g, &c, expires)
		if slices.Contains(g.Scopes, scopeOpenID) {
			idClaims = userClaims(v, now, &g, &c)
			idClaims["iss"], idClaims["aud"] = p.issuer, c.Workload.Path
			idClaims["iat"], idClaims["exp"] = p.unix(now), p.unix(claimsExpire)
			if g.Authenticated != 0 { // not every identity provider reports the login time
				idClaims["auth_time"] = p.unix(g.Authenticated)
			}
			if i.nonce != "" {
				idClaims["nonce"] = i.nonce
			}
		}
		if offline {
			t := &statev1.GrantToken{Grant: g.ID, ExpiresUnixNanos: g.Expires, Refreshes: i.refreshes}
			if response["refresh_token"], err = p.seal(v, kindRefresh, t); err != nil {
				return err
			}
		}
		if slices.Contains(g.Scopes, scopeGateway) {
			gatewayClaims = p.gatewayClaims(v, now, &g, &c, claimsExpire)
			response["expires_in"] = (claimsExpire - now) / 1e9
			return nil
		}
		response["access_token"], err = p.accessToken(ctx, v, &g, expires)
		return err
	})
	if err == nil && idClaims != nil {
		response["id_token"], err = signToken(key, typeIDToken, idClaims)
	}
	if err == nil && gatewayClaims != nil {
		response["access_token"], err = p.signGatewayToken(ctx, key, gatewayClaims)
	}
	return response, err
}

// accessToken returns a credential for the cluster's API if the grant has an API scope. Otherwise it returns an
// opaque token that only the OAuth endpoints accept.
func (p *Provider) accessToken(ctx context.Context, v *command.ReadView, g *identity.Grant, expires int64) (string, error) {
	if !identity.CallsAPI(g.Scopes) {
		return p.seal(v, kindAccess, &statev1.GrantToken{Grant: g.ID, ExpiresUnixNanos: expires, Scopes: g.Scopes})
	}
	claims := token.Claims{ID: g.ID, Subject: string(g.Principal.Path), Method: command.ByOAuth, Scope: strings.Join(g.Scopes, " ")}
	credential, err := p.authn.Issue(ctx, v, claims, tokenLifetime, expires)
	return credential.GetToken(), err
}

// unix converts a log time to the seconds that a client's clock would show.
func (p *Provider) unix(logTime int64) int64 {
	return time.Unix(0, logTime).Add(-p.server.Clock().LogAhead(time.Now())).Unix()
}
