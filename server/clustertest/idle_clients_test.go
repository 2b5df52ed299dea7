//go:build !quick

package clustertest

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"acquired/client"
	"acquired/fsm/acl"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/servertest"
)

// openWatch collects the messages of an immediate watch after an index, without reconnecting.
func (s *followSite) openWatch(token string, after uint64) *followedRead {
	ctx := withHeaders(s.t.Context(), "authorization", "Bearer "+token)
	stream, err := pb.NewAclClient(wireTo(s.t, s.Cluster, "node1", nil)).Watch(ctx, &pb.WatchRequest{After: after, Immediate: true})
	succeeds(s.t)(stream, err)
	f := new(followedRead)
	go func() {
		for err == nil {
			var message *pb.WatchResponse
			message, err = stream.Recv()
			f.add(message, fault.FromGRPC(err))
		}
	}()
	synctest.Wait()
	return f
}

// wantTransfersToWakeNobody takes no virtual time, so no timer causes a run.
func (s *followSite) wantTransfersToWakeNobody() {
	s.t.Helper()
	synctest.Wait()
	before := metric(s.t, s.Cluster, "node1", "acquired_followed_runs_total")
	for range 20 {
		s.payOne("/account/a")
		synctest.Wait()
	}
	got := metric(s.t, s.Cluster, "node1", "acquired_followed_runs_total")
	if got != before || before == 0 {
		s.t.Errorf("after 20 transfers: got %v runs, want still %v, and some", got, before)
	}
}

func (s *followSite) accessKey(expires int64) (id, token string) {
	request := &pb.CreateAccessKeyRequest{Principal: balanceReader, ExpiresUnixNanos: expires}
	key, err := s.Operator().Identity.CreateAccessKey(s.t.Context(), request)
	succeeds(s.t)(key, err)
	return key.Id, key.Id + ":" + key.Secret
}

func TestTransfersWakeNoWatch(t *testing.T) {
	testFollowing(t, servertest.Options{Nodes: 1, Configure: withHTTP}, func(t *testing.T, s *followSite) {
		_, key := s.accessKey(0)
		token := s.Credential(balanceReader).Token
		after := s.Operator().Index()
		watches := []*followedRead{s.openWatch(key, after), s.openWatch(token, after)}
		s.wantTransfersToWakeNobody()
		wait(t, 5*time.Second)
		for _, watch := range watches {
			messages, err := watch.settled()
			if err != nil || len(messages) != 1 || messages[0].(*pb.WatchResponse).Index < s.Operator().Index() {
				t.Errorf("after 5 seconds: got %v and %v, want one message with index %d", messages, err, s.Operator().Index())
			}
		}
		s.Make("/account/new")
		for _, watch := range watches {
			messages, err := watch.settled()
			if err != nil || len(messages) != 2 || len(messages[1].(*pb.WatchResponse).Events) != 1 {
				t.Errorf("after a change of the tree: got %v and %v, want a second message with its event", messages, err)
			}
		}
	})
}

func TestWatchEndsAtOnceWithItsCredential(t *testing.T) {
	const lifetime = 2 * time.Second // less than the interval of progress messages
	for name, test := range map[string]struct {
		usesKey bool
		end     func(s *followSite, key string)
		want    string
	}{
		"a removed key": {true, func(s *followSite, key string) {
			succeeds(s.t)(s.Operator().Identity.RemoveAccessKey(s.t.Context(), &pb.RemoveAccessKeyRequest{Principal: balanceReader, Id: key}))
		}, "removed"},
		"an expired key": {true, func(s *followSite, _ string) { wait(s.t, lifetime) }, "expired"},
		"a revoked token": {false, func(s *followSite, _ string) {
			succeeds(s.t)(s.Operator().Identity.Revoke(s.t.Context(), &pb.RevokeRequest{Principal: balanceReader}))
		}, "revoked"},
		"a disabled principal": {true, func(s *followSite, _ string) {
			succeeds(s.t)(s.Operator().Identity.Disable(s.t.Context(), &pb.DisableRequest{Principal: balanceReader}))
		}, ""},
		"a removed principal": {false, func(s *followSite, _ string) { s.Change(servertest.Remove(balanceReader)) }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			testFollowing(t, servertest.Options{Nodes: 1}, func(t *testing.T, s *followSite) {
				id, token := s.accessKey(time.Now().Add(lifetime).UnixNano())
				if !test.usesKey {
					token = s.Credential(balanceReader).Token
				}
				watch := s.openWatch(token, s.Operator().Index())
				if _, err := watch.settled(); err != nil {
					t.Fatal(err)
				}
				test.end(s, id)
				want := answer{fault.Unauthenticated, test.want}
				if _, err := watch.settled(); !want.is(err) {
					t.Errorf("got %v, want %v", err, want)
				}
			})
		})
	}
}

