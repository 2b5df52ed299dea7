package console_test

import (
	"fmt"
	"html"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/server/servertest"
)

var prefilledInput = regexp.MustCompile(`<input type="(?:text|date|number)" name="([^"]+)"[^>]* value="([^"]*)"`)

// saveEdited submits a form with the values that it shows, except for the typed ones.
func (b *browser) saveEdited(form page, typed ...string) page {
	b.t.Helper()
	var shown []string
	for _, input := range prefilledInput.FindAllStringSubmatch(form.html, -1) {
		shown = append(shown, input[1], html.UnescapeString(input[2]))
	}
	return b.submit(form, append(shown, typed...)...)
}

// followLabelled follows the link whose aria-label starts with label.
func (b *browser) followLabelled(from page, label string) page {
	b.t.Helper()
	link := regexp.MustCompile(`href="([^"]*)" aria-label="` + regexp.QuoteMeta(label)).FindStringSubmatch(from.html)
	if link == nil {
		_, main, _ := strings.Cut(from.html, "<main")
		b.t.Fatalf("there is no link %q on %.3000s", label, main)
	}
	return b.get(html.UnescapeString(link[1]))
}

// refusesField checks that a form has come back with an error beside one field.
func (p page) refusesField(t testing.TB, name, text string) {
	t.Helper()
	p.want(t, p.status, `<div id="about-`+name+`"><p class="refusal"`, text)
}

// midnightIn returns the start of a day, counted from today.
func midnightIn(days int) time.Time {
	return time.Now().UTC().Truncate(24*time.Hour).AddDate(0, 0, days)
}

func typedDay(days int) string { return midnightIn(days).Format(time.DateOnly) }
func shownDay(days int) string { return midnightIn(days).Format("2 Jan 2006") }

// startFinance is startMeteredCentre with an administrator of the resources.
func startFinance(t *testing.T) (*meteredCentre, *browser) {
	t.Helper()
	c := startMeteredCentre(t)
	c.Clause("/resource", "Admin", "/role/admin")
	return c, logIn(t, c.Cluster, "/user/admin")
}

func TestAFuturePriceIsChangedAndWithdrawn(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, admin := startFinance(t)
		start := midnightIn(30).Add(6 * time.Hour).UnixNano()
		check(t)(c.Operator().Usage.SetPrice(t.Context(), &pb.SetPriceRequest{Resource: "/resource/hpc", FromUnixNanos: start, Prices: []*pb.PriceChange{{Price: "2"}}}))
		wantPrices := func(want string) {
			t.Helper()
			res, err := c.Operator().Usage.Plans(t.Context(), &pb.PlansRequest{Resource: "/resource/hpc"})
			var got []string
			for _, plan := range res.GetPlans() {
				got = append(got, fmt.Sprint(plan.Metrics[0].Prices[0].Amount, "@", plan.FromUnixNanos))
			}
			if strings.Join(got, " ") != want {
				t.Errorf("the versions are %v, %v, want %s", got, err, want)
			}
		}
		prices := admin.get("/claims/hpc")
		form := admin.followLabelled(prices, "Change the price of cpu from "+shownDay(30))
		form.want(t, 200, `value="2"`, shownDay(30))
		admin.saveEdited(form).says(t, "Nothing was changed")
		admin.saveEdited(form, "price", "-1").refusesField(t, "price", "must not be negative")
		for range 2 {
			prices = admin.saveEdited(form, "price", "3")
			prices.says(t, "It applies from "+shownDay(30))
		}
		wantPrices(fmt.Sprint("1@0 3@", start))

		// Today's price returns later.
		today := admin.followLabelled(prices, `Change the price of cpu"`)
		admin.saveEdited(today).says(t, "Nothing was changed")
		prices = admin.saveEdited(today, "from", typedDay(60))
		wantPrices(fmt.Sprint("1@0 3@", start, " 1@", midnightIn(60).UnixNano()))

		withdrawal := admin.followLabelled(prices, "Withdraw the prices from "+shownDay(30))
		withdrawal.says(t, "cpu 3 EUR per hour")
		admin.submit(withdrawal).says(t, "Withdrew the prices that would have applied from "+shownDay(30))
		admin.saveEdited(form, "price", "4").want(t, http.StatusNotFound, "has been withdrawn")
		for _, link := range []string{"change-future-price?metric=cpu&asset=EUR&", "withdraw-prices?"} {
			outdated := admin.get(fmt.Sprint("/do/", link, "resource=/resource/hpc&plan=basic&start=", start))
			outdated.want(t, http.StatusNotFound, "has been withdrawn")
			outdated.wantNo(t, `name="once"`)
		}
		wantPrices(fmt.Sprint("1@0 1@", midnightIn(60).UnixNano()))
	})
}

