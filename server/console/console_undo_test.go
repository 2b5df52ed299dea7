package console_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	pb "acquired/proto/acquired/v1"
)

// These tests make a mistake with money in the console, and undo it there.

func (c *meteredCentre) wantBalance(account, want string) {
	c.t.Helper()
	res, err := c.Operator().Ledger.Balance(c.t.Context(), &pb.BalanceRequest{Path: account})
	if err != nil || res.Balance != want {
		c.t.Errorf("%s has %s, %v, want %s", account, res.GetBalance(), err, want)
	}
}

// openAccount opens an account in the console.
func (b *browser) openAccount(name string) {
	b.t.Helper()
	b.submit(b.get("/do/open-account"), "account", name, "asset", "eur", "overdraft", "unlimited", "role", "admin").says(b.t, "Opened /account/"+name)
}

// onlyForm returns the form of an action's page.
func (p page) onlyForm(t testing.TB) shownForm {
	t.Helper()
	forms := p.shownForms(t, "post")
	if len(forms) != 1 {
		t.Fatalf("got %d forms, status %d and %q", len(forms), p.status, p.messages(t))
	}
	return forms[0]
}

// startUndoing is startFinance in the middle of a month, with an administrator who can open accounts.
func startUndoing(t *testing.T) (*meteredCentre, *browser) {
	time.Sleep(14 * 24 * time.Hour) // in virtual time
	c, admin := startFinance(t)
	operations := []string{"Read", "Write", "Admin", "Spend", "UseRole"}
	check(t)(c.Operator().Permission.Grant(t.Context(), &pb.GrantPermissionRequest{Path: "/", Operations: operations, To: []string{"/user/admin"}}))
	return c, admin
}

// wantPayers checks all periods of the payers of /project/p, whose days are in one month.
func (c *meteredCentre) wantPayers(want ...string) {
	c.t.Helper()
	res, err := c.Operator().Project.Payers(c.t.Context(), &pb.PayersRequest{Project: "/project/p", History: true})
	check(c.t)(res, err)
	clock := func(nanos int64) string {
		if nanos == 0 {
			return "never"
		}
		return time.Unix(0, nanos).UTC().Format("02 15:04")
	}
	var got []string
	for _, payer := range res.Payers {
		got = append(got, payer.Accounts[0]+" "+clock(payer.FromUnixNanos)+" to "+clock(payer.UntilUnixNanos))
	}
	if !slices.Equal(got, want) {
		c.t.Errorf("the payers are %q, want %q", got, want)
	}
}

// openReplace opens the form that replaces the payer with an id.
func (b *browser) openReplace(id string) page {
	b.t.Helper()
	for _, link := range b.get("/projects/p").elements(b.t, "a") {
		if target, _ := attributeOf(link, "href"); strings.HasSuffix(target, "wrong-payer="+id) {
			return b.get(target)
		}
	}
	b.t.Fatalf("no link replaces payer %s", id)
	return page{}
}

func TestReplacingAPayerLeavesTheRestOfItsDay(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(14 * time.Hour) // in virtual time
		c, admin := startUndoing(t)
		admin.openAccount("right")
		for _, name := range []string{"a", "b", "c"} {
			admin.openAccount(name)
			admin.submit(admin.get("/do/set-payer?project=/project/p"), "source", name).says(t, "as a payer")
			time.Sleep(30 * time.Second)
			c.use("/project/p", "/user/member", 0, 10)
			c.settle("/project/p")
			time.Sleep(30 * time.Second)
		}
		opened := admin.openReplace("2")
		opened.says(t, "from 15 Jan 2000, 14:01 UTC to 15 Jan 2000, 14:02 UTC")
		replace := opened.onlyForm(t).with("source", "right")
		project := admin.sendForm("", replace)
		c.wantPayers("/account/a 01 00:00 to 15 14:01", "/account/right 15 14:01 to 15 14:02", "/account/c 15 14:02 to never")

		move := admin.followLink(project, "Move paid charges").onlyForm(t)
		admin.sendForm("", move.with("reason", "the wrong grant")).says(t, "Moved the charges")
		for account, want := range map[string]string{"a": "-10.00", "b": "0.00", "right": "-10.00", "c": "-10.00"} {
			c.wantBalance("/account/"+account, want)
		}
		admin.sendForm("", replace.with("once", "another")).want(t, http.StatusNotFound, "already been replaced")

		edited := admin.openReplace("4").onlyForm(t).with("source", "b").with("start", typedDay(-1))
		admin.sendForm("", edited).says(t, "as a payer")
		c.wantPayers("/account/a 01 00:00 to 14 00:00", "/account/b 14 00:00 to 15 14:02", "/account/c 15 14:02 to never")
	})
}

