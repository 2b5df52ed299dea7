package console_test

import (
	"crypto/tls"
	"fmt"
	"html"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/server/servertest"
)

const pool = "/account/pool"

// startCentre has an administrator, a funded pool, and /project/p with a manager and a member.
func startCentre(t testing.TB) *servertest.Cluster {
	t.Helper()
	cluster, must := startNode(t), check(t)
	c := cluster.Operator()
	cluster.Principal("/user/admin", "/role/admin", "/role/cloudadmin")
	cluster.Make("/user/manager", "/user/member", "/user/other")
	must(c.Ledger.CreateAsset(t.Context(), &pb.CreateAssetRequest{Code: "EUR", Scale: 2}))
	must(c.Ledger.OpenAccount(t.Context(), &pb.OpenAccountRequest{Path: pool, Asset: "EUR", Overdraft: "unlimited"}))
	must(c.Project.Create(t.Context(), &pb.CreateProjectRequest{Path: "/project/p", Manager: "/user/manager", Members: []string{"/user/member"}}))
	cluster.Clause("/", "View")
	for _, operation := range []string{"Read", "Write", "Admin", "Spend"} {
		cluster.Clause("/account", operation, "/role/admin")
	}
	cluster.Clause("/user", "Admin", "/role/admin")
	return cluster
}

func TestSubmittingTwiceHasOneEffect(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startCentre(t)
		admin, manager := logIn(t, cluster, "/user/admin"), logIn(t, cluster, "/user/manager")
		const grant = "/do/grant-allocation?project=/project/p"
		form := admin.get(grant)
		for _, amount := range []string{"5", "5", "7"} { // the last is the Back button and another amount
			admin.submit(form, "source", "pool", "amount", amount, "end", "2099-12-31").want(t, 200, "Allocated "+amount, "31 Dec 2099")
		}
		admin.submit(admin.get(grant), "source", "pool", "amount", "5", "end", "2099-12-31").want(t, 200, "Allocation 3 ")
		if res, err := cluster.Operator().Allocation.List(t.Context(), &pb.ListAllocationsRequest{}); len(res.GetAllocations()) != 3 {
			t.Errorf("got %v, %v, want 3 allocations", res, err)
		}
		form = manager.get("/do/increase-allocation?allocation=1&project=/project/p")
		for range 2 {
			manager.submit(form, "add", "10").want(t, 200, "Request 1 ")
		}
		admin.get("/requests/1").want(t, 200, "Approving takes", "<b>10.00</b></span> EUR")
	})
}

func TestSaveOrRequest(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startCentre(t)
		manager, member := logIn(t, cluster, "/user/manager"), logIn(t, cluster, "/user/member")
		const add = "/do/add-member?project=/project/p"
		member.get(add).want(t, 200, "<button>Request</button>")
		form := manager.get(add)
		form.want(t, 200, "<button>Save</button>")

		refused := manager.submit(form, "principal", "nobody")
		refused.want(t, 400, `value="nobody"`, `aria-invalid="true"`, `class="refusal"`, "<button>Save</button>")
		manager.submit(form, "principal", " ").want(t, 400, "This field is required")

		// The permission is lost while the form is open.
		check(t)(cluster.Operator().Project.Change(t.Context(), &pb.ChangeProjectRequest{Path: "/project/p", Manager: "/user/member"}))
		denied := manager.submit(refused, "principal", "other")
		denied.want(t, 403, `value="other"`, `class="alert"`, "<button>Request</button>")
		manager.submit(denied, "principal", "other", "why", "a new student").want(t, 200, "add /user/other to /project/p", "a new student")

		manager.get("/do/add-member").want(t, 400, "is missing the parameter")
		manager.get("/do/nothing").want(t, 404, "does not exist")
	})
}

func TestMistakesInRequests(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startCentre(t)
		admin, manager := logIn(t, cluster, "/user/admin"), logIn(t, cluster, "/user/manager")
		form := manager.get("/do/grant-allocation?project=/project/p")
		manager.submit(form, "source", "pool", "amount", "5", "end", "1999-12-31").want(t, 400, "This date is in the past", `aria-invalid="true"`)
		for _, source := range []string{"poll", "pol"} {
			form = manager.submit(form, "source", source, "amount", "5", "end", "2099-12-31")
			form.want(t, 404, "/account/"+source+" does not exist, or you cannot see it:", `aria-invalid="true"`)
		}
		manager.submit(form, "source", "pol", "amount", "5", "end", "2099-12-31").want(t, 404, "Nothing at /account/pol.")
		manager.submit(form, "source", "pool", "amount", "5", "end", "2099-12-31").want(t, 200, "Request 1 ", "asks for 5 EUR until 31 Dec 2099")
		// The operator vouched for both, so the approval is refused.
		admin.read(admin.PostForm(console+"/requests/1", url.Values{"answer": {"approve"}})).want(t, 409, "Nothing was changed", "took part in asking", "Deny")
	})
}

