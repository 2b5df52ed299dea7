//go:build !quick

package clustertest

import (
	"net/url"
	"strings"
	"testing"
	"time"

	"acquired/fsm/source"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

func TestOpenIDTokenHint(t *testing.T) {
	testProvider(t, func(t *testing.T, s *openIDSite) {
		a := s.register(&pb.ClientSettings{Id: wiki, Trusted: true, LogoutRedirects: []string{"https://wiki.test/bye"}})
		other := s.register(&pb.ClientSettings{Id: "/workload/other", Trusted: true})
		hint, foreign := a.session().ID, other.session().ID
		unsigned := hint[:strings.LastIndexByte(hint, '.')] + foreign[strings.LastIndexByte(foreign, '.'):]
		time.Sleep(31 * time.Minute)
		s.want("an expired hint", s.user.send(a.request("id_token_hint", hint, "prompt", "none"), nil), 303, "code=")
		for _, wrong := range []string{foreign, unsigned, "rubbish"} {
			s.want("a wrong hint", s.user.send(a.request("id_token_hint", wrong), nil), 303, "error=invalid_request")
		}

		const manager = "/user/manager"
		s.check(s.operator.Identity.SetPassword(t.Context(), &pb.SetPasswordRequest{Principal: manager, Password: rosasWords}))
		s.want("another login", s.user.login(manager, rosasWords, "", "/"), 303, "/")
		s.want("another user, silently", s.user.send(a.request("id_token_hint", hint, "prompt", "none"), nil), 303, "error=login_required")
		time.Sleep(5 * time.Second)
		login, _ := url.Parse(s.user.send(a.request("id_token_hint", hint), nil).header.Get("Location"))
		s.want("another login", s.user.login(manager, rosasWords, "", "/"), 303, "/")
		s.want("another user again", s.user.send(login.Query().Get("next"), nil), 303, "error=login_required")
		s.login()
		s.want("the hinted user", s.user.send(login.Query().Get("next"), nil), 303, "code=")

		page := s.user.send("/oauth/logout?post_logout_redirect_uri=https://wiki.test/bye&id_token_hint="+unsigned, nil)
		if to := s.answer(page, "/oauth/logout/confirm", "").header.Get("Location"); to != "/login" {
			t.Errorf("a logout with an unsigned hint leads to %s", to)
		}

		keys, err := s.operator.Identity.SigningKeys(t.Context(), &pb.SigningKeysRequest{})
		s.check(keys, err)
		s.check(s.operator.Identity.RevokeSigningKey(t.Context(), &pb.RevokeSigningKeyRequest{Id: keys.Keys[0].Id}))
		time.Sleep(2 * time.Second)
		s.login()
		s.want("a hint with a retired key", s.user.send(a.request("id_token_hint", hint), nil), 303, "error=login_required")
		for parameters, want := range map[string]string{
			"https://wiki.test/bye":                           "https://wiki.test/bye",
			"https://wiki.test/bye&client_id=" + wiki:         "https://wiki.test/bye",
			"https://wiki.test/bye&client_id=/workload/other": "/login",
			"https://wiki.test/unregistered":                  "/login",
		} {
			s.login()
			page := s.user.send("/oauth/logout?id_token_hint="+hint+"&post_logout_redirect_uri="+parameters, nil)
			if to := s.answer(page, "/oauth/logout/confirm", "").header.Get("Location"); to != want {
				t.Errorf("a logout to %s with a retired key leads to %s, want %s", parameters, to, want)
			}
		}
	})
}

func TestOpenIDOfflineAccessEndsWithTheKeyLifetime(t *testing.T) {
	testProvider(t, func(t *testing.T, s *openIDSite) {
		const ida = "/user/uni/ida"
		leader := s.Node(leaderOf(t, s.operator))
		s.check(nil, inside(leader).ProposeAsOperator(source.Record.Name, &statev1.RecordSourceRequest{Source: &pb.SourceConfig{
			Name: "uni", Kind: source.LDAP, Base: "dc=org", Into: "/user/uni", NoPasswords: true, LocalPasswords: true, KeyLifetimeSeconds: 120,
		}}))
		s.check(nil, inside(leader).SyncUsers("uni", &statev1.SourceUser{Id: "1", Name: "ida"}))
		s.check(s.operator.Identity.SetPassword(t.Context(), &pb.SetPasswordRequest{Principal: ida, Password: rosasWords}))
		time.Sleep(time.Second)
		s.want("a local password", s.user.login(ida, rosasWords, "", "/"), 303, "/")

		a := s.register(&pb.ClientSettings{Id: wiki, Trusted: true, Device: true})
		device := s.tokens(a.post("/oauth/device", "scope", "openid offline_access"))
		s.user.send("/device", url.Values{"code": {device.UserCode}, "answer": {"approve"}})
		byDevice := s.tokens(a.post("/oauth/token", "grant_type", "urn:ietf:params:oauth:grant-type:device_code", "device_code", device.DeviceCode))
		byCode := a.session("scope", "openid offline_access")
		time.Sleep(time.Minute)
		byDevice, byCode = s.tokens(a.refresh(byDevice)), s.tokens(a.refresh(byCode))
		time.Sleep(61 * time.Second)
		s.want("a late refresh of the code flow", a.refresh(byCode), 400, "invalid_grant")
		s.want("a late refresh of the device flow", a.refresh(byDevice), 400, "invalid_grant")
	})
}

func TestOpenIDClientRequiresARole(t *testing.T) {
	testProvider(t, func(t *testing.T, s *openIDSite) {
		s.Make("/role/staff")
		a := s.register(&pb.ClientSettings{Id: wiki, RequiredRoles: []string{"/role/staff"}})
		s.want("without the role", s.user.send(a.request(), nil), 303, "error=access_denied")
		s.tokens(a.post("/oauth/token", "grant_type", "client_credentials"))

		s.put(&pb.ClientSettings{Id: wiki, RequiredRoles: []string{"/role/staff", "/project/physics"}}, false)
		session, code := a.session(), a.code()
		s.check(s.operator.Project.RemoveMember(t.Context(), &pb.RemoveMemberRequest{Project: "/project/physics", Principal: rosa}))
		s.want("an access token after leaving", s.bearer("/oauth/userinfo", session.Access), 401, "invalid_token")
		s.want("a refresh after leaving", a.refresh(session), 400, "lacks the role")
		s.want("a code after leaving", a.redeem(code), 400, "lacks the role")

		for name, want := range map[string]string{"/role/none": "/role/none", "/role": "is a directory", rosa: "name a role"} {
			settings := &pb.ClientSettings{Id: wiki, RequiredRoles: []string{name}}
			if _, err := s.operator.Oauth.PutClient(t.Context(), &pb.PutClientRequest{Client: settings}); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("requiring %s: got %v, want %q", name, err, want)
			}
		}
	})
}

