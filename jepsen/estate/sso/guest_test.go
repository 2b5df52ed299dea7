package sso

import (
	"net/url"
	"regexp"
	"testing"

	"acquired/jepsen/estate"
)

// invite returns the address that starts a login at a source, on the way to a new invitation.
func (s *site) invite(source string) string {
	s.Run("project", "member", "add", "/project/physics", "guest@example.com", "--invite")
	shown := s.succeeds("code=", "", "project", "invitation", "link", "/project/physics", "guest@example.com")
	next := regexp.MustCompile(`/invitation\S+`).FindString(shown)
	return s.console + "/login/" + source + "?next=" + url.QueryEscape(next)
}

func TestGuestsAndStrangers(t *testing.T) {
	t.Parallel()
	estate.Need(t, "node")
	o := startOpenID(t, startSite(t, 1))
	const gina, stranger, password = "/user/sso-guests/gina", "uninvited-person", "typed-in-the-wrong-field"
	link := o.invite("sso")
	wantRefused := func(address, pattern string) {
		t.Helper()
		b := o.newBrowser()
		b.wantRefusal(b.authorize(address, stranger), pattern)
	}
	o.put("sso", "--no-guests")
	wantRefused(link, "no account here")
	o.put("sso")
	wantRefused(link, "no account here")
	o.put("sso", "--guests")
	wantRefused(o.console+"/login/sso", stranger+", but have no account here")
	wantRefused(link+"0", "no account here")

	b := o.newBrowser()
	offer := b.authorize(link, "gina")
	o.wantRoles(gina, "")
	o.audited(gina, "guest of /project/physics")
	wantRefused(link, "already created an account")
	pageOf(b.client.PostForm(o.console+"/invitation", offer.url.Query()))
	o.wantRoles(gina, inPhysics)
	o.wantLogin("gina", gina)
	wantRefused(link, "invitation is not valid")

	b = o.newBrowser()
	b.wantRefusal(b.submit(b.open(o.console+"/login"), "principal", password, "password", "x"), "wrong user name")
	o.audited("/", "failed login of an unknown name")
	o.wantNoSecrets(gina, stranger, password)
}
