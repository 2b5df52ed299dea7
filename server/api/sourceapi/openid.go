package sourceapi

import (
	"context"
	"net/url"

	"acquired/fsm/source"
	"acquired/proto/fault"
	"acquired/server/auth/idp"
)

// redirectURI differs between sources, so that one provider's code is never sent to another.
func (a *API) redirectURI(name string) string { return a.console + "/login/" + name + "/callback" }

// openIDLogin derives the nonce (16 bytes) and the PKCE verifier (32 bytes) from the state, so that any node can
// finish the login.
func (a *API) openIDLogin(state loginState) (idp.OpenIDLogin, error) {
	secret, err := a.derive(48, "openid", state.text)
	if err != nil {
		return idp.OpenIDLogin{}, err
	}
	return idp.OpenIDLogin{
		Redirect: a.redirectURI(state.source), State: state.text, Nonce: encoding.EncodeToString(secret[:16]), Verifier: encoding.EncodeToString(secret[16:]),
	}, nil
}

func (a *API) beginOpenID(ctx context.Context, s loaded, state loginState, start Start) (string, error) {
	provider, err := idp.DiscoverOpenID(ctx, s.config)
	if err != nil {
		return "", err
	}
	login, err := a.openIDLogin(state)
	if err != nil {
		return "", err
	}
	return provider.Begin(login, start.Freshness)
}

// FinishOpenID handles the redirect from the OpenID provider of the named source.
func (a *API) FinishOpenID(ctx context.Context, name string, query url.Values, browserSecret, address string) (Finished, error) {
	return a.finish(ctx, source.OpenID, query.Get("state"), address, func(s loaded, state loginState) (claims idp.Attributes, user idp.User, err error) {
		switch {
		case s.Name != name:
			return nil, user, fault.Unauthenticated.New("the response came to the redirect URI of source %s, but the login was started with another source", fault.Quote(name))
		case !state.startedBy(browserSecret):
			return nil, user, errOtherBrowser()
		}
		provider, err := idp.DiscoverOpenID(ctx, s.config)
		if err != nil {
			return nil, user, err
		}
		login, err := a.openIDLogin(state)
		if err != nil {
			return nil, user, err
		}
		if claims, err = provider.Finish(ctx, login, s.secret, query, a.now()); err != nil {
			return nil, user, err
		}
		user, err = provider.User(claims)
		return claims, user, err
	})
}
