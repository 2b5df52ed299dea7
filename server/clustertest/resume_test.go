//go:build !quick

package clustertest

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server"
	"acquired/server/servertest"
)

// submitFreeJob creates a queue with one job, which a rebuild holds.
func submitFreeJob(t *testing.T, c *client.Client) (queue string) {
	t.Helper()
	ok, queue := succeeds(t), "/queue/free"
	ok(c.Job.CreateQueue(t.Context(), &pb.CreateQueueRequest{Path: queue}))
	ok(c.Job.Submit(t.Context(), &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{{Queue: queue, Command: []string{"true"}}}}))
	return queue
}

func pausedNow(t *testing.T, c *client.Client) []string {
	t.Helper()
	res, err := c.Cluster.Paused(client.WithRead(t.Context(), client.Latest), &pb.PausedRequest{ListItems: true})
	succeeds(t)(res, err)
	return pausedKinds(res.Paused)
}

func TestResumeThatIsDeclinedChangesNothing(t *testing.T) {
	t.Parallel()
	for _, inDrill := range []bool{false, true} {
		t.Run(fmt.Sprint("drill ", inDrill), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { testDeclinedTakeOver(t, inDrill) })
		})
	}
}

func testDeclinedTakeOver(t *testing.T, inDrill bool) {
	ok, ctx, folder := succeeds(t), t.Context(), t.TempDir()
	s := &sites{t: t}
	s.Cluster = servertest.Start(t, servertest.Options{Nodes: 1, Configure: func(c *server.Config) {
		c.InitialNodes = []string{c.Node}
		c.FilesFolder = folder
	}})
	original := s.Operator()
	seed(t, original, "/account/a")
	submitFreeJob(t, original)
	ok(original.Bucket.PutStore(ctx, &pb.PutStoreRequest{Store: &pb.StoreSettings{Name: "main", Folder: true}}))
	rebuilt := s.rebuild("site2", save(t, original, "node1"))
	if inDrill {
		ok(rebuilt.Cluster.BeginDrill(ctx, &pb.BeginDrillRequest{Force: true}))
	}
	before := pausedNow(t, rebuilt)

	_, err := rebuilt.Cluster.Resume(ctx, &pb.ResumeRequest{TakeOver: true})
	if !errors.Is(err, fault.Conflict) || !strings.Contains(err.Error(), "--supersede") {
		t.Errorf("got %v, want a conflict that names --supersede", err)
	}
	wait(t, time.Second)
	if got := pausedNow(t, rebuilt); !slices.Equal(got, before) {
		t.Errorf("the copy has %v paused, want %v", got, before)
	}
	if got := pausedNow(t, original); len(got) > 0 {
		t.Errorf("the original has %v paused, want nothing", got)
	}

	res := s.takeOver(rebuilt, true)
	if !slices.Contains(res.Released, "jobs") || len(res.TakenOver) != 1 || res.EndedDrill != inDrill || res.GenerationWarning != "" {
		t.Errorf("with supersede: got %v, want the job released and the store taken over", res)
	}
	s.wantSuperseded("node1", res.Generation)
}

// The original ignores a node that it has removed.
func TestResumeReportsAnOriginalThatDoesNotStop(t *testing.T) {
	testSites(t, 2, func(t *testing.T, s *sites) {
		succeeds(t)(s.Dial().Cluster.TransferLeader(t.Context(), &pb.TransferLeaderRequest{Id: "node1"}))
		succeeds(t)(nil, inside(s.Node("node1")).ProposeAsOperator("cluster.remove", &pb.RemoveRequest{Id: "site2"}))
		rebuilt := s.rebuild("site2", s.backup)
		for range 2 {
			if res := s.takeOver(rebuilt, true); !strings.Contains(res.GenerationWarning, "still serving") {
				t.Errorf("got %v, want a warning about the original", res)
			}
		}
	})
}

func TestResumeHasDiscardedTheJobs(t *testing.T) {
	testSites(t, 1, func(t *testing.T, s *sites) {
		queue := submitFreeJob(t, s.Operator())
		rebuilt := s.rebuild("site2", save(t, s.Operator(), "node1"))
		succeeds(t)(rebuilt.Cluster.Resume(t.Context(), &pb.ResumeRequest{Discard: []string{"jobs"}}))
		ended, err := rebuilt.Job.List(t.Context(), &pb.JobsRequest{Queue: queue, State: "ended"})
		if err != nil || len(ended.Jobs) != 1 {
			t.Errorf("got the ended jobs %v (%v), want one", ended, err)
		}
	})
}
