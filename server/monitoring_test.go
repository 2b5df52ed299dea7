package server_test

import (
	"crypto/tls"
	"net/http"
	"testing"
	"testing/synctest"

	"github.com/golang-jwt/jwt/v5"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	pb "acquired/proto/acquired/v1"
	"acquired/server"
	"acquired/server/pki"
	"acquired/server/servertest"
)

func TestAuthenticateMonitoring(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Configure: func(c *server.Config) {
			withHTTP(c)
			withHTTPS(c)
			c.AuthenticateMonitoring = true
		}})
		node := cluster.IDs()[0]
		for _, p := range []string{"/user/outside/probe", server.MonitoringRole} {
			create := &pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: p, Parents: true}}}
			if _, err := cluster.Dial(node).Acl.Change(t.Context(), &pb.ChangeRequest{Changes: []*pb.Change{create}}); err != nil {
				t.Fatal(err)
			}
		}
		cluster.Clause("/role", "View")
		issuer := outsider{jwt.SigningMethodHS256, []byte(outsideSecret), []byte(outsideSecret)}
		trust := issuer.trust()
		trust.Issuer.Scopes = []*pb.ScopeRoles{{Scope: "monitor", Roles: []string{server.MonitoringRole}}}
		putIssuer(t, cluster, node, trust)
		catchUp(t, cluster, node)
		plain, monitor := "Bearer "+issuer.token(t, "probe", ""), "Bearer "+issuer.token(t, "probe", "monitor")

		overHTTP := &rester{t, http.Client{Transport: &http.Transport{DialContext: dialContext(cluster, node), DisableKeepAlives: true}}, "http://" + node + ":7402"}
		for _, port := range []*rester{overHTTP, overHTTPS(t, cluster, node, nil)} {
			for _, test := range []struct {
				path, authorization string
				want                int
			}{
				{"/healthz", "", 401}, {"/readyz", "", 401}, {"/metrics", "", 401},
				{"/healthz", plain, 200}, {"/readyz", plain, 200}, {"/metrics", plain, 403}, {"/metrics", monitor, 200},
			} {
				if got := port.ask(http.MethodGet, test.path, nil, "Authorization", test.authorization); got.status != test.want {
					t.Errorf("%s%s with %.10q: %v, want %d", port.base, test.path, test.authorization, got, test.want)
				}
			}
		}

		config := &tls.Config{MinVersion: tls.VersionTLS13, ServerName: pki.ServerName(cluster.Authority().Cluster()), RootCAs: roots(cluster)}
		conn, err := grpc.NewClient("passthrough:///"+servertest.Address(node), grpc.WithContextDialer(cluster.Local(node)), grpc.WithTransportCredentials(credentials.NewTLS(config)))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		health := grpc_health_v1.NewHealthClient(conn)
		if _, err := health.Check(t.Context(), &grpc_health_v1.HealthCheckRequest{}); status.Code(err) != codes.Unauthenticated {
			t.Errorf("gRPC health without a credential: %v, want unauthenticated", err)
		}
		if _, err := health.Check(metadata.AppendToOutgoingContext(t.Context(), "authorization", plain), &grpc_health_v1.HealthCheckRequest{}); err != nil {
			t.Errorf("gRPC health with a credential: %v", err)
		}
		_, err = health.Check(metadata.AppendToOutgoingContext(t.Context(), "authorization", plain), &grpc_health_v1.HealthCheckRequest{Service: "other"})
		if status.Code(err) != codes.NotFound {
			t.Errorf("gRPC health of an unknown service: %v, want not found", err)
		}
	})
}