func TestLastDayOfAnSSHKey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIPw1D9ey1N6QnMD2UTzAiVx4IchDxXQJ3lH4OBJtoDzf"
		cluster := startCentre(t)
		admin := logIn(t, cluster, "/user/admin")
		form := admin.get("/do/add-ssh-key?principal=/user/admin")
		admin.submit(form, "key", key, "expires", "1999-12-31").want(t, 400, "This date is in the past")
		expiring := servertest.Text("/user/admin", "ssh-pubkey", key)
		expiring.GetAnnotate().Annotation.EndUnixNanos = 4e18
		cluster.Change(expiring)
		admin.get("/me/keys").want(t, 200, "key 1, expires ")
	})
}

func TestRefusedFormKeepsItsButtons(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startCentre(t)
		cluster.Clause("/user", "Write", "/role/admin")
		admin := logIn(t, cluster, "/user/admin")
		admin.submit(admin.get("/do/create-user"), "principal", "a/b").want(t, 404, "<button>Save</button>", `href="/users/">Back`)
		admin.submit(admin.get("/do/create-user"), "principal", "a, b").want(t, 400, "/user/a, b")
	})
}

func TestManagerEditsProject(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startCentre(t)
		manager := logIn(t, cluster, "/user/manager")
		form := manager.get("/do/create-project?project=p/")
		manager.submit(form, "project", "p/lab", "manager", "manager", "members", "member, other,").want(t, 200, "Created /project/p/lab")
		form = manager.get("/do/change-project?project=/project/p/lab")
		form = manager.submit(form, "title", "Laboratory", "description", "Lasers", "manager", "other") // asks to confirm
		manager.submit(form, "title", "Laboratory", "description", "Lasers", "manager", "other").want(t, 200, "<h1>Laboratory", "<strong>other</strong>\n<small>member</small></span> <span>manager")
	})
}

func TestConsoleFindsSlurmJobs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const grid = "/resource/grid"
		cluster, must := startCentre(t), check(t)
		ctx, operator := t.Context(), cluster.Operator()
		must(operator.Claim.PutResource(ctx, &pb.PutResourceRequest{Path: grid}))
		must(operator.Usage.PutPlan(ctx, &pb.PutPlanRequest{Plan: &pb.UsagePlan{
			Resource: grid, Name: "basic", WithoutPrice: "free", Metrics: []*pb.UsageMetric{{Name: "billing", Function: "sum"}},
		}}))
		var records []*pb.UsageRecord
		for id := range 1001 { // more than a page examines
			records = append(records, &pb.UsageRecord{
				Source: "slurm/grid", Id: strconv.Itoa(5000+id) + "-1", Project: "/project/p", Resource: grid, Plan: "basic", Instance: "batch",
				Consumer: "member", EndUnixNanos: time.Now().UnixNano(), Measures: []*pb.UsageMeasure{{Name: "billing", Quantity: "1"}},
			})
		}
		records[0].SlurmTask, records[0].Instance, records[0].Consumer = "70_3", "gpu", "manager"
		must(operator.Usage.Submit(ctx, &pb.SubmitUsageRequest{Records: records[:1]}))
		must(operator.Usage.Submit(ctx, &pb.SubmitUsageRequest{Records: records[1:]}))

		member, today := logIn(t, cluster, "/user/member"), time.Now().UTC().Format(time.DateOnly)
		for _, page := range []string{
			"/search?q=70_3", "/search?q=70", "/jobs/?q=5000", "/jobs/?project=/project/p&q=manager", "/jobs/?all&partition=gpu&until=" + today,
		} {
			member.get(page).want(t, 200, "Slurm job 70_3")
		}
		member.get("/jobs/?from=2199-01-01").want(t, 200, "No Slurm jobs match")
		member.get("/jobs/?from=soon").want(t, 400, "not a date")
		logIn(t, cluster, "/user/other").get("/search?q=70_3").want(t, 200, "Nothing that you can see matches")
	})
}

