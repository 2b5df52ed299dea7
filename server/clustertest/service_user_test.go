//go:build !quick

package clustertest

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"acquired/client"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server"
	"acquired/server/servertest"
)

const soldResource, otherResource, payingProject = "/resource/llm", "/resource/other", "/project/lab"

// gateway is a paid service, which calls a follower. rosa is a member of a project with funds.
type gateway struct {
	t        *testing.T
	cluster  *servertest.Cluster
	operator *client.Client
	// api makes calls with any Authorization header, and service with the gateway's own.
	api, service *caller
	sso          outsider
}

func newGateway(t *testing.T, cluster *servertest.Cluster) *gateway {
	t.Helper()
	ok, ctx, c := succeeds(t), t.Context(), cluster.Operator()
	cluster.Principal("/workload/llm", "/role/all", "/role/llm")
	cluster.Make(rosa, "/user/pi", "/role/cloudadmin")
	cluster.Change(servertest.Apply("/user", "/role/all"))
	cluster.Change(&pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: "/resource", Directory: true}}})
	cluster.Clause("/", "View", "/role/all")
	cluster.Clause("/resource", "Meter", "/role/llm")
	ok(c.Ledger.CreateAsset(ctx, &pb.CreateAssetRequest{Code: "USD", Scale: 2}))
	ok(c.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: "/account/pool", Asset: "USD", Overdraft: "unlimited"}))
	ok(c.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: "/account/revenue", Asset: "USD"}))
	ok(c.Claim.PutResource(ctx, &pb.PutResourceRequest{Path: soldResource}))
	ok(c.Claim.PutResource(ctx, &pb.PutResourceRequest{Path: otherResource}))
	ok(c.Usage.PutPlan(ctx, &pb.PutPlanRequest{Plan: &pb.UsagePlan{
		Resource: soldResource, Name: "basic", WithoutPrice: "fail", Revenue: []string{"/account/revenue"},
		Metrics: []*pb.UsageMetric{{Name: "tokens", Function: "sum", Prices: []*pb.UsagePrice{{Asset: "USD", Amount: "0.01"}}}},
	}}))
	ok(c.Project.Create(ctx, &pb.CreateProjectRequest{Path: payingProject, Manager: "/user/pi", Members: []string{rosa}}))
	ok(c.Allocation.Grant(ctx, &pb.GrantAllocationRequest{
		Project: payingProject, Amount: "100", Source: "/account/pool", Renews: "none", EndUnixNanos: time.Now().AddDate(1, 0, 0).UnixNano(),
	}))

	who := newCallers(t, cluster, followerOf(t, cluster, c))
	g := &gateway{t: t, cluster: cluster, operator: c, api: who.nobody, sso: outsider{jwt.SigningMethodHS256, []byte(outsideSecret), []byte(outsideSecret)}}
	g.service = g.callerWith(basicHeader(newAccessKey(t, c, "/workload/llm")))
	trust := g.sso.trust()
	trust.Issuer.Subject, trust.Issuer.Scopes = "/user/{sub}", []*pb.ScopeRoles{{Scope: "staff", Roles: []string{"/role/cloudadmin"}}}
	ok(c.Identity.PutIssuer(ctx, trust))
	return g
}

func basicHeader(key *pb.CreateAccessKeyResponse) string {
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(key.Id+":"+key.Secret))
}

func bearerHeader(key *pb.CreateAccessKeyResponse) string {
	return "Bearer " + key.Id + ":" + key.Secret
}

func (g *gateway) callerWith(header string) *caller {
	return &caller{conn: g.api.conn, pairs: []string{"authorization", header, "acquired-read", "latest"}}
}

func (g *gateway) context(headers ...string) context.Context {
	return withHeaders(g.t.Context(), append(headers, g.service.pairs...)...)
}

// key creates an access key for rosa.
func (g *gateway) key(req *pb.CreateAccessKeyRequest) *pb.CreateAccessKeyResponse {
	g.t.Helper()
	req.Principal = rosa
	key, err := g.operator.Identity.CreateAccessKey(g.t.Context(), req)
	succeeds(g.t)(key, err)
	return key
}

func (g *gateway) authenticate(header, resource string) (*pb.AuthenticateResponse, error) {
	res, err := pb.NewIdentityClient(g.service.conn).Authenticate(g.context(), &pb.AuthenticateRequest{Authorization: header, Resource: resource})
	return res, fault.FromGRPC(err)
}

var oneToken = []*pb.SaleMeasure{{Name: "tokens", Quantity: "1"}}

