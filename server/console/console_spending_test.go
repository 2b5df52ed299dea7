package console_test

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	pb "acquired/proto/acquired/v1"
)

func TestAnAllocationShowsItsDaysAndJobs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, must := startCentre(t), check(t)
		c, ctx := cluster.Operator(), t.Context()
		must(c.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: "/account/income", Asset: "EUR"}))
		must(c.Claim.PutResource(ctx, &pb.PutResourceRequest{Path: "/resource/hpc"}))
		must(c.Usage.PutPlan(ctx, &pb.PutPlanRequest{Plan: &pb.UsagePlan{
			Resource: "/resource/hpc", Name: "basic", WithoutPrice: "fail", Revenue: []string{"/account/income"},
			Metrics: []*pb.UsageMetric{{Name: "hours", Function: "sum", Prices: []*pb.UsagePrice{{Asset: "EUR", Amount: "1"}}}},
		}}))
		must(c.Allocation.Grant(ctx, &pb.GrantAllocationRequest{Project: "/project/p", Amount: "6", Source: pool, EndUnixNanos: time.Now().AddDate(1, 0, 0).UnixNano()}))
		end := time.Now().UTC().Add(time.Second).Truncate(time.Second)
		must(c.Usage.Submit(ctx, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{{
			Id: "<b>101", Project: "/project/p", Resource: "/resource/hpc", Plan: "basic", Instance: "batch", Consumer: "/user/member",
			EndUnixNanos: end.UnixNano(), Measures: []*pb.UsageMeasure{{Name: "hours", Quantity: "8"}},
		}}}))
		must(c.Usage.Settle(ctx, &pb.SettleUsageRequest{Project: "/project/p"}))

		manager := logIn(t, cluster, "/user/manager")
		manager.get("/projects/p").want(t, http.StatusOK, `href="/spending/p?allocation=1"`)
		manager.get("/statements/p").want(t, http.StatusOK, `href="/spending/p?month=`+end.Format("2006-01"))
		manager.get("/spending/p").want(t, http.StatusOK, end.Format(time.DateOnly), "Allocation 1", "6.00", "Still due", "2.00")
		manager.get("/spending/p?allocation=1&by=job").want(t, http.StatusOK, "What allocation 1 paid for", "&lt;b&gt;101", "/user/member")
		manager.get("/spending/p?by=job&format=csv").want(t, http.StatusOK, "<b>101,/user/member,/project/p,/resource/hpc,due,,,,2.00,EUR")
		manager.get("/spending/p?month=1999-01").want(t, http.StatusOK, "Nothing was paid")
		manager.get("/spending/p?by=week").want(t, http.StatusBadRequest, "use day or job")
		logIn(t, cluster, "/user/other").get("/spending/p").want(t, http.StatusForbidden)
	})
}