func TestTasksOfAnArray(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, must := startCentre(t), check(t)
		must(cluster.Operator().Job.CreateQueue(t.Context(), &pb.CreateQueueRequest{Path: "/queue/q"}))
		cluster.Clause("/queue", "Submit")
		res, err := cluster.As("/user/member").Job.Submit(t.Context(), &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{
			{Queue: "/queue/q", Project: "/project/p", Name: "sweep", Array: "1-3", Command: []string{"true"}},
		}})
		must(res, err)
		id, member := res.Jobs[0].Id, logIn(t, cluster, "/user/member")
		logIn(t, cluster, "/user/manager").get("/search?q=swe").want(t, 200, `href="/jobs/`+id)
		logIn(t, cluster, "/user/other").get("/search?q=swe").want(t, 200, "Nothing that you can see matches")

		member.submit(member.get("/do/retry-job?id="+id)).want(t, 409, "0 tasks to retry")
		member.submit(member.get("/do/cancel-job?id="+id)).want(t, 200, "<dt>Cancelled</dt><dd>3", "Retry the tasks")
		member.submit(member.get("/do/retry-job?id="+id)).want(t, 200, "<dt>Cancelled</dt><dd>0", "time limit: 1:00:00")
	})
}

func TestRefusedPasswordIsNotShown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		admin := logIn(t, startCentre(t), "/user/admin")
		refused := admin.submit(admin.get("/do/set-password?principal=/user/other"), "password", "tiny-secret")
		if refused.want(t, 400, `aria-invalid="true"`); strings.Contains(refused.html, "tiny-secret") {
			t.Error("the page shows the password")
		}
	})
}

var nextPage = regexp.MustCompile(`href="([^"]*)">Next page`)

func TestFilteredListHasEachMatchOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startCentre(t)
		var changes []*pb.Change
		for i := range 360 {
			path := fmt.Sprintf("/user/d%d/%s-%03d", i%4, []string{"red", "green", "blue"}[i%3], i)
			changes = append(changes, &pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: path, Parents: true}}})
		}
		cluster.Change(changes...)
		admin, seen, pages := logIn(t, cluster, "/user/admin"), make(map[string]int), 0
		for next := []string{"", "/users/?q=GREEN"}; next != nil; pages++ {
			p := admin.get(html.UnescapeString(next[1]))
			for _, link := range regexp.MustCompile(`href="/users/d[^"]*"`).FindAllString(p.html, -1) {
				if seen[link]++; seen[link] > 1 || !strings.Contains(link, "green") {
					t.Errorf("page %d has %s", pages, link)
				}
			}
			next = nextPage.FindStringSubmatch(p.html)
		}
		if len(seen) != 120 || pages != 3 {
			t.Errorf("got %d users on %d pages, want 120 on 3", len(seen), pages)
		}
	})
}

func TestSearchLeavesOutWhatIsHidden(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startCentre(t)
		logIn(t, cluster, "/user/admin").get("/search?q=/p").want(t, 200, `href="/projects/p"`, `href="/accounts/pool"`)
		logIn(t, cluster, "/user/other").get("/search?q=/p").want(t, 200, "Nothing that you can see matches")
	})
}

func TestSearchFindsMatchesAfterTheFirstPage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithUnit(t)
		for hundred := range 11 {
			var folders []string
			for i := range 100 {
				folders = append(folders, fmt.Sprintf("%sa%d-%d/", topFolder, hundred, i))
			}
			makeFolders(t, cluster, folders...)
		}
		makeFolders(t, cluster, topFolder+"zebra/", topFolder+"zebra/inside/")

		mia := logIn(t, cluster, "/user/mia")
		mia.get("/search?q=ZEB").says(t, "zebra", "!inside", "!a0-0")
		mia.get("/search?q="+topFolder+"zebra/inside/").says(t, "Files inside")
		mia.get("/search?q=giraffe").says(t, "Nothing that you can see matches")
		mia.get("/search?q="+strings.Repeat("x", 1025)).want(t, http.StatusBadRequest, "the limit is")
	})
}

func TestPlainPortAlsoServesTLS(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startCentre(t)
		silent, err := cluster.Local("localhost")(t.Context(), "localhost:7404")
		if err != nil {
			t.Fatal(err)
		}
		defer silent.Close()
		b := logIn(t, cluster, "/user/member")
		b.Transport.(*http.Transport).TLSClientConfig = &tls.Config{InsecureSkipVerify: true} // the certificate is not the subject here
		for _, scheme := range []string{"http", "https"} {
			b.read(b.Get(scheme+"://localhost:7404/login")).want(t, 200, "Log in")
		}
	})
}