func TestAReplacementKeepsAPlannedLastDay(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		lastDay int
		want    string
	}{"past": {-2, "14 00:00"}, "future": {2, "18 00:00"}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, admin := startUndoing(t)
				c.payerOfP("/account/wrong", -5, test.lastDay)
				admin.openAccount("right")
				admin.sendForm("", admin.openReplace("1").onlyForm(t).with("source", "right")).says(t, "as a payer")
				c.wantPayers("/account/right 10 00:00 to " + test.want)
			})
		})
	}
}

func TestAWrongPayerIsReplacedAndRefunded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, admin := startUndoing(t)
		admin.openAccount("wrong")
		admin.openAccount("right")
		project := admin.submit(admin.get("/do/set-payer?project=/project/p"), "source", "wrong")
		c.use("/project/p", "/user/member", 3, 500)
		c.settle("/project/p")
		time.Sleep(time.Minute)
		end := admin.followLabelled(project, "End the payer")
		end.says(t, "Replace it from its first day")
		project = admin.submit(end)
		project.says(t, "Ended the payer /account/wrong for all resources", "wrong ended")
		c.wantBalance("/account/wrong", "-500.00")

		replace := admin.followLabelled(project, "Replace the payer").onlyForm(t)
		project = admin.sendForm("", replace.with("source", "right"))
		project.says(t, "from 1 Jan 2000", `choose "Move paid charges"`)
		c.wantPayers("/account/right 01 00:00 to never")
		move := admin.followLink(project, "Move paid charges")
		move.says(t, "Nothing has been changed yet", "charged /account/right /project/p 500.00 EUR", "refunded /account/wrong /project/p 500.00 EUR")
		c.wantBalance("/account/wrong", "-500.00")

		admin.sendForm("", move.onlyForm(t).with("reason", "the wrong grant")).says(t, "Moved the charges for hpc in January 2000", "!again")
		c.wantBalance("/account/wrong", "0.00")
		c.wantBalance("/account/right", "-500.00")
		again := admin.followLink(project, "Move paid charges")
		admin.saveEdited(again, "charged-month", "2000-01", "resource", "hpc", "reason", "once more").says(t, "Nothing was moved")
	})
}

func TestOnlyTheChosenPayerIsRemoved(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, admin := startUndoing(t)
		c.payerOfP("/account/grant", -5, 9)
		c.payerOfP("/account/later", 20, 0)
		removed := admin.submit(admin.followLabelled(admin.get("/projects/p"), "Remove the payer"))
		removed.says(t, "Removed the payer /account/later", "grant 100.00 EUR all resources from "+shownDay(-5)+" until "+shownDay(9), "!later pending")
		logIn(t, c.Cluster, "/user/member").get("/projects/p").says(t, "Monthly budget: 100.00 EUR", "!Payers")
	})
}

