//go:build !quick

package clustertest

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	pb "acquired/proto/acquired/v1"
	"acquired/server"
	"acquired/server/servertest"
)

// Anyone on the path of a plain HTTP request can replace the keys in its response.
func TestPublicKeysAreServedOverHTTPS(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Nodes: 1, Configure: func(c *server.Config) {
			withHTTP(c)
			withHTTPS(c)
			c.AuthenticateMonitoring = true
		}})
		cluster.Principal("/user/ada", "/role/any")
		cluster.Change(&pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: "/project", Directory: true}}})
		certifiedMember(t, cluster, "/project/physics")
		vouchAt(t, cluster.Operator(), "/user/ada")
		succeeds(t)(cluster.Operator().Ledger.RotateDocumentKey(t.Context(), &pb.RotateDocumentKeyRequest{}))

		secure := overHTTPS(t, cluster, "node1", nil)
		for _, name := range []string{"jwks.json", "acquired-document-keys", "acquired-authority/physics", "acquired-crl/physics"} {
			path := "/.well-known/" + name
			got := secure.ask(http.MethodGet, path, nil)
			if got.status != http.StatusOK || len(got.body) == 0 {
				t.Errorf("%s over HTTPS: got %v, want a document", path, got)
				continue
			}
			isSignedAnew := name == "acquired-authority/physics" || name == "acquired-crl/physics"
			if _, plain := get(t, cluster, "node1", path); !isSignedAnew && string(got.body) != plain {
				t.Errorf("%s over HTTPS: got %q, want %q as over HTTP", path, got.body, plain)
			}
		}
	})
}

// A cluster whose users log in through this one would take it for AD FS, which omits an empty claim of groups.
func TestTheDiscoveryDocumentIsNotThatOfADFS(t *testing.T) {
	testProvider(t, func(t *testing.T, s *openIDSite) {
		got := s.backend.send("/.well-known/openid-configuration", nil)
		if got.status != http.StatusOK || strings.Contains(string(got.body), "access_token_issuer") {
			t.Errorf("got %v, want a document without access_token_issuer", got)
		}
	})
}
