package web

import (
	"context"
	"encoding/base64"
	"errors"
	"net"
	"net/http"
	"net/url"
	"strings"

	"acquired/proto/fault"
	"acquired/server/internal/sourceapi"
	"acquired/server/rest"
)

const (
	// loginCookie ties a login at a provider to the browser that started it. It holds a secret and the next page.
	loginCookie = "acquired-login"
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
				s.write(w, rest.Status(f), "sso", content{Title: "The login failed", Data: ssoPage{Refusal: f.Message, Next: next}})
			} else if err != nil {
				s.refuse(w, r, err)
			}
		})
	}
}

// ssoPage is a step of a login through a provider: a refusal, the choice of a provider, or the result of a trial.
type ssoPage struct {
	Refusal, Next string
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

// startedLogin reads the login cookie.
func (s *site) startedLogin(r *http.Request) (secret, next string) {
	secret, encoded, _ := strings.Cut(s.cookie(r, loginCookie), ".")
	decoded, _ := base64.RawURLEncoding.DecodeString(encoded)
	return secret, ours(string(decoded))
}

// beginLogin is reached by links and not by forms, because form-action in the content policy would block its redirect.
func (s *site) beginLogin(w http.ResponseWriter, r *http.Request) error {
	query := r.URL.Query()
	page := ssoPage{Next: ours(query.Get("next")), Start: sourceapi.Start{
		Source: r.PathValue("source"), Provider: query.Get("provider"), Trial: query.Get("trial"), Reauthenticate: query.Has("again"), Address: clientAddress(r),
	}}
	var err error
	if page.Started, err = s.Sources.Begin(r.Context(), page.Start); err != nil {
		return err
	}
	if page.URL == "" {
		s.write(w, http.StatusOK, "sso", content{Title: "Choose your organisation", Data: page})
		return nil
	}
	s.setCookie(w, loginCookie, page.Secret+"."+base64.RawURLEncoding.EncodeToString([]byte(page.Next)), 0)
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
	http.Redirect(w, r, "/session?"+url.Values{"ticket": {finished.Ticket}}.Encode(), http.StatusSeeOther)
}

func (s *site) redeemTicket(w http.ResponseWriter, r *http.Request) error {
	secret, next := s.startedLogin(r)
	credential, err := s.Sources.Redeem(r.Context(), r.URL.Query().Get("ticket"), secret, clientAddress(r))
	if err != nil {
		return err
	}
	s.setCookie(w, loginCookie, "", -1)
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
