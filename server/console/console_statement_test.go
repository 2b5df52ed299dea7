package console_test

import (
	"net/http"
	"testing"
	"time"
)

func TestStatementForARange(t *testing.T) {
	t.Parallel()
	manager := logIn(t, startCentre(t), "/user/manager")
	manager.get("/statements/p?month=2020-07&to=2021-06").want(t, http.StatusOK,
		"Statement for 2020-07 to 2021-06", "--month 2020-07 --to 2021-06", "format=csv&amp;month=2020-07&amp;to=2021-06")
	manager.get("/statements/p?month=2020-07&to=").want(t, http.StatusOK, "Statement for 2020-07<", `href="/statements/p?month=2020-08"`)
	manager.get("/statements/p?month=2020-07&to=2021-06&format=csv").want(t, http.StatusOK, "month,kind,project,")
	manager.get("/statements/p?month=2020-07&to=2020-06").want(t, http.StatusBadRequest, "is before the first")
	manager.get("/statements/p?month=2020-07&to=2030-07").want(t, http.StatusBadRequest, "at most 120 months")

	// A fiscal year that has not ended.
	year := time.Now().UTC()
	manager.get("/statements/p?month="+year.Format("2006")+"-01&to="+year.AddDate(1, 0, 0).Format("2006")+"-06").want(t, http.StatusOK, "Provisional")
}

func TestTheMonthlyFileIsADownload(t *testing.T) {
	t.Parallel()
	manager := logIn(t, startCentre(t), "/user/manager")
	manager.get("/statements/p?month=2020-07").want(t, http.StatusOK, `href="/statements/p?month=2020-07&amp;format=recharges"`)
	manager.get("/statements/p?month=2020-07&format=recharges").want(t, http.StatusOK, "month,status,account,cost_code,", ",usage_month,")
	manager.get("/usage?month=July&format=recharges").want(t, http.StatusBadRequest, "is not a month")
}
