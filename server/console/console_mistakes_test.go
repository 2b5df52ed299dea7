package console_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	pb "acquired/proto/acquired/v1"
)

func TestAnOldLoginIsOfferedANewLoginAndNoRequest(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startCentre(t)
		admin, _ := logInWithPassword(t, cluster, "/user/admin")
		member, _ := logInWithPassword(t, cluster, "/user/member")
		const reset, setPassword = "/do/reset-two-factor?principal=%2Fuser%2Fmember", "/do/set-password?principal=%2Fuser%2Fmember"
		admin.get(setPassword).says(t, "!Log in again")
		opened := admin.get(reset)
		time.Sleep(11 * time.Minute) // in virtual time

		refused := admin.submit(opened)
		refused.want(t, http.StatusForbidden, "Log in again", "next="+url.QueryEscape(reset))
		refused.wantNo(t, "This needs approval")
		admin.get(setPassword).want(t, http.StatusOK, "Please log in again", `name="next" value="`+setPassword)
		admin.get("/do/set-password?principal=/user/admin").says(t, "Open your profile", "!Log in again")
		member.post("/do/reset-two-factor", "principal", "/user/admin").want(t, http.StatusForbidden, "This needs approval")
	})
}

func TestMistakesInAQuota(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, admin := startOffice(t)
		api, must := cluster.Operator(), check(t)
		cluster.Clause("/resource", "Read", "/role/admin")
		cluster.Clause("/project", "Admin", "/role/cloudadmin")
		must(api.Claim.PutResource(t.Context(), &pb.PutResourceRequest{Path: "/resource/cloud/ports"}))
		setQuota := func(resource, total string) page {
			return admin.submit(admin.get("/do/set-quota?project=/project/p"), "resource", resource, "total", total)
		}
		setQuota("storage", "30 TiB").says(t, "Set the quota")
		setQuota("cloud", "50").says(t, "Set the quota")
		setQuota("cloud/ports", "50").says(t, "Set the quota")
		items := []*pb.ClaimItem{{Resource: "/resource/cloud/ports", Amount: 40}}
		must(api.Claim.Place(t.Context(), &pb.PlaceClaimsRequest{Project: "/project/p", Ids: []string{"a"}, Items: items}))
		setQuota("cloud", "40").says(t, "Set the quota", "!already uses")
		setQuota("cloud", "30").says(t, "Set the quota", "The project already uses 40")
		setQuota("cloud", "unlimited").says(t, "Set the quota", "!already uses")
		setQuota("cloud", "none").says(t, "Removed the quota for /resource/cloud.", "!already uses")
		setQuota("clod", "8").refusesField(t, "resource", "/resource/clod does not exist")
	})
}

func TestRefusalsOfMoneyAreBesideTheirField(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startFilledCentre(t)
		const credit, run = "?project=/project/p&month=2000-01-01", "?resource=/resource/hpc&run=5000-1"
		for _, mistake := range []struct{ address, field, value, text string }{
			{"/do/give-credit" + credit, "resource", "gpu", "has no charges"},
			{"/do/undo-credit" + credit, "resource", "hpc", "has no credit"},
			{"/do/reduce-allocation?project=/project/p&allocation=1", "reduce", "90,000", "cannot be reduced"},
			{"/do/refund-slurm-job" + run, "amount", "90,000.5", "total only"},
		} {
			f, _ := c.openAt(t, mistake.address)
			sent := fillIn(t, f).with(mistake.field, mistake.value)
			refused := c.admin.sendForm("", sent)
			refused.wantRefusalBeside(namedTest{t, mistake.address}, sent, mistake.field, mistake.text)
			refused.wantNo(t, `type="text" name="charged"`)
		}
	})
}

func TestRefusedChangesOfAnApprovalAreBesideTheirField(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startCentre(t)
		admin, manager := logIn(t, cluster, "/user/admin"), logIn(t, cluster, "/user/manager")
		form := manager.get("/do/grant-allocation?project=/project/p")
		manager.submit(form, "source", pool, "amount", "500", "end", "2049-12-31", "why", "x").says(t, "waiting for approval")
		amend := func(amount, end string) page {
			return admin.post("/requests/1", "answer", "amend", "amount", amount, "end", end)
		}
		amend("100 USD", "2049-12-31").wantBeside(t, http.StatusBadRequest, "amount", "&#34;100 USD&#34; is not an amount")
		amend("100", "0202-01-01").wantBeside(t, http.StatusBadRequest, "end", "")
	})
}

func TestNewAccountOffersTheCurrenciesInUse(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, admin := startOffice(t)
		form := admin.get("/do/open-account")
		refused := admin.submit(form, "account", "erc", "asset", "usd", "overdraft", "100")
		refused.refusesField(t, "asset", "The currency &#34;USD&#34; does not exist: existing accounts use EUR")
		refused.wantNo(t, "<small>in ")
		form.want(t, http.StatusOK, `<datalist id="list-asset"><option value="EUR">`)
		admin.submit(form, "account", "erc", "asset", "eur", "overdraft", "100 EUR").says(t, "Opened /account/erc")
	})
}

func TestLoginAfterALostUploadReturnsToTheFolder(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := logIn(t, startCentre(t), "/user/member")
		b.setSession("")
		for referrer, next := range map[string]string{
			console + "/files/?path=/drive/p/d/":  "/files/?path=/drive/p/d/",
			console + "/files/upload":             "/",
			"http://other.example/files/?path=/d": "/",
		} {
			b.request(http.MethodPost, console+"/files/upload", "Referer", referrer).want(t, http.StatusOK, `name="next" value="`+next+`"`, "was not submitted")
		}
	})
}

func TestRenewalIsWordedLikeThePages(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startCentre(t)
		grantToP(t, cluster)
		admin := logIn(t, cluster, "/user/admin")
		const renew = "/do/renew-allocation?project=/project/p&allocation=1"
		form, stale := admin.get(renew), admin.get(renew)
		typed := []string{"amount", "100", "start", "2050-01-01", "end", "2050-06-30"}
		admin.submit(form, typed...).says(t, ", until 30 Jun 2050.")
		refused := admin.submit(stale, typed...)
		refused.want(t, http.StatusConflict, "already followed by allocation 2", "Change what it renews")
		refused.wantNo(t, "--renews")
	})
}

func TestReviewFileIsNamedAfterItsPathAndDays(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		admin := startFilledCentre(t).admin
		for query, want := range map[string]string{
			"path=p":                 "access-review-project-p-2000-01-01.csv",
			"path=/&at=2000-01-01":   "access-review-2000-01-01.csv",
			"path=p&from=2000-01-01": "access-changes-project-p-2000-01-01-to-2000-01-01.csv",
		} {
			res, err := admin.Get(console + "/review.csv?" + query)
			admin.read(res, err)
			if got := res.Header.Get("Content-Disposition"); !strings.Contains(got, want) {
				t.Errorf("%s: got %q, want the name %s", query, got, want)
			}
		}
	})
}
