package console_test

import (
	"fmt"
	"html"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/server"
	"acquired/server/servertest"
)

var (
	unspacedTags = regexp.MustCompile(`</?b>`)
	tags         = regexp.MustCompile(`<[^>]*>`)
	menuEntry    = regexp.MustCompile(`</svg>([^<]+)</a>`)
)

// says checks the text of a page's main part. A text that begins with "!" must be absent.
func (p page) says(t testing.TB, texts ...string) {
	t.Helper()
	_, main, _ := strings.Cut(p.html, `<main id="main">`)
	words := tags.ReplaceAllString(unspacedTags.ReplaceAllString(main, ""), " ")
	words = strings.Join(strings.Fields(html.UnescapeString(words)), " ")
	for _, text := range texts {
		text, absent := strings.CutPrefix(text, "!")
		if p.status != 200 || strings.Contains(words, text) == absent {
			t.Errorf("status %d; want %q (absent: %v) in: %.2500s", p.status, text, absent, words)
		}
	}
}

// meteredCentre is startCentre with a resource that costs 1 EUR an hour.
type meteredCentre struct {
	*servertest.Cluster
	t       testing.TB
	records int
}

func startMeteredCentre(t testing.TB) *meteredCentre {
	t.Helper()
	c, must := &meteredCentre{Cluster: startCentre(t), t: t}, check(t)
	api := c.Operator()
	must(api.Ledger.OpenAccount(t.Context(), &pb.OpenAccountRequest{Path: "/account/revenue", Asset: "EUR"}))
	must(api.Claim.PutResource(t.Context(), &pb.PutResourceRequest{Path: "/resource/hpc"}))
	must(api.Usage.PutPlan(t.Context(), &pb.PutPlanRequest{Plan: &pb.UsagePlan{
		Resource: "/resource/hpc", Name: "basic", Revenue: []string{"/account/revenue"}, WithoutPrice: "fail",
		Metrics: []*pb.UsageMetric{{Name: "cpu", Unit: "hour", Function: "sum", Prices: []*pb.UsagePrice{{Asset: "EUR", Amount: "1"}}}},
	}}))
	c.Principal("/user/director", "/role/itsec")
	c.Change(servertest.Text("/user/member", "display-name", "Mia Member"))
	return c
}

func inDays(days int) int64 { return time.Now().AddDate(0, 0, days).Truncate(time.Second).UnixNano() }

func (c *meteredCentre) grant(project, amount string, first, last int) string {
	c.t.Helper()
	res, err := c.Operator().Allocation.Grant(c.t.Context(), &pb.GrantAllocationRequest{
		Project: project, Source: pool, Amount: amount, StartUnixNanos: inDays(first), EndUnixNanos: inDays(last),
	})
	check(c.t)(res, err)
	return res.Allocation.Id
}

func (c *meteredCentre) use(project, user string, daysAgo, hours int) {
	c.t.Helper()
	c.records++
	res, err := c.Operator().Usage.Import(c.t.Context(), &pb.ImportUsageRequest{Charge: true, Records: []*pb.UsageRecord{{
		Id: fmt.Sprint(c.records), Project: project, Resource: "/resource/hpc", Plan: "basic", Instance: "node", Consumer: user,
		EndUnixNanos: inDays(-daysAgo), Measures: []*pb.UsageMeasure{{Name: "cpu", Quantity: fmt.Sprint(hours)}},
	}}})
	if err != nil || res.Results[0].State != "counted" {
		c.t.Fatalf("usage of %s: %v, %v", project, res, err)
	}
}

func (c *meteredCentre) settle(project string) {
	c.t.Helper()
	check(c.t)(c.Operator().Usage.Settle(c.t.Context(), &pb.SettleUsageRequest{Project: project}))
}

