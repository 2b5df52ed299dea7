package console_test

import (
	"context"
	"fmt"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/server/servertest"
)

const users, projects, jobs = 10_000, 2000, 100_000

func userPath(i int) string { return fmt.Sprintf("/user/u%04d", i) }

// yearOfUsage has one record of a project for each of the last twelve months.
func yearOfUsage(project, user string, quantity int) (records []*pb.UsageRecord) {
	now := time.Now().UTC().Truncate(time.Second)
	for months := 11; months >= 0; months-- {
		end := time.Date(now.Year(), now.Month()-time.Month(months), 1, 0, 0, 0, 0, time.UTC)
		records = append(records, &pb.UsageRecord{
			Id: fmt.Sprint(project, "/", months), Project: project, Resource: "/resource/cluster", Plan: "basic", Instance: "node", Consumer: user,
			EndUnixNanos: end.UnixNano(), Measures: []*pb.UsageMeasure{{Name: "start", Quantity: fmt.Sprint(quantity)}},
		})
	}
	return records
}

// fillProject creates a project with five members, an allocation and a year of usage. One in twenty is in debt.
func fillProject(ctx context.Context, c *client.Client, i int) error {
	project := fmt.Sprintf("/project/p%04d", i)
	members := []string{userPath(5*i + 1), userPath(5*i + 2), userPath(5*i + 3), userPath(5*i + 4)}
	fields := []*pb.ProjectField{{Name: "department", Value: fmt.Sprint("Department ", i%40)}, {Name: "award", Value: fmt.Sprint("A-", i)}}
	if _, err := c.Project.Create(ctx, &pb.CreateProjectRequest{Path: project, Manager: userPath(5 * i), Members: members, Fields: fields}); err != nil {
		return err
	}
	_, err := c.Allocation.Grant(ctx, &pb.GrantAllocationRequest{
		Project: project, Source: pool, Amount: fmt.Sprint(10_000 + i),
		StartUnixNanos: time.Now().AddDate(-1, 0, -1).UnixNano(), EndUnixNanos: time.Now().AddDate(0, 0, 1+i%365).UnixNano(),
	})
	if err != nil {
		return err
	}
	quantity := 1 + i%300
	if i%20 == 0 && i > 0 {
		quantity = 1100
	}
	res, err := c.Usage.Import(ctx, &pb.ImportUsageRequest{Charge: true, Records: yearOfUsage(project, members[0], quantity)})
	if err != nil {
		return err
	}
	for _, result := range res.Results {
		if result.State != "counted" {
			return fmt.Errorf("the usage of %s: %v", project, result)
		}
	}
	_, err = c.Usage.Settle(ctx, &pb.SettleUsageRequest{Project: project})
	return err
}

// fillCentre creates the users and the projects. Twenty managers submit the jobs, and
// the last job's id is returned.
func fillCentre(b *testing.B, cluster *servertest.Cluster) (lastJob string) {
	ctx, c, must := b.Context(), cluster.Operator(), check(b)
	var changes []*pb.Change
	for i := range users {
		changes = append(changes, &pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: userPath(i)}}},
			servertest.Text(userPath(i), "display-name", fmt.Sprint("Person ", i)), servertest.Text(userPath(i), "email", fmt.Sprint("p", i, "@example.org")))
	}
	cluster.Change(changes...)
	must(c.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: "/account/revenue", Asset: "EUR"}))
	must(c.Claim.PutResource(ctx, &pb.PutResourceRequest{Path: "/resource/cluster"}))
	must(c.Usage.PutPlan(ctx, &pb.PutPlanRequest{Plan: &pb.UsagePlan{
		Resource: "/resource/cluster", Name: "basic", Revenue: []string{"/account/revenue"}, WithoutPrice: "fail",
		Metrics: []*pb.UsageMetric{{Name: "start", Unit: "run", Function: "sum", Prices: []*pb.UsagePrice{{Asset: "EUR", Amount: "1"}}}},
	}}))
	must(c.Job.CreateQueue(ctx, &pb.CreateQueueRequest{Path: "/queue/batch", Resource: "/resource/cluster", Plan: "basic"}))
	cluster.Clause("/queue", "Submit")
	for _, top := range []string{"/queue", "/resource"} {
		cluster.Clause(top, "Read", "/role/admin")
	}
	cluster.Change(servertest.Annotate("/", &pb.Annotation{Tag: "clause", Content: &pb.Annotation_Clause{Clause: &pb.Clause{Operation: "Read", Local: true}}}))
	var group errgroup.Group
	group.SetLimit(20)
	for i := range projects {
		group.Go(func() error { return fillProject(ctx, c, i) })
	}
	must(nil, group.Wait())
	for i := range 20 {
		manager := cluster.As(userPath(5 * i))
		for batch := range jobs / 20 / 1000 {
			req := &pb.SubmitJobsRequest{}
			for n := range 1000 {
				req.Jobs = append(req.Jobs, &pb.JobSpec{
					Queue: "/queue/batch", Project: fmt.Sprintf("/project/p%04d", i), Name: fmt.Sprint("run-", i, "-", 1000*batch+n), Command: []string{"true"},
				})
			}
			res, err := manager.Job.Submit(ctx, req)
			must(res, err)
			lastJob = res.Jobs[len(res.Jobs)-1].Id
		}
	}
	return lastJob
}

