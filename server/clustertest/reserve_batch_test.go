//go:build !quick

package clustertest

import (
	"context"
	"crypto/ed25519"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/google/go-cmp/cmp"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/servertest"
)

// seller is the Go client of a gateway.
type seller struct {
	*client.Client
	// unbatched counts the reservations that were sent on their own.
	unbatched atomic.Int32
	// onLostAnswer, if set, is called in place of delivering the answer to the next batch.
	onLostAnswer atomic.Pointer[func()]
}

func (g *gateway) newSeller(limits *pb.CreateAccessKeyRequest) *seller {
	limits.Principal = "/workload/llm"
	key, err := g.operator.Identity.CreateAccessKey(g.t.Context(), limits)
	succeeds(g.t)(key, err)
	g.service = g.callerWith(basicHeader(key))
	s := new(seller)
	config := g.cluster.Bearer(key.Id + ":" + key.Secret)
	config.DialOptions = []grpc.DialOption{grpc.WithChainUnaryInterceptor(s.intercept)}
	s.Client = g.cluster.DialConfig(config)
	return s
}

func (s *seller) intercept(ctx context.Context, method string, req, res any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
	err := invoke(ctx, method, req, res, conn, options...)
	switch method {
	case pb.Usage_Reserve_FullMethodName:
		s.unbatched.Add(1)
	case pb.Batch_Execute_FullMethodName:
		if lose := s.onLostAnswer.Swap(nil); lose != nil {
			(*lose)()
			return status.Error(codes.Unavailable, "the answer was lost")
		}
	}
	return err
}

func (s *seller) reserve(ctx context.Context, header, project string) (*pb.ReserveResponse, error) {
	return s.Usage.Reserve(ctx, &pb.ReserveRequest{Authorization: header, Resource: soldResource, Project: project, AtMost: oneToken})
}

// wantSameAsUnbatched reserves with the Go client, and repeats the request with plain gRPC.
func (g *gateway) wantSameAsUnbatched(s *seller, requestID, header, project string) error {
	got, gotErr := s.reserve(client.WithRequestID(g.t.Context(), requestID), header, project)
	want, wantErr := g.reserve(header, project, "acquired-request-id", requestID)
	if !proto.Equal(got, want) || !cmp.Equal(gotErr, wantErr) {
		g.t.Errorf("%s: got %v and %#v, want %v and %#v", requestID, got, gotErr, want, wantErr)
	}
	return gotErr
}

func TestBatchedReservationsKeepTheirAnswers(t *testing.T) {
	testGateway(t, func(t *testing.T, g *gateway, logs *hostileLogs) {
		const rounds = 8
		s := g.newSeller(&pb.CreateAccessKeyRequest{})
		key, token := g.key(&pb.CreateAccessKeyRequest{}), g.cluster.Credential(rosa).Token
		g.cluster.Make("/user/dee")
		tests := []struct{ name, header, reason string }{
			{"key", bearerHeader(key), "<nil>"},
			{"token", "Bearer " + token, "<nil>"},
			{"outside-token", "Bearer " + g.sso.token(t, "rosa", ""), "<nil>"},
			{"no-member", "Bearer " + g.sso.token(t, "dee", ""), "membership"},
			{"wrong-secret", "Bearer " + key.Id + ":" + theSecret, "credential"},
			{"huge", "Bearer " + strings.Repeat("x", 100_000), "credential"},
			{"read-only", bearerHeader(g.key(&pb.CreateAccessKeyRequest{ReadOnly: true})), "read_only"},
		}
		var callers sync.WaitGroup
		for round := range rounds {
			for _, test := range tests {
				callers.Go(func() {
					err := g.wantSameAsUnbatched(s, fmt.Sprint(test.name, round), test.header, "lab")
					if deniedReason(err) != test.reason {
						t.Errorf("%s: got %v, want %s", test.name, err, test.reason)
					}
				})
			}
		}
		callers.Wait()
		if got, want := s.unbatched.Load(), int32(3*rounds); got != want {
			t.Errorf("got %d unbatched reservations, want the %d with bad credentials", got, want)
		}
		leader := leaderOf(t, g.operator)
		synctest.Wait() // a node counts a call after it has sent the response
		counted := 0.0
		for _, id := range g.cluster.IDs() {
			counted += callsServed(t, g.cluster, id, pb.Usage_Reserve_FullMethodName)
		}
		if want := 2 * rounds * len(tests); int(counted) != want {
			t.Errorf("the nodes counted %v reservations, want %d", counted, want)
		}

		secrets := []string{key.Secret, token, theSecret}
		logs.check(t, append(secrets, "login failed")...)
		g.cluster.StopNode(leader)
		for _, secret := range secrets {
			if onDisk(t, g.cluster.DataDir(leader), secret) {
				t.Errorf("the data directory contains %q", secret)
			}
		}
	})
}