func TestACreditOnAParentsStatement(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, admin := startFinance(t)
		check(t)(c.Operator().Project.Create(t.Context(), &pb.CreateProjectRequest{Path: "/project/p/s", Manager: "/user/manager"}))
		c.grant("/project/p", "900", -40, 40)
		c.use("/project/p/s", "/user/member", 0, 600)
		c.settle("/project/p/s")
		form := admin.followLink(admin.get("/statements/p"), "Give a credit")
		form.want(t, 200, `<option value="/project/p/s"`, "in EUR")
		give := func(typed ...string) page {
			return admin.submit(form, append([]string{"charged", "/project/p/s", "resource", "hpc", "reason", "outage"}, typed...)...)
		}
		give("amount", "500 USD").refusesField(t, "amount", "500 USD")
		give("amount", "700").refusesField(t, "amount", "total only 600.00 EUR")
		wrongDay := give("amount", "5", "day", typedDay(3), "preview", "on")
		wrongDay.refusesField(t, "day", "has no usage")
		wrongDay.omits(t, "--day", "--month")
		give("amount", "500 EUR").says(t, "Gave the credit of 500 EUR to s", "Left 800.00 EUR")

		c.use("/project/p", "/user/member", 0, 1)
		c.settle("/project/p")
		undo := admin.followLink(admin.get("/statements/p"), "Take back a credit")
		admin.submit(undo, "resource", "hpc", "reason", "typo").refusesField(t, "charged", "required")
		admin.submit(undo, "charged", "/project/p/s", "resource", "hpc", "amount", "100 eur", "reason", "typo").says(t, "Took back", "Left 699.00 EUR")
	})
}

func TestChangingAPayerChangesNothingElse(t *testing.T) {
	t.Parallel()
	const both = "/account/a+/account/b"
	tests := map[string]struct {
		first, last int // in days from today; a last of 0 is no end
		typed       []any
		want        string
	}{
		"untouched":            {-5, 0, nil, "-5..0 100.00"},
		"a last day":           {-5, 0, []any{"end", 9}, "-5..10 100.00"},
		"a later last day":     {-5, 10, []any{"end", 19}, "-5..20 100.00"},
		"no last day":          {-5, 10, []any{"end", ""}, "-5..0 100.00"},
		"a budget":             {-5, 10, []any{"most", "200 EUR"}, "-5..10 200.00"},
		"no budget":            {-5, 10, []any{"most", "unlimited"}, "-5..10 "},
		"both, shorter":        {-5, 0, []any{"most", "200", "end", 9}, "-5..10 200.00"},
		"both, longer":         {-5, 10, []any{"most", "200", "end", 19}, "-5..20 200.00"},
		"a future budget":      {5, 10, []any{"most", "200"}, "5..10 200.00"},
		"a future payer's end": {5, 0, []any{"end", 9}, "5..10 100.00"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c, admin := startFinance(t)
				api, ctx, must := c.Operator(), t.Context(), check(t)
				accounts := strings.Split(both, "+")
				for _, account := range accounts {
					must(api.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: account, Asset: "EUR", Overdraft: "unlimited"}))
				}
				general := &pb.SetPayerRequest{
					Project: "/project/p", Accounts: accounts, Shares: []string{"30", "70"}, Resources: []string{"/resource"},
					Most: "100", StartUnixNanos: midnightIn(test.first).UnixNano(),
				}
				if test.last != 0 {
					general.EndUnixNanos = midnightIn(test.last).UnixNano()
				}
				must(api.Project.SetPayer(ctx, general))
				must(api.Project.SetPayer(ctx, &pb.SetPayerRequest{
					Project: "/project/p", Accounts: []string{pool}, Resources: []string{"/resource/hpc"}, KeepOthers: true, StartUnixNanos: midnightIn(-2).UnixNano(),
				}))
				var typed []string
				for _, value := range test.typed {
					if days, isDay := value.(int); isDay {
						value = typedDay(days)
					}
					typed = append(typed, value.(string))
				}
				form := admin.followLabelled(admin.get("/projects/p"), "Change the payer of all resources")
				admin.saveEdited(form, typed...).says(t, "a 30% , b 70%")

				res, err := api.Project.Payers(ctx, &pb.PayersRequest{Project: "/project/p"})
				days := func(nanos int64) int64 {
					if nanos == 0 {
						return 0
					}
					return (nanos - midnightIn(0).UnixNano()) / int64(24*time.Hour)
				}
				var got []string
				for _, p := range res.GetPayers() {
					got = append(got, fmt.Sprintf("%s %v %d..%d %s", strings.Join(p.Accounts, "+"), p.Shares, days(p.FromUnixNanos), days(p.UntilUnixNanos), p.Most))
				}
				slices.Sort(got)
				if want := []string{both + " [30 70] " + test.want, pool + " [] -2..0 "}; !slices.Equal(got, want) {
					t.Errorf("the payers are %q, %v, want %q", got, err, want)
				}
			})
		})
	}
}

