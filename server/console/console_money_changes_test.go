package console_test

import (
	"net/http"
	"testing"
	"testing/synctest"

	pb "acquired/proto/acquired/v1"
)

func TestAPriceThatLaterPricesRepeatIsNotWithdrawn(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, admin := startFinance(t)
		setPrice := func(days int, change *pb.PriceChange) {
			t.Helper()
			req := &pb.SetPriceRequest{Resource: "/resource/hpc", FromUnixNanos: midnightIn(days).UnixNano(), Prices: []*pb.PriceChange{change}}
			check(t)(c.Operator().Usage.SetPrice(t.Context(), req))
		}
		setPrice(30, &pb.PriceChange{Metric: "cpu", Price: "20"})
		setPrice(60, &pb.PriceChange{Metric: "seconds", Price: "3 EUR per hour"})
		prices := admin.get("/claims/hpc")
		advice := "Withdraw the prices from " + shownDay(60) + " first"

		change := admin.followLabelled(prices, "Change the price of cpu from "+shownDay(30))
		change.says(t, advice)
		withdrawal := admin.followLabelled(prices, "Withdraw the prices from "+shownDay(30))
		withdrawal.says(t, advice)
		withdrawal = admin.submit(withdrawal)
		withdrawal.want(t, http.StatusConflict, "the price of cpu would still apply from "+shownDay(60))
		refused := admin.saveEdited(change, "price", "21")
		refused.want(t, http.StatusConflict, "Nothing was changed", advice)
		refused.omits(t, "start the price then")
		admin.followLabelled(prices, "Change the price of cpu from "+shownDay(60)).says(t, "!Withdraw the prices from")

		admin.submit(admin.followLink(withdrawal, advice)).says(t, "Withdrew the prices that would have applied from "+shownDay(60))
		admin.submit(withdrawal).says(t, "Withdrew the prices that would have applied from "+shownDay(30), "!cpu 20")
	})
}

// payerOfP sets a payer of all resources, with a budget of 100 EUR. The days count from today, and a last of 0 is no end.
func (c *meteredCentre) payerOfP(account string, first, last int) {
	c.t.Helper()
	api, ctx, must := c.Operator(), c.t.Context(), check(c.t)
	must(api.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: account, Asset: "EUR", Overdraft: "unlimited"}))
	req := &pb.SetPayerRequest{
		Project: "/project/p", Accounts: []string{account}, Resources: []string{"/resource"}, Most: "100", StartUnixNanos: midnightIn(first).UnixNano(),
	}
	if last != 0 {
		req.EndUnixNanos = midnightIn(last + 1).UnixNano()
	}
	must(api.Project.SetPayer(ctx, req))
}

// changePayer submits the form of the first payer of /project/p.
func (b *browser) changePayer(typed ...string) page {
	b.t.Helper()
	return b.saveEdited(b.followLabelled(b.get("/projects/p"), "Change the payer of all resources"), typed...)
}

func TestALongerPayerDoesNotReplaceTheNext(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, admin := startFinance(t)
		c.payerOfP("/account/grant", -5, 9)
		c.payerOfP("/account/later", 20, 29)
		for _, end := range []string{typedDay(20), typedDay(40), ""} {
			admin.changePayer("end", end).refusesField(t, "end", "would overlap payer 2")
		}
		admin.changePayer("end", typedDay(19)).says(t, "/account/grant now pays up to 100 EUR a month until "+shownDay(19)+".", "until "+shownDay(29))
	})
}

func TestAChangedPayerIsConfirmed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, admin := startFinance(t)
		c.payerOfP("/account/grant", -5, 0)
		admin.changePayer("most", "150").says(t, "/account/grant now pays up to 150 EUR a month.", "!first day", "!hourly")
		admin.changePayer("end", typedDay(9)).says(t, "now pays up to 150 EUR a month until "+shownDay(9)+".", "!replaces", "!first day")
		admin.changePayer("most", "unlimited").says(t, "now pays without a monthly limit until "+shownDay(9)+".")
		admin.changePayer("end", typedDay(-2)).says(t, "without a monthly limit until "+shownDay(-2)+".", "!replaces")
	})
}

func TestARaisedBudgetPaysEarlierDebts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, admin := startFinance(t)
		c.payerOfP("/account/grant", -5, 0)
		c.use("/project/p", "/user/member", 3, 130)
		c.settle("/project/p")
		admin.changePayer("most", "90").says(t, "owes 30 EUR", "!hourly")
		admin.changePayer("most", "110").says(t, "next hourly payment")
		admin.changePayer("most", "200", "end", typedDay(9)).says(t, "up to 200 EUR a month until "+shownDay(9), "next hourly payment", "!replaces")
		c.settle("/project/p")
		admin.get("/projects/p").says(t, "!owes")
		admin.followLabelled(admin.get("/projects/p"), "End the payer").says(t, "Usage from before the end can still be charged to the payer.")
	})
}
