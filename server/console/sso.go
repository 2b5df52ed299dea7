package console

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/url"

	"acquired/proto/fault"
	"acquired/server/api/oauthapi"
	"acquired/server/api/sourceapi"
	"acquired/server/auth/idp"
	"acquired/server/auth/invitation"
	"acquired/server/rest"
)

// This file serves single sign-on through an identity provider (OpenID Connect or SAML). The provider's response yields
// a ticket, which the browser redeems for a session together with the secret in its login cookie. A trial login only
// tests a provider's configuration, and yields no ticket.

const (
	// samlPath receives a form that a provider's page posts, so it is exempt from the check of the origin.
	samlPath     = "/saml/acs"
	maxSAMLBytes = 1 << 20
)

func (s *site) handleSources(mux *http.ServeMux) {
	for pattern, handle := range map[string]func(http.ResponseWriter, *http.Request) error{
		"GET /login/{source}":          s.beginLogin,
		"GET /login/{source}/callback": s.finishOpenID,
		"POST " + samlPath:             s.finishSAML,
		"GET /session":                 s.redeemTicket,
		"GET /saml/metadata":           s.samlMetadata,
	} {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			ctx, cancel := context.WithTimeout(r.Context(), pageTimeout)
			defer cancel()
			err := handle(w, r.WithContext(ctx))
			if f, ok := errors.AsType[*fault.Fault](err); ok {
				_, next := s.startedLogin(r)
				s.write(w, rest.Status(f), "sso", content{Title: "The login failed", Data: ssoPage{Refusal: fault.Message(f), Next: next}})
			} else if err != nil {
				s.refuse(w, r, err)
			}
		})
	}
}

// ssoPage is a step of a login through a provider: a refusal, the choice of a provider, or the result of a trial.
type ssoPage struct {
	Refusal, Next string
	// Again is as in loginForm.
	Again bool
	sourceapi.Start
	sourceapi.Started
	sourceapi.Finished
}

func clientAddress(r *http.Request) string {
	host, _, err := net.SplitHostPort(r.RemoteAddr)
	if err != nil {
		return r.RemoteAddr
	}
	return host
}

// freshness returns how recent the login at the provider must be. If next is an application's authorization request,
// its prompt and max_age are passed on. Otherwise, again forces a new login.
func freshness(next string, again bool) (fresh idp.Freshness) {
	fresh.Prompt, fresh.MaxAge = oauthapi.Demands(next)
	if again && fresh == (idp.Freshness{}) {
		fresh.Prompt = "login"
	}
	return fresh
}

// beginLogin is reached by links and not by forms, because form-action in the content policy would block its redirect.
func (s *site) beginLogin(w http.ResponseWriter, r *http.Request) error {
	query := r.URL.Query()
	page := ssoPage{Next: localURL(query.Get("next")), Again: query.Has("again"), Start: sourceapi.Start{
		Source: r.PathValue("source"), Provider: query.Get("provider"), Trial: query.Get("trial"), Search: query.Get("q"), Address: clientAddress(r),
	}}
	page.Invitation = invitation.CodeIn(page.Next)
	page.Freshness = freshness(page.Next, page.Again)
	var err error
	if page.Started, err = s.Sources.Begin(r.Context(), page.Start); err != nil {
		return err
	}
	if page.URL == "" {
		s.write(w, http.StatusOK, "sso", content{Title: "Choose your organisation", Data: page})
		return nil
	}
	s.keepLogin(w, r, page.Started, page.Next)
	if page.Unreachable != "" {
		s.write(w, http.StatusServiceUnavailable, "sso", content{Title: "The identity provider is not answering", Data: page})
		return nil
	}
	http.Redirect(w, r, page.URL, http.StatusSeeOther)
	return nil
}

func (s *site) finishOpenID(w http.ResponseWriter, r *http.Request) error {
	secret, _ := s.startedLogin(r)
	finished, err := s.Sources.FinishOpenID(r.Context(), r.PathValue("source"), r.URL.Query(), secret, clientAddress(r))
	if err == nil {
		s.continueLogin(w, r, finished)
	}
	return err
}

func (s *site) finishSAML(w http.ResponseWriter, r *http.Request) error {
	finished, err := s.Sources.FinishSAML(r.Context(), r.PostFormValue("SAMLResponse"), r.PostFormValue("RelayState"), clientAddress(r))
	if err == nil {
		s.continueLogin(w, r, finished)
	}
	return err
}

func (s *site) continueLogin(w http.ResponseWriter, r *http.Request, finished sourceapi.Finished) {
	if finished.Ticket == "" {
		s.write(w, http.StatusOK, "sso", content{Title: "Trial login", Data: ssoPage{Finished: finished}})
		return
	}
	http.Redirect(w, r, "/session?"+url.Values{"ticket": {finished.Ticket}, "at": {finished.LoginTime}}.Encode(), http.StatusSeeOther)
}

func (s *site) redeemTicket(w http.ResponseWriter, r *http.Request) error {
	secret, next := s.startedLogin(r)
	credential, err := s.Sources.Redeem(r.Context(), r.URL.Query().Get("ticket"), r.URL.Query().Get("at"), secret, clientAddress(r))
	if err != nil {
		return err
	}
	s.setCookie(w, s.loginCookieOf(r), "", -1)
	s.setCookie(w, sessionCookie, credential.Token, 0)
	http.Redirect(w, r, next, http.StatusSeeOther)
	return nil
}

func (s *site) samlMetadata(w http.ResponseWriter, r *http.Request) error {
	metadata, err := s.Sources.SAMLMetadata(r.Context())
	if err == nil {
		w.Header().Set("Content-Type", "application/samlmetadata+xml")
		_, _ = w.Write(metadata)
	}
	return err
}
