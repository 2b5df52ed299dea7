//go:build !quick

package console_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	pb "acquired/proto/acquired/v1"
	"acquired/server/servertest"
)

func TestOneCapsFirstDayNamesTheOtherMembers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, admin := startFinance(t)
		api, must := c.Operator(), check(t)
		c.grant("/project/p", "900", -40, 40)
		must(api.Project.AddMember(t.Context(), &pb.AddMemberRequest{Project: "/project/p", Principal: "/user/other"}))
		c.use("/project/p", "/user/member", 5, 60)
		const address = "/do/set-cap?project=/project/p"
		admin.saveEdited(admin.get(address), "amount", "50").says(t, "all present and future members, except the manager")

		typed := []string{"member", "other", "amount", "70", "start", typedDay(-10)}
		asked := admin.saveEdited(admin.get(address), typed...)
		asked.says(t, "Nothing has been changed yet", "will also count from "+shownDay(-10)+" instead of "+shownDay(0), "Mia Member has used 0 of 50 EUR")
		admin.get("/projects/p").says(t, "count the usage from "+shownDay(0))

		// A confirmation is only for the values that it was shown with.
		asked = admin.saveEdited(asked, "start", typedDay(-11))
		asked.says(t, "Nothing has been changed yet", shownDay(-11))
		admin.saveEdited(asked).says(t, "Set the cap of other to 70 EUR", "Mia Member has used 60 of 50 EUR, and has nothing left")
	})
}

func TestACappedMemberIsToldThatASubprojectNeedsACap(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, _ := startFinance(t)
		api, must := c.Operator(), check(t)
		c.grant("/project/p", "900", -40, 40)
		must(api.Project.Create(t.Context(), &pb.CreateProjectRequest{Path: "/project/p/lab", Manager: "/user/manager", Members: []string{"/user/member", "/user/other"}}))
		must(api.Usage.SetMemberCap(t.Context(), &pb.SetMemberCapRequest{Project: "/project/p", Amount: "50"}))
		const alert = "You cannot spend these funds here yet"
		member := logIn(t, c.Cluster, "/user/member")
		member.get("/").says(t, alert)
		for _, uncapped := range []string{"/user/manager", "/user/other"} {
			logIn(t, c.Cluster, uncapped).get("/").says(t, "!"+alert)
		}
		must(api.Usage.SetMemberCap(t.Context(), &pb.SetMemberCapRequest{Project: "/project/p/lab", Amount: "unlimited"}))
		member.get("/").says(t, "!"+alert)
	})
}

func TestAClassPreviewAgreesWithItsResult(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startUniversity(t)
		check(t)(cluster.Operator().Project.AddMember(t.Context(), &pb.AddMemberRequest{Project: "/project/p", Principal: "/user/other", EndUnixNanos: inDays(5)}))
		manager := logIn(t, cluster, "/user/manager")
		typed := []string{"people", "hk1\nmember\nhiro@example.org\nother", "end", "2000-07-31"}
		shown := manager.submit(manager.get("/members/add?project=/project/p"), typed...)
		shown.says(t, "Found 3", "again on line 3", "already a member, unchanged member none", "already a member, extended from")
		manager.submit(shown, append(typed, "confirm", confirmButton.FindStringSubmatch(shown.html)[1])...).
			says(t, "Members added: 1. Extended: 1. Already members: 1.")
	})
}

func TestAWrongManagerOrDeputyCanBeRemoved(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startCentre(t)
		admin, manager := logIn(t, cluster, "/user/admin"), logIn(t, cluster, "/user/manager")
		const edit = "/do/change-project?project=/project/p"
		asked := manager.submit(manager.get(edit), "title", "p", "description", "p", "manager", "other")
		asked.says(t, "other becomes the manager of p", "other is not a member", "cannot undo this")
		manager.get("/projects/p").says(t, "Manager manager")
		manager.submit(asked, "title", "p", "description", "p", "manager", "other").says(t, "Manager other", "!still a member")

		asked = admin.submit(admin.get(edit), "title", "p", "description", "p", "manager", "manager")
		asked.says(t, "!cannot undo this", "!is not a member")
		undone := admin.submit(asked, "title", "p", "description", "p", "manager", "manager")
		undone.says(t, "other is still a member")
		admin.submit(admin.followLink(undone, "Remove from the project")).says(t, "Removed other", "Members 2")

		manager.submit(manager.get("/do/add-deputy?project=/project/p"), "principal", "other")
		manager.submit(manager.get("/do/remove-deputy?project=/project/p&principal=/user/other")).says(t, "other is still a member")
	})
}

func TestAReviewNamesWhomItRemoves(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startCentre(t)
		check(t)(cluster.Operator().Request.SetPolicy(t.Context(), &pb.SetRequestPolicyRequest{ProjectReviewMonths: new(uint32(12))}))
		manager := logIn(t, cluster, "/user/manager")
		const address = "/do/review-project?project=/project/p"
		typed := []string{"remove", "/user/member", "summary", "We worked.", "publications", "Loops, doi:10.1000/ABC.\nhttps://doi.org/10.1000/abc\n10.1000/abcd"}
		asked := manager.submit(manager.get(address), typed...)
		asked.says(t, "This removes member from the project", "Publications 1 and 2 both have", "!and 3 both")
		manager.submit(asked, typed...).says(t, "Removed: 1.", "No longer in the project: member.")
		manager.submit(manager.get(address), "summary", "We worked hard.", "replace", "on").says(t, "Removed before this correction: 1.", "!Removed: 0")
	})
}

