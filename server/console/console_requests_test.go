package console_test

import (
	"crypto/rand"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"acquired/fsm/billing"
	pb "acquired/proto/acquired/v1"
	"acquired/server/servertest"
)

func (b *browser) post(address string, pairs ...string) page {
	b.t.Helper()
	values := url.Values{}
	for i := 0; i < len(pairs); i += 2 {
		values.Set(pairs[i], pairs[i+1])
	}
	return b.read(b.PostForm(console+address, values))
}

// setSession replaces the browser's login. An empty token ends it.
func (b *browser) setSession(token string) {
	b.Jar.SetCookies(&url.URL{Scheme: "http", Host: "localhost"}, []*http.Cookie{{Name: "acquired", Value: token}})
}

func grantToP(t *testing.T, cluster *servertest.Cluster) {
	t.Helper()
	end := time.Date(2050, 1, 1, 0, 0, 0, 0, time.UTC).UnixNano()
	check(t)(cluster.Operator().Allocation.Grant(t.Context(), &pb.GrantAllocationRequest{Project: "/project/p", Source: pool, Amount: "5000", EndUnixNanos: end}))
}

func TestFromRequestToRenewal(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startCentre(t)
		cluster.Clause("/project", "Write", "/role/admin")
		check(t)(cluster.Operator().Request.SetPolicy(t.Context(), &pb.SetRequestPolicyRequest{RequireReason: new("allocations"), Pools: new(pool)}))
		admin, professor := logIn(t, cluster, "/user/admin"), logIn(t, cluster, "/user/other")
		// A login that the operator has not vouched for, as it has for the approver's.
		const password = "four-or-five-long-words"
		check(t)(cluster.Operator().Identity.SetPassword(t.Context(), &pb.SetPasswordRequest{Principal: "/user/other", Password: password}))
		professor.post("/login", "principal", "other", "password", password).want(t, 200, "Log out")

		form := professor.get("/do/request-project")
		form.want(t, 200, "pool (in EUR)", "Award number")
		typed := []string{"title", "Étude of the Sun", "field-department", "Physics", "source", pool, "amount", "250,000 EUR", "end", "2049-12-31"}
		professor.submit(form, typed...).want(t, 400, "requires a reason", "250,000 EUR")
		professor.submit(form, append(typed, "why", "A grant")...).want(t, 200, "with 250,000 EUR until 31 Dec 2049", "etude-sun", "Physics")

		admin.post("/requests/1", "answer", "comment", "text", "Which grant?").want(t, 200, "Waiting for the answer")
		professor.get("/requests/1").want(t, 200, "Which grant?", "Your answer")
		admin.post("/requests/1", "answer", "amend", "amount", "much", "end", "2049-12-31").want(t, 400, "is not an amount", `value="much"`)
		admin.post("/requests/1", "answer", "amend", "amount", "100,000", "end", "2049-12-31").want(t, 200, "<strong>100,000 EUR</strong> instead of 250,000 EUR")

		const allocation = "?allocation=1&project=/project/etude-sun"
		professor.submit(professor.get("/do/extend-allocation"+allocation), "end", "2048-12-31", "why", "x").want(t, 400, "choose a later day to extend it")
		professor.submit(professor.get("/do/increase-allocation"+allocation), "add", "100.000", "why", "x").want(t, 400, "100.000")
		form = professor.get("/do/renew-allocation" + allocation)
		form.want(t, 200, "Renew the allocation of Étude of the Sun", `value="100,000"`, `value="2050-01-01"`, `value="2050-12-31"`)
		professor.submit(form, "amount", "100,000", "start", "2050-01-01", "end", "2050-12-31", "why", "x").want(t, 200, "asks to renew")
		admin.post("/requests/2", "answer", "approve").want(t, 200, "is approved")
	})
}

func TestFormsChangeOnlyWhatWasEdited(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, must := startCentre(t), check(t)
		c, admin := cluster.Operator(), logIn(t, cluster, "/user/admin")
		form := admin.get("/do/change-project?project=/project/p")
		must(c.Project.Change(t.Context(), &pb.ChangeProjectRequest{Path: "/project/p", Description: new("newer")}))
		admin.submit(form, "title", "p", "description", "p").want(t, 200, "Nothing was changed")
		admin.submit(form, "title", "Plasma", "description", "p").want(t, 200, "Saved Plasma")
		if p, err := c.Project.Describe(t.Context(), &pb.DescribeProjectRequest{Path: "/project/p"}); p.GetDescription() != "newer" {
			t.Errorf("got %v, %v, want the newer description", p, err)
		}

		must(c.Notify.SetContact(t.Context(), &pb.SetContactRequest{Principal: "/user/admin", Email: new("a@example.org"), DisplayName: new("Ada")}))
		admin.submit(admin.get("/do/set-contact?principal=/user/admin"), "display_name", "Ada", "email", "").want(t, 200, "Saved")
		admin.submit(admin.get("/do/mail-settings?principal=/user/admin")).want(t, 200, "Saved")
		if got, err := c.Notify.Contact(t.Context(), &pb.ContactRequest{Principal: "/user/admin"}); err != nil || got.Email != "" || got.DisplayName != "Ada" || !got.NoDigest {
			t.Errorf("got %v, %v, want a name, no address and no digest", got, err)
		}
	})
}