func TestAShortenedPayerDoesNotResume(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, admin := startFinance(t)
		set := func(typed ...string) page {
			return admin.submit(admin.get("/do/set-payer?project=/project/p"), typed...)
		}
		check(t)(c.Operator().Ledger.OpenAccount(t.Context(), &pb.OpenAccountRequest{Path: "/account/later", Asset: "EUR"}))
		set("source", "pool", "most", "100").says(t, "as a payer")
		set("source", "pool", "end", typedDay(9)).refusesField(t, "most", "monthly budget of 100.00 EUR")
		project := set("source", "later", "start", typedDay(30))
		project.says(t, "later pending unlimited EUR all resources from "+shownDay(30))
		form := admin.followLabelled(project, "Change the payer of all resources")
		set("source", "pool", "most", "200").refusesField(t, "replace", "would replace payer 2")
		admin.saveEdited(form, "most", "200", "end", typedDay(9)).says(t, "200.00 EUR all resources from "+shownDay(0)+" until "+shownDay(9), "!until "+shownDay(29))
		admin.submit(admin.followLabelled(project, "End the payer")).says(t, "Ended the payer /account/pool for all resources", "later pending")
		outdated := admin.followLabelled(project, "Change the payer of all resources")
		outdated.want(t, http.StatusNotFound, "has ended or been changed")
		outdated.wantNo(t, `name="once"`)
	})
}

func TestAPayerInACurrencyWithoutAPrice(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, admin := startFinance(t)
		api, ctx, must := c.Operator(), t.Context(), check(t)
		must(api.Ledger.CreateAsset(ctx, &pb.CreateAssetRequest{Code: "USD", Scale: 2}))
		must(api.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: "/account/dollars", Asset: "USD", Overdraft: "unlimited"}))
		set := func() page { return admin.submit(admin.get("/do/set-payer?project=/project/p"), "source", "dollars") }
		set().refusesField(t, "source", "price in USD")

		must(api.Claim.PutResource(ctx, &pb.PutResourceRequest{Path: "/resource/lab"}))
		must(api.Usage.SetPrice(ctx, &pb.SetPriceRequest{Resource: "/resource/lab", Revenue: "/account/dollars", Prices: []*pb.PriceChange{{Price: "1 USD per hour", Metric: "seconds"}}}))
		set().says(t, "as a payer", "no price in USD: hpc.", "!cannot pay for anything")

		must(api.Claim.RemoveResource(ctx, &pb.RemoveResourceRequest{Path: "/resource/lab"}))
		admin.get("/projects/p").says(t, "The payer in USD cannot pay for anything")
	})
}

