package console_test

import (
	"net/http"
	"testing"
	"testing/synctest"

	pb "acquired/proto/acquired/v1"
)

func TestASecondTwoFactorSetupSaysThatItReplacesTheFirst(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		sam, _ := logInWithPassword(t, startWithUnit(t), "/user/sam")
		first, second := sam.get("/me/codes"), sam.get("/me/codes")
		first.says(t, "!replaces")
		_, code := first.scan(t)
		sam.submitTo(first, "/me/codes", "code", code).says(t, "Two-factor login is on", "!no longer work")
		sam.get("/me/codes").says(t, "This replaces your current app entry and recovery codes")
		_, code = second.scan(t)
		sam.submitTo(second, "/me/codes", "code", code).says(t, "Your earlier app entry and recovery codes no longer work")
	})
}

func TestTheAddressOfARefusedPasswordChangeOpensTheProfile(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		sam, _ := logInWithPassword(t, startWithUnit(t), "/user/sam")
		sam.get("/me/password").want(t, http.StatusOK, `action="/me/password"`)
	})
}

func TestACapsStartCannotBeEmptied(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, admin := startFinance(t)
		c.grant("/project/p", "900", -40, 40)
		const address = "/do/set-cap?project=/project/p"
		admin.saveEdited(admin.get(address), "amount", "5,000", "start", typedDay(20)).says(t, "Set the cap")
		admin.saveEdited(admin.get(address), "start", "").refusesField(t, "start", "Enter a day")
	})
}

func TestACorrectedFormNeedsNoApproval(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		manager := logIn(t, startCentre(t), "/user/manager")
		form := manager.get("/do/create-project?project=p/ocean")
		refused := manager.submit(form, "project", "sea", "manager", "member")
		refused.want(t, http.StatusForbidden, "This needs approval")
		corrected := manager.submit(refused, "project", "p/sea", "manager", "member")
		corrected.says(t, "You can do this yourself", "!This needs approval")
		manager.submit(corrected, "project", "p/sea", "manager", "member").says(t, "Created /project/p/sea")
	})
}

func TestAnUntouchedRequestKeepsItsJustification(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, _ := startFinance(t)
		c.grant("/project/p", "900", -40, 40)
		granted, err := c.Operator().Allocation.List(t.Context(), &pb.ListAllocationsRequest{Project: "/project/p"})
		if err != nil {
			t.Fatal(err)
		}
		manager := logIn(t, c.Cluster, "/user/manager")
		form := manager.get("/do/extend-allocation?project=/project/p&allocation=" + granted.Allocations[0].Id)
		manager.saveEdited(form, "why", "The thesis is late").want(t, http.StatusBadRequest, "The thesis is late", "asks for no change")
	})
}