func (g *gateway) reserve(header, project string, headers ...string) (*pb.ReserveResponse, error) {
	req := &pb.ReserveRequest{Authorization: header, Resource: soldResource, Project: project, AtMost: oneToken}
	res, err := pb.NewUsageClient(g.service.conn).Reserve(g.context(headers...), req)
	return res, fault.FromGRPC(err)
}

// deniedReason returns the detail "reason" of a denial, or else the whole error.
func deniedReason(err error) string {
	f, ok := errors.AsType[*fault.Fault](err)
	if ok && f.Kind == fault.Denied && f.Details["reason"] != "" {
		return f.Details["reason"]
	}
	return fmt.Sprint(err)
}

// wantVerdict asks the API, Inspect, Authenticate and Reserve about a credential. Each must name the
// user, or say "read_only", or refuse it as a bad "credential".
func (g *gateway) wantVerdict(what, header, want string) {
	g.t.Helper()
	verdict := func(user string, readOnly bool, err error) string {
		if err != nil {
			return deniedReason(err)
		}
		if readOnly {
			return "read_only"
		}
		return user
	}
	got := make(map[string]string)
	user, err := g.authenticate(header, soldResource)
	got["Authenticate"] = verdict(user.GetPrincipal(), user.GetReadOnly(), err)
	reserved, err := g.reserve(header, "lab")
	got["Reserve"] = verdict(reserved.GetSale().GetUser(), false, err)

	identity, asUser := pb.NewIdentityClient(g.api.conn), withHeaders(g.t.Context(), g.callerWith(header).pairs...)
	me, err := identity.Whoami(asUser, &pb.WhoamiRequest{})
	_, writeErr := identity.RemoveAccessKey(asUser, &pb.RemoveAccessKeyRequest{})
	got["the API"] = verdict(me.GetPrincipal(), strings.Contains(writeErr.Error(), "read-only"), err)
	if errors.Is(fault.FromGRPC(err), fault.Unauthenticated) {
		got["the API"] = "credential"
	}
	scheme, token, _ := strings.Cut(header, " ")
	if scheme == "Basic" {
		key, _ := base64.StdEncoding.DecodeString(token)
		token = string(key)
	}
	if scheme == "Basic" || scheme == "Bearer" {
		shown, err := identity.Inspect(g.context(), &pb.InspectRequest{Token: token})
		got["Inspect"] = verdict(shown.GetSubject(), shown.GetReadOnly(), err)
		if err == nil && (!shown.Valid || shown.Delegated) {
			got["Inspect"] = "credential"
		}
	}
	for call, verdict := range got {
		if verdict != want {
			g.t.Errorf("%s: %s says %q, want %q", what, call, verdict, want)
		}
	}
}