func TestEachRoleHasItsMenu(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startMeteredCentre(t)
		c.Principal("/user/auditor", "/role/auditor")
		c.Clause("/", "Audit", "/role/auditor")
		for user, want := range map[string]string{
			"other":    "Home, Projects, Requests, Resources",
			"member":   "Home, Projects, Jobs, Files, Requests, Resources",
			"director": "Home, Projects, Allocations, Usage, Requests, Resources",
			"auditor":  "Home, Projects, Allocations, Usage, Requests, Accounts, Resources, Users, Permissions, Access review, Audit log",
			"admin":    "Home, Projects, Allocations, Usage, Jobs, Files, Requests, Accounts, Resources, Users, Audit log",
		} {
			browser := logIn(t, c.Cluster, "/user/"+user)
			nav, _, _ := strings.Cut(browser.get("/").html, "</nav>")
			var names []string
			for _, entry := range menuEntry.FindAllStringSubmatch(nav, -1) {
				names = append(names, entry[1])
			}
			if got := strings.Join(names, ", "); got != want {
				t.Errorf("the menu of %s is %q, want %q", user, got, want)
			}
		}
	})
}

func TestUseByPersonListsTheLargestShares(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startMeteredCentre(t)
		c.grant("/project/p", "10000", -70, 300)
		for i := range 103 {
			c.use("/project/p", fmt.Sprintf("guest%03d", i), 0, 1+i)
		}
		manager := logIn(t, c.Cluster, "/user/manager")
		shown := manager.get("/projects/p")
		shown.says(t, "guest102", "guest003", "!guest002", "lists another 3")
		link := regexp.MustCompile(`The <a href="([^"]+)">statement`).FindStringSubmatch(shown.html)
		manager.get(html.UnescapeString(link[1])).says(t, "guest000")
	})
}

func TestAProjectThatRunsOutSaysSo(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startMeteredCentre(t)
		manager, member, admin := logIn(t, c.Cluster, "/user/manager"), logIn(t, c.Cluster, "/user/member"), logIn(t, c.Cluster, "/user/admin")
		manager.get("/").says(t, "The project has no allocation yet")
		c.grant("/project/p", "1000", -70, 300)
		c.use("/project/p", "member", 45, 100) // as Slurm names her
		c.use("/project/p", "/user/member", 1, 500)
		manager.get("/").says(t, "!owes") // it only waits for its payment
		admin.get("/").says(t, "Every project can pay its bills")

		c.settle("/project/p")
		home := manager.get("/")
		home.says(t, "Left 400.00 EUR", "Mia Member 600.00 100%", "At the current rate", "!/account", "!Mia Member 100.00")
		home.want(t, 200, "Left of allocation 1: 1,000 EUR on ", "; 900 on ", "; 400 today")
		member.get("/").says(t, "Left 400.00 EUR", "!Use by person", "!Request more")

		c.use("/project/p", "/user/member", 0, 900)
		c.settle("/project/p")
		for _, p := range []page{manager.get("/"), member.get("/"), manager.get("/projects/p")} {
			p.says(t, "This project owes 500 EUR", "is used up", "!not at the current rate", "!/account")
		}
		admin.get("/").says(t, "Projects in trouble 1", "in debt", "Unpaid bills 500 EUR")
		logIn(t, c.Cluster, "/user/director").get("/allocations/?show=debt").says(t, "owes 500 EUR", "used up")
		logIn(t, c.Cluster, "/user/other").get("/allocations/").says(t, "!owes")

		c.grant("/project/p", "2000", -10, 300)
		c.settle("/project/p")
		manager.get("/").says(t, "!owes", "!is used up")
	})
}

