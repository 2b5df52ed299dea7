package console_test

import (
	"testing"
	"testing/synctest"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/server/servertest"
)

// startPricedCentre sells /resource/hpc for 3 EUR, 4 USD, or 7 EUR in the class external.
func startPricedCentre(t *testing.T) *servertest.Cluster {
	cluster, must := startCentre(t), check(t)
	c, ctx := cluster.Operator(), t.Context()
	must(c.Ledger.CreateAsset(ctx, &pb.CreateAssetRequest{Code: "USD", Scale: 2}))
	must(c.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: "/account/dollars", Asset: "USD", Overdraft: "unlimited"}))
	must(c.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: "/account/revenue-eur", Asset: "EUR"}))
	must(c.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: "/account/revenue-usd", Asset: "USD"}))
	must(c.Claim.PutResource(ctx, &pb.PutResourceRequest{Path: "/resource/hpc"}))
	must(c.Claim.PutResource(ctx, &pb.PutResourceRequest{Path: "/resource/ports"}))
	metric := &pb.UsageMetric{
		Name: "days", Unit: "month", Per: 30, Function: "sum",
		Prices:      []*pb.UsagePrice{{Asset: "EUR", Amount: "3"}, {Asset: "USD", Amount: "4"}},
		ClassPrices: []*pb.ClassPrice{{Class: "external", Asset: "EUR", Amount: "7"}},
	}
	must(c.Usage.PutPlan(ctx, &pb.PutPlanRequest{Plan: &pb.UsagePlan{
		Resource: "/resource/hpc", Name: "basic", WithoutPrice: "fail", Metrics: []*pb.UsageMetric{metric},
		Revenue: []string{"/account/revenue-eur", "/account/revenue-usd"},
	}}))
	return cluster
}

func TestResourcesShowThePriceThatTheReaderPays(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, must := startPricedCentre(t), check(t)
		c, ctx := cluster.Operator(), t.Context()
		member := logIn(t, cluster, "/user/member")
		grant := func(project, resource string) {
			must(c.Allocation.Grant(ctx, &pb.GrantAllocationRequest{Project: project, Source: pool, Amount: "9", EndUnixNanos: inDays(30), Resources: []string{resource}}))
		}
		logIn(t, cluster, "/user/other").get("/claims/").says(t, "standard prices", "request a project", "3 EUR per month (30 days)", "4 USD", "!7 EUR", "ports No price")

		must(c.Project.SetPayer(ctx, &pb.SetPayerRequest{Project: "/project/p", Accounts: []string{"/account/dollars"}, Resources: []string{"/resource"}}))
		grant("/project/p", "/resource/ports")
		member.get("/claims/").says(t, "hpc 4 USD per month (30 days) Use it in your project p", "!EUR")

		grant("/project/p", "/resource/hpc") // an allocation pays before the payer
		member.get("/claims/").says(t, "hpc 3 EUR per month (30 days) Use it", "!USD", "!7 EUR")

		must(c.Project.Create(ctx, &pb.CreateProjectRequest{Path: "/project/firm", Manager: "/user/other", Members: []string{"/user/member"}}))
		must(c.Usage.SetClass(ctx, &pb.SetClassRequest{Project: "/project/firm", Class: "external"}))
		grant("/project/firm", "/resource/hpc")
		member.get("/claims/").says(t, "3 EUR per month (30 days) in p 7 EUR per month (30 days) in firm")
		logIn(t, cluster, "/user/other").get("/claims/").says(t, "hpc 7 EUR per month (30 days) Use it in your project firm", "!3 EUR")
		logIn(t, cluster, "/user/manager").get("/claims/").says(t, "!firm", "!7 EUR")

		must(c.Permission.Deny(ctx, &pb.DenyPermissionRequest{Path: "/resource/hpc", To: []string{"/user/member"}, Operations: []string{"View"}}))
		member.get("/claims/").says(t, "ports", "!hpc", "!EUR")
	})
}

