//go:build !quick

package clustertest

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"acquired/client"
	"acquired/client/work"
	"acquired/fsm/source"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server"
	"acquired/server/servertest"
)

// A tripwire is a loopback port that counts connections and closes them.
type tripwire struct {
	address     string
	connections atomic.Int64
}

// newTripwire must be called outside virtual time, which a real listener would stop.
func newTripwire(t *testing.T) *tripwire {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	w := &tripwire{address: listener.Addr().String()}
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			w.connections.Add(1)
			conn.Close()
		}
	}()
	return w
}

// succeeds returns a function that fails the test unless its call succeeded.
func succeeds(t *testing.T) func(any, error) {
	return func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
}

func isDrillRefusal(err error) bool {
	f, ok := errors.AsType[*fault.Fault](err)
	return ok && f.Details["outside"] == "drill"
}

func pausedKinds(paused []*pb.PausedPart) (kinds []string) {
	for _, p := range paused {
		kinds = append(kinds, p.Kind)
	}
	return kinds
}

// TestDrillTouchesNothing restores a backup in which every service has work to do outside. None of it
// may happen during the drill, and all of it must happen afterwards.
func TestDrillTouchesNothing(t *testing.T) {
	t.Parallel()
	mail, webhook, directory := newTripwire(t), newTripwire(t), newTripwire(t)
	synctest.Test(t, func(t *testing.T) {
		const queue = "/queue/free"
		ok, ctx, folder := succeeds(t), t.Context(), t.TempDir()
		shareFolder := func(c *server.Config) { c.FilesFolder = folder }
		production := servertest.Start(t, servertest.Options{Cluster: "production", Nodes: 1, Configure: shareFolder})
		c := production.Operator()
		production.Principal("/user/ada")
		production.Principal("/workload/uni")
		ok(c.Notify.PutMailServer(ctx, &pb.PutMailServerRequest{Address: mail.address, From: "hpc@example.org", Tls: "none"}))
		ok(c.Notify.PutWebhook(ctx, &pb.PutWebhookRequest{Name: "tickets", Url: "http://" + webhook.address}))
		ok(c.Notify.SetContact(ctx, &pb.SetContactRequest{Principal: "/user/ada", Email: new("ada@example.org")}))
		ok(nil, inside(production.Node("node1")).ProposeAsOperator(source.Record.Name, &statev1.RecordSourceRequest{Source: &pb.SourceConfig{
			Name: "uni", Kind: source.LDAP, Url: "ldaps://" + directory.address, Into: "/user/uni", By: "/workload/uni", Base: "dc=org", IntervalSeconds: 10,
		}}))
		ok(c.Bucket.PutStore(ctx, &pb.PutStoreRequest{Store: &pb.StoreSettings{Name: "main", Folder: true}}))
		ok(c.Job.CreateQueue(ctx, &pb.CreateQueueRequest{Path: queue}))
		ok(c.Job.Submit(ctx, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{{Queue: queue, Command: []string{"true"}}}}))
		production.Clause("/", "View")
		production.Clause(queue, "Submit")
		ada := production.As("/user/ada")
		submitted, err := ada.Job.Submit(ctx, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{{Queue: queue, Command: []string{"true"}, Notify: true}}})
		ok(submitted, err)
		ok(c.Job.Cancel(ctx, &pb.CancelJobsRequest{Ids: []string{submitted.Jobs[0].Id}})) // queues a mail and a webhook
		backup := save(t, c, "node1")
		production.StopNode("node1")

		var runs atomic.Int64
		effects := map[string]*atomic.Int64{"mail": &mail.connections, "webhook": &webhook.connections, "directory sync": &directory.connections, "job": &runs}
		for _, count := range effects {
			count.Store(0)
		}
		drill := servertest.Start(t, servertest.Options{Cluster: "drill", Configure: shareFolder})
		c = drill.Operator()
		wait(t, time.Second) // until the cluster has the newest format
		ok(c.Cluster.BeginDrill(ctx, &pb.BeginDrillRequest{}))
		key := &pb.SnapshotChunk{SealingKey: production.KeyEncryptionKey().Encode()}
		restored, err := restoreWith(ctx, c, leaderOf(t, c), backup, key)
		if got := pausedKinds(restored.GetPaused()); err != nil || !slices.Equal(got, []string{"drill", "store"}) {
			t.Fatalf("the restore reports %v as paused (%v), want the drill and the store", got, err)
		}
		working, stopWorker := context.WithCancel(ctx)
		var worker sync.WaitGroup
		defer worker.Wait()
		defer stopWorker()
		worker.Go(func() {
			err := work.Run(working, drill.Dial(), work.Worker{Queues: []string{queue}}, func(context.Context, *work.Task) error {
				runs.Add(1)
				return nil
			})
			if err != nil {
				t.Errorf("the worker exited: %v", err)
			}
		})

		wantNoEffects := func(when string) {
			t.Helper()
			wait(t, 15*time.Second)
			for what, count := range effects {
				if n := count.Load(); n > 0 {
					t.Errorf("%s: got %d of %s, want none", when, n, what)
				}
			}
		}
		wantNoEffects("after the restore")
		ok(c.Cluster.TransferLeader(ctx, &pb.TransferLeaderRequest{}))
		wantNoEffects("under a new leader")
		for _, id := range drill.IDs() {
			drill.StopNode(id)
		}
		for _, id := range drill.IDs() {
			drill.StartNode(id)
		}
		wantNoEffects("after a restart")
		ok(restoreWith(ctx, c, leaderOf(t, c), backup, key))
		wantNoEffects("after another restore")
		wantCallsPaused(t, drill)
		if queues, err := c.Job.Queues(ctx, &pb.QueuesRequest{}); err != nil || !queues.Queues[0].Paused {
			t.Errorf("got the queues %v (%v), want them paused, so that no scaler starts machines", queues, err)
		}

		resumed, err := c.Cluster.Resume(ctx, &pb.ResumeRequest{})
		if err != nil || !resumed.EndedDrill || !slices.Equal(pausedKinds(resumed.Paused), []string{"store"}) {
			t.Fatalf("Resume: got %v, %v, want the drill ended and the store still read-only", resumed, err)
		}
		wait(t, time.Minute)
		for what, count := range effects {
			if count.Load() == 0 {
				t.Errorf("after the drill: got no %s", what)
			}
		}
		resumed, err = drill.Dial(followerOf(t, drill, c)).Cluster.Resume(ctx, &pb.ResumeRequest{TakeOver: true})
		if err != nil || resumed.EndedDrill || !slices.Equal(resumed.TakenOver, []string{"main"}) || len(resumed.Paused) > 0 {
			t.Fatalf("Resume with TakeOver: got %v, %v, want only the store taken over", resumed, err)
		}
		if paused, err := c.Cluster.Paused(client.WithRead(ctx, client.Latest), &pb.PausedRequest{}); err != nil || len(paused.Paused) > 0 {
			t.Errorf("got %v, %v, want nothing paused", paused, err)
		}
	})
}