func TestWatchSendsAllPagesAtOnce(t *testing.T) {
	testFollowing(t, servertest.Options{Nodes: 1}, func(t *testing.T, s *followSite) {
		const pages = 3
		token := s.Credential(balanceReader).Token
		after := s.Operator().Index()
		for page := range pages {
			var changes []*pb.Change
			for i := range acl.WatchPage {
				changes = append(changes, &pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: fmt.Sprint("/account/n", page, "-", i)}}})
			}
			s.Change(changes...)
		}
		messages, err := s.openWatch(token, after).settled()
		if err != nil || len(messages) != pages {
			t.Errorf("got %d messages and %v, want %d", len(messages), err, pages)
		}
	})
}

func TestTransfersWakeNoCheckForWaitingWorkers(t *testing.T) {
	testFollowing(t, servertest.Options{Nodes: 1, Configure: withHTTP}, func(t *testing.T, s *followSite) {
		const queue = "/queue/free"
		ctx, cancel := context.WithCancel(client.WithRead(t.Context(), client.Seen))
		defer cancel()
		c := s.Operator()
		succeeds(t)(c.Job.CreateQueue(ctx, &pb.CreateQueueRequest{Path: queue}))
		submit := func(size *pb.JobSize) {
			job := &pb.JobSpec{Queue: queue, Command: []string{"true"}, Size: size}
			succeeds(t)(c.Job.Submit(ctx, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{job}}))
		}
		size := &pb.JobSize{CoreThousandths: 1000, MemoryMib: 65536}
		joined, err := c.Job.Join(ctx, &pb.JoinWorkersRequest{Queues: []string{queue}, Size: size, LeaseSeconds: 3600})
		succeeds(t)(joined, err)
		worker := new(followedRead)
		go func() {
			worker.add(c.Job.Wait(ctx, &pb.WaitForJobsRequest{Worker: joined.Worker, Free: size, Seconds: 240}))
		}()
		s.wantTransfersToWakeNobody()
		submit(&pb.JobSize{CoreThousandths: 2000}) // it stays ready, so each check examines every worker
		s.wantTransfersToWakeNobody()
		submit(&pb.JobSize{CoreThousandths: 1000})
		answers, err := worker.settled()
		if err != nil || len(answers) != 1 || !answers[0].(*pb.WaitForJobsResponse).Ready {
			t.Errorf("after a job that fits: got %v and %v, want ready", answers, err)
		}
	})
}

func TestIgnoredOfferPassesOnAfterASecond(t *testing.T) {
	testFollowing(t, servertest.Options{Nodes: 1, Configure: withHTTP}, func(t *testing.T, s *followSite) {
		const queue = "/queue/free"
		ctx, c := t.Context(), s.Operator()
		size := &pb.JobSize{CoreThousandths: 1000, MemoryMib: 65536}
		succeeds(t)(c.Job.CreateQueue(ctx, &pb.CreateQueueRequest{Path: queue}))
		succeeds(t)(c.Job.Submit(ctx, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{{Queue: queue, Command: []string{"true"}}}}))
		awaitOffer := func() time.Time {
			joined, err := c.Job.Join(ctx, &pb.JoinWorkersRequest{Queues: []string{queue}, Size: size, LeaseSeconds: 3600})
			succeeds(t)(joined, err)
			offer, err := c.Job.Wait(ctx, &pb.WaitForJobsRequest{Worker: joined.Worker, Free: size, Seconds: 60})
			if err != nil || !offer.Ready {
				t.Fatalf("got %v and %v, want an offer", offer, err)
			}
			return time.Now()
		}
		first := awaitOffer()
		wait(t, 900*time.Millisecond)
		if took := awaitOffer().Sub(first); took < time.Second || took > 1100*time.Millisecond {
			t.Errorf("the second worker got the offer after %v of virtual time, want a second", took)
		}
	})
}
