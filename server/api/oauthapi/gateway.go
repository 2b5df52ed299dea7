package oauthapi

import (
	"context"
	"encoding/json"
	"log/slog"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"

	"acquired/fsm/core/command"
	"acquired/fsm/identity"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/server/auth/token"
)

// This file implements the access tokens for gateways (RFC 9068). They are not credentials: a gateway that receives
// one must not be able to call the cluster's API as its user.
//
// They have the issuer and the keys of ID tokens, and many gateways ignore the "typ" header. The audience keeps the two
// apart: that of an ID token is a client's path, which the gateways' audience never is.

// gatewayClaims returns the claims of an access token for gateways that expires at the given log time.
func (p *Provider) gatewayClaims(v *command.ReadView, now int64, g *identity.Grant, c *identity.Client, expires int64) object {
	claims := userClaims(v, now, g, c)
	claims["iss"] = p.issuer
	claims["aud"] = token.GatewayAudience(p.cluster)
	claims["client_id"] = c.Workload.Path
	claims["scope"] = strings.Join(g.Scopes, " ")
	claims["iat"] = p.unix(now)
	claims["exp"] = p.unix(expires)
	claims["jti"] = token.NewID()
	claims["sid"] = g.ID
	if g.Authenticated != 0 {
		claims["auth_time"] = p.unix(g.Authenticated)
	}
	return claims
}

// signGatewayToken signs the result of gatewayClaims, and logs the token's identifiers.
func (p *Provider) signGatewayToken(ctx context.Context, key *jose.JSONWebKey, claims object) (string, error) {
	signed, err := signToken(key, typeGatewayToken, claims)
	if err != nil {
		return "", err
	}
	p.server.Log.LogAttrs(ctx, slog.LevelInfo, "gateway token issued", slog.Any("id", claims["jti"]), slog.String("key", key.KeyID),
		slog.Any("subject", claims["preferred_username"]), slog.Any("client", claims["client_id"]))
	return signed, nil
}

// isGatewayToken reports whether a token's header marks it as an access token. It verifies nothing.
func isGatewayToken(signed *jose.JSONWebSignature) bool {
	return signed.Signatures[0].Protected.ExtraHeaders[jose.HeaderType] == string(typeGatewayToken)
}

// openGatewayToken reports whether the text is an access token for gateways, signed with a key that is still
// published, and fills t if so. The caller must check the expiry and the grant.
func (p *Provider) openGatewayToken(v *command.ReadView, now int64, text string, t *statev1.GrantToken) bool {
	signed, err := jose.ParseSignedCompact(text, []jose.SignatureAlgorithm{jose.RS256})
	if err != nil || !isGatewayToken(signed) {
		return false
	}
	keys, err := p.publicKeys(v, now)
	if err != nil {
		return false
	}
	payload, err := signed.Verify(keys)
	if err != nil {
		return false
	}
	var claims struct {
		Grant   string `json:"sid"`
		Scope   string `json:"scope"`
		Expires int64  `json:"exp"`
	}
	if json.Unmarshal(payload, &claims) != nil {
		return false
	}
	logAhead := p.server.Clock().LogAhead(time.Now())
	t.Grant = claims.Grant
	t.Scopes = strings.Fields(claims.Scope)
	t.ExpiresUnixNanos = time.Unix(claims.Expires, 0).Add(logAhead).UnixNano()
	return true
}