// wantCallsPaused makes the calls that act outside on every node.
func wantCallsPaused(t *testing.T, cluster *servertest.Cluster) {
	t.Helper()
	for _, node := range cluster.IDs() {
		c := cluster.Dial(node)
		for _, name := range []string{
			pb.Bucket_PutStore_FullMethodName, pb.Bucket_Lend_FullMethodName, pb.Bucket_SignObjects_FullMethodName,
			pb.Drive_Begin_FullMethodName, pb.Drive_SignUpload_FullMethodName, pb.Drive_Warm_FullMethodName,
			pb.Job_Take_FullMethodName, pb.Job_Beat_FullMethodName, pb.Job_Wait_FullMethodName,
			pb.Notify_SendTest_FullMethodName, pb.Project_IssueCertificate_FullMethodName,
			pb.Source_Put_FullMethodName, pb.Source_Change_FullMethodName, pb.Source_Sync_FullMethodName, pb.Source_Try_FullMethodName,
			pb.Usage_Reserve_FullMethodName,
		} {
			err := c.Node(servertest.Address(node)).Invoke(t.Context(), name, &pb.StatusRequest{}, &pb.StatusResponse{})
			if !isDrillRefusal(err) {
				t.Errorf("%s on %s: got %v, want it paused", name, node, err)
			}
		}
		allow := &pb.AllowRequest{Resource: "/resource/hpc", Plan: "basic", Measure: "billing", Connector: "login/1"}
		if _, err := c.Usage.Allow(t.Context(), allow); !isDrillRefusal(err) {
			t.Errorf("a connector on %s: got %v, want it paused", node, err)
		}
	}
}