func TestAPayerWithHiddenNames(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, _ := startFinance(t)
		api, ctx, must := c.Operator(), t.Context(), check(t)
		must(api.Ledger.CreateAsset(ctx, &pb.CreateAssetRequest{Code: "USD", Scale: 2}))
		must(api.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: "/account/dollars", Asset: "USD", Overdraft: "unlimited"}))
		must(api.Claim.PutResource(ctx, &pb.PutResourceRequest{Path: "/resource/lab"}))
		must(api.Usage.SetPrice(ctx, &pb.SetPriceRequest{Resource: "/resource/lab", Revenue: "/account/dollars", Prices: []*pb.PriceChange{{Price: "1 USD per hour", Metric: "seconds"}}}))
		must(api.Project.SetPayer(ctx, &pb.SetPayerRequest{Project: "/project/p", Accounts: []string{"/account/dollars"}, Resources: []string{"/resource/hpc", "/resource/lab"}}))
		manager := logIn(t, c.Cluster, "/user/manager")
		manager.get("/projects/p").want(t, 200, "/do/change-payer")

		must(api.Permission.Deny(ctx, &pb.DenyPermissionRequest{Path: "/resource/lab", To: []string{"/user/manager"}, Operations: []string{"View"}}))
		project := manager.get("/projects/p")
		project.says(t, "dollars unlimited USD", "!cannot pay for")
		project.wantNo(t, "/do/change-payer")

		// The price of a hidden resource counts too.
		must(api.Project.SetPayer(ctx, &pb.SetPayerRequest{Project: "/project/p", Accounts: []string{"/account/dollars"}, Resources: []string{"/resource"}}))
		manager.get("/projects/p").says(t, "dollars unlimited USD", "!cannot pay for")

		must(api.Permission.Deny(ctx, &pb.DenyPermissionRequest{Path: "/account/dollars", To: []string{"/user/manager"}, Operations: []string{"View"}}))
		manager.get("/projects/p").wantNo(t, "/do/change-payer")
	})
}

func TestAPayerOfManyResourcesIsNotChecked(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, admin := startFinance(t)
		api, ctx, must := c.Operator(), t.Context(), check(t)
		must(api.Ledger.CreateAsset(ctx, &pb.CreateAssetRequest{Code: "USD", Scale: 2}))
		must(api.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: "/account/dollars", Asset: "USD", Overdraft: "unlimited"}))
		for i := range 100 {
			must(api.Claim.PutResource(ctx, &pb.PutResourceRequest{Path: fmt.Sprint("/resource/lab", i)}))
		}
		form := admin.get("/do/set-payer?project=/project/p")
		admin.submit(form, "source", "dollars", "resources", "hpc").refusesField(t, "source", "price in USD")
		admin.submit(form, "source", "dollars").says(t, "as a payer", "no price in USD: hpc.", "!cannot pay for anything")
	})
}

func TestCapsShowWhenTheyCountFrom(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, admin := startFinance(t)
		c.grant("/project/p", "900", -40, 40)
		const address = "/do/set-cap?project=/project/p"
		project := admin.saveEdited(admin.get(address), "amount", "5,000", "start", typedDay(20))
		project.says(t, "Set the cap of each member to 5,000 EUR, for usage from "+shownDay(20), "Nothing counts against the caps until "+shownDay(20))
		logIn(t, c.Cluster, "/user/member").get("/").says(t, "EUR left, for usage from "+shownDay(20))

		admin.saveEdited(admin.get(address)).says(t, "Nothing was changed")
		project = admin.saveEdited(admin.get(address), "member", "member", "amount", "70 EUR")
		exception := admin.followLabelled(project, "Change the cap of")
		admin.saveEdited(exception).says(t, "Nothing was changed")
		admin.saveEdited(exception, "amount", "80").says(t, "Set the cap of Mia Member to 80 EUR")
		admin.saveEdited(admin.get(address), "start", typedDay(-3)).says(t, "The default cap is 5000.00", "usage from "+shownDay(-3), "Mia Member 80.00", "!Nothing counts")
	})
}