func TestRenewedIsNotEnding(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, must := startMeteredCentre(t), check(t)
		api, director := c.Operator(), logIn(t, c.Cluster, "/user/director")
		for name, test := range map[string]struct {
			next  func(project string)
			chase bool
		}{
			"alone":       {func(string) {}, true},
			"renewed":     {func(p string) { c.grant(p, "5", 5, 370) }, false},
			"overlapping": {func(p string) { c.grant(p, "5", -1, 370) }, false},
			"workshop":    {func(p string) { c.grant(p, "1", 5, 370) }, true},
			"beside":      {func(p string) { c.grant(p, "5", -60, 370) }, true},
			"brief":       {func(p string) { c.grant(p, "5", 5, 10) }, true},
			"chained":     {func(p string) { c.grant(p, "5", 5, 10); c.grant(p, "5", 10, 370) }, false},
			"gap":         {func(p string) { c.grant(p, "5", 15, 370) }, true},
			"late":        {func(p string) { c.grant(p, "5", 200, 370) }, true},
			"cancelled": {func(p string) {
				must(api.Allocation.Cancel(t.Context(), &pb.CancelAllocationRequest{Allocation: c.grant(p, "5", 5, 370)}))
			}, true},
			"narrower": {func(p string) {
				must(api.Allocation.Grant(t.Context(), &pb.GrantAllocationRequest{
					Project: p, Source: pool, Amount: "5", StartUnixNanos: inDays(5), EndUnixNanos: inDays(370), Resources: []string{"/resource/hpc"},
				}))
			}, true},
		} {
			project := "/project/" + name
			must(api.Project.Create(t.Context(), &pb.CreateProjectRequest{Path: project, Manager: "/user/manager"}))
			c.grant(project, "5", -100, 5)
			test.next(project)
			if listed := strings.Contains(director.get("/allocations/?show=soon").html, "/projects/"+name); listed != test.chase {
				t.Errorf("%s: listed as ending soon: %v, want %v", name, listed, test.chase)
			}
		}
	})
}

func TestHomeSaysThatOnlyAPartEndsSoon(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startMeteredCentre(t)
		admin := logIn(t, c.Cluster, "/user/admin")
		c.grant("/project/p", "3", -100, 5)
		admin.get("/").says(t, "3 EUR left until")
		c.grant("/project/p", "500", -60, 370)
		admin.get("/").says(t, "503 EUR left, part of it only until")
	})
}

func TestTheRenewButtonFollowsTheLink(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, must := startMeteredCentre(t), check(t)
		api, manager := c.Operator(), logIn(t, c.Cluster, "/user/manager")
		must(api.Project.Create(t.Context(), &pb.CreateProjectRequest{Path: "/project/q", Manager: "/user/manager"}))
		admin := logIn(t, c.Cluster, "/user/admin")
		award, workshop := c.grant("/project/q", "50", -100, 20), c.grant("/project/q", "1", -60, 120)
		for renews, buttons := range map[string]int{"none": 2, award: 1} {
			admin.submit(admin.get("/do/link-allocation?project=/project/q&allocation="+workshop), "renews", renews).says(t, "Changed allocation")
			page := manager.get("/projects/q")
			if got := strings.Count(page.html, ">Renew</a>"); got != buttons {
				t.Errorf("the workshop renews %s: %d Renew buttons, want %d", renews, got, buttons)
			}
			if renews == award {
				page.says(t, "active renewed", "renews allocation "+award)
			}
		}
	})
}

func TestTheDirectorReadsAnyYear(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, must := startMeteredCentre(t), check(t)
		api, manager, director := c.Operator(), logIn(t, c.Cluster, "/user/manager"), logIn(t, c.Cluster, "/user/director")
		must(api.Project.PutField(t.Context(), &pb.PutFieldRequest{Name: "funder", Label: "Funder", Choices: []string{"DFG", "ERC"}}))
		const details = "/do/change-project?project=/project/p"
		manager.submit(manager.get(details), "title", "p", "field-department", "Physics", "field-award", "A-17", "field-funder", "ERC").
			says(t, "Department Physics Award number A-17 Funder ERC")
		stale := manager.get(details)
		must(api.Project.Change(t.Context(), &pb.ChangeProjectRequest{Path: "/project/p", Fields: []*pb.ProjectField{{Name: "award", Value: "A-18"}}}))
		manager.submit(stale, "title", "p", "field-department", "Physics", "field-award", "A-17", "field-funder", "").
			says(t, "Department Physics Award number A-18", "!Funder")

		must(api.Project.Create(t.Context(), &pb.CreateProjectRequest{Path: "/project/q", Manager: "/user/other"}))
		year := time.Now().Year()
		for project, hours := range map[string]int{"/project/p": 300, "/project/q": 100} {
			c.grant(project, "1000", -1, 1)
			c.use(project, "", 0, hours)
			c.settle(project)
		}
		director.get("/").says(t, fmt.Sprint("Usage in ", year), "Physics 300.00 75% No department 100.00 25%", "hpc 400.00")
		director.get("/usage?department=Physics").says(t, "hpc 300.00")
		director.get("/usage?format=csv").want(t, 200, ",Physics,hpc,300.00,EUR")
		director.get(fmt.Sprint("/usage?year=", year-1)).says(t, "Nothing that you can see was used")
		director.get("/usage?year=soon").want(t, 400, "is not a year")
		director.get(fmt.Sprint("/allocations/?q=physics&year=", year)).says(t, "Projects 1", "300.00")
		manager.get("/").says(t, "Not linked to a person 300.00")
		manager.get("/usage").says(t, "hpc 300.00", "!100.00")
		manager.get("/statements/p").says(t, "Department Physics Award number A-18", "allocation ", "!/account")
		manager.get("/statements/p?format=csv").want(t, 200, "class,department,award\r\n", ",Physics,A-18\r\n")
	})
}