func TestMistakesWithSubprojectsAndInvitations(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, must := startCentre(t), check(t)
		api, manager := cluster.Operator(), logIn(t, cluster, "/user/manager")
		form := manager.followLink(manager.get("/projects/p"), "New subproject")
		manager.submit(form, "project", "ocean", "manager", "manager").refusesField(t, "project", "must start with p/, as in p/ocean")
		manager.submit(form, "project", "p/Ocean Model", "manager", "manager").refusesField(t, "project", "no spaces")
		manager.submit(form, "project", "p/ocean", "title", "Ocean", "manager", "manager").want(t, http.StatusOK, "<h1>Ocean")

		must(api.Claim.PutResource(t.Context(), &pb.PutResourceRequest{Path: "/resource/ports"}))
		must(api.Claim.SetLimit(t.Context(), &pb.SetLimitRequest{Project: "/project/p", Resource: "/resource/ports", Total: "20"}))
		const quota = "/do/set-quota?project=/project/p/ocean"
		manager.submit(manager.get(quota), "resource", "ports", "total", "50").says(t, "cannot reach this quota: p has 20")
		manager.submit(manager.get(quota), "resource", "ports", "total", "20").says(t, "!cannot reach")

		cluster.Change(servertest.Text("/user/manager", "email", "manager@example.org"))
		invite := manager.get("/do/invite-guest?project=/project/p")
		manager.submit(invite, "address", "Manager@example.org").refusesField(t, "address", "your own address")
		manager.submit(invite, "address", "guest@example.org", "end", "2000-07-31").says(t, "a member until 31 Jul 2000")
	})
}

func TestAskingToJoinAProject(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startCentre(t)
		other, manager := logIn(t, cluster, "/user/other"), logIn(t, cluster, "/user/manager")
		form := other.followLink(other.get("/"), "Ask to join a project")
		form.omits(t, "/project/p")
		warned := other.submit(form, "project", "p")
		warned.want(t, http.StatusNotFound, "does not exist, or you cannot see it")
		other.submit(warned, "project", "p").says(t, "waiting for approval", "usually the project's manager or a deputy", "!Exactly what")
		// The operator has issued both tokens, and so would have taken part in asking and in approving.
		const password = "four-or-five-long-words"
		check(t)(cluster.Operator().Identity.SetPassword(t.Context(), &pb.SetPasswordRequest{Principal: "/user/manager", Password: password}))
		manager.post("/login", "principal", "manager", "password", password)
		manager.post("/requests/1", "answer", "approve").says(t, "is approved")
		other.get("/projects/p").says(t, "Leave project", "!Ask to join")
	})
}

func TestChangingYourOwnProfile(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startCentre(t)
		member := logIn(t, cluster, "/user/member")
		profile := member.saveEdited(member.followLink(member.get("/me"), "Change name or e-mail"), "display_name", "Mia")
		profile.says(t, "Saved the contact details", "Two-factor login")
		refused := member.saveEdited(member.followLink(profile, "Change name or e-mail"), "email", "mia@example.org")
		refused.want(t, http.StatusForbidden, "This needs approval")
		member.saveEdited(refused).says(t, "waiting for approval")

		const private = "-----BEGIN OPENSSH PRIVATE KEY----- bm90IGEga2V5 -----END OPENSSH PRIVATE KEY-----"
		pasted := member.submit(member.get("/do/add-ssh-key?principal=/user/member"), "key", private)
		pasted.refusesField(t, "key", "This is your private key")
		pasted.omits(t, "bm90IGEga2V5")

		key, err := cluster.Operator().Identity.CreateAccessKey(t.Context(), &pb.CreateAccessKeyRequest{Principal: "/user/member", Name: "laptop"})
		check(t)(key, err)
		revoke := member.get("/do/revoke-access-key?principal=/user/member&id=" + key.Id)
		revoke.says(t, "the key “laptop”")
		member.submit(revoke).says(t, "Revoked the key “laptop”")
	})
}

func TestCorrectingAUser(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startCentre(t)
		cluster.Make("/user/uni/erosi", "/role/crew")
		cluster.Clause("/user", "Write", "/role/admin")
		cluster.Clause("/role", "ApplyRole", "/role/admin")
		cluster.Clause("/", "Audit", "/role/admin")
		admin := logIn(t, cluster, "/user/admin")
		user := admin.submit(admin.followLink(admin.get("/users/uni/erosi"), "Change login"), "login", "erossi")
		user.says(t, "Changed the login to erossi", "user /user/uni/erossi")

		grant := admin.followLink(user, "Grant a role")
		admin.submit(grant, "role", "finance").refusesField(t, "role", "The role /role/finance does not exist")
		revoke := admin.followLabelled(admin.submit(grant, "role", "crew"), "Revoke /role/crew")
		revoke.says(t, "!This is you")
		admin.submit(revoke).says(t, "Revoked the role")
		admin.get("/audit").says(t, "grant the role /role/crew to /user/uni/erossi", "revoke the role /role/crew from /user/uni/erossi")

		if list := admin.submit(admin.followLink(user, "Remove user")); strings.Contains(list.html, "/users/uni/erossi") || list.status != http.StatusOK {
			t.Errorf("got status %d and a list with the removed user: %s", list.status, list.html)
		}
		admin.get("/do/disable-user?principal=/user/admin").says(t, "This is you, and you cannot undo it")
		admin.followLabelled(admin.get("/users/admin"), "Revoke /role/admin").says(t, "This is you.")
	})
}