func TestAMistypedPriceIsCorrected(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, admin := startUndoing(t)
		admin.openAccount("grant")
		admin.submit(admin.get("/do/set-payer?project=/project/p"), "source", "grant")
		change := admin.followLabelled(admin.get("/claims/hpc"), "Change the price of cpu")
		admin.saveEdited(change, "price", "250").says(t, "Saved the price")
		c.use("/project/p", "/user/member", 1, 3)
		c.settle("/project/p")
		c.wantBalance("/account/grant", "-750.00")

		change = admin.followLabelled(admin.get("/claims/hpc"), "Change the price of cpu")
		correct := admin.followLink(change, "Correct a price that was wrong").onlyForm(t).with("price", "25 EUR").with("reason", "a typo")
		admin.sendForm("", correct.with("price", "2,5")).refusesField(t, "price", "2,5")
		admin.sendForm("", correct.with("last-month", "1999-12")).refusesField(t, "last-month", "before the first")
		admin.sendForm("", correct.with("preview", "on")).says(t, "refunded /account/grant /project/p 675.00 EUR")
		c.wantBalance("/account/grant", "-750.00")
		admin.sendForm("", correct).says(t, "Corrected the price of cpu to 25 EUR for January 2000.", "Later months still cost 250 EUR per hour")
		c.wantBalance("/account/grant", "-75.00")

		exact := admin.followLabelled(admin.get("/claims/hpc"), "Correct the price of cpu").onlyForm(t)
		admin.sendForm("", exact.with("price", "0.123456").with("reason", "again")).says(t, "to 0.123456 EUR")
	})
}

func TestACorrectionNamesTheMonthsThatItLeavesOut(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct{ from, warning string }{
		"wrong in January too": {"", "since the start, but this correction leaves out the months before February 2000"},
		"wrong from February":  {"2000-02-01", "!leaves out"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				time.Sleep(17*24*time.Hour - time.Minute) // in virtual time, so that February is about to start
				c, admin := startUndoing(t)
				admin.openAccount("grant")
				admin.submit(admin.get("/do/set-payer?project=/project/p"), "source", "grant")
				change := admin.followLabelled(admin.get("/claims/hpc"), "Change the price of cpu")
				admin.saveEdited(change, "price", "250", "from", test.from).says(t, "Saved the price")
				c.use("/project/p", "/user/member", 1, 3)
				time.Sleep(2 * time.Minute)
				c.use("/project/p", "/user/member", 0, 3)

				correct := func() shownForm {
					return admin.followLabelled(admin.get("/claims/hpc"), "Correct the price of cpu").onlyForm(t).with("price", "25").with("reason", "a typo")
				}
				admin.sendForm("", correct()).says(t, "to 25 EUR for February 2000.", test.warning)
				both := correct().with("version", "0").with("first-month", "2000-01").with("last-month", "2000-02")
				admin.sendForm("", both).says(t, "to 25 EUR for January 2000 to February 2000.")
			})
		})
	}
}

func TestAPriceAppliesFromItsFirstDay(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(24*time.Hour - time.Minute) // in virtual time, which is only free before the node runs
		c, admin := startUndoing(t)
		admin.openAccount("grant")
		admin.submit(admin.get("/do/set-payer?project=/project/p"), "source", "grant")
		change := func(typed ...string) page {
			return admin.saveEdited(admin.get("/do/change-price?resource=/resource/hpc&plan=basic&metric=cpu&asset=EUR"), typed...)
		}
		change("price", "100", "from", typedDay(2)).says(t, "It applies from "+shownDay(2))
		admin.followLabelled(admin.get("/claims/hpc"), `Change the price of cpu"`).says(t, "at once if nothing has used the price list and no later price is scheduled")
		prices := change("price", "19")
		prices.says(t, "It applies from "+shownDay(1), "This price lasts until "+shownDay(2)+", 00:00 UTC, when the scheduled one takes over")
		admin.saveEdited(admin.followLabelled(prices, "Change the price of cpu from "+shownDay(1)), "price", "10").says(t, "It applies from "+shownDay(1))

		useAnHour := func() {
			c.use("/project/p", "/user/member", 0, 1)
			c.settle("/project/p")
		}
		useAnHour()
		c.wantBalance("/account/grant", "-1.00")
		time.Sleep(70 * time.Second) // past midnight
		useAnHour()
		c.wantBalance("/account/grant", "-11.00")
	})
}