func TestAPriceThatAnAnnouncedVersionWouldUndoIsRefused(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, must := startCentre(t), check(t)
		c := cluster.Operator()
		must(c.Claim.PutResource(t.Context(), &pb.PutResourceRequest{Path: "/resource/hpc"}))
		cluster.Clause("/resource", "Admin", "/role/admin")
		for i, gpu := range []string{"10", "20"} {
			plan := &pb.UsagePlan{Resource: "/resource/hpc", Name: "basic", Revenue: []string{pool}, WithoutPrice: "fail", FromUnixNanos: int64(i) * 4e18}
			for _, metric := range [][2]string{{"cpu", "1"}, {"gpu", gpu}} {
				plan.Metrics = append(plan.Metrics, &pb.UsageMetric{Name: metric[0], Unit: "hour", Function: "sum", Prices: []*pb.UsagePrice{{Asset: "EUR", Amount: metric[1]}}})
			}
			must(c.Usage.PutPlan(t.Context(), &pb.PutPlanRequest{Plan: plan}))
		}
		admin := logIn(t, cluster, "/user/admin")
		form := admin.get("/do/change-price?resource=/resource/hpc&plan=basic&metric=cpu&asset=EUR")
		admin.submit(form, "price", "2 EUR per hour").want(t, 409, "scheduled for 2 Oct 2096 would undo this change")
		admin.submit(form, "price", "3 EUR per hour", "from", "2097-01-01").want(t, 200, "It applies from 1 Jan 2097")
		res, err := c.Usage.Plans(t.Context(), &pb.PlansRequest{Resource: "/resource/hpc"})
		var got []string
		for _, plan := range res.GetPlans() {
			got = append(got, plan.Metrics[0].Prices[0].Amount+"/"+plan.Metrics[1].Prices[0].Amount)
		}
		if want := "1/10 1/20 3/20"; strings.Join(got, " ") != want {
			t.Errorf("the versions have the prices %v, %v, want %s", got, err, want)
		}
	})
}

func TestAPriceCanBeRequested(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, must := startCentre(t), check(t)
		c := cluster.Operator()
		must(c.Claim.PutResource(t.Context(), &pb.PutResourceRequest{Path: "/resource/lab"}))
		must(c.Usage.SetPrice(t.Context(), &pb.SetPriceRequest{Resource: "/resource/lab", Revenue: pool, Prices: []*pb.PriceChange{{Price: "1 EUR per hour", Metric: "seconds"}}}))
		manager := logIn(t, cluster, "/user/manager")
		form := manager.get("/do/change-price?resource=/resource/lab&plan=basic&metric=seconds&asset=EUR")
		form.want(t, 200, "<button>Request")
		manager.submit(form, "price", "2", "mode", "request", "why", "costs rose").want(t, 200, "waiting for approval")
	})
}

func TestACorrectedPriceIsShownForItsMonth(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, must := startCentre(t), check(t)
		c := cluster.Operator()
		must(c.Claim.PutResource(t.Context(), &pb.PutResourceRequest{Path: "/resource/hpc"}))
		must(c.Usage.PutPlan(t.Context(), &pb.PutPlanRequest{Plan: &pb.UsagePlan{
			Resource: "/resource/hpc", Name: "basic", Revenue: []string{pool}, WithoutPrice: "fail",
			Metrics: []*pb.UsageMetric{{Name: "cpu", Unit: "hour", Function: "sum", Prices: []*pb.UsagePrice{{Asset: "EUR", Amount: "1"}}}},
		}}))
		must(c.Usage.CorrectPrice(t.Context(), &pb.CorrectPriceRequest{Resource: "/resource/hpc", Name: "basic", Metric: "cpu", Price: "737", Reason: "a typo"}))
		logIn(t, cluster, "/user/admin").get("/claims/hpc").want(t, 200, "737", "this month, then")
	})
}

