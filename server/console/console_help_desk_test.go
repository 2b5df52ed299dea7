package console_test

import (
	"net/http"
	"testing"
	"testing/synctest"

	pb "acquired/proto/acquired/v1"
	"acquired/server/servertest"
)

const (
	unitManagers = "/role/in/p/+manager"
	zoePassword  = "four-or-five-long-words"
)

// startWithUnit adds to startWithData the directories of the unit /project/p, which mia manages, and its user zoe.
func startWithUnit(t *testing.T) *servertest.Cluster {
	cluster := startWithData(t)
	cluster.Principal("/user/unit/zoe")
	for _, operation := range []string{"Write", "Admin"} {
		defaultClause(cluster, "/user", operation, "/role/admin")
		grantTo(t, cluster, "/user/unit", operation, unitManagers)
	}
	grantTo(t, cluster, "/data/lab", "Admin", unitManagers)
	return cluster
}

func lockOut(t *testing.T, cluster *servertest.Cluster, principal string) {
	t.Helper()
	check(t)(cluster.Operator().Identity.SetPassword(t.Context(), &pb.SetPasswordRequest{Principal: principal, Password: zoePassword}))
	for range 5 {
		if _, err := cluster.Operator().Identity.LoginPassword(t.Context(), &pb.LoginPasswordRequest{Principal: principal, Password: "mistyped"}); err == nil {
			t.Fatal("a wrong password was accepted")
		}
	}
}

func TestAUsersPageSaysWhySheCannotLogIn(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const zoe, zoePage = "/user/unit/zoe", "/users/unit/zoe"
		cluster, must := startWithUnit(t), check(t)
		mia, identity := logIn(t, cluster, "/user/mia"), cluster.Operator().Identity
		mia.get(zoePage).says(t, "comes from local account", "password not set", "two-factor login off", "lockout none", "last login none known", "!Unlock", "!Reset two-factor")

		lockOut(t, cluster, zoe)
		locked := mia.get(zoePage)
		locked.says(t, "password set", "failed logins 5", "lockout locked until")
		unlock := mia.followLink(locked, "Unlock")
		must(cluster.As("/user/admin").Identity.Disable(t.Context(), &pb.DisableRequest{Principal: zoe, Reason: "<b>phished</b>"}))
		mia.submit(unlock).want(t, http.StatusConflict, "The user is disabled")
		disabled := mia.get(zoePage)
		disabled.says(t, ", by admin", "reason <b>phished</b>", "!Unlock")
		mia.followLink(disabled, "Enable").says(t, "was disabled by /user/admin (<b>phished</b>)")

		must(identity.Enable(t.Context(), &pb.EnableRequest{Principal: zoe}))
		if _, err := identity.LoginPassword(t.Context(), &pb.LoginPasswordRequest{Principal: zoe, Password: "mistyped"}); err == nil {
			t.Fatal("a wrong password was accepted")
		}
		mia.submit(mia.followLink(mia.get(zoePage), "Unlock")).says(t, "Unlocked zoe", "failed logins 0", "!phished")

		login, err := identity.LoginPassword(t.Context(), &pb.LoginPasswordRequest{Principal: zoe, Password: zoePassword})
		must(login, err)
		session := cluster.DialConfig(cluster.Bearer(login.Token))
		must(session.Identity.Whoami(t.Context(), &pb.WhoamiRequest{}))
		mia.submit(mia.followLink(mia.get(zoePage), "Log out everywhere")).says(t, "Logged out zoe everywhere", "or up to an hour later")
		if _, err := session.Identity.Whoami(t.Context(), &pb.WhoamiRequest{}); err == nil {
			t.Error("the login still works")
		}
		mia.submit(mia.get("/do/reset-two-factor?principal="+zoe)).says(t, "now has no password", "password not set")
	})
}

