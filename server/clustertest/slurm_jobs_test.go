package clustertest

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server"
	"acquired/server/servertest"
)

// TestQueueIsInTheLeadersMemory: every node lists the queue that the leader has, no report enters the
// log, and a queue that is old or lost is named as such.
func TestQueueIsInTheLeadersMemory(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const hpc, physics = "/resource/hpc", "/project/physics"
		cluster := servertest.Start(t, servertest.Options{Configure: func(c *server.Config) {
			c.Timing = server.Timing{Heartbeat: 10 * time.Second, Commit: 400 * time.Millisecond} // few messages in minutes
		}})
		ctx, operator := t.Context(), cluster.Operator()
		must := func(_ any, err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		cluster.Principal("/user/rosa")
		cluster.Change(&pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: "/project", Directory: true}}})
		cluster.Clause("/project", "View")
		must(operator.Project.Create(ctx, &pb.CreateProjectRequest{Path: physics, Manager: "/user/rosa"}))
		must(operator.Claim.PutResource(ctx, &pb.PutResourceRequest{Path: hpc}))
		must(operator.Usage.PutPlan(ctx, &pb.PutPlanRequest{Plan: &pb.UsagePlan{
			Resource: hpc, Name: "basic", WithoutPrice: "free", Metrics: []*pb.UsageMetric{{Name: "billing", Function: "sum"}},
		}}))
		must(operator.Usage.Allow(ctx, &pb.AllowRequest{Resource: hpc, Plan: "basic", Measure: "billing", Connector: "a"}))

		follower := followerOf(t, cluster, operator)
		connector := pb.NewUsageClient(cluster.Dial(follower).Node(servertest.Address(follower)))
		report := func(name string, read int64, part uint32, last bool, job string) error {
			_, err := connector.ReportQueue(ctx, &pb.ReportQueueRequest{
				Resource: hpc, Connector: name, ReadUnixNanos: read, Part: part, Last: last, Jobs: []*pb.QueuedJob{{Id: job, Project: physics, User: "rosa"}},
			})
			return err
		}
		wantListed := func(want string) {
			t.Helper()
			for _, id := range cluster.IDs() {
				res, err := pb.NewUsageClient(cluster.As("/user/rosa", id).Node(servertest.Address(id))).SlurmJobs(ctx, &pb.SlurmJobsRequest{})
				must(res, err)
				got := []string{res.Queues[0].State}
				for _, j := range res.Jobs {
					got = append(got, j.Id)
				}
				if strings.Join(got, " ") != want {
					t.Fatalf("%s lists %v, want %s", id, got, want)
				}
			}
		}
		wantListed("unknown")
		must(nil, report("a", 10, 0, false, "1"))
		wantListed("unknown")
		must(nil, report("a", 10, 1, true, "2"))
		must(nil, report("a", 10, 1, true, "2"))
		must(nil, report("a", 9, 0, true, "late"))
		for what, err := range map[string]error{"another connector": report("b", 11, 0, true, "3"), "a lost part": report("a", 11, 1, true, "3")} {
			if !errors.Is(err, fault.Conflict) {
				t.Errorf("%s: got %v, want a conflict", what, err)
			}
		}
		wantListed("current 2 1")

		index := func() uint64 {
			res, err := operator.Usage.Verify(ctx, &pb.VerifyUsageRequest{})
			must(res, err)
			return res.Index
		}
		before := index()
		for i := range int64(50) {
			must(nil, report("a", 20+i, 0, true, fmt.Sprint(i)))
		}
		if grown := index() - before; grown > 10 {
			t.Errorf("50 reports added %d entries to the log", grown)
		}
		wait(t, 2*time.Minute+time.Second)
		wantListed("stale 49")

		must(operator.Cluster.TransferLeader(ctx, &pb.TransferLeaderRequest{}))
		must(operator.Usage.Allow(ctx, &pb.AllowRequest{Resource: hpc, Plan: "basic", Measure: "billing", Connector: "a"}))
		wait(t, 10*time.Second) // all nodes learn who leads
		wantListed("unknown")
		must(nil, report("a", 100, 0, true, "7"))
		wantListed("current 7")
	})
}