func TestPriceOfAPlanThatHasNotStarted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, must := startCentre(t), check(t)
		c := cluster.Operator()
		must(c.Claim.PutResource(t.Context(), &pb.PutResourceRequest{Path: "/resource/hpc"}))
		cluster.Clause("/resource", "Admin", "/role/admin")
		must(c.Usage.PutPlan(t.Context(), &pb.PutPlanRequest{Plan: &pb.UsagePlan{
			Resource: "/resource/hpc", Name: "basic", Revenue: []string{pool}, WithoutPrice: "fail", FromUnixNanos: 4e18,
			Metrics: []*pb.UsageMetric{{Name: "cpu", Unit: "hour", Function: "sum", Prices: []*pb.UsagePrice{{Asset: "EUR", Amount: "1"}}}},
		}}))
		admin := logIn(t, cluster, "/user/admin")
		admin.submit(admin.get("/do/change-price?resource=/resource/hpc&plan=basic&metric=cpu&asset=EUR"), "price", "2").want(t, 200, "It applies from 2 Oct 2096")
		res, err := c.Usage.Plans(t.Context(), &pb.PlansRequest{Resource: "/resource/hpc"})
		if plans := res.GetPlans(); len(plans) != 1 || plans[0].FromUnixNanos != 4e18 || plans[0].Metrics[0].Prices[0].Amount != "2" {
			t.Errorf("got %v, %v, want the new price from the announced day", plans, err)
		}
	})
}

func TestFormsSurviveALogin(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startCentre(t)
		grantToP(t, cluster)
		const address, resume = "/do/increase-allocation?allocation=1&project=/project/p", "/do/increase-allocation?resume"
		b := logIn(t, cluster, "/user/manager")
		submitLate := func(form page, next string, typed ...string) page {
			b.setSession("")
			answer := b.submit(form, typed...)
			b.setSession(cluster.Credential(next).Token)
			return answer
		}
		form := b.get(address)
		submitLate(form, "/user/manager", "add", "7", "why", "my words").want(t, 200, "Log in to get it back", `value="`+resume)
		b.get(resume).want(t, 200, "was not submitted", "my words", `value="7"`, "<button>Request")

		var long strings.Builder
		for range 300 {
			long.WriteString(rand.Text()) // too much for a cookie
		}
		submitLate(form, "/user/manager", "add", "7", "why", long.String()).want(t, 403, "Log in in a new tab", long.String())
		b.submit(form, "resume", "1", "why", long.String()).want(t, 200, "was not submitted", long.String())
		b.get("/requests/1").want(t, 404, "o request 1")

		submitLate(form, "/user/admin", "add", "7", "why", "my words")
		if got := b.get(resume); strings.Contains(got.html, "my words") {
			t.Error("the next user of the browser got the draft")
		}
		answer := submitLate(b.get("/do/set-password?principal=/user/member"), "/user/admin", "password", "a-secret-of-many-words", "why", long.String())
		if answer.want(t, 403, "/user/member"); strings.Contains(answer.html, "a-secret-of-many-words") {
			t.Error("the draft kept a password")
		}
	})
}

func TestRenewingAUsedUpAllocationShowsTheDebt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, must := startMeteredCentre(t), check(t)
		origin := billing.Origin{Kind: billing.OriginPortal, Text: "ERC 101", Award: "1000 until 2049-12-31", Used: "900"}
		must(c.Operator().Allocation.Grant(t.Context(), &pb.GrantAllocationRequest{
			Project: "/project/p", Source: pool, Amount: "100", StartUnixNanos: inDays(-20), EndUnixNanos: inDays(100), Description: origin.Text, Origin: origin.Message(),
		}))
		c.use("/project/p", "/user/member", 3, 130)
		c.settle("/project/p")
		manager, admin := logIn(t, c.Cluster, "/user/manager"), logIn(t, c.Cluster, "/user/admin")
		manager.get("/").says(t, "ERC 101", "!imported")
		admin.get("/projects/p").says(t, "owes 30 EUR", "!Pay the debt")

		const renew = "/do/renew-allocation?allocation=1&project=/project/p"
		form := manager.get(renew)
		form.want(t, 200, `value="1,000"`)
		typed := []string{"amount", "1,000", "start", time.Now().Format(time.DateOnly), "end", "2049-12-31"}
		manager.submit(form, typed...).says(t, "asks to renew", "!imported")
		admin.get("/requests/1").says(t, "The project owes 30 EUR, and the new allocation pays only for usage from "+time.Now().Format("2 Jan 2006"))
		grant := func(start string) page {
			return manager.submit(manager.get("/do/grant-allocation?project=/project/p"), "source", pool, "amount", "5", "start", start, "end", "2049-12-31")
		}
		grant(time.Now().Format(time.DateOnly)).says(t, "asks for 5 EUR", "The project owes 30 EUR")
		grant(time.Now().AddDate(0, -2, 0).Format(time.DateOnly)).says(t, "asks for 5 EUR", "!owes")

		admin.submit(admin.get(renew), typed...).says(t, "still owes 30 EUR for earlier usage", "Renew Pay the debt")
		admin.get("/requests/1").says(t, "can no longer be approved: allocation 1 is already followed by allocation 2", "!Approve ")
		form = admin.get("/do/pay-debts?allocation=2&project=/project/p")
		form.says(t, "Debt 30 EUR")
		admin.submit(form).says(t, "Paid 30 EUR from allocation 2.", "Left 970.00 EUR", "!owes", "!Pay the debt")
	})
}
