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

func TestAPayerInTheConsoleDropsNothingUnasked(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startPricedCentre(t)
		admin := logIn(t, cluster, "/user/admin")
		const form = "/do/set-payer?project=/project/p"
		set := func(typed ...string) page { return admin.submit(admin.get(form), typed...) }
		wantPayers := func(want ...string) {
			t.Helper()
			res, err := cluster.Operator().Project.Payers(t.Context(), &pb.PayersRequest{Project: "/project/p"})
			var got []string
			for _, payer := range res.GetPayers() {
				text := strings.Join(slices.Concat(payer.Accounts, payer.Resources), " ") + " budget=" + payer.Most
				if payer.UntilUnixNanos != 0 {
					text += " ends"
				}
				got = append(got, text)
			}
			slices.Sort(got)
			if err != nil || !slices.Equal(got, want) {
				t.Errorf("the payers are %q, %v, want %q", got, err, want)
			}
		}
		if strings.Contains(admin.get(form).html, " checked") {
			t.Error("the form keeps the other payers by default, so a last day would not end a payer")
		}

		set("source", "dollars", "most", "100").want(t, http.StatusOK, "as a payer")
		set("source", "dollars", "end", "2099-12-31").want(t, http.StatusConflict, "monthly budget of 100.00 USD")
		set("source", "dollars", "most", "100", "resources", "hpc").want(t, http.StatusConflict, "also pay for other resources")
		set("source", "pool", "end", "2099-12-31").want(t, http.StatusConflict, "lasts beyond")
		set("source", "revenue-usd", "resources", "ports").want(t, http.StatusOK, "as a payer")
		if !strings.Contains(admin.get(form).html, " checked") {
			t.Error("the form does not keep the payer for ports by default")
		}
		set("source", "dollars", "most", "200", "keep_others", "on").want(t, http.StatusOK, "as a payer")
		wantPayers("/account/dollars /resource budget=200.00", "/account/revenue-usd /resource/ports budget=")

		time.Sleep(time.Second) // in virtual time, because a payer cannot end at its start
		admin.submit(admin.followLabelled(admin.get("/projects/p"), "End the payer of ports")).want(t, http.StatusOK, "Ended the payer")
		set("source", "dollars", "most", "unlimited", "end", "2099-12-31").want(t, http.StatusOK, "as a payer")
		wantPayers("/account/dollars /resource budget= ends")
	})
}
