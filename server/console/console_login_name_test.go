//go:build !quick

package console_test

import (
	"net/http"
	"testing"
	"testing/synctest"

	pb "acquired/proto/acquired/v1"
	"acquired/server/servertest"
)

func TestNewUserDoesNotTakeALogin(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startCentre(t)
		cluster.Clause("/user", "Write", "/role/admin")
		cluster.Make("/user/uni/rosa")
		admin := logIn(t, cluster, "/user/admin")
		form := admin.get("/do/create-user")
		admin.submit(form, "principal", "rosa").want(t, http.StatusConflict, "/user/uni/rosa already has the login rosa")
		admin.submit(admin.get("/do/create-user"), "principal", "/user/rosa").says(t, "Created /user/rosa", "must log in as uni/rosa")
		admin.submit(admin.get("/do/create-user"), "principal", "guests/rosa").want(t, http.StatusConflict, "already has the login rosa")
		form = admin.get("/do/create-user")
		for range 2 {
			admin.submit(form, "principal", "bo").says(t, "Created /user/bo")
		}
	})
}

func TestUserNamedOperatorIsNotTheOperator(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const namesake = "/user/operator"
		cluster, must := startCentre(t), check(t)
		cluster.Principal("/user/director", "/role/auditor")
		cluster.Clause("/", "Audit", "/role/auditor")
		director := logIn(t, cluster, "/user/director")
		director.get("/audit").omits(t, "cluster operator")

		cluster.Principal(namesake, "/role/admin")
		cluster.Change(servertest.Text(namesake, "display-name", "Olga Perator"))
		must(cluster.Operator().Ledger.OpenAccount(t.Context(), &pb.OpenAccountRequest{Path: "/account/by-certificate", Asset: "EUR"}))
		for _, query := range []string{"q=by-certificate", "q=" + pool} { // after and before she was added
			found := director.get("/audit?" + query)
			found.want(t, http.StatusOK, "operator (cluster operator)")
			found.omits(t, "Olga")
		}

		must(cluster.As(namesake).Ledger.OpenAccount(t.Context(), &pb.OpenAccountRequest{Path: "/account/by-olga", Asset: "EUR"}))
		hers := director.get("/audit?principal=operator")
		hers.want(t, http.StatusOK, "by-olga", "Olga Perator")
		hers.omits(t, "by-certificate")
		director.get("/audit?principal=operator&namesakes=on").want(t, http.StatusOK, "by-olga", "by-certificate")
	})
}
