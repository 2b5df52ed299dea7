//go:build !quick

package clustertest

import (
	"net/http"
	"testing"
	"testing/synctest"

	pb "acquired/proto/acquired/v1"
	"acquired/server"
	"acquired/server/servertest"
	"acquired/server/transport/pki"
)

func TestAnAccessKeyIsNoConsoleSession(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Nodes: 1, Configure: func(c *server.Config) {
			withHTTPS(c)
			c.HTTPS.URL = "https://" + pki.ServerName(c.Cluster)
			c.HTTPS.TrustedProxies = []string{"127.0.0.1"} // so that it needs no public certificate
		}})
		cluster.Principal(rosa)
		cluster.Clause("/", "View")
		token := cluster.Credential(rosa).Token
		key, err := cluster.Operator().Identity.CreateAccessKey(t.Context(), &pb.CreateAccessKeyRequest{Principal: rosa})
		if err != nil {
			t.Fatal(err)
		}
		browser := overHTTPS(t, cluster, "node1", nil)
		browser.client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
		for cookie, want := range map[string]bool{token: true, key.Id + ":" + key.Secret: false} {
			if got := browser.ask("GET", "/me", nil, "Cookie", "__Host-acquired="+cookie); (got.status == http.StatusOK) != want {
				t.Errorf("got %v, want the page: %t", got, want)
			}
		}
	})
}
