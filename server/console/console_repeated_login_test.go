package console_test

import (
	"context"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/server/servertest"
)

var recoveryCode = regexp.MustCompile(`<li><code>([^<]+)</code></li>`)

func (p page) recoveryCodes() (codes []string) {
	for _, found := range recoveryCode.FindAllStringSubmatch(p.html, -1) {
		codes = append(codes, found[1])
	}
	return codes
}

// withRecoveryCodes turns two-factor login on for sam, and returns a browser without a session.
func withRecoveryCodes(t *testing.T) (*servertest.Cluster, *browser, []string) {
	cluster := startWithUnit(t)
	sam, _ := logInWithPassword(t, cluster, "/user/sam")
	setup := sam.get("/me/codes")
	_, code := setup.scan(t)
	codes := sam.submitTo(setup, "/me/codes", "code", code).recoveryCodes()
	sam.setSession("")
	return cluster, sam, codes
}

func (b *browser) loginForm(code string) shownForm {
	return b.get("/login").shownForms(b.t, "post")[0].with("principal", "sam").with("password", zoePassword).with("code", code)
}

// click sends a form without following the answer, and returns the session that it gives, or "".
func (b *browser) click(ctx context.Context, f shownForm) string {
	req, _ := http.NewRequestWithContext(ctx, http.MethodPost, console+f.action, strings.NewReader(f.values.Encode()))
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	for _, cookie := range b.Jar.Cookies(req.URL) {
		req.AddCookie(cookie)
	}
	res, err := b.Transport.RoundTrip(req)
	if err != nil {
		return ""
	}
	defer res.Body.Close()
	for _, cookie := range res.Cookies() {
		if cookie.Name == "acquired" {
			return cookie.Value
		}
	}
	return ""
}

func TestADoubleClickLogsInOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, sam, codes := withRecoveryCodes(t)
		form := sam.loginForm(codes[0])
		var sessions [3]string
		var clicks sync.WaitGroup
		for i := range 2 {
			clicks.Go(func() { sessions[i] = sam.click(t.Context(), form) })
		}
		clicks.Wait()
		sessions[2] = sam.click(t.Context(), form)
		if sessions[0] == "" || sessions[1] != sessions[0] || sessions[2] != sessions[0] {
			t.Errorf("got the sessions %.20q, want the same one each time", sessions)
		}
		login, err := cluster.Operator().Identity.Password(t.Context(), &pb.PasswordRequest{Principal: "/user/sam"})
		if err != nil || int(login.RecoveryCodes) != len(codes)-1 || login.FailedLogins != 0 {
			t.Errorf("got %v, %v, want one recovery code used and no failed login", login, err)
		}

		const refusal = "wrong user name, password or two-factor code"
		other := logIn(t, cluster, "/user/ann")
		other.sendForm("", form).want(t, http.StatusUnauthorized, refusal)
		other.sendForm("", form).want(t, http.StatusUnauthorized, refusal) // now with a cookie of its own
		sam.sendForm("", sam.loginForm(codes[0])).want(t, http.StatusUnauthorized, refusal)
		time.Sleep(11 * time.Second) // of virtual time
		sam.sendForm("", form).want(t, http.StatusUnauthorized, refusal)
	})
}

func TestReloadingRecoveryCodesShowsTheSamePage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithUnit(t)
		sam, _ := logInWithPassword(t, cluster, "/user/sam")
		setup := sam.get("/me/codes")
		_, code := setup.scan(t)
		first := sam.submitTo(setup, "/me/codes", "code", code)
		time.Sleep(3 * time.Minute) // of virtual time, in which the code expires
		sam.submitTo(setup, "/me/codes", "code", code).says(t, first.recoveryCodes()[0], "!no longer work")

		requireTwoFactorOf(t, cluster, "/user/unit/yan")
		yan, setup := logInWithPassword(t, cluster, "/user/unit/yan")
		_, code = setup.scan(t)
		reload := func() page { return yan.submitTo(setup, "/login", "password", zoePassword, "code", code) }
		first = reload()
		time.Sleep(3 * time.Minute)
		reload().says(t, first.recoveryCodes()[0])
		yan.setSession("")
		reload().want(t, http.StatusUnauthorized, "is wrong")
	})
}