func TestDiscountsAreSetAndRemoved(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, admin := startUndoing(t)
		open := func() page { return admin.followLabelled(admin.get("/claims/hpc"), "Discounts of cpu") }
		admin.submit(open(), "above-2", "100 hours").refusesField(t, "price-2", "Enter the price")
		admin.submit(open(), "free", "10 hours", "above-2", "100 hours", "price-2", "0.5").says(t, "1 EUR per hour each month, free up to 10 hour, 0.5 EUR above 100 hour")
		open().says(t, "Present discounts each month, free up to 10 hour")
		admin.submit(open()).says(t, "1 EUR per hour", "!free up to")
	})
}

func TestTheDiscountsOfEveryCurrencyAndClassAreShown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, admin := startUndoing(t)
		api, ctx, must := c.Operator(), t.Context(), check(t)
		admin.submit(admin.get("/do/open-account"), "account", "francs", "asset", "CHF", "new-asset", "on", "overdraft", "0").says(t, "Opened")
		set := func(revenue string, change *pb.PriceChange) {
			must(api.Usage.SetPrice(ctx, &pb.SetPriceRequest{Resource: "/resource/hpc", Revenue: revenue, Prices: []*pb.PriceChange{change}}))
		}
		set("/account/francs", &pb.PriceChange{Price: "4 CHF"})
		set("", &pb.PriceChange{Price: "3 EUR", Class: "external"})
		// The standard price in EUR has no discount.
		tier := &pb.UsageTier{Above: "100 hours", Prices: []*pb.UsagePrice{{Asset: "CHF", Amount: "2"}, {Asset: "EUR", Amount: "1"}}}
		set("", &pb.PriceChange{Price: "1 EUR", Tiers: []*pb.UsageTier{tier}})

		admin.get("/do/set-tiers?resource=/resource/hpc&plan=basic&metric=cpu&asset=EUR").says(t,
			"in every currency and for every class", "Present discounts none", "Also replaced, in CHF each month, 2 CHF above 100 hour",
			"Also replaced, in EUR for the class external each month, 1 EUR above 100 hour")

		form := admin.get("/do/set-tiers?resource=/resource/hpc&plan=basic&metric=cpu&asset=EUR")
		admin.submit(form, "above-1", "50 hours", "price-1-EUR", "0.5").refusesField(t, "price-1-CHF", "Enter the price")
		admin.submit(form, "above-1", "50 hours", "price-1-EUR", "0.5", "price-1-CHF", "3 EUR").refusesField(t, "price-1-CHF", "")
		saved := admin.submit(form, "above-1", "50 hours", "price-1-EUR", "0.5", "price-1-CHF", "3 CHF")
		saved.says(t, "0.5 EUR above 50 hour", "3 CHF above 50 hour", "!2 CHF above")
	})
}

func TestAnAccountIsFrozenAndClosed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, admin := startUndoing(t)
		admin.openAccount("typo")
		account := admin.submit(admin.followLink(admin.get("/accounts/typo"), "Freeze"))
		account.says(t, "typo frozen")
		account = admin.submit(admin.followLink(account, "Unfreeze"))
		account.says(t, "Unfroze", "!frozen")

		transfer := func(id, from, to string) {
			check(t)(c.Operator().Ledger.Transfer(t.Context(), &pb.TransferRequest{Transfers: []*pb.Transfer{{Id: id, Debit: from, Credit: to, Amount: "5"}}}))
		}
		transfer("out", "/account/typo", "/account/revenue")
		admin.submit(admin.followLink(account, "Close")).want(t, http.StatusConflict, "Cannot close account", "Freeze instead")
		transfer("back", "/account/revenue", "/account/typo")
		admin.submit(admin.followLink(account, "Close")).says(t, "typo closed", "!Freeze")
	})
}