func TestEditAnAccount(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, admin := startFinance(t)
		check(t)(c.Operator().Ledger.OpenAccount(t.Context(), &pb.OpenAccountRequest{Path: "/account/geo/erc", Asset: "EUR", Overdraft: "900"}))
		c.Change(servertest.Text("/account/geo", "cost-code", "GEO"))
		edit := func(typed ...string) page {
			return admin.saveEdited(admin.followLink(admin.get("/accounts/geo/erc"), "Edit"), typed...)
		}
		edit().says(t, "Nothing was changed", "Overdraft 900.00", "Cost code GEO from /account/geo")
		edit("cost-code", "ERC-1").says(t, "Overdraft 900.00", "Cost code ERC-1", "!GEO")
		edit("overdraft", "1,000 EUR").says(t, "Overdraft 1000.00", "Cost code ERC-1")
		edit("overdraft", "5.001", "cost-code", "ERC-3").refusesField(t, "overdraft", "5.001")
		admin.get("/accounts/geo/erc").says(t, "Cost code ERC-1")
		edit("overdraft", "unlimited", "cost-code", "ERC-2").says(t, "Overdraft unlimited", "Cost code ERC-2")
		edit("cost-code", "").says(t, "Overdraft unlimited", "Cost code GEO")
	})
}

func TestADepartmentCanBeCorrectedForEarlierMonths(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, admin := startFinance(t)
		c.Clause("/project", "Write", "/role/admin")
		admin.submit(admin.get("/do/create-project"), "project", "a", "manager", "manager", "field-department", "Phisics").says(t, "Created")
		edit := func(typed ...string) page {
			return admin.saveEdited(admin.get("/do/change-project?project=/project/a"), typed...)
		}
		earlier := time.Now().UTC().AddDate(0, 0, -40)
		statement := "/statements/a?month=" + earlier.Format("2006-01")

		edit("field-department", "Optics").says(t, "Department Optics")
		admin.get(statement).says(t, "Department Phisics")
		edit("start_unix_nanos", earlier.Format(time.DateOnly)).refusesField(t, "start_unix_nanos", "applies only to fields")
		edit("field-department", "Physics", "start_unix_nanos", earlier.Format(time.DateOnly)).says(t, "Department Physics")
		admin.get(statement).says(t, "Department Physics")
	})
}

func TestDepartmentsKeepOneSpelling(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, admin := startFinance(t)
		c.Clause("/project", "Write", "/role/admin")
		create := func(name, department string) {
			admin.submit(admin.get("/do/create-project"), "project", name, "manager", "manager", "field-department", department).says(t, "Created")
		}
		create("a", "physics")
		admin.saveEdited(admin.get("/do/change-project?project=/project/a"), "field-department", "Physics").says(t, "Department Physics")
		admin.get("/do/create-project").want(t, 200, `<option value="Physics">`)
		create("b", "PHYSICS")
		admin.get("/projects/b").says(t, "Department Physics")

		// The spelling can be corrected, one project after the other.
		for _, spelling := range []string{"PHYSICS", "Physics"} {
			admin.saveEdited(admin.get("/do/change-project?project=/project/b"), "field-department", spelling).says(t, "Department "+spelling)
		}

		// An applicant may not see the other projects, so the approver is warned.
		check(t)(c.Operator().Permission.Deny(t.Context(), &pb.DenyPermissionRequest{Path: "/project/a", To: []string{"/user/other"}, Operations: []string{"View"}}))
		check(t)(c.Operator().Permission.Deny(t.Context(), &pb.DenyPermissionRequest{Path: "/project/b", To: []string{"/user/other"}, Operations: []string{"View"}}))
		other := logIn(t, c.Cluster, "/user/other")
		form := other.get("/do/request-project")
		form.omits(t, "Physics")
		other.submit(form, "title", "Optics", "field-department", "physics").says(t, "waiting for approval", "!Physics")
		admin.get("/requests/1").says(t, `Other projects spell the department "Physics"`)
	})
}

