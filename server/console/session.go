package console

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/subtle"
	"net/http"
	"net/url"
	"strings"
	"time"

	"acquired/fsm/core/command"
	"acquired/fsm/identity"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/api/sourceapi"
	"acquired/server/auth/authn"
	"acquired/server/auth/invitation"
	"acquired/server/auth/token"
	"acquired/server/rest"
)

// The names of the cookies. Over HTTPS, cookieName adds a prefix that binds them to the host.
const (
	sessionCookie = "acquired"
	// deviceCookie marks a remembered device, which needs no two-factor code.
	deviceCookie = "acquired-device"
	// browserCookie is a random secret, by which a repeated login form is known to come from the same browser.
	browserCookie = "acquired-browser"
)

func (s *site) cookieName(name string) string {
	if s.URL.Scheme == "https" {
		return "__Host-" + name
	}
	return name
}

func (s *site) cookie(r *http.Request, name string) string {
	c, err := r.Cookie(s.cookieName(name))
	if err != nil {
		return ""
	}
	return c.Value
}

// as returns an API connection that acts as the user of the request's session.
func (s *site) as(r *http.Request) *rest.Caller {
	authorization := ""
	if token := s.cookie(r, sessionCookie); token != "" {
		authorization = "Bearer " + token
	}
	if authn.AccessKeyID(authorization) != "" { // an access key cannot be used as a session
		authorization = ""
	}
	return s.API.As(r, authorization)
}

// setCookie sets a cookie that expires after the given seconds. Zero keeps it until the browser closes, and a
// negative number deletes it.
func (s *site) setCookie(w http.ResponseWriter, name, value string, seconds int) {
	c := &http.Cookie{
		Name: s.cookieName(name), Value: value, Path: "/", MaxAge: seconds,
		Secure: s.URL.Scheme == "https", HttpOnly: true, SameSite: http.SameSiteLaxMode,
	}
	if name == deviceCookie { // links from other sites do not need it
		c.SameSite = http.SameSiteStrictMode
	}
	http.SetCookie(w, c)
}

// loginForm is the data of the login page.
type loginForm struct {
	Next, Principal, Refusal string
	Remember                 bool
	// Again is true if the user is logged in, but must authenticate again.
	Again bool
	// Expired is "kept" or "lost" if a form was submitted after the session had expired.
	Expired string
	// Sources are the identity providers to offer.
	Sources []sourceapi.Link
}

// Once returns a new id for a copy of the form, so that a later login is not taken for a repetition.
func (loginForm) Once() string { return rand.Text() }

// Invited reports whether the user is on the way to an invitation.
func (f loginForm) Invited() bool { return invitation.CodeIn(f.Next) != "" }

// writeLogin shows the login page, with the confirmation of an action that has ended the session.
func (s *site) writeLogin(w http.ResponseWriter, r *http.Request, status int, form loginForm) {
	if s.Sources != nil {
		form.Sources = s.Sources.LoginLinks()
	}
	if s.cookie(r, browserCookie) == "" {
		s.setCookie(w, browserCookie, rand.Text(), 0)
	}
	notice, _ := url.QueryUnescape(s.cookie(r, noticeCookie))
	if notice != "" {
		s.setCookie(w, noticeCookie, "", -1)
	}
	warnings := s.newVisit(w, r).takeWarnings()
	s.write(w, status, "login", content{Title: "Log in", Data: form, Notice: notice, Warnings: warnings})
}

func (s *site) showLogin(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	s.writeLogin(w, r, http.StatusOK, loginForm{
		Next:      localURL(query.Get("next")),
		Principal: cmp.Or(query.Get("again"), query.Get("user")),
		Again:     query.Has("again"),
		Expired:   query.Get("expired"),
	})
}

// recentLoginWindow is how long a login counts as recent. Actions that let others act as the user require a
// recent login, so that access to an open browser is not enough.
const recentLoginWindow = time.Duration(identity.RecentNanos)

// requireRecentLogin reports whether the user logged in recently. If not, it redirects to the login page, which
// then continues to next.
func (v *visit) requireRecentLogin(next string) bool {
	if v.loggedInRecently() {
		return true
	}
	http.Redirect(v.w, v.Request, v.loginAgain(next), http.StatusSeeOther)
	return false
}

// afterRecentLogin wraps the page of a form. If the form requires a recent login, it asks for one before the user fills
// anything in. A login that the login page cannot repeat gets a note on the form instead.
func afterRecentLogin(show func(*visit) error) func(*visit) error {
	return func(v *visit) error {
		canRepeat := v.Me.Method == command.ByPassword || v.Me.Method == command.BySource
		if !canRepeat || !actions[v.PathValue("action")].needsRecentLogin {
			return show(v)
		}
		f, err := v.openForm(v.URL.Query())
		if err != nil || !f.lacksRecentLogin(v) || f.detour != nil && f.detour(v, f.values) != nil {
			return show(v)
		}
		return v.goTo(v.loginAgain(v.URL.RequestURI()))
	}
}

// loginAgain returns the address of the login page that asks the user for a recent login, and continues to next.
func (v *visit) loginAgain(next string) string {
	return address("/login", "next", next, "again", v.Me.Principal)
}

// loggedInRecently infers the time of the login from the credential's expiry, which is token.MaxLifetime after it.
func (v *visit) loggedInRecently() bool {
	return time.Until(time.Unix(v.Me.ExpiresUnix, 0)) > token.MaxLifetime-recentLoginWindow
}