func TestBatchedReservationsAreAdmittedLikeOthers(t *testing.T) {
	testGateway(t, func(t *testing.T, g *gateway, _ *hostileLogs) {
		header := bearerHeader(g.key(&pb.CreateAccessKeyRequest{}))
		for name, limits := range map[string]*pb.CreateAccessKeyRequest{
			"read-only":      {ReadOnly: true},
			"other-resource": {Under: []string{otherResource}},
		} {
			if err := g.wantSameAsUnbatched(g.newSeller(limits), name, header, "lab"); err == nil {
				t.Errorf("%s key of the service: got a sale, want a refusal", name)
			}
		}
		s := g.newSeller(&pb.CreateAccessKeyRequest{})
		succeeds(t)(g.operator.Cluster.BeginDrill(t.Context(), &pb.BeginDrillRequest{Force: true}))
		if _, err := s.reserve(t.Context(), header, "lab"); !isDrillRefusal(err) {
			t.Errorf("in a drill: got %v, want its refusal", err)
		}
	})
}

func TestBatchedReservationLosesItsAnswer(t *testing.T) {
	testGateway(t, func(t *testing.T, g *gateway, _ *hostileLogs) {
		ok, ctx := succeeds(t), t.Context()
		s := g.newSeller(&pb.CreateAccessKeyRequest{})
		reserveWhileRevoking := func(principal string) (*pb.ReserveResponse, error) {
			s.onLostAnswer.Store(new(func() { ok(g.operator.Identity.Revoke(ctx, &pb.RevokeRequest{Principal: principal})) }))
			return s.reserve(ctx, bearerHeader(g.key(&pb.CreateAccessKeyRequest{})), "lab")
		}
		ok(reserveWhileRevoking(rosa))
		if _, err := reserveWhileRevoking("/workload/llm"); err == nil || fault.OutcomeOf(err) != fault.Unknown {
			t.Errorf("after the service was revoked: got %v, want an unknown outcome", err)
		}
		open, err := g.operator.Usage.Sales(ctx, &pb.SalesRequest{Project: payingProject})
		if len(open.GetSales()) != 2 {
			t.Errorf("got %v and %v, want two sales", open, err)
		}
	})
}

// slowIssuer is an OpenID provider whose keys can be held back.
type slowIssuer struct {
	*httptest.Server
	key    ed25519.PrivateKey
	isSlow atomic.Bool
	// A slow request for the keys sends its context to asked, and then waits until released is closed.
	asked    chan context.Context
	released chan struct{}
}

func (i *slowIssuer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	if r.URL.Path != "/keys" {
		fmt.Fprintf(w, `{"issuer":%q,"jwks_uri":%q}`, i.URL, i.URL+"/keys")
		return
	}
	if i.isSlow.Swap(false) {
		i.asked <- r.Context()
		<-i.released
	}
	public := base64.RawURLEncoding.EncodeToString(i.key.Public().(ed25519.PublicKey))
	fmt.Fprintf(w, `{"keys":[{"kty":"OKP","crv":"Ed25519","x":%q}]}`, public)
}

func TestBatchedReservationDoesNotWaitForAnIssuer(t *testing.T) {
	t.Parallel()
	ok, ctx := succeeds(t), t.Context()
	issuer := &slowIssuer{key: ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), asked: make(chan context.Context, 1), released: make(chan struct{})}
	issuer.Server = httptest.NewTLSServer(issuer)
	defer issuer.Close()
	release := sync.OnceFunc(func() { close(issuer.released) })
	defer release()

	centre := servertest.StartCentre(t)
	centre.Service(soldResource, "tokens", "0.01 USD")
	accessKey := centre.Member(rosa, "lab", "1.00 USD")
	s := &seller{Client: centre.As("/workload/llm")}
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: issuer.Certificate().Raw})
	ok(centre.Operator().Identity.PutIssuer(ctx, &pb.PutIssuerRequest{Issuer: &pb.Issuer{
		Issuer: issuer.URL, Audience: "centre", Algorithm: "EdDSA", Subject: "/user/{sub}", Discover: true, Ca: string(ca),
	}}))
	issued := time.Now().Unix() + 1 // a token must be newer than its user
	claims := jwt.MapClaims{"iss": issuer.URL, "aud": "centre", "sub": "rosa", "iat": issued, "exp": issued + 600}
	token, err := jwt.NewWithClaims(jwt.SigningMethodEdDSA, claims).SignedString(issuer.key)
	ok(nil, err)

	batch := new(pb.BatchRequest)
	for i, header := range []string{"Bearer " + token, accessKey} {
		body, err := proto.Marshal(&pb.ReserveRequest{Authorization: header, Resource: soldResource, Project: "lab", AtMost: oneToken})
		ok(nil, err)
		batch.Calls = append(batch.Calls, &pb.BatchCall{Command: pb.Usage_Reserve_FullMethodName, RequestId: fmt.Sprint(i), Body: body})
	}
	issuer.isSlow.Store(true)
	res, err := pb.NewBatchClient(s).Execute(ctx, batch)
	ok(res, err)
	if !strings.Contains(res.Answers[0].Fault.GetMessage(), "send it on its own") || res.Answers[1].Fault != nil {
		t.Fatalf("got %v, want the token declined and a sale for the access key", res)
	}
	fetch := <-issuer.asked
	if fetch.Err() != nil {
		t.Error("the batch was answered only after the request for the keys had timed out")
	}
	release()
	ok(s.reserve(ctx, "Bearer "+token, "lab"))
}
