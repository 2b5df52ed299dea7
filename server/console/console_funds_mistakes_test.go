package console_test

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	pb "acquired/proto/acquired/v1"
)

const firstAllocation = "?allocation=1&project=/project/p"

func TestAStoppedPayerIsShown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, admin := startFinance(t)
		c.payerOfP("/account/grant", -5, 0)
		admin.get("/").says(t, "Every project can pay its bills")
		for _, step := range [][2]string{{"freeze", "frozen"}, {"close", "closed"}} {
			form, state := admin.get("/do/"+step[0]+"-account?account=/account/grant"), step[1]
			form.says(t, "Pays for /project/p: all resources")
			admin.submit(form).says(t, "Available nothing")
			admin.get("/projects/p").says(t, "grant "+state, "cannot pay for all resources, because of a "+state+" account")
			admin.get("/").says(t, "Projects in trouble 1", "payer "+state, "!Every project can pay")
			admin.get("/allocations/?show=trouble").says(t, "payer "+state)
		}
		// A member may not read the account.
		logIn(t, c.Cluster, "/user/member").get("/projects/p").says(t, "!closed")
	})
}

func TestAPayerWithAnOpenFallbackIsNotInTrouble(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, admin := startFinance(t)
		api, ctx, must := c.Operator(), t.Context(), check(t)
		must(api.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: "/account/grant", Asset: "EUR"}))
		must(api.Project.SetPayer(ctx, &pb.SetPayerRequest{Project: "/project/p", Accounts: []string{"/account/grant", pool}, Resources: []string{"/resource"}}))
		admin.submit(admin.get("/do/close-account?account=/account/grant")).says(t, "Closed")
		admin.get("/projects/p").says(t, "grant closed", "!cannot pay")
		admin.get("/").says(t, "Every project can pay its bills")
	})
}

func TestClosingAnAccountWithABalanceNamesTheNextStep(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, admin := startFinance(t)
		c.grant("/project/p", "100", -5, 300)
		form := admin.get("/do/close-account?account=" + pool)
		form.says(t, "Funds allocation 1 of /project/p, with 100 EUR left")
		refused := admin.submit(form)
		refused.want(t, http.StatusConflict, "its balance is -100 EUR", "Move paid charges")
		refused.omits(t, "pending")
	})
}

func TestAMistypedExtensionIsShortened(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, admin := startFinance(t)
		c.grant("/project/p", "100", -5, 30)
		extend := func(days int) page {
			return admin.submit(admin.get("/do/extend-allocation"+firstAllocation), "end", typedDay(days))
		}
		extend(60).says(t, "now lasts until", "!mistyped")
		extended := extend(3700)
		extended.says(t, "years after its previous last day, "+shownDay(60))
		admin.saveEdited(admin.followLink(extended, "Change dates"), "end", typedDay(90)).says(t, "now lasts from "+shownDay(-5)+" to "+shownDay(90))
	})
}

func TestGrantingACancelledAwardAgainNamesWhatItPaid(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, admin := startFinance(t)
		c.grant("/project/p", "700", -5, 300)
		c.use("/project/p", "/user/member", 3, 600)
		c.settle("/project/p")
		cancel := admin.get("/do/cancel-allocation" + firstAllocation)
		cancel.says(t, "This cannot be undone", "Used 600 EUR")
		admin.submit(cancel).says(t, "Cancelled")

		const grant, paid = "/do/grant-allocation?project=/project/p", "Allocation 1 paid 600 EUR"
		typed := []string{"source", pool, "amount", "700", "start", typedDay(-5), "end", typedDay(300), "resources", "hpc"}
		manager := logIn(t, c.Cluster, "/user/manager")
		manager.submit(manager.get(grant), typed...).says(t, "asks for 700 EUR", paid)
		admin.get("/requests/1").says(t, paid, "not deducted")
		form := admin.get(grant)
		form.says(t, "Already spent "+paid)
		admin.submit(form, typed...).want(t, http.StatusOK, paid, "not deducted", ", for hpc")
		admin.submit(admin.get(grant), "source", pool, "amount", "5", "start", typedDay(400), "end", typedDay(500), "renews", "none").omits(t, "not deducted")
	})
}

