package cli

import (
	"os"
	"strings"

	"github.com/golang-jwt/jwt/v5"

	"acquired/client/contextfile"
	"acquired/server/auth/token"
)

// usesTokenVariable reports whether the environment replaces the credential of the context.
func (g *Globals) usesTokenVariable() bool {
	_, isSet := os.LookupEnv(contextfile.TokenVariable)
	return isSet && !g.isPartner && g.As == ""
}

// withTokenVariable returns the context with the environment's token, if there is one.
func (g *Globals) withTokenVariable(c ContextFile) (ContextFile, error) {
	if g.isPartner || g.As != "" {
		return c, nil
	}
	value, err := contextfile.TokenFromEnvironment()
	if err != nil {
		return ContextFile{}, &UsageError{err}
	}
	if value == "" {
		return c, nil
	}
	if !g.maySendToken(value, c) {
		if strings.Contains(value, ":") { // an access key, which names no cluster
			err := Usage("the access key in %s was not used, because --context has its own credential", contextfile.TokenVariable)
			return ContextFile{}, WithHint(err, "unset %s, or select the context with ACQUIRED_CONTEXT", contextfile.TokenVariable)
		}
		err := Usage("the token in %s was not issued by cluster %s, so it was not sent", contextfile.TokenVariable, c.Cluster)
		return ContextFile{}, WithHint(err, "unset %s, or select the token's cluster with ACQUIRED_CONTEXT", contextfile.TokenVariable)
	}
	g.tookTokenVariable = true
	c = c.Stranger()
	c.Token = value
	return c, nil
}

// maySendToken reports whether a token may be sent to a context's cluster. A token that a cluster issued goes only
// to that cluster. Any other token names no cluster so, as in client.LoadContext, it does not replace the
// credential of a context given by --context.
func (g *Globals) maySendToken(value string, c ContextFile) bool {
	var claims jwt.RegisteredClaims
	_, _, err := jwt.NewParser().ParseUnverified(value, &claims)
	if err == nil && strings.HasPrefix(claims.Issuer, token.Audience("")) {
		return claims.Issuer == token.Audience(c.Cluster)
	}
	return g.Context == "" || (c.Certificate == "" && c.Token == "")
}
