package oauthapi

import (
	"net/http"
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/identity"
	statev1 "acquired/proto/acquired/state/v1"
)

// presented is a token that a client has sent, together with its grant (the stored authorization) and client.
type presented struct {
	*statev1.GrantToken
	isRefresh bool
	grant     identity.Grant
	client    identity.Client
}

// resolve reports whether the text is an unexpired access or refresh token of an active grant.
func (p *Provider) resolve(v *command.ReadView, now int64, text string) (t presented, ok bool) {
	t.GrantToken = &statev1.GrantToken{}
	switch {
	case p.open(v, kindRefresh, text, t.GrantToken):
		t.isRefresh = true
	case p.open(v, kindAccess, text, t.GrantToken), p.openGatewayToken(v, now, text, t.GrantToken):
	default: // it may be a credential for the API
		claims, err := p.authn.VerifyCredential(v, text)
		if err != nil || claims.Method != command.ByOAuth || claims.Delegated {
			return t, false
		}
		t.Grant, t.ExpiresUnixNanos, t.Scopes = claims.ID, claims.ExpiresAt.UnixNano(), strings.Fields(claims.Scope)
	}
	var err error
	t.grant, t.client, err = identity.ActiveGrant(v, t.Grant, now)
	if !t.isRefresh {
		t.grant.Scopes = t.Scopes // a refresh may have narrowed them
	}
	return t, err == nil && now < t.ExpiresUnixNanos
}

func (p *Provider) userinfo(r *http.Request) (claims object, err error) {
	scheme, text, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		text = r.PostFormValue("access_token")
	}
	err = p.read(r.Context(), func(v *command.ReadView, now int64) error {
		t, ok := p.resolve(v, now, text)
		switch {
		case !ok || t.isRefresh:
			return refuse("invalid_token", "the access token is missing, expired or revoked")
		case !slices.Contains(t.grant.Scopes, scopeOpenID):
			return refuse("insufficient_scope", "the access token lacks the scope openid")
		}
		claims = userClaims(v, now, &t.grant, &t.client)
		return nil
	})
	return claims, err
}

// introspect implements token introspection. A client learns only about its own tokens.
func (p *Provider) introspect(r *clientRequest) (response object, err error) {
	if r.client.Public {
		return nil, refuse("invalid_client", "a public client cannot introspect tokens")
	}
	err = p.read(r.ctx, func(v *command.ReadView, now int64) error {
		t, ok := p.resolve(v, now, r.form.Get("token"))
		// The token is also inactive if it belongs to another client (NodeID identifies a client), or if it is a
		// refresh token that a later refresh has replaced.
		if !ok || t.client.Workload.NodeID != r.client.Workload.NodeID || t.isRefresh && t.Refreshes != t.grant.Refreshes {
			response = object{"active": false}
			return r.require("token")
		}
		response = userClaims(v, now, &t.grant, &t.client)
		response["active"], response["iss"], response["exp"] = true, p.issuer, p.unix(t.ExpiresUnixNanos)
		response["client_id"], response["username"], response["scope"] = t.client.Workload.Path, t.grant.Principal.Path, strings.Join(t.grant.Scopes, " ")
		if !t.isRefresh {
			response["token_type"] = "Bearer"
		}
		return nil
	})
	return response, err
}

// revoke ends the grant of one of the client's tokens. It succeeds for any other token too, without effect.
func (p *Provider) revoke(r *clientRequest) (object, error) {
	var t presented
	err := p.read(r.ctx, func(v *command.ReadView, now int64) error {
		// A grant that is only suspended, because its user is disabled, must be revoked too.
		t, _ = p.resolve(v, now, r.form.Get("token"))
		return r.require("token")
	})
	if err == nil && t.client.Workload.NodeID == r.client.Workload.NodeID {
		err = p.server.ForwardSystem(r.ctx, identity.EndGrant.Name, &statev1.EndGrantRequest{Id: t.Grant, Reason: "revoked by the client"})
	}
	return object{}, err
}