func TestDrillByMistake(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ok, ctx := succeeds(t), t.Context()
		cluster := servertest.Start(t, servertest.Options{Nodes: 1})
		c := cluster.Operator()
		cluster.Principal("/user/ada")
		wantPaused := func(when string, want ...string) {
			t.Helper()
			res, err := c.Cluster.Paused(client.WithRead(ctx, client.Latest), &pb.PausedRequest{})
			if got := pausedKinds(res.GetPaused()); err != nil || !slices.Equal(got, want) {
				t.Errorf("%s: got %v paused (%v), want %v", when, got, err, want)
			}
		}
		if _, err := c.Cluster.BeginDrill(ctx, &pb.BeginDrillRequest{}); !errors.Is(err, fault.Conflict) {
			t.Errorf("a drill on a cluster with data: got %v, want a conflict", err)
		}
		wantPaused("after the refusal")

		ok(c.Cluster.BeginDrill(ctx, &pb.BeginDrillRequest{Force: true}))
		fromDrill := save(t, c, "node1")
		ok(c.Cluster.Resume(ctx, &pb.ResumeRequest{}))
		if _, err := restore(ctx, c, "node1", fromDrill); !errors.Is(err, fault.Conflict) || !strings.Contains(err.Error(), "saved during a drill") {
			t.Errorf("restoring a drill's backup: got %v, want a conflict", err)
		}
		wantPaused("after the refused restore")

		ok(c.Cluster.BeginDrill(ctx, &pb.BeginDrillRequest{Force: true}))
		ok(restore(ctx, c, "node1", fromDrill))
		wantPaused("after restoring it as a drill", "drill")
	})
}

// TestRestoreHoldsOlderConnector saves a block as a connector of format 4 does before it cancels jobs.
func TestRestoreHoldsOlderConnector(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const resource, connector = "/resource/hpc", "login/1"
		ok, ctx := succeeds(t), t.Context()
		cluster := servertest.Start(t, servertest.Options{Nodes: 1})
		c := cluster.Operator()
		ok(c.Claim.PutResource(ctx, &pb.PutResourceRequest{Path: resource}))
		ok(c.Usage.PutPlan(ctx, &pb.PutPlanRequest{Plan: &pb.UsagePlan{
			Resource: resource, Name: "basic", WithoutPrice: "free", Metrics: []*pb.UsageMetric{{Name: "billing", Function: "sum"}},
		}}))
		ok(c.Usage.Allow(ctx, &pb.AllowRequest{Resource: resource, Plan: "basic", Measure: "billing", Connector: connector}))
		ok(restore(ctx, c, "node1", save(t, c, "node1")))
		wantHeld := func(want string) {
			t.Helper()
			res, err := c.Usage.SavedAssociations(ctx, &pb.SavedAssociationsRequest{Resource: resource})
			if err != nil || len(res.Associations) != 1 || res.Associations[0].Held != want {
				t.Fatalf("got %v, %v, want one block with held = %q", res, err, want)
			}
		}

		block := &pb.SavedAssociation{Account: "physics", User: "ada", Settings: []*pb.SavedSetting{{Name: "MaxSubmitJobs", Value: "-1"}}}
		req := &pb.SaveAssociationsRequest{Resource: resource, Connector: connector, Associations: []*pb.SavedAssociation{block}}
		if _, err := c.Usage.SaveAssociations(ctx, req); !errors.Is(err, fault.Conflict) {
			t.Fatalf("got %v, want a conflict, which ends the round", err)
		}
		wantHeld("jobs")
		block.Held = "jobs"
		ok(c.Usage.SaveAssociations(ctx, req))
		ok(c.Cluster.Resume(ctx, &pb.ResumeRequest{}))
		wait(t, 2*time.Second)
		wantHeld("")
	})
}