func TestResourcesShowThePriceOfASubproject(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, must := startPricedCentre(t), check(t)
		c, ctx := cluster.Operator(), t.Context()
		grant := func(project string) {
			must(c.Allocation.Grant(ctx, &pb.GrantAllocationRequest{Project: project, Source: pool, Amount: "9", EndUnixNanos: inDays(30)}))
		}
		must(c.Project.Create(ctx, &pb.CreateProjectRequest{Path: "/project/p/s", Manager: "/user/manager", Members: []string{"/user/other"}}))
		must(c.Project.SetPayer(ctx, &pb.SetPayerRequest{Project: "/project/p", Accounts: []string{"/account/dollars"}, Resources: []string{"/resource"}}))
		grant("/project/p")
		logIn(t, cluster, "/user/manager").get("/claims/").says(t, "hpc 3 EUR per month (30 days) Use it in your projects p , s", "!USD")

		// A member of the subproject sees the payer of p, but not the allocation that pays before it.
		other := logIn(t, cluster, "/user/other")
		other.get("/claims/").says(t, "3 EUR", "The project above s may pay for it")

		grant("/project/p/s")
		other.get("/claims/").says(t, "hpc 3 EUR per month (30 days) Use it in your project s", "!USD")
	})
}

func TestResourcesSayHowToGetAccess(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, admin := startOffice(t)
		admin.newResource("farm", "queue", "price", "2").says(t, "per core-hour")
		admin.newResource("other", "service", "price", "5").says(t, "per unit")
		check(t)(cluster.Operator().Job.CreateQueue(t.Context(), &pb.CreateQueueRequest{Path: "/queue/q", Resource: "/resource/farm", Plan: "basic"}))
		member, manager := logIn(t, cluster, "/user/member"), logIn(t, cluster, "/user/manager")

		page := member.get("/claims/farm")
		page.says(t, "How to get access p has no funds for it. Ask its manager", "You may not submit to the queue q", "!Request an allocation")
		member.followLink(page, "Request access").want(t, 200, `value="Submit" checked`)

		form := manager.followLink(manager.get("/claims/"), "Request an allocation")
		form.want(t, 200, `/farm" selected`)
		admin.submit(admin.get("/do/grant-allocation?project=/project/p"), "source", "farm", "amount", "100", "end", "2099-12-31").says(t, "for farm")
		cluster.Clause("/queue", "Submit")
		member.get("/claims/").says(t, "Use it in your project p . acquired job submit q --project p", "per unit of amount p has no funds for it")
	})
}

func TestResourcesSayThatFundsAreUsedUpOrFrozen(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, must := startPricedCentre(t), check(t)
		c, ctx := cluster.Operator(), t.Context()
		member := logIn(t, cluster, "/user/member")
		grant := func() *pb.ProjectAllocation {
			res, err := c.Allocation.Grant(ctx, &pb.GrantAllocationRequest{Project: "/project/p", Source: pool, Amount: "3", EndUnixNanos: inDays(30)})
			must(res, err)
			return res.Allocation
		}
		setPayer := func(account string) {
			must(c.Project.SetPayer(ctx, &pb.SetPayerRequest{Project: "/project/p", Accounts: []string{account}, Resources: []string{"/resource"}}))
		}
		grant()
		time.Sleep(time.Second) // in virtual time
		now := time.Now().UnixNano()
		must(c.Usage.Submit(ctx, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{{
			Id: "one-month", Project: "/project/p", Resource: "/resource/hpc", Plan: "basic", Instance: "one",
			StartUnixNanos: now, EndUnixNanos: now, Measures: []*pb.UsageMeasure{{Name: "days", Quantity: "30"}},
		}}}))
		must(c.Usage.Settle(ctx, &pb.SettleUsageRequest{Project: "/project/p"}))
		member.get("/claims/").says(t, "3 EUR per month (30 days) p has used up its allocation. Ask its manager", "!Use it")

		setPayer("/account/dollars") // a payer in another asset does not take over
		member.get("/claims/").says(t, "p has used up its allocation", "!Use it")

		second := grant()
		member.get("/claims/").says(t, "Use it in your project p", "!used up", "!limited by")

		must(c.Ledger.ChangeAccount(ctx, &pb.ChangeAccountRequest{Path: second.Account, Frozen: new(true)}))
		member.get("/claims/").says(t, "The allocation of p is frozen. Ask an administrator why.", "!Use it")

		must(c.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: "/account/euros", Asset: "EUR", Overdraft: "unlimited"}))
		setPayer("/account/euros")
		member.get("/claims/").says(t, "Use it in your project p . Usage in p is limited by the payer's balance", "!frozen")
	})
}
