package console_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	pb "acquired/proto/acquired/v1"
)

func TestProjectChartsCoverTwelveMonths(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, must := startCentre(t), check(t)
		c, ctx := cluster.Operator(), t.Context()
		monthsAgo := func(n int) int64 { return time.Now().UTC().AddDate(0, -n, 0).UnixNano() }
		must(c.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: "/account/income", Asset: "EUR"}))
		must(c.Claim.PutResource(ctx, &pb.PutResourceRequest{Path: "/resource/hpc"}))
		must(c.Usage.PutPlan(ctx, &pb.PutPlanRequest{Plan: &pb.UsagePlan{
			Resource: "/resource/hpc", Name: "basic", WithoutPrice: "fail", Revenue: []string{"/account/income"},
			Metrics: []*pb.UsageMetric{{Name: "hours", Function: "sum", Prices: []*pb.UsagePrice{{Asset: "EUR", Amount: "1"}}}},
		}}))
		grant := func(months int) {
			must(c.Allocation.Grant(ctx, &pb.GrantAllocationRequest{
				Project: "/project/p", Amount: "100", Source: pool, StartUnixNanos: monthsAgo(months), EndUnixNanos: monthsAgo(-12),
			}))
		}
		charge := func(months int) {
			must(c.Usage.Import(ctx, &pb.ImportUsageRequest{Charge: true, Records: []*pb.UsageRecord{{
				Id: fmt.Sprint(months), Project: "/project/p", Resource: "/resource/hpc", Plan: "basic", Instance: "batch",
				EndUnixNanos: monthsAgo(months), Measures: []*pb.UsageMeasure{{Name: "hours", Quantity: fmt.Sprint(months)}},
			}}}))
		}
		manager := logIn(t, cluster, "/user/manager")

		grant(20)
		charge(12)
		idle := manager.get("/projects/p")
		idle.want(t, http.StatusOK, "12.00")
		if strings.Contains(idle.html, `class="bars"`) {
			t.Error("got a chart, want none for a project without usage in twelve months")
		}

		for _, months := range []int{11, 3, 2} {
			charge(months)
		}
		const chart = "Charges by month in EUR: Feb 1999, 11.00; Oct 1999, 3.00; Nov 1999, 2.00; total 16.00"
		manager.get("/projects/p").want(t, http.StatusOK, chart)

		// The chart also has the months before the current allocation.
		must(c.Allocation.Cancel(ctx, &pb.CancelAllocationRequest{Allocation: "1"}))
		grant(2)
		manager.get("/projects/p").want(t, http.StatusOK, chart)
	})
}
