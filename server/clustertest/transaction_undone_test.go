//go:build !quick

package clustertest

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"acquired/client"
	"acquired/fsm/fsmtest"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/servertest"
)

// txObserver has a watch and a waiting worker, and asks every node whether /user/ada may Read /data/report.
type txObserver struct {
	t              *testing.T
	cluster        *servertest.Cluster
	watched, woken chan struct{}
}

func (o *txObserver) watch(c *client.Client, after uint64) {
	stream, err := c.Acl.Watch(o.t.Context(), &pb.WatchRequest{After: after, Immediate: true})
	for err == nil {
		var page *pb.WatchResponse
		page, err = stream.Recv()
		if len(page.GetEvents()) > 0 || page.GetCheckAgain() {
			close(o.watched)
			return
		}
	}
}

func (o *txObserver) work(c *client.Client) {
	size := &pb.JobSize{CoreThousandths: 1000}
	joined, err := c.Job.Join(o.t.Context(), &pb.JoinWorkersRequest{Queues: []string{"/queue/free"}, Size: size, LeaseSeconds: 3600})
	for err == nil {
		var res *pb.WaitForJobsResponse
		res, err = c.Job.Wait(o.t.Context(), &pb.WaitForJobsRequest{Worker: joined.Worker, Free: size, Seconds: 240})
		if res.GetReady() {
			close(o.woken)
			return
		}
	}
}

func (o *txObserver) wantEffects(when string, want bool) {
	o.t.Helper()
	wait(o.t, 5*time.Second)
	for what, happened := range map[string]chan struct{}{"the watch got an event": o.watched, "the worker was woken": o.woken} {
		got := false
		select {
		case <-happened:
			got = true
		default:
		}
		if got != want {
			o.t.Errorf("%s, %s: got %t, want %t", when, what, got, want)
		}
	}
	for _, node := range o.cluster.IDs() {
		res, err := o.cluster.Dial(node).Acl.Check(o.t.Context(), &pb.CheckRequest{Principal: "/user/ada", Operation: "Read", Path: "/data/report"})
		if err != nil || res.Allowed != want {
			o.t.Errorf("%s, Check on %s: got %v, %v; want %t", when, node, res, err, want)
		}
	}
}

// grantAndSubmit returns a transaction with all the effects that a txObserver looks for.
func grantAndSubmit(t *testing.T, c *client.Client) *client.Transaction {
	tx := client.NewTransaction(c)
	annotate := func(path string, a *pb.Annotation) {
		change := &pb.Change{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{Path: path, Annotation: a}}}
		tx.Acl.Change(t.Context(), &pb.ChangeRequest{Changes: []*pb.Change{change}})
	}
	annotate("/user/ada", fsmtest.AppliedRole("/role/reader"))
	for _, operation := range []string{"View", "Read"} {
		clause := &pb.Clause{Operation: operation, Sets: []*pb.RoleSet{{Roles: []*pb.RoleName{{Path: "/role/reader"}}}}}
		annotate("/data/report", &pb.Annotation{Tag: "clause", Content: &pb.Annotation_Clause{Clause: clause}})
	}
	tx.Job.Submit(t.Context(), &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{{Queue: "/queue/free", Payload: []byte("report")}}})
	return tx
}

func TestTransactionThatIsUndoneReachesNobody(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{})
		cluster.Make("/user/ada")
		cluster.Make("/role/reader")
		cluster.Make("/data/report")
		c, ctx := cluster.Operator(), t.Context()
		queue := &pb.CreateQueueRequest{Path: "/queue/free"}
		if _, err := c.Job.CreateQueue(ctx, queue); err != nil {
			t.Fatal(err)
		}
		observer := &txObserver{t: t, cluster: cluster, watched: make(chan struct{}), woken: make(chan struct{})}
		go observer.watch(cluster.Dial(followerOf(t, cluster, c)), c.Index())
		go observer.work(cluster.Dial())
		observer.wantEffects("at first", false)

		if err := grantAndSubmit(t, c).DryRun(ctx); err != nil {
			t.Fatal(err)
		}
		observer.wantEffects("after a dry run", false)

		refused := grantAndSubmit(t, c)
		refused.Job.CreateQueue(ctx, queue)
		if err := refused.Commit(ctx); !errors.Is(err, fault.Exists) {
			t.Fatalf("got %v, want the last step refused", err)
		}
		observer.wantEffects("after a refusal", false)

		if err := grantAndSubmit(t, c).Commit(ctx); err != nil {
			t.Fatal(err)
		}
		observer.wantEffects("after a commit", true)
	})
}