func TestARequestForACancelledAllocationIsOutdated(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, admin := startFinance(t)
		id := c.grant("/project/p", "900", -40, 40)
		manager, of := logIn(t, c.Cluster, "/user/manager"), "-allocation?project=/project/p&allocation="+id
		manager.saveEdited(manager.get("/do/increase"+of), "add", "5").says(t, "waiting for approval")
		manager.saveEdited(manager.get("/do/extend"+of), "end", typedDay(90)).says(t, "waiting for approval")
		manager.saveEdited(manager.get("/do/renew"+of)).says(t, "waiting for approval")
		admin.get("/").says(t, "Waiting for your approval 3")
		admin.submit(admin.get("/do/cancel"+of)).says(t, "Cancelled")
		for _, request := range []string{"1", "2"} {
			admin.get("/requests/"+request).says(t, "can no longer be approved", "cancelled", "!Approve", "!Approving takes")
		}
		// A renewal is a new allocation, so it can still be approved.
		admin.get("/").says(t, "Waiting for your approval 1", "asks to renew")
		admin.get("/requests/3").says(t, "Allocation 1 was cancelled", "Approve")
	})
}

func TestPayingPartOfADebt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, admin := startFinance(t)
		c.grant("/project/p", "100", -40, 40)
		c.use("/project/p", "/user/member", 3, 130)
		c.settle("/project/p")
		form := admin.get("/do/pay-debts?project=/project/p&allocation=" + c.grant("/project/p", "20", 0, 400))
		admin.submit(form).says(t, "Paid 20 EUR from allocation 2.", "The project still owes 10 EUR.")
	})
}

func TestFormsOfAllocationsAndQuotasOpenWithStoredValues(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, admin := startFinance(t)
		c.Clause("/project", "Admin", "/role/admin")
		first, second := c.grant("/project/p", "900", -40, 40), c.grant("/project/p", "900", 40, 400)
		check(t)(c.Operator().Allocation.Change(t.Context(), &pb.ChangeAllocationRequest{Allocation: second, Renews: first}))
		check(t)(c.Operator().Claim.SetLimit(t.Context(), &pb.SetLimitRequest{Project: "/project/p", Resource: "/resource/hpc", Total: "64", EachPrincipal: "8"}))
		project := admin.get("/projects/p")
		for _, link := range []string{"Extend", "Change what it renews"} {
			admin.saveEdited(admin.followLink(project, link)).says(t, "Nothing was changed")
		}
		form := admin.followLabelled(project, "Change the quota for hpc")
		admin.saveEdited(form).says(t, "Nothing was changed")
		admin.saveEdited(form, "total", "32").says(t, "Set the quota for /resource/hpc to 32", "8 for each member")
	})
}

func TestAStatementNamesEachPersonOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, admin := startFinance(t)
		c.grant("/project/p", "900", -40, 40)
		c.use("/project/p", "/user/member", 0, 3)
		c.use("/project/p", "member", 0, 4)
		c.settle("/project/p")
		admin.get("/statements/p").says(t, "Usage by person Mia Member member 7.00")
		admin.get("/statements/p?format=csv").want(t, 200, "/user/member,,,,7.00,EUR")
	})
}

func TestDownloadsAreNamedAfterTheirSubject(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, admin := startFinance(t)
		check(t)(c.Operator().Project.Create(t.Context(), &pb.CreateProjectRequest{Path: "/project/p/s", Manager: "/user/manager"}))
		month := time.Now().UTC().Format("2006-01")
		for address, want := range map[string]string{
			"/statements/p?format=csv":       "statement-p-" + month + ".csv",
			"/statements/p/s?format=csv":     "statement-p-s-" + month + ".csv",
			"/statements/p?format=recharges": "recharges-p-" + month,
			"/spending/p?format=csv":         "spending-p-" + month + "-by-day",
			"/accounts/pool?format=csv":      "statement-pool.csv",
		} {
			res, err := admin.Get(console + address)
			admin.read(res, err)
			if got := res.Header.Get("Content-Disposition"); !strings.Contains(got, want) {
				t.Errorf("%s: got %q, want the name %s", address, got, want)
			}
		}
	})
}

func TestACreditsRefusalIsShownWithoutSubprojects(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, admin := startFinance(t)
		check(t)(c.Operator().Claim.PutResource(t.Context(), &pb.PutResourceRequest{Path: "/resource/lab"}))
		c.grant("/project/p", "900", -40, 40)
		c.use("/project/p", "/user/member", 0, 1)
		c.settle("/project/p")
		form := admin.followLink(admin.get("/statements/p"), "Give a credit")
		admin.submit(form, "resource", "lab", "amount", "1", "reason", "outage").want(t, http.StatusNotFound, "has no charges")
	})
}