func TestOneAuthentication(t *testing.T) {
	sshKey := sshKeys(t)["ed25519"]
	testProvider(t, func(t *testing.T, s *openIDSite) {
		g, ctx, admin := newGateway(t, s.Cluster), t.Context(), s.operator.Identity
		app := s.register(&pb.ClientSettings{Id: wiki, Api: true})
		authorize(t, s.Cluster, rosa, sshKey.PublicKey())

		type credential struct {
			kind, header, verdict string
			revoke                func()
		}
		session := func(c *pb.Credential, err error) credential {
			s.check(c, err)
			return credential{tokenShown(t, s.Cluster, c.Token).Method, "Bearer " + c.Token, rosa, func() {
				s.check(admin.Revoke(ctx, &pb.RevokeRequest{Principal: rosa, Session: c.Session}))
			}}
		}
		oauth := func(scope, verdict string) credential {
			token := app.session("scope", scope).Access
			return credential{scope, "Bearer " + token, verdict, func() { app.post("/oauth/revoke", "token", token) }}
		}
		issueAll := func() []credential {
			time.Sleep(2 * time.Second) // tokens have whole seconds, and must be newer than the last revocation
			s.login()
			login, err := passwordLogin(t, s.Cluster, "node1", rosa, rosasWords)
			s.check(login, err)
			key := g.key(&pb.CreateAccessKeyRequest{})
			return []credential{
				session(deviceLogin(t, s.DialConfig(s.Bearer(login.Token))), nil),
				session(login, nil),
				session(s.Credential(rosa), nil),
				session(admin.Login(ctx, loginRequest(t, rosa, sshKey, ""))),
				oauth("acquired", rosa),
				oauth("acquired.read", "read_only"),
				{"access key", basicHeader(key), rosa, func() {
					s.check(admin.RemoveAccessKey(ctx, &pb.RemoveAccessKeyRequest{Principal: rosa, Id: key.Id}))
				}},
				{"outside token", "Bearer " + g.sso.token(t, "rosa", ""), rosa, func() {
					s.check(admin.RemoveIssuer(ctx, &pb.RemoveIssuerRequest{Issuer: g.sso.name()}))
				}},
			}
		}
		wantAllRefused := func(when string, all []credential) {
			for _, c := range all {
				g.wantVerdict(c.kind+" "+when, c.header, "credential")
			}
		}

		s.Make("/data/set")
		s.Clause("/data", "Read", "/role/all")
		s.Change(servertest.Text("/data/set", "data-info", `{"delegatedAttributes":["/role/all"]}`))
		delegation, err := s.As(rosa).Identity.Delegate(ctx, &pb.DelegateRequest{Path: "/data/set", Operations: []string{"Read"}})
		s.check(delegation, err)
		key := g.key(&pb.CreateAccessKeyRequest{})
		key.Secret += "x"
		for _, header := range []string{
			"", "Bearer", "Bearer x", "Basic !", "Digest x", "Bearer " + rosa, "Bearer /system", "Bearer " + delegation.Token,
			basicHeader(key), bearerHeader(key), "Bearer " + g.sso.token(t, "nobody", ""), "Bearer " + app.session().ID,
		} {
			g.wantVerdict(header, header, "credential")
		}

		soon := time.Now().Add(20 * time.Second)
		expiring := []credential{
			session(admin.Vouch(ctx, &pb.VouchRequest{Subject: rosa, LifetimeSeconds: 20})),
			{kind: "access key", header: basicHeader(g.key(&pb.CreateAccessKeyRequest{ExpiresUnixNanos: soon.UnixNano()}))},
			{kind: "outside token", header: "Bearer " + g.sso.token(t, "rosa", "", func(c jwt.MapClaims) { c["exp"] = soon.Unix() })},
		}
		time.Sleep(25 * time.Second)
		wantAllRefused("after its expiry", expiring)

		all := issueAll()
		s.check(admin.Revoke(ctx, &pb.RevokeRequest{Principal: rosa}))
		wantAllRefused("of a revoked user", all)

		all = issueAll()
		s.check(admin.Disable(ctx, &pb.DisableRequest{Principal: rosa}))
		wantAllRefused("of a disabled user", all)
		s.check(admin.Enable(ctx, &pb.EnableRequest{Principal: rosa}))

		for _, c := range issueAll() {
			g.wantVerdict(c.kind, c.header, c.verdict)
			c.revoke()
			g.wantVerdict(c.kind+" after its revocation", c.header, "credential")
		}

		s.check(s.operator.Acl.Change(ctx, &pb.ChangeRequest{Demo: new(true)}))
		g.wantVerdict("a name in demo mode", "Bearer /user/pi", "/user/pi")
	})
}

// testGateway runs a test on a cluster with debug logs.
func testGateway(t *testing.T, test func(*testing.T, *gateway, *hostileLogs)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var logs hostileLogs
		cluster := servertest.Start(t, servertest.Options{Configure: func(c *server.Config) {
			logs.configure(c)
			withHTTP(c)
			withHTTPS(c)
		}})
		cluster.Change(&pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: "/project", Directory: true}}})
		test(t, newGateway(t, cluster), &logs)
	})
}

func TestRetryOfReserveOutlivesTheCredential(t *testing.T) {
	testGateway(t, func(t *testing.T, g *gateway, _ *hostileLogs) {
		const requestID = "acquired-request-id"
		ok := succeeds(t)
		token := "Bearer " + g.sso.token(t, "rosa", "", func(c jwt.MapClaims) { c["exp"] = time.Now().Unix() + 10 })
		first, err := g.reserve(token, "lab", requestID, "one")
		ok(first, err)
		wantStored := func(when string) {
			t.Helper()
			again, err := g.reserve(token, "lab", requestID, "one")
			if !proto.Equal(again, first) {
				t.Errorf("%s: got %v and %v, want %v", when, again, err, first)
			}
		}
		wantStored("at once")
		changed := g.sso.trust()
		changed.Issuer.Subject, changed.Issuer.Scopes, changed.Replace = "/user/{sub}", nil, true
		ok(g.operator.Identity.PutIssuer(t.Context(), changed))
		wantStored("after a change of the issuer")
		time.Sleep(11 * time.Second)
		wantStored("after the expiry")

		if _, err := g.reserve(token, "lab", requestID, "two"); deniedReason(err) != "credential" {
			t.Errorf("a new request with the expired token: got %v, want a bad credential", err)
		}
		for _, other := range []string{"Bearer x", "Bearer " + g.sso.token(t, "pi", "")} {
			if _, err := g.reserve(other, "lab", requestID, "one"); !errors.Is(err, fault.Conflict) {
				t.Errorf("another credential under the same request id: got %v, want a conflict", err)
			}
		}
	})
}

