//go:build !quick

package console_test

import (
	"errors"
	"fmt"
	"net/http"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/servertest"
	"acquired/server/shared/frontend/provision"
)

// roundsPerDay is how often the Slurm connector charges jobs, with an audit line each time.
const roundsPerDay = 2880

// buriedLines has a search for each line that startBusyCentre buries, and a text of that line.
var buriedLines = map[string]string{
	"q=TELESCOPE":            "open /account/telescope",
	"refused=on":             "/account/yacht",
	"refused=on&q=yacht":     "/account/yacht",
	"q=nothing+of+this+kind": "No entries",
}

// startBusyCentre returns a centre whose audit log ends with so many days of a connector's lines.
func startBusyCentre(t testing.TB, days int) *servertest.Cluster {
	cluster, must := startCentre(t), check(t)
	ctx, c := t.Context(), cluster.Operator()
	cluster.Principal("/user/director", "/role/auditor")
	cluster.Clause("/", "Audit", "/role/auditor")
	hpc := &pb.SetPriceRequest{
		Resource: "/resource/hpc", Plan: "basic", Revenue: "/account/revenue", Reporter: "slurm", CoreWeight: 1, Prices: []*pb.PriceChange{{Price: "1 EUR"}},
	}
	resource, err := provision.Prepare(ctx, c, hpc, pool)
	must(resource, err)
	must(resource.Create(ctx, c))
	must(c.Allocation.Grant(ctx, &pb.GrantAllocationRequest{
		Project: "/project/p", Source: pool, Amount: "10000000", EndUnixNanos: time.Now().AddDate(1, 0, 0).UnixNano(),
	}))
	must(c.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: "/account/telescope", Asset: "EUR"}))
	if _, err := cluster.As("/user/member").Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: "/account/yacht", Asset: "EUR"}); err == nil {
		t.Fatal("a member could open an account")
	}
	var rounds errgroup.Group
	rounds.SetLimit(200)
	for round := range days * roundsPerDay {
		rounds.Go(func() error {
			job := &pb.UsageRecord{
				Source: "slurm/test", Id: fmt.Sprint(round, "-1"), Project: "/project/p", Resource: hpc.Resource, Plan: hpc.Plan, Instance: "main",
				EndUnixNanos: time.Now().UnixNano(), Measures: []*pb.UsageMeasure{{Name: provision.SlurmMeasure, Quantity: "3600"}},
			}
			_, err := c.Usage.Allow(ctx, &pb.AllowRequest{
				Resource: hpc.Resource, Plan: hpc.Plan, Measure: provision.SlurmMeasure, Connector: "login1", Records: []*pb.UsageRecord{job},
			})
			return err
		})
	}
	must(nil, rounds.Wait())
	return cluster
}

func TestAuditSearchLooksPastTheConnectorsLines(t *testing.T) {
	t.Parallel()
	cluster := startBusyCentre(t, 2)
	for _, user := range []string{"admin", "director"} {
		browser := logIn(t, cluster, "/user/"+user)
		for query, want := range buriedLines {
			browser.get("/audit?"+query).want(t, http.StatusOK, want)
		}
	}
}

// Lines about requests cost the most to search, so these take several calls.
func TestAuditSearchContinuesAfterARecentMatch(t *testing.T) {
	t.Parallel()
	cluster := startBusyCentre(t, 0)
	var attempts errgroup.Group
	attempts.SetLimit(200)
	for _, user := range []string{"/user/member", "/user/director"} {
		c := cluster.As(user)
		for range 700 {
			attempts.Go(func() error {
				if _, err := c.Request.SetPolicy(t.Context(), &pb.SetRequestPolicyRequest{RequireReason: new("always")}); !errors.Is(err, fault.Denied) {
					return fmt.Errorf("got %v, want a denial", err)
				}
				return nil
			})
		}
	}
	check(t)(nil, attempts.Wait())
	check(t)(cluster.Operator().Ledger.OpenAccount(t.Context(), &pb.OpenAccountRequest{Path: "/account/new-telescope", Asset: "EUR"}))
	for _, user := range []string{"admin", "director"} {
		logIn(t, cluster, "/user/"+user).get("/audit?q=telescope").want(t, http.StatusOK, "open /account/new-telescope", "open /account/telescope")
	}
	// Others cannot make one page read that much.
	logIn(t, cluster, "/user/member").get("/audit?q=telescope").want(t, http.StatusOK, "cursor=")
}

// BenchmarkAuditSearch finds lines that are two months old. A member searches for a text that most hidden lines have.
func BenchmarkAuditSearch(b *testing.B) {
	cluster := startBusyCentre(b, 62)
	for user, searches := range map[string]map[string]string{"admin": buriedLines, "director": buriedLines, "member": {"q=e": "Audit log"}} {
		browser := logIn(b, cluster, "/user/"+user)
		for query, want := range searches {
			b.Run(user+"/"+query, func(b *testing.B) {
				browser.t = b
				before := cpuTime(b)
				for b.Loop() {
					browser.get("/audit?"+query).want(b, http.StatusOK, want)
				}
				b.ReportMetric(float64((cpuTime(b)-before).Milliseconds())/float64(b.N), "cpu-ms/op")
			})
		}
	}
}
