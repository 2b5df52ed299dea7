package servertest

import (
	"errors"
	"log/slog"
	"path"
	"strings"
	"testing"
	"time"

	"acquired/client/service"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server"
	"acquired/server/shared/accessfile"
)

// Centre is a cluster for the tests of a paid service. Its methods fail the test on any error.
//
// It creates each asset at its first use, with two decimal places. For USD, allocations come from
// /account/centre/pool/USD, and services are paid into /account/centre/revenue/USD.
type Centre struct {
	*Cluster
}

const (
	poolAccounts    = "/account/centre/pool/"
	revenueAccounts = "/account/centre/revenue/"
)

// StartCentre starts one node with the access tree of a new cluster. It opens no port, and stops
// when the test ends.
func StartCentre(t testing.TB) *Centre {
	t.Helper()
	logErrorsOnly := func(config *server.Config) {
		config.Log = slog.New(slog.NewTextHandler(logWriter{t}, &slog.HandlerOptions{Level: slog.LevelError}))
	}
	c := &Centre{Start(t, Options{Nodes: 1, Configure: logErrorsOnly})}
	starter, err := accessfile.Starter().Changes()
	c.check("load the starter tree", err)
	c.Change(starter.Changes...)
	return c
}

// Service creates a resource with a price for each unit of a metric, such as "0.01 USD". The service
// of /resource/llm calls as /workload/llm, which has only Meter on it.
func (c *Centre) Service(resource, metric, price string) *service.Service {
	c.t.Helper()
	ctx, operator := c.t.Context(), c.Operator()
	amount, asset := c.splitAmount(price)
	c.createAsset(asset)
	_, err := operator.Claim.PutResource(ctx, &pb.PutResourceRequest{Path: resource})
	c.check("create "+resource, err)
	_, err = operator.Usage.PutPlan(ctx, &pb.PutPlanRequest{Plan: &pb.UsagePlan{
		Resource: resource, Name: "basic", WithoutPrice: "fail", Revenue: []string{revenueAccounts + asset},
		Metrics: []*pb.UsageMetric{{Name: metric, Function: "sum", Prices: []*pb.UsagePrice{{Asset: asset, Amount: amount}}}},
	}})
	c.check("set the price of "+resource, err)

	name := strings.TrimPrefix(resource, "/resource/")
	workload, role := "/workload/"+name, "/role/"+name
	c.Principal(workload, role)
	c.Clause(resource, "Meter", role)
	// Unlike a token, a certificate outlasts a test that skips days in virtual time.
	pair, err := c.authority.IssuePrincipal(workload, time.Now())
	c.check("issue a certificate to "+workload, err)
	config := c.Config()
	config.Certificate, config.Key = pair.CertificatePEM, pair.KeyPEM
	return service.New(c.DialConfig(config), resource)
}

// Member adds a user to a project, and returns an Authorization header with an access key for that
// project. Both are names or paths, and are created if necessary. The project gets a further
// allocation of funds, such as "1.00 USD", unless funds is empty or zero.
func (c *Centre) Member(user, project, funds string) string {
	c.t.Helper()
	ctx, operator := c.t.Context(), c.Operator()
	user, project = pathBelow("/user", user), pathBelow("/project", project)
	c.Make(user)
	_, err := operator.Project.Create(ctx, &pb.CreateProjectRequest{Path: project, Manager: string(accessfile.FirstUser)})
	c.check("create "+project, ignoreExists(err))
	_, err = operator.Project.AddMember(ctx, &pb.AddMemberRequest{Project: project, Principal: user})
	c.check("add "+user+" to "+project, ignoreExists(err))
	if funds != "" {
		c.grant(project, funds)
	}
	key, err := operator.Identity.CreateAccessKey(ctx, &pb.CreateAccessKeyRequest{Principal: user, Project: project})
	c.check("create a key for "+user, err)
	return "Bearer " + key.Id + ":" + key.Secret
}

func (c *Centre) grant(project, funds string) {
	c.t.Helper()
	amount, asset := c.splitAmount(funds)
	if strings.Trim(amount, "0.") == "" {
		return
	}
	c.createAsset(asset)
	_, err := c.Operator().Allocation.Grant(c.t.Context(), &pb.GrantAllocationRequest{
		Project: project, Amount: amount, Source: poolAccounts + asset, Renews: "none", EndUnixNanos: time.Now().AddDate(1, 0, 0).UnixNano(),
	})
	c.check("grant "+funds+" to "+project, err)
}

func (c *Centre) createAsset(asset string) {
	c.t.Helper()
	ctx, ledger := c.t.Context(), c.Operator().Ledger
	_, err := ledger.CreateAsset(ctx, &pb.CreateAssetRequest{Code: asset, Scale: 2})
	c.check("create the asset "+asset, ignoreExists(err))
	_, err = ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: poolAccounts + asset, Asset: asset, Overdraft: "unlimited"})
	c.check("open the pool", ignoreExists(err))
	_, err = ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: revenueAccounts + asset, Asset: asset})
	c.check("open the revenue account", ignoreExists(err))
}

func (c *Centre) splitAmount(text string) (amount, asset string) {
	c.t.Helper()
	words := strings.Fields(text)
	if len(words) != 2 {
		c.t.Fatalf(`%q is not an amount with an asset, such as "1.00 USD"`, text)
	}
	return words[0], words[1]
}

func (c *Centre) check(step string, err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatalf("%s: %v", step, err)
	}
}

func ignoreExists(err error) error {
	if errors.Is(err, fault.Exists) {
		return nil
	}
	return err
}

func pathBelow(directory, name string) string {
	if path.IsAbs(name) {
		return name
	}
	return directory + "/" + name
}