func TestScopesCountInASale(t *testing.T) {
	testGateway(t, func(t *testing.T, g *gateway, _ *hostileLogs) {
		g.cluster.Make("/user/dee")
		if _, err := g.reserve("Bearer "+g.sso.token(t, "dee", ""), "lab"); deniedReason(err) != "membership" {
			t.Errorf("without the scope: got %v, want a refusal for membership", err)
		}
		succeeds(t)(g.reserve("Bearer "+g.sso.token(t, "dee", "staff"), "lab"))
	})
}

func TestReserveNeedsMeterAndACredential(t *testing.T) {
	testGateway(t, func(t *testing.T, g *gateway, _ *hostileLogs) {
		ok := succeeds(t)
		user := &statev1.Caller{Principal: rosa, Method: "certificate", IssuedUnixNanos: time.Now().UnixNano()}
		madeUp, err := anypb.New(&statev1.ReserveSale{User: user, Resource: soldResource, Project: "lab", AtMost: oneToken})
		ok(madeUp, err)
		batch := &pb.BatchRequest{Calls: []*pb.BatchCall{{Command: "usage.reserve", RequestId: "a", Body: madeUp.Value}}}
		res, err := pb.NewBatchClient(g.service.conn).Execute(g.context(), batch)
		if !strings.Contains(res.String(), "cannot be in a batch") {
			t.Errorf("in a batch: got %v and %v, want a refusal", res, err)
		}
		for _, command := range []*anypb.Any{madeUp, {TypeUrl: "type.googleapis.com/acquired.v1.ReserveRequest", Value: madeUp.Value}} {
			_, err := pb.NewRequestClient(g.service.conn).Make(g.context(), &pb.MakeRequestRequest{Command: command, Reason: "a"})
			if want := (answer{fault.Invalid, string(command.MessageName())}); !want.is(fault.FromGRPC(err)) {
				t.Errorf("a request for approval: got %v, want %v", err, want)
			}
		}

		valid := basicHeader(g.key(&pb.CreateAccessKeyRequest{}))
		g.service = g.callerWith(valid)
		for _, header := range []string{valid, "Bearer x"} {
			_, authenticateErr := g.authenticate(header, soldResource)
			_, reserveErr := g.reserve(header, "lab")
			if want := (answer{fault.Denied, "may not Meter"}); !want.is(authenticateErr) || !want.is(reserveErr) {
				t.Errorf("without Meter: got %v and %v, want %v", authenticateErr, reserveErr, want)
			}
		}
	})
}

func TestUsersCredentialsLeaveNoTrace(t *testing.T) {
	testGateway(t, func(t *testing.T, g *gateway, logs *hostileLogs) {
		const attempts = 150 // above every limit on failed logins
		ok := succeeds(t)
		key, token := g.key(&pb.CreateAccessKeyRequest{Resource: soldResource, Project: payingProject}), g.cluster.Credential(rosa).Token
		before, err := g.reserve("Bearer "+token, "lab")
		ok(before, err)
		for range attempts {
			if _, err := g.reserve("Bearer "+key.Id+":"+theSecret, "lab"); deniedReason(err) != "credential" {
				t.Fatalf("got %v, want a bad credential", err)
			}
		}
		after, err := g.reserve(bearerHeader(key), "")
		ok(after, err)
		if entries := after.Index - before.Index; entries > 10 {
			t.Errorf("%d bad keys: got %d log entries, want only the cluster's own", attempts, entries)
		}

		rest := overHTTPS(t, g.cluster, "node1", nil)
		for header, status := range map[string]int{bearerHeader(key): 200, "Bearer " + theSecret: 403} {
			for address, fields := range map[string]string{"/v1/identity/authenticate": "", "/v1/usage/reserve": `,"at_most":[{"name":"tokens","quantity":"1"}]`} {
				body := fmt.Appendf(nil, `{"authorization":%q,"resource":%q%s}`, header, soldResource, fields)
				if got := rest.ask("POST", address, body, g.service.pairs...); got.status != status {
					t.Errorf("POST %s: got %v, want %d", address, got, status)
				}
			}
		}
		if got := rest.ask("GET", "/v1/identity/authenticate?resource=/resource/llm&authorization=Bearer+"+token, nil, g.service.pairs...); got.status == 200 {
			t.Errorf("a credential in a URL: got %v, want a refusal", got)
		}

		secrets := []string{key.Secret, token, theSecret}
		logs.check(t, append(secrets, "login failed")...)
		g.cluster.StopNode("node1")
		for _, secret := range secrets {
			if onDisk(t, g.cluster.DataDir("node1"), secret) {
				t.Errorf("the data directory contains %q", secret)
			}
		}
	})
}
