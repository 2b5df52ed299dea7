package console_test

import (
	"strings"
	"testing"
	"testing/synctest"

	pb "acquired/proto/acquired/v1"
	"acquired/server/servertest"
)

// adminOfAllProjects is the clause on /project that a new cluster has.
func adminOfAllProjects() *pb.Change {
	admins := []*pb.RoleSet{{Roles: []*pb.RoleName{{Path: "/role/admin"}}}}
	clause := &pb.Annotation_Clause{Clause: &pb.Clause{Operation: "Admin", Sets: admins, Local: true}}
	return servertest.Annotate("/project", &pb.Annotation{Tag: "clause", Content: clause})
}

func TestProjectReview(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, must := startCentre(t), check(t)
		cluster.Change(adminOfAllProjects())
		admin, manager := logIn(t, cluster, "/user/admin"), logIn(t, cluster, "/user/manager")
		const of = "?project=/project/p"
		admin.get("/project-reviews").want(t, 200, "requires no project reviews")
		must(cluster.Operator().Request.SetPolicy(t.Context(), &pb.SetRequestPolicyRequest{ProjectReviewMonths: new(uint32(12))}))
		admin.get("/project-reviews").want(t, 200, "Every 12 months", "No review is due")
		admin.submit(admin.get("/do/ask-for-project-review"+of), "due", "1999-12-01").want(t, 200, "The project review is overdue.")
		admin.get("/project-reviews").want(t, 200, ">overdue<", "/do/waive-project-review")
		requestFunds := func() page {
			return manager.submit(manager.get("/do/grant-allocation"+of), "source", "pool", "amount", "5", "end", "2099-12-31")
		}
		requestFunds().want(t, 409, "Cannot request funds")

		typed := []string{
			"remove", "/user/member", "summary", "<script>alert(1)</script>",
			"publications", "=HYPERLINK(\"x\")\r\n\r\n <i>Loops</i>, 2000\r\n", "grants", "@DFG",
		}
		form := manager.get("/do/review-project" + of)
		form.want(t, 200, `name="remove" value="/user/member"`)
		must(cluster.Operator().Project.AddMember(t.Context(), &pb.AddMemberRequest{Project: "/project/p", Principal: "/user/other"}))
		form = manager.submit(form, typed...)
		form.want(t, 409, "has joined or left", `value="/user/other"`, `value="/user/member" checked`, "@DFG")
		project := manager.submit(manager.submit(form, typed...), typed...) // the second confirms the removal
		project.want(t, 200, "Members confirmed: 2. Removed: 1. The next review is due on 1 Jan 2001.")
		requestFunds().want(t, 200, "Request 1 ")
		correction := manager.get("/do/review-project" + of)
		correction.want(t, 200, "Replace the review of 1 Jan 2000")

		for _, p := range []page{project, correction, admin.get("/requests/1")} {
			p.want(t, 200, "&lt;script&gt;alert(1)&lt;/script&gt;", "&lt;i&gt;Loops&lt;/i&gt;, 2000")
			if strings.Contains(p.html, "<script>") || strings.Contains(p.html, "<i>Loops") {
				t.Errorf("a text of the review is markup in %s", p.html)
			}
		}
		const want = "\ufeffproject,title,reviewed,kind,text\r\n" +
			"/project/p,p,2000-01-01,publication,\"'=HYPERLINK(\"\"x\"\")\"\r\n" +
			"/project/p,p,2000-01-01,publication,\"<i>Loops</i>, 2000\"\r\n" +
			"/project/p,p,2000-01-01,grant,'@DFG\r\n"
		if got := admin.get("/project-reviews?format=csv&year=2000").html; got != want {
			t.Errorf("got the file %q, want %q", got, want)
		}
	})
}

func TestMailingStatementsTwice(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, must := startCentre(t), check(t)
		cluster.Change(adminOfAllProjects())
		notify := pb.NewNotifyClient(cluster.Operator())
		// The statement is empty, so nothing connects to this address.
		must(notify.PutMailServer(t.Context(), &pb.PutMailServerRequest{Address: "localhost:1", From: "hpc@example.org"}))
		must(notify.SetContact(t.Context(), &pb.SetContactRequest{Principal: "/user/manager", Email: new("manager@example.org")}))
		admin := logIn(t, cluster, "/user/admin")
		admin.get("/usage").want(t, 200, "/do/mail-statements")
		admin.submit(admin.get("/do/mail-statements"), "month", "2000-01").want(t, 409, "2000-01 has not closed")
		form := admin.get("/do/mail-statements")
		for range 2 { // a double click gets the first response again
			admin.submit(form, "month", "1999-10").want(t, 200, "Statements of 1999-10 queued for mailing: 1.")
		}
		admin.submit(admin.get("/do/mail-statements"), "month", "1999-10").want(t, 200, "queued for mailing: 0. Left out because they were queued before: 1.")
	})
}
