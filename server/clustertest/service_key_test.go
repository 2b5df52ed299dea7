//go:build !quick

package clustertest

import (
	"net/url"
	"regexp"
	"testing"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/api"
	"acquired/proto/fault"
)

func TestServiceKeyOpensNothingElse(t *testing.T) {
	testProvider(t, func(t *testing.T, s *openIDSite) {
		g := newGateway(t, s.Cluster)
		form := "/do/create-service-key?principal=" + url.QueryEscape(rosa)
		page := s.user.send(form, url.Values{"principal": {rosa}, "name": {"<notebook>"}, "resource": {"llm"}, "project": {"lab"}, "once": {"ABCDEFGHIJKLMNOPQRSTUVWXYZ"}})
		shown := regexp.MustCompile(`([A-Z2-7]{20}):([\w-]{40})`).FindStringSubmatch(string(page.body))
		if shown == nil {
			t.Fatalf("the console: got %d %s, want a key", page.status, page.body)
		}
		key := &pb.CreateAccessKeyResponse{Id: shown[1], Secret: shown[2]}
		s.want("the list of keys", s.user.send("/me/keys", nil), 200, "only for /resource/llm, project /project/lab")
		s.want("the name of the key", s.user.send("/me/keys", nil), 200, "&lt;notebook&gt;")

		for _, header := range []string{basicHeader(key), bearerHeader(key)} {
			if user, err := g.authenticate(header, soldResource); user.GetPrincipal() != rosa || user.GetProject() != payingProject {
				t.Errorf("Authenticate: got %v and %v, want rosa in the key's project", user, err)
			}
			if res, err := g.reserve(header, ""); res.GetSale().GetProject() != payingProject {
				t.Errorf("Reserve: got %v and %v, want a sale to the key's project", res, err)
			}
			if _, err := g.reserve(header, "physics"); deniedReason(err) != "credential" {
				t.Errorf("another project of rosa: got %v, want a bad credential", err)
			}
			if _, err := g.authenticate(header, otherResource); deniedReason(err) != "credential" {
				t.Errorf("another service: got %v, want a bad credential", err)
			}
			for name := range methodsIn("acquired.v1") {
				if call, _ := api.Find(name); !call.Open {
					wantRefusal(t, name, g.callerWith(header).sent(t.Context(), name, nil), fault.Unauthenticated)
				}
			}
			for _, address := range []string{"/v1/identity/whoami", "/dav/", "/oauth/userinfo"} {
				s.want(address, s.backend.send(address, nil, "Authorization", header), 401, "")
			}
			s.want("the console", s.backend.send("/me/keys", nil, "Authorization", header), 303, "/login")
		}
		s.want("as an OpenID client", application{s, key.Id, key.Secret}.post("/oauth/token", "grant_type", "client_credentials"), 401, "invalid_client")
		wantSigns(t, s.operator, "LoginSigned", key, false)
		if shown := tokenShown(t, s.Cluster, key.Id+":"+key.Secret); shown.Valid {
			t.Errorf("Inspect: got %v, want it invalid", shown)
		}

		_, err := g.authenticate("Bearer "+key.Secret, soldResource)
		if want := (answer{fault.Denied, "ID:SECRET"}); !want.is(err) {
			t.Errorf("only the secret: got %v, want %v", err, want)
		}
		blank := s.user.send(form, url.Values{"principal": {rosa}, "resource": {" "}, "once": {"BBCDEFGHIJKLMNOPQRSTUVWXYZ"}})
		s.want("a form without a service", blank, 400, "")

		forPhysics := bearerHeader(g.key(&pb.CreateAccessKeyRequest{Project: "/project/physics"}))
		if _, err := g.reserve(forPhysics, "lab"); deniedReason(err) != "credential" {
			t.Errorf("a key for another project: got %v, want a bad credential", err)
		}
	})
}