func TestARenewalThatOverlapsOrLeavesAGapSaysSo(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, admin := startFinance(t)
		c.grant("/project/p", "100", -5, 10)
		renew := func(b *browser, first int) page {
			return b.submit(b.get("/do/renew-allocation"+firstAllocation), "amount", "100", "start", typedDay(first), "end", typedDay(300))
		}
		const both = "can spend both the new amount and the 100 EUR that are left"
		renew(logIn(t, c.Cluster, "/user/manager"), -5).says(t, both)
		admin.get("/requests/1").says(t, both)

		renew(admin, 40).want(t, http.StatusOK, "neither pays for the days between")
		admin.get("/projects/p").says(t, "its renewal only begins on "+shownDay(40), "!has not been renewed")
		closed := admin.saveEdited(admin.get("/do/change-allocation-dates?allocation=2&project=/project/p"), "start", typedDay(10))
		closed.says(t, "now lasts from "+shownDay(10), "!only begins")
		closed.omits(t, "neither pays", "can spend both")
	})
}

func TestRequestsForFundsNameEachOtherAndCanBeCorrected(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, admin := startFinance(t)
		c.grant("/project/p", "100", -5, 300)
		manager, _ := logInWithPassword(t, c.Cluster, "/user/manager") // the operator has vouched for the approver
		form := manager.get("/do/increase-allocation" + firstAllocation)
		manager.submit(form, "add", "-5").refusesField(t, "add", "withdraw that request")
		manager.submit(form, "add", "5000").says(t, "!Also open")
		manager.submit(form, "add", "500").says(t, "Also open for this project", "5,000 EUR more")
		admin.get("/requests/1").says(t, "Also open for this project", "500 EUR more")

		admin.post("/requests/1", "answer", "approve").says(t, "is approved")
		admin.post("/requests/2", "answer", "deny").says(t, "is denied")
		manager.get("/requests/1").says(t, "cannot be taken back", "!Reduce")
		manager.get("/requests/2").says(t, "can be made again", "!Grant it anyway")
		admin.saveEdited(admin.followLink(admin.get("/requests/1"), "Reduce allocation 1")).says(t, "Left 100.00 EUR")
		admin.saveEdited(admin.followLink(admin.get("/requests/2"), "Grant it anyway")).says(t, "Left 600.00 EUR")

		manager.submit(manager.get("/do/grant-allocation?project=/project/p"), "source", pool, "amount", "70", "end", typedDay(90)).says(t, "Request 3")
		admin.post("/requests/3", "answer", "deny").says(t, "is denied")
		admin.followLink(admin.get("/requests/3"), "Grant it anyway").want(t, http.StatusOK, `value="70"`, `value="`+typedDay(90)+`"`, `value="`+pool+`"`)
	})
}

func TestFormsForFundsSayWhatAManagerCanDo(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, admin := startFinance(t)
		check(t)(c.Operator().Project.Create(t.Context(), &pb.CreateProjectRequest{Path: "/project/p/sub", Manager: "/user/manager"}))
		manager := logIn(t, c.Cluster, "/user/manager")
		manager.get("/do/grant-allocation?project=/project/p/sub").says(t, "It spends the funds of the project above")
		manager.get("/do/set-payer?project=/project/p").says(t, "ask an administrator to open one", "!under Accounts")
		admin.get("/do/set-payer?project=/project/p").says(t, "Open a new one under Accounts")

		c.payerOfP("/account/grant", -5, 0)
		c.use("/project/p", "/user/member", 0, 5)
		c.settle("/project/p")
		asked := manager.submit(manager.get("/do/move-charges?project=/project/p"), "charged-month", "2000-01", "resource", "hpc", "reason", "wrong grant")
		asked.says(t, "asks to move the paid charges of /project/p for hpc in January 2000", `"wrong grant"`)
	})
}