func TestOpenIDUserNamesAreNeverShared(t *testing.T) {
	testProvider(t, func(t *testing.T, s *openIDSite) {
		a := s.register(&pb.ClientSettings{Id: wiki, Trusted: true})
		// A # in the name that is wanted stands for the subject.
		wantName := func(principal, want string) {
			t.Helper()
			s.check(s.operator.Identity.SetPassword(t.Context(), &pb.SetPasswordRequest{Principal: principal, Password: rosasWords}))
			s.want("the login", s.user.login(principal, rosasWords, "", "/"), 303, "/")
			claims, _ := s.idClaims(a.session().ID)
			if want = strings.Replace(want, "#", claims["sub"].(string), 1); claims["username"] != want {
				t.Errorf("%s has the user name %v, want %s", principal, claims["username"], want)
			}
		}
		s.Make("/user/ida", "/user/Ida", "/user/guests/root")
		wantName("/user/ida", "ida")
		wantName("/user/Ida", "ida~#")
		wantName("/user/guests/root", "root~#")

		s.Change(&pb.Change{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: "/user/ida", Name: "ida.old"}}})
		s.Make("/user/ida")
		wantName("/user/ida", "ida~#")
		s.check(s.operator.Identity.SetUnixName(t.Context(), &pb.SetUnixNameRequest{Principal: "/user/guests/root", Name: "ida"}))
		wantName("/user/guests/root", "ida")
	})
}