// localURL returns the address if it is a path on this site, and "/" otherwise. It prevents open redirects.
func localURL(address string) string {
	u, err := url.Parse(address)
	if err != nil || u.Scheme != "" || u.Host != "" {
		return "/"
	}
	isAbsolutePath := strings.HasPrefix(address, "/") && !strings.HasPrefix(address, "//")
	if !isAbsolutePath || strings.ContainsAny(address, "\\\r\n\t") {
		return "/"
	}
	return address
}

// login handles the login form. A user who has no password yet may enter a credential instead.
func (s *site) login(w http.ResponseWriter, r *http.Request) {
	form := loginForm{
		Next:      localURL(r.PostFormValue("next")),
		Principal: strings.TrimSpace(r.PostFormValue("principal")),
		Remember:  r.PostFormValue("remember") != "",
	}
	name := form.Principal
	if !strings.HasPrefix(name, "/") {
		name = "/user/" + name
	}
	request := &pb.LoginPasswordRequest{
		Principal: name, Password: r.PostFormValue("password"), Code: r.PostFormValue("code"), Device: s.cookie(r, deviceCookie),
		SetUpCodes: true, CodesId: r.PostFormValue("codes"),
	}
	if form.Remember {
		request.Remember = browserOf(r.UserAgent())
	}
	credential, err := s.loginOnce(r, request)
	if codes := postedCodes(r, request.CodesId); err != nil && codes != nil {
		s.askFirstCode(w, r, form, codes, firstCodeRefusal(err))
		return
	}
	if err != nil {
		form.Refusal = err.Error()
		s.writeLogin(w, r, rest.Status(err), form)
		return
	}
	if credential.NewCodes != nil {
		s.askFirstCode(w, r, form, credential.NewCodes, fieldRefusal{})
		return
	}
	if credential.Device != "" {
		s.setCookie(w, deviceCookie, credential.Device, identity.DeviceNanos/int(time.Second))
	}
	s.setCookie(w, sessionCookie, credential.Token, 0)
	if len(credential.RecoveryCodes) > 0 {
		s.showFirstRecoveryCodes(w, form, credential.RecoveryCodes)
		return
	}
	http.Redirect(w, r, form.Next, http.StatusSeeOther)
}

const (
	// doubleClickWindow is how long a browser can repeat its login form, and get the same session.
	doubleClickWindow = 10 * time.Second
	loginTimeout      = time.Minute
)

// loginOnce logs in, or returns the credential that the same form of the same browser has just obtained. A browser that
// holds the session can also reload the page with its first recovery codes.
func (s *site) loginOnce(r *http.Request, request *pb.LoginPasswordRequest) (*pb.Credential, error) {
	// A second click cancels the first request, which may already have used up the code.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), loginTimeout)
	defer cancel()
	api := pb.NewIdentityClient(s.API.As(r, ""))
	var key repeatKey
	if r.PostFormValue("once") != "" {
		key = repeatKeyOf(r, s.cookie(r, browserCookie))
	}
	credential, age, err := s.logins.answer(key, func() (*pb.Credential, time.Duration, error) {
		credential, err := api.LoginPassword(ctx, request)
		if len(credential.GetRecoveryCodes()) > 0 {
			return credential, recentLoginWindow, err
		}
		return credential, doubleClickWindow, err
	})
	if err != nil || age < doubleClickWindow {
		return credential, err
	}
	if subtle.ConstantTimeCompare([]byte(s.cookie(r, sessionCookie)), []byte(credential.Token)) == 1 {
		return credential, nil
	}
	return api.LoginPassword(ctx, request)
}

// browserOf returns a label for the list of remembered devices, such as "Firefox on Linux", from a User-Agent
// header.
func browserOf(agent string) string {
	firstMatch := func(fallback string, names ...string) string {
		for _, name := range names {
			if strings.Contains(agent, name) {
				return name
			}
		}
		return fallback
	}
	// The order matters, because a User-Agent can also contain names that come later in its list.
	browser := firstMatch("a browser", "Edg", "Firefox", "Chrome", "Safari")
	if browser == "Edg" {
		browser = "Edge"
	}
	system := firstMatch("an unknown system", "Android", "iPhone", "iPad", "Windows", "Mac", "Linux")
	return browser + " on " + system
}

// logout revokes the session in the cluster, which also invalidates any copy of its credential.
func (s *site) logout(w http.ResponseWriter, r *http.Request) {
	c := s.as(r)
	identity := pb.NewIdentityClient(c)
	me, err := identity.Whoami(r.Context(), &pb.WhoamiRequest{})
	if err == nil && me.Session != "" {
		_, err = identity.Revoke(r.Context(), &pb.RevokeRequest{Principal: me.Principal, Session: me.Session})
	}
	if err != nil && fault.KindOf(err) != fault.Unauthenticated {
		s.refuse(w, r, err)
		return
	}
	s.setCookie(w, sessionCookie, "", -1)
	if s.cookie(r, draftCookie) != "" {
		s.setCookie(w, draftCookie, "", -1)
	}
	http.Redirect(w, r, s.afterLogout(r), http.StatusSeeOther)
}

// start handles the login link that the node printed, and logs the browser in.
func (s *site) start(w http.ResponseWriter, r *http.Request) {
	if from := r.Header.Get("Sec-Fetch-Site"); from != "" && from != "none" {
		s.refuse(w, r, fault.Denied.New("this login link cannot be opened from another page: paste it into the address bar"))
		return
	}
	credential, err := s.Start(r.Context(), r.PathValue("key"))
	if err != nil {
		s.refuse(w, r, err)
		return
	}
	s.setCookie(w, sessionCookie, credential, 0)
	http.Redirect(w, r, "/", http.StatusSeeOther)
}
