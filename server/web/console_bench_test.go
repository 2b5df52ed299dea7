package web_test

import (
	"fmt"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	pb "acquired/proto/acquired/v1"
	"acquired/server/servertest"
)

const users, projects, jobs = 10_000, 2000, 100_000

func userPath(i int) string { return fmt.Sprintf("/user/u%04d", i) }

// fillCentre gives each project five members and an allocation. Twenty managers submit the jobs, and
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
	group.SetLimit(200)
	for i := range projects {
		group.Go(func() error {
			project := fmt.Sprintf("/project/p%04d", i)
			members := []string{userPath(5*i + 1), userPath(5*i + 2), userPath(5*i + 3), userPath(5*i + 4)}
			_, err := c.Project.Create(ctx, &pb.CreateProjectRequest{Path: project, Manager: userPath(5 * i), Members: members})
			if err == nil {
				_, err = c.Allocation.Grant(ctx, &pb.GrantAllocationRequest{
					Project: project, Source: pool, Amount: fmt.Sprint(10_000 + i), EndUnixNanos: time.Now().AddDate(0, 0, 1+i%365).UnixNano(),
				})
			}
			if err == nil {
				var res *pb.SubmitUsageResponse
				res, err = c.Usage.Submit(ctx, &pb.SubmitUsageRequest{OnlyIfFunded: true, Records: []*pb.UsageRecord{{
					Id: project, Project: project, Resource: "/resource/cluster", Plan: "basic", Instance: "node", EndUnixNanos: time.Now().Truncate(time.Second).UnixNano(),
					Measures: []*pb.UsageMeasure{{Name: "start", Quantity: fmt.Sprint(1 + i)}},
				}}})
				if err == nil && res.Results[0].State != "counted" {
					err = fmt.Errorf("the usage of %s: %v", project, res.Results[0])
				}
			}
			return err
		})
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

// BenchmarkPages fails if a page of a large centre takes more than 200 ms on average.
func BenchmarkPages(b *testing.B) {
	cluster := startCentre(b)
	job := fillCentre(b, cluster)
	admin, manager := logIn(b, cluster, "/user/admin"), logIn(b, cluster, userPath(0))
	for _, p := range []struct {
		name          string
		by            *browser
		address, want string
	}{
		{"overview", admin, "/", "Good to see you"},
		{"own-overview", manager, "/", "run-0-4999"},
		{"projects", admin, "/projects/", "p0000"},
		{"own-projects", manager, "/projects/", "p0000"},
		{"projects-filtered", admin, "/projects/?q=p1999", "/projects/p1999"},
		{"project", manager, "/projects/p0000", "Charges by month"},
		{"statement", manager, "/statements/p0000", "Closing balance"},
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
			for b.Loop() {
				p.by.get(p.address).want(b, 200, p.want)
			}
			if took := b.Elapsed() / time.Duration(b.N); took > 200*time.Millisecond {
				b.Errorf("%s takes %v", p.address, took)
			}
		})
	}
}