func TestAnAdministratorCannotResetHerOwnLogin(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithUnit(t)
		check(t)(cluster.Operator().Identity.SetPassword(t.Context(), &pb.SetPasswordRequest{Principal: "/user/admin", Password: zoePassword}))
		admin := logIn(t, cluster, "/user/admin")
		admin.submit(admin.get("/do/reset-two-factor?principal=/user/admin")).want(t, http.StatusConflict, "could lock you out")
		admin.get("/users/admin").says(t, "password set")
	})
}

func TestAUnitsAdministratorLearnsNothingOfOutsiders(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithUnit(t)
		mia := logIn(t, cluster, "/user/mia")
		for _, outsider := range []string{"sam", "ann"} { // ann is a member, but her account is not the unit's
			principal := "/user/" + outsider
			lockOut(t, cluster, principal)
			check(t)(cluster.As("/user/admin").Identity.Disable(t.Context(), &pb.DisableRequest{Principal: principal, Reason: "misconduct"}))
			mia.get("/users/"+outsider).says(t, "disabled", "!comes from", "!password", "!two-factor", "!failed logins", "!lockout", "!last login", "!misconduct", "!Log out everywhere")
			for _, name := range []string{"unlock-user", "enable-user", "reset-two-factor", "end-logins", "log-out-user"} {
				form := mia.get("/do/" + name + "?principal=" + principal)
				form.says(t, "This needs approval", "!misconduct", "!Note")
			}
		}
	})
}

func TestAUnitsAdministratorFindsHerDirectories(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithUnit(t)
		mia, ann := logIn(t, cluster, "/user/mia"), logIn(t, cluster, "/user/ann")
		ann.get("/projects/p").says(t, "!/user/unit")
		project := mia.get("/projects/p")
		project.want(t, http.StatusOK, `href="/tree/data/lab"`, `href="/tree/user/unit"`, `href="/users/unit"`)
		form := mia.followLink(mia.get("/users/unit"), "New user")
		form.want(t, http.StatusOK, `value="unit/"`, "<button>Save</button>")
		mia.submit(form, "principal", "unit/yan").says(t, "Created /user/unit/yan")

		// The empty form cannot know where the user will be.
		again := mia.submit(mia.get("/do/create-user"), "principal", "unit/xia")
		again.says(t, "no request was sent", "Save", "!This needs approval")
		mia.get("/users/unit/xia").want(t, http.StatusNotFound, "")
		mia.submit(again, "principal", "unit/xia").says(t, "Created /user/unit/xia")
		mia.submit(mia.get("/do/create-user"), "principal", "outsider").says(t, "waiting for approval")

		// A Save that the API denies still leads to a request.
		withRole := []string{"principal", "unit/wen", "role", "lab"}
		again = mia.submit(mia.get("/do/create-user"), withRole...)
		denied := mia.submit(again, withRole...)
		denied.want(t, http.StatusForbidden, "This needs approval")
		mia.submit(denied, withRole...).says(t, "waiting for approval")
	})
}

func TestWhoHasAccessNamesAReaderWhoseReasonIsHidden(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithUnit(t)
		cluster.Principal("/user/ann", "/role/safety")
		cluster.Principal("/user/sam", "/role/safety")
		grantTo(t, cluster, "/data", "Read", "/role/safety")
		mia := logIn(t, cluster, "/user/mia")
		mia.get(labPage).says(t, "Read ann for a reason that is hidden from you", "!sam")
		mia.get(labPage+"?operation=Read").says(t, "may Read /data/lab ann for a reason that is hidden from you", "!sam")
	})
}

func TestAnInviterIsToldWhatAGuestNeeds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const caution = "no login provider that admits guests"
		mia := logIn(t, startWithUnit(t), "/user/mia")
		mia.get("/do/invite-guest?project=/project/p").says(t, caution)
		class := mia.get("/members/add?project=/project/p")
		mia.submit(class, "people", "sam").says(t, "Found", "!"+caution)
		mia.submit(class, "people", "guest@example.com").says(t, "will be invited", caution)
	})
}