func TestQuotasHaveUnits(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, must := startCentre(t), check(t)
		api := cluster.Operator()
		must(api.Claim.PutResource(t.Context(), &pb.PutResourceRequest{Path: "/resource/ram", Unit: new("MiB")}))
		must(api.Claim.SetLimit(t.Context(), &pb.SetLimitRequest{Project: "/project/p", Resource: "/resource/ram/fast", Total: "65536", EachPrincipal: "1536"}))
		must(api.Claim.SetLimit(t.Context(), &pb.SetLimitRequest{Project: "/project/p", Resource: "/resource/storage", Total: "21990232555520"}))
		must(api.Claim.Place(t.Context(), &pb.PlaceClaimsRequest{
			Project: "/project/p", Principal: "/user/member", Ids: []string{"vm"}, Items: []*pb.ClaimItem{{Resource: "/resource/ram/fast", Amount: 1024}},
		}))
		member := logIn(t, cluster, "/user/member")
		member.get("/projects/p").says(t, "1.5 GiB for each member 1 GiB 64 GiB", "storage 0 B 20 TiB")
		member.get("/claims/").says(t, "1 GiB of ram/fast")

		must(api.Usage.PutPlan(t.Context(), &pb.PutPlanRequest{Plan: &pb.UsagePlan{
			Resource: "/resource/ram/fast", Name: "sizes", WithoutPrice: "free", Metrics: []*pb.UsageMetric{{Name: "gib", Function: "gauge"}},
		}}))
		must(api.Usage.Submit(t.Context(), &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{{
			Id: "1", Project: "/project/p", Resource: "/resource/ram/fast", Plan: "sizes", Instance: "vm",
			EndUnixNanos: time.Now().UnixNano(), Measures: []*pb.UsageMeasure{{Name: "gib", Quantity: "65"}},
		}}}))
		today := time.Now().UTC().Format("2 Jan 2006")
		member.get("/projects/p").says(t, "65 GiB over quota 65 GiB reported on "+today+" 1 GiB claimed 64 GiB", "storage 0 B 20 TiB", "!by default")

		must(api.Claim.SetLimit(t.Context(), &pb.SetLimitRequest{Project: "/project", Resource: "/resource/ram/fast", EachProject: "32768"}))
		for _, eachPrincipal := range []string{"1536", "none"} {
			must(api.Claim.SetLimit(t.Context(), &pb.SetLimitRequest{Project: "/project/p", Resource: "/resource/ram/fast", Total: "none", EachPrincipal: eachPrincipal}))
			member.get("/projects/p").says(t, "65 GiB over quota", "claimed 32 GiB by default")
		}
	})
}

func TestHomeNamesANodeThatIsDown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Configure: func(c *server.Config) {
			if c.Node == "node1" {
				c.HTTPS = &server.HTTPSConfig{Listen: "localhost:7404", URL: console, AlsoTLS: true}
			}
		}})
		cluster.Clause("/", "View")
		cluster.Principal("/user/ada", "/role/admin")
		for _, operation := range []string{"Read", "Write", "Admin"} {
			cluster.Clause("/", operation, "/role/admin")
		}
		ada := logIn(t, cluster, "/user/ada")
		if home := ada.get("/"); strings.Contains(home.html, "is down") {
			t.Error("a node is said to be down while all run")
		}
		cluster.StopNode("node3")
		ada.get("/").want(t, http.StatusOK, "Node node3 is down")
	})
}