func TestACurrencyIsOnlyCreatedOnPurpose(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, admin := startUndoing(t)
		admin.newResource("gpu", "slurm", "asset", "EUT").refusesField(t, "asset", "existing accounts use EUR")
		if _, err := c.Operator().Ledger.Asset(t.Context(), &pb.AssetRequest{Code: "EUT"}); err == nil {
			t.Error("the refused form has created EUT")
		}
		admin.newResource("tape", "service", "asset", "su", "new-asset", "on").says(t, "2 SU per unit")
		admin.submit(admin.get("/do/open-account"), "account", "francs", "asset", "CHF", "new-asset", "on", "overdraft", "0").says(t, "Opened")

		resource := admin.newResource("gpu", "slurm", "asset", "eur")
		resource.says(t, "2 EUR per billed core-hour")
		remove := admin.followLink(resource, "Remove resource")
		remove.says(t, "/account/centre/pool/gpu stays")
		admin.submit(remove).says(t, "Removed /resource/gpu", "!billed core-hour 2")
		admin.submit(admin.get("/do/close-account?account=/account/centre/pool/gpu")).says(t, "Closed")
		admin.get("/do/request-project").says(t, "!gpu")
		admin.newResource("gpu", "slurm").refusesField(t, "resource", "is closed")
	})
}

func TestApprovalSaysWhatADebtLeaves(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, admin := startUndoing(t)
		admin.openAccount("award")
		grant := &pb.GrantAllocationRequest{Project: "/project/p", Source: "/account/award", Amount: "100", EndUnixNanos: inDays(90)}
		granted, err := c.Operator().Allocation.Grant(t.Context(), grant)
		check(t)(granted, err)
		c.use("/project/p", "/user/member", 1, 130)
		c.settle("/project/p")
		manager := logIn(t, c.Cluster, "/user/manager")
		const password = "four-or-five-long-words" // asker and approver cannot both be vouched for by the operator
		check(t)(c.Operator().Identity.SetPassword(t.Context(), &pb.SetPasswordRequest{Principal: "/user/manager", Password: password}))
		manager.post("/login", "principal", "manager", "password", password).want(t, http.StatusOK, "Log out")
		manager.submit(manager.get("/do/increase-allocation?project=/project/p&allocation="+granted.Allocation.Id), "add", "600", "why", "more runs").says(t, "waiting for approval")

		request := admin.get("/requests/1")
		request.says(t, "Left 0 EUR 570 EUR", "Approval pays 30 EUR of that at once")
		admin.sendForm("/requests/1", request.shownForms(t, "post")[0].with("answer", "approve")).says(t, "is approved")
		admin.get("/projects/p").says(t, "Left 570.00 EUR", "!owes")
		admin.get("/accounts/award").says(t, "allocation-1 of p")
		admin.get("/accounts"+strings.TrimPrefix(granted.Allocation.Account, "/account")).says(t, "allocation-1 of p Balance")
	})
}

func TestDaysAndUnitsAreAsTheUserMeantThem(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, admin := startUndoing(t)
		admin.openAccount("award")
		grant := func(typed ...string) page {
			return admin.submit(admin.get("/do/grant-allocation?project=/project/p"), append([]string{"source", "award", "amount", "10"}, typed...)...)
		}
		past := grant("start", "1999-01-01", "end", "1999-12-31")
		past.refusesField(t, "end", "31 Dec 1999 is in the past")

		project := grant("start", "2001-04-01", "end", "2001-12-31")
		admin.submit(admin.followLink(project, "Cancel")).says(t, "would have begun on 1 Apr 2001", "!to 14 Jan 2000", "!the last one ended")

		quota := func(total string) page {
			return admin.submit(admin.get("/do/set-quota?project=/project/p"), "resource", "storage", "total", total)
		}
		quota("20 TiB").says(t, "to 20 TiB")
		quota("5").refusesField(t, "total", "5 needs a unit")
		quota("0").says(t, "Set the quota")
	})
}