func TestTheOfficeIsToldWhatItsFormsAffect(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		admin := startFilledCentre(t).admin
		const refund = "/do/refund-slurm-job?resource=/resource/hpc&run=5000-1"
		form := admin.get(refund)
		form.says(t, "That cannot be undone", "Already refunded 0 EUR")
		admin.submit(form, "reason", "wrong job").says(t, "Refunded the job")
		admin.get(refund).says(t, "Already refunded the whole cost")
		undo := admin.get("/do/undo-credit?project=/project/p&month=2000-01-01")
		admin.submit(undo, "charged", "/project/p", "resource", "hpc", "amount", "1", "reason", "typo").want(t, http.StatusNotFound, "the refund of a job is not a credit")

		admin.submit(admin.get("/do/grant-allocation?project=/project/p"), "source", "gpu", "amount", "50", "end", typedDay(90)).says(t, "for gpu")
		admin.get("/do/remove-resource?resource=/resource/gpu").says(t, "Still funded by allocation 2 of /project/p, with 50 EUR left", "must also be in EUR")

		admin.get("/do/mail-statements").says(t, "No mail server is set")
		admin.submit(admin.get("/do/mail-statements"), "month", "1999-10").want(t, http.StatusConflict, "Ask an operator to set one up")

		payer := admin.submit(admin.get("/do/set-payer?project=/project/old"), "source", "centre/revenue/hpc")
		payer.want(t, http.StatusOK, "the centre would pay itself", ">centre/revenue/hpc</a>")
	})
}

func TestACreditForAClosedMonthIsExplainedAndListed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, admin := startUndoing(t)
		c.grant("/project/p", "100", -130, 300)
		c.use("/project/p", "/user/member", 100, 50)
		c.settle("/project/p")
		of := "?project=/project/p&month=" + midnightIn(-100).Format("2006-01") + "-01"
		admin.get("/do/undo-credit"+of).says(t, "no credit is on the statements")
		form := admin.get("/do/give-credit" + of)
		form.says(t, "The month is closed")
		admin.submit(form, "resource", "hpc", "amount", "9", "reason", "outage").says(t, "Gave the credit", "It appears on the statement of ")
		admin.get("/do/undo-credit"+of).says(t, "9 EUR for hpc in /project/p: “outage”")
		admin.get("/do/give-credit?project=/project/p&month=2000-01-01").says(t, "!The month is closed")
	})
}

func TestAPriceCorrectionHasTotalsAndLinks(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, admin := startFinance(t)
		c.Change(adminOfAllProjects())
		check(t)(c.Operator().Project.Create(t.Context(), &pb.CreateProjectRequest{Path: "/project/q", Manager: "/user/manager"}))
		c.grant("/project/p", "100", -60, 300)
		c.grant("/project/q", "100", -60, 300)
		c.payerOfP("/account/grant", -60, 0)
		c.use("/project/p", "/user/member", 10, 100)
		c.use("/project/q", "/user/manager", 10, 20)
		c.settle("/project/p")
		c.settle("/project/q")
		time.Sleep(time.Second) // in virtual time
		c.use("/project/p", "/user/member", 0, 30)
		c.settle("/project/p")

		form := admin.followLabelled(admin.get("/claims/hpc"), "Correct the price of cpu")
		typed := []string{"version", "0", "price", "0.5", "first-month", "1999-12", "reason", "typo"}
		admin.submit(form, append(typed, "preview", "on")...).says(t, "Total refunded 60.00 EUR")
		corrected := admin.submit(form, typed...)
		corrected.says(t, "Total refunded 60.00 EUR", "Corrected prices of earlier months", "1999-12 cpu 0.5", "!acquired usage reassign")
		move := admin.followLink(corrected, "Move paid charges of /project/p for hpc in January 2000")
		admin.sendForm("", move.onlyForm(t).with("reason", "a refund")).says(t, "Moved the charges for hpc in January 2000")
	})
}

func TestScheduledDiscountsAreEdited(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, admin := startUndoing(t)
		form := admin.followLabelled(admin.get("/claims/hpc"), "Discounts of cpu")
		prices := admin.submit(form, "free", "10 hours", "above-1", "100 hours", "price-1", "0.5", "from", "2000-03-01")
		prices.says(t, "Saved the discounts of cpu. They apply from 1 Mar 2000")
		form = admin.followLabelled(prices, "Discounts from 1 Mar 2000 of cpu")
		form.want(t, http.StatusOK, `value="10 hour"`, `value="100 hour"`, `value="2000-03-01"`)
		admin.saveEdited(form, "free", "20 hours").says(t, "free up to 20 hour, 0.5 EUR above 100 hour", "!free up to 10 hour")
	})
}
