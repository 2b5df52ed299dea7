package console

import (
	"encoding/base64"
	"net/http"
	"strings"

	"acquired/server/api/sourceapi"
)

// A login cookie ties a login at a provider to the browser that started it. It holds a secret and the next
// page. Each login has its own, so that several tabs can log in at once.
const (
	loginCookie        = "acquired-login"
	loginCookieSeconds = 20 * 60
	// Beyond these bounds the oldest logins are dropped, because proxies limit the size of headers.
	maxLoginCookies, maxLoginCookieBytes = 16, 6 << 10
)

// keepLogin sets the cookie of a login that has started.
func (s *site) keepLogin(w http.ResponseWriter, r *http.Request, started sourceapi.Started, next string) {
	value := started.Secret + "." + base64.RawURLEncoding.EncodeToString([]byte(next))
	count, size := 1, len(value)
	cookies := r.Cookies() // browsers send the oldest first
	for i := len(cookies) - 1; i >= 0; i-- {
		suffix, ok := strings.CutPrefix(cookies[i].Name, s.cookieName(loginCookie))
		if !ok {
			continue
		}
		count, size = count+1, size+len(cookies[i].Value)
		if count > maxLoginCookies || size > maxLoginCookieBytes {
			s.setCookie(w, loginCookie+suffix, "", -1)
		}
	}
	s.setCookie(w, loginCookie+started.Tag, value, loginCookieSeconds)
}

// loginCookieOf returns the name of the cookie for the login that a request continues.
func (s *site) loginCookieOf(r *http.Request) string {
	for _, parameter := range []string{"state", "RelayState", "ticket"} {
		if name := loginCookie + sourceapi.TagOf(r.FormValue(parameter)); s.cookie(r, name) != "" {
			return name
		}
	}
	return loginCookie // the request names no login of this browser
}

// startedLogin reads the login cookie.
func (s *site) startedLogin(r *http.Request) (secret, next string) {
	secret, encoded, _ := strings.Cut(s.cookie(r, s.loginCookieOf(r)), ".")
	decoded, _ := base64.RawURLEncoding.DecodeString(encoded)
	return secret, localURL(string(decoded))
}