func TestARequestForAPayerIsInWords(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, admin := startUndoing(t)
		admin.openAccount("grant")
		manager := logIn(t, c.Cluster, "/user/manager")
		const password = "four-or-five-long-words" // asker and approver cannot both be vouched for by the operator
		check(t)(c.Operator().Identity.SetPassword(t.Context(), &pb.SetPasswordRequest{Principal: "/user/manager", Password: password}))
		manager.post("/login", "principal", "manager", "password", password).want(t, http.StatusOK, "Log out")
		form := manager.get("/do/set-payer?project=/project/p")
		sent := manager.submit(form, "source", "grant", "most", "900", "keep_others", "on", "mode", "request", "unseen", "/account/grant", "why", "a new grant")
		sent.says(t, "waiting for approval")
		const wish = "asks to let /account/grant pay for all resources of /project/p, up to 900 EUR a month, beside its other payers"
		admin.get("/requests/").says(t, wish, "!most 900")
		shown, _, _ := strings.Cut(admin.get("/requests/1").html, "<details>")
		page{http.StatusOK, shown}.says(t, wish, "!most 900")

		const approved = "up to 900 EUR a month, beside its other payers; approved up to 100 EUR a month"
		admin.post("/requests/1", "answer", "amend", "amount", "100").says(t, approved)
		admin.get("/requests/closed").says(t, approved)
	})
}

func TestAJobIsRetriedWithOtherLimits(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, admin := startUndoing(t)
		api, ctx, must := c.Operator(), t.Context(), check(t)
		admin.newResource("batch", "queue").says(t, "2 EUR per core-hour")
		must(api.Job.CreateQueue(ctx, &pb.CreateQueueRequest{Path: "/queue/q", Resource: "/resource/batch", Plan: "basic"}))
		c.Clause("/queue", "Submit")
		admin.openAccount("grant")
		admin.submit(admin.get("/do/set-payer?project=/project/p"), "source", "grant").says(t, "as a payer")
		member := logIn(t, c.Cluster, "/user/member")

		for _, array := range []string{"", "1-3"} {
			spec := &pb.JobSpec{Queue: "/queue/q", Project: "/project/p", Command: []string{"true"}, Array: array}
			submitted, err := c.As("/user/member").Job.Submit(ctx, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{spec}})
			must(submitted, err)
			id := submitted.Jobs[0].Id
			must(api.Job.Cancel(ctx, &pb.CancelJobsRequest{Ids: []string{id}}))
			before, after := "2", "3"
			if array != "" {
				before, after = "6", "9"
			}

			form := member.get("/do/retry-job?id=" + id)
			form.says(t, "time limit: 1:00:00", "Cost at most "+before+" EUR")
			member.submit(form, "time", "90").refusesField(t, "time", "is not a time limit")
			member.submit(form, "memory", "8").refusesField(t, "memory", "needs a unit")
			member.submit(form, "time", "1:30:00", "preview", "on").says(t, "Cost at most "+after+" EUR", "Nothing has been changed yet")
			member.submit(form, "time", "90m", "memory", "2 GiB").says(t, "This new job repeats job "+id+", and costs at most "+after+" EUR", "memory: 2.0 GiB, time limit: 1:30:00")
			member.submit(member.get("/do/retry-job?id="+id), "time", "90m", "memory", "2 GiB").says(t, "Nothing new was submitted")

			others := admin.get("/do/retry-job?id=" + id)
			others.says(t, "!New time limit")
			admin.submit(others, "time", "9h").want(t, http.StatusForbidden, "Only the submitter")
		}
	})
}
