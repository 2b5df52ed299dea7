package clustertest

import (
	"context"
	"crypto/tls"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/resolver/manual"
	"google.golang.org/grpc/status"

	pb "acquired/proto/acquired/v1"
	"acquired/server"
	"acquired/server/servertest"
	"acquired/server/transport/pki"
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

// gRPC libraries watch the health of a connection without the credential that the program sends with its calls.
func TestStockClientFindsTheLeaderDespiteAuthenticateMonitoring(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Configure: func(c *server.Config) { c.AuthenticateMonitoring = true }})
		cluster.Principal("/user/ada")
		token := cluster.Credential("/user/ada").Token
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		withToken := metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+token)

		var nodes resolver.State
		for _, id := range cluster.IDs() {
			nodes.Addresses = append(nodes.Addresses, resolver.Address{Addr: servertest.Address(id)})
		}
		list := manual.NewBuilderWithScheme("nodes")
		list.InitialState(nodes)
		config := &tls.Config{MinVersion: tls.VersionTLS13, ServerName: pki.ServerName(cluster.Authority().Cluster()), RootCAs: roots(cluster)}
		conn, err := grpc.NewClient("nodes:///", grpc.WithResolvers(list), grpc.WithContextDialer(cluster.Config().Dialer),
			grpc.WithTransportCredentials(credentials.NewTLS(config)),
			grpc.WithDefaultServiceConfig(`{"loadBalancingConfig": [{"round_robin": {}}], "healthCheckConfig": {"serviceName": "leader"}}`))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		health := grpc_health_v1.NewHealthClient(conn)
		for range cluster.IDs() {
			res, err := health.Check(withToken, &grpc_health_v1.HealthCheckRequest{Service: "leader"}, grpc.WaitForReady(true))
			if err != nil || res.Status != grpc_health_v1.HealthCheckResponse_SERVING {
				t.Fatalf("got %v, %v, want the leader's answer", res, err)
			}
		}

		// Every other watch still requires a valid credential.
		watch := func(ctx context.Context, service string) codes.Code {
			stream, err := health.Watch(ctx, &grpc_health_v1.HealthCheckRequest{Service: service})
			if err == nil {
				_, err = stream.Recv()
			}
			return status.Code(err)
		}
		for _, service := range []string{"", "other"} {
			if got := watch(ctx, service); got != codes.Unauthenticated {
				t.Errorf("a watch of %q without a credential: got %s, want Unauthenticated", service, got)
			}
		}
		if got := watch(withToken, ""); got != codes.OK {
			t.Errorf("a watch with a credential: got %s, want OK", got)
		}
		if _, err := cluster.Dial(leaderOf(t, cluster.Operator())).Identity.Revoke(ctx, &pb.RevokeRequest{Principal: "/user/ada"}); err != nil {
			t.Fatal(err)
		}
		if got := watch(withToken, ""); got != codes.Unauthenticated {
			t.Errorf("a watch with a revoked credential: got %s, want Unauthenticated", got)
		}
	})
}