func cpuTime(b *testing.B) time.Duration {
	var used syscall.Rusage
	check(b)(nil, syscall.Getrusage(syscall.RUSAGE_SELF, &used))
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

// BenchmarkPages fails if a page of a large centre takes more than 200 ms on average. It also reports
// the CPU time of the node and the browser together, which other programs on the machine do not inflate.
func BenchmarkPages(b *testing.B) {
	cluster := startCentre(b)
	job := fillCentre(b, cluster)
	admin, manager := logIn(b, cluster, "/user/admin"), logIn(b, cluster, userPath(0))
	cluster.Principal("/user/director", "/role/auditor")
	cluster.Clause("/", "Audit", "/role/auditor")
	member, director := logIn(b, cluster, userPath(1)), logIn(b, cluster, "/user/director")
	for _, p := range []struct {
		name          string
		by            *browser
		address, want string
	}{
		{"home-admin", admin, "/", "in debt"},
		{"home-manager", manager, "/", "Use by person"},
		{"home-member", member, "/", "Person 0"},
		{"home-director", director, "/", "Department 39"},
		{"usage", director, "/usage?department=Department+7", "By resource"},
		{"allocations-of-a-year", director, "/allocations/?year=" + time.Now().UTC().Format("2006"), "ended ones included"},
		{"allocations-by-manager", director, "/allocations/?q=Person+9995", "/projects/p1999"},
		{"projects-by-manager", admin, "/projects/?q=Person+9995", "/projects/p1999"},
		{"projects", admin, "/projects/", "p0000"},
		{"own-projects", manager, "/projects/", "p0000"},
		{"projects-filtered", admin, "/projects/?q=p1999", "/projects/p1999"},
		{"project", manager, "/projects/p0000", "Charges by month"},
		{"statement", manager, "/statements/p0000", "As of today"},
		{"allocations", admin, "/allocations/?sort=end", "ending soon"},
		{"own-allocations", manager, "/allocations/", "p0000"},
		{"allocations-csv", admin, "/allocations/?format=csv", "/project/p1999"},
		{"jobs", manager, "/jobs/", "run-0-4999"},
		{"jobs-none-failed", manager, "/jobs/?state=failed", "No jobs match"},
		{"queue", admin, "/jobs/?queue=/queue/batch&state=ready", "run-19-4999"},
		{"queue-filtered", admin, "/jobs/?queue=/queue/batch&q=run-19-4001", "run-19-4001</a>"},
		{"job", admin, "/jobs/" + job, "run-19-4999"},
		{"users", admin, "/users/", "u0000"},
		{"users-filtered", admin, "/users/?q=person+9999", "/users/u9999"},
		{"user", admin, "/users/u9999", "p1999"},
		{"search-user", admin, "/search?q=p9999@", "/users/u9999"},
		{"search-job-id", admin, "/search?q=" + job, "run-19-4999"},
		{"search-own-job", manager, "/search?q=run-0-0", "<strong>run-0-0 "},
		{"files", manager, "/files/", "Drives"},
		{"requests", admin, "/requests/", "Requests"},
		{"accounts", admin, "/accounts/", "allocation-1"},
		{"account", admin, "/accounts/pool", "Statement"},
		{"resource", admin, "/claims/cluster", "Prices"},
		{"tree", admin, "/tree/user", "u0000"},
		{"audit", admin, "/audit?q=p0001", "Audit log"},
		{"cluster", admin, "/cluster", "node1"},
		{"add-member", manager, "/do/add-member?project=/project/p0000", "Save"},
		{"grant-allocation", admin, "/do/grant-allocation?project=/project/p0000", "Save"},
	} {
		b.Run(p.name, func(b *testing.B) {
			p.by.t = b
			before := cpuTime(b)
			for b.Loop() {
				p.by.get(p.address).want(b, 200, p.want)
			}
			cpu := (cpuTime(b) - before) / time.Duration(b.N)
			b.ReportMetric(float64(cpu.Microseconds())/1000, "cpu-ms/op")
			if took := b.Elapsed() / time.Duration(b.N); took > 200*time.Millisecond {
				b.Errorf("%s takes %v, and %v of CPU time", p.address, took, cpu)
			}
		})
	}
}
