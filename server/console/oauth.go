package console

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"strings"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/api/oauthapi"
)

// handleProvider adds the pages of the OpenID provider.
func (s *site) handleProvider(mux *http.ServeMux, protection *http.CrossOriginProtection) {
	mux.HandleFunc("GET "+oauthapi.AuthorizePath, func(w http.ResponseWriter, r *http.Request) {
		s.authorize(w, r, r.URL.Query(), oauthapi.NotAsked)
	})
	mux.HandleFunc("POST /oauth/consent", s.answerConsent)
	mux.HandleFunc("GET /oauth/logout", s.askLogout)
	mux.HandleFunc("POST /oauth/logout/confirm", s.logout)
	mux.HandleFunc("POST /me/consents", s.page(revokeConsent))
	// Clients may post these requests from their own pages. That changes nothing, and the browser
	// sends the session cookie only with the GET that follows.
	for _, address := range []string{oauthapi.AuthorizePath, "/oauth/logout"} {
		protection.AddInsecureBypassPattern("POST " + address)
		mux.HandleFunc("POST "+address, func(w http.ResponseWriter, r *http.Request) {
			http.Redirect(w, r, address+"?"+r.PostForm.Encode(), http.StatusSeeOther)
		})
	}
}

// relaxForClients adapts the security headers of the pages that a client's login passes through.
func relaxForClients(h http.Header, r *http.Request) {
	under := func(prefix string) bool { return strings.HasPrefix(r.URL.Path, prefix) }
	// This header would disconnect a login pop-up from the page that opened it.
	if under("/oauth/") || under("/login") || under("/session") || under("/saml/") || under(termsPath) {
		h.Del("Cross-Origin-Opener-Policy")
	}
	// Chromium applies form-action to every redirect after a form, including those that the client adds.
	leadsOn := r.URL.Path == "/login" || r.URL.Path == termsPath
	if under("/oauth/") || leadsOn && strings.HasPrefix(r.FormValue("next"), oauthapi.AuthorizePath+"?") {
		h.Set("Content-Security-Policy", strings.Replace(policy, "form-action 'self'; ", "", 1))
	}
}

// scopeTexts explain the scopes to a user.
var scopeTexts = map[string]string{
	"openid":           "See your user name",
	"profile":          "See your full name",
	"email":            "See your e-mail address",
	"groups":           "See your projects and roles",
	"offline_access":   "Keep this access for up to 30 days, even after you log out",
	"acquired":         "Act as you in acquired, with all your permissions, including spending money",
	"acquired.read":    "Read everything that you can read in acquired, including your files",
	"acquired.gateway": "Act as you at other services that accept acquired's tokens",
}

func explainScopes(scopes []string) (texts []string) {
	for _, scope := range scopes {
		texts = append(texts, scopeTexts[scope])
	}
	return texts
}

// consentPage asks whether a client may log the user in.
type consentPage struct {
	oauthapi.Step
	Access []string
	// Request is the query of the authorization request.
	Request string
}

func (s *site) authorize(w http.ResponseWriter, r *http.Request, query url.Values, answer oauthapi.Answer) {
	ctx, cancel := context.WithTimeout(r.Context(), pageTimeout)
	defer cancel()
	if s.termsComeFirst(w, r.WithContext(ctx), query) {
		return
	}
	step, err := s.Provider.Authorize(ctx, query, s.cookie(r, sessionCookie), answer)
	switch {
	case err != nil:
		s.refuse(w, r, err)
	case step.Consent != nil:
		page := consentPage{Step: step, Access: explainScopes(step.Consent.Scopes), Request: query.Encode()}
		s.write(w, http.StatusOK, "consent", content{Title: "Allow an application", Data: page})
	case step.Login != "":
		login := url.Values{"next": {step.Login}}
		if step.Principal != "" {
			login.Set("again", step.Principal)
		}
		http.Redirect(w, r, "/login?"+login.Encode(), http.StatusSeeOther)
	default:
		http.Redirect(w, r, step.Redirect, http.StatusSeeOther)
	}
}

// termsComeFirst redirects a user who has not accepted the terms of use to the terms page, and reports whether it has
// written a response. With prompt=none no page may be shown, so the client is told that the user must log in.
func (s *site) termsComeFirst(w http.ResponseWriter, r *http.Request, query url.Values) bool {
	if s.cookie(r, sessionCookie) == "" {
		return false
	}
	res, err := pb.NewPeopleClient(s.as(r)).Terms(r.Context(), &pb.TermsRequest{WithoutText: true})
	switch {
	case err != nil && fault.KindOf(err) != fault.Unauthenticated:
		s.refuse(w, r, err)
	case !res.GetPending():
		return false
	case query.Get("prompt") == "none":
		anonymous := r.Clone(r.Context())
		anonymous.Header.Del("Cookie")
		s.authorize(w, anonymous, query, oauthapi.NotAsked)
	default:
		http.Redirect(w, r, address(termsPath, "next", oauthapi.AuthorizePath+"?"+query.Encode()), http.StatusSeeOther)
	}
	return true
}

func (s *site) answerConsent(w http.ResponseWriter, r *http.Request) {
	query, err := url.ParseQuery(r.PostFormValue("request"))
	if err != nil {
		s.refuse(w, r, fault.Invalid.New("the form is malformed"))
		return
	}
	answer := oauthapi.Denied
	if r.PostFormValue("answer") == "allow" {
		answer = oauthapi.Allowed
	}
	s.authorize(w, r, query, answer)
}

// askLogout shows a confirmation instead of logging out, because any site can send a browser to this URL.
func (s *site) askLogout(w http.ResponseWriter, r *http.Request) {
	s.write(w, http.StatusOK, "logout", content{Title: "Log out", Data: r.URL.RawQuery})
}

// afterLogout returns where the browser goes once it is logged out.
func (s *site) afterLogout(r *http.Request) string {
	if query, err := url.ParseQuery(r.PostFormValue("request")); err == nil && len(query) > 0 && s.Provider != nil {
		return cmp.Or(s.Provider.AfterLogout(query), "/login")
	}
	return "/login"
}

func revokeConsent(v *visit) error {
	if _, err := pb.NewOauthClient(v.Caller).RevokeConsent(v.Context(), &pb.RevokeConsentRequest{Client: v.PostFormValue("client")}); err != nil {
		return v.refuseOnProfile(err)
	}
	return v.confirm("Revoked the application's access.", "/me")
}
