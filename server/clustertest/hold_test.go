//go:build !quick

package clustertest

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/anypb"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server"
	"acquired/server/servertest"
	"acquired/server/store"
)

// slowSyncTime keeps writes in flight for some virtual time, so that a change of leader meets them.
const slowSyncTime = 20 * time.Millisecond

func syncsTake(virtualTime time.Duration) func(string, int64) error {
	return func(string, int64) error {
		<-time.After(virtualTime)
		return nil
	}
}

func withSlowSyncs(t *testing.T, configure func(*server.Config), test func(*testing.T, *plainCaller)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Configure: func(c *server.Config) {
			withHTTPS(c)
			c.BeforeLogSync = syncsTake(slowSyncTime)
			if configure != nil {
				configure(c)
			}
		}})
		cluster.Make("/data/first")
		cluster.Principal(rosa)
		cluster.Credential(rosa) // waits for the first keys
		p := &plainCaller{t: t, cluster: cluster, node: followerOf(t, cluster, cluster.Operator())}
		catchUp(t, cluster, p.node)
		p.connect()
		test(t, p)
	})
}

// strictCreationOf is refused if it is applied a second time.
func strictCreationOf(path string) *pb.ChangeRequest {
	req := creationOf(path)
	req.Changes[0].GetCreate().Parents = false
	return req
}

// strictWrites returns each way to send strictCreationOf.
func (p *plainCaller) strictWrites(ctx context.Context) map[string]func(path string) error {
	return map[string]func(string) error{
		"grpc": func(path string) error {
			_, err := pb.NewAclClient(p.conn).Change(ctx, strictCreationOf(path))
			return fault.FromGRPC(err)
		},
		"rest": func(path string) error {
			return p.rest.ask("POST", "/v1/acl/change", fmt.Appendf(nil, `{"changes":[{"create":{"path":%q}}]}`, path)).fault()
		},
		"batch": func(path string) error {
			req := batchWith("no.command", "refused", strictCreationOf(path))
			req.Calls = append(req.Calls, batchWith("acl.change", path, strictCreationOf(path)).Calls...)
			res, err := pb.NewBatchClient(p.conn).Execute(ctx, req)
			if err != nil {
				return fault.FromGRPC(err)
			}
			if res.Answers[0].Fault == nil {
				return errors.New("the answers are mixed up")
			}
			return store.ResultOf(res.Answers[1]).Err
		},
		"transaction": func(path string) error {
			step, err := anypb.New(strictCreationOf(path))
			if err != nil {
				return err
			}
			_, err = pb.NewBatchClient(p.conn).Transact(ctx, &pb.TransactRequest{Steps: []*anypb.Any{step}})
			return fault.FromGRPC(err)
		},
	}
}

// callDuring writes in every way and reads each write back, until disturb returns.
func (p *plainCaller) callDuring(label string, disturb func()) {
	running, stop := context.WithCancel(p.t.Context())
	var callers sync.WaitGroup
	defer callers.Wait()
	defer stop()
	for way, write := range p.strictWrites(p.t.Context()) {
		callers.Go(func() {
			for n := 0; running.Err() == nil; n++ {
				path := fmt.Sprintf("/data/%s-%s-%d", label, way, n)
				err := write(path)
				if err == nil {
					err = p.rest.ask("GET", "/v1/acl/describe?path="+path, nil).fault()
				}
				if err != nil {
					p.t.Errorf("%s at %s: %v", path, p.node, err)
					return
				}
			}
		})
	}
	callers.Go(func() {
		for ticks := time.Tick(slowSyncTime); running.Err() == nil; <-ticks {
			if err := p.rest.ask("GET", describeRoot, nil, "Acquired-Read", "latest").fault(); err != nil {
				p.t.Errorf("%s: latest read at %s: %v", label, p.node, err)
				return
			}
		}
	})
	callers.Go(func() {
		for running.Err() == nil {
			if err := p.vouchWithIndex(); err != nil {
				p.t.Errorf("%s: Vouch at %s: %v", label, p.node, err)
				return
			}
		}
	})
	disturb()
}

// vouchWithIndex makes a read whose handler also writes to the log, and checks the index of the answer.
func (p *plainCaller) vouchWithIndex() error {
	var header metadata.MD
	_, err := pb.NewIdentityClient(p.conn).Vouch(p.t.Context(), &pb.VouchRequest{Subject: rosa}, grpc.Header(&header))
	if err != nil {
		return fault.FromGRPC(err)
	}
	if got := header.Get("acquired-index"); len(got) == 0 || got[0] == "0" {
		return fmt.Errorf("the answer has the indexes %q, want a first index above 0", got)
	}
	return nil
}

func TestPlainCallerSeesNoChangeOfLeader(t *testing.T) {
	withSlowSyncs(t, nil, func(t *testing.T, p *plainCaller) {
		random, cluster := rand.New(rand.NewPCG(1, 1)), p.cluster
		events := slices.Repeat([]string{"handover", "crash", "handover", "silence"}, 10)
		for round, event := range events {
			leader := leaderOf(t, cluster.Operator())
			survivors := slices.DeleteFunc(cluster.IDs(), func(id string) bool { return id == leader && event != "handover" })
			p.node = survivors[random.IntN(len(survivors))]
			p.connect()
			p.callDuring(fmt.Sprint(event, round), func() {
				wait(t, time.Duration(random.Int64N(int64(3*slowSyncTime))))
				switch event {
				case "handover":
					succeeds(t)(cluster.Operator().Cluster.TransferLeader(t.Context(), &pb.TransferLeaderRequest{}))
				case "crash":
					cluster.End(leader)
				case "silence":
					cluster.Cut(leader)
				}
				wait(t, 2*slowSyncTime)
			})
			if t.Failed() {
				return
			}
			cluster.Heal(leader)
			for _, id := range cluster.IDs() {
				catchUp(t, cluster, id)
			}
			wait(t, 2*time.Second) // the nodes reconnect
		}
	})
}

func TestConsoleSeesNoChangeOfLeader(t *testing.T) {
	certificate := sync.OnceValue(func() *tls.Certificate { return webCertificate(t) })
	withConsole := func(c *server.Config) { c.HTTPS.URL, c.HTTPS.Certificate = console, certificate() }
	withSlowSyncs(t, withConsole, func(t *testing.T, p *plainCaller) {
		succeeds(t)(p.cluster.Operator().Identity.SetPassword(t.Context(), &pb.SetPasswordRequest{Principal: rosa, Password: rosasWords}))
		b := newBrowser(t, p.cluster, p.node, certificate())
		leader := leaderOf(t, p.cluster.Operator())
		p.cluster.End(leader)
		b.want("a login", b.login(rosa, rosasWords, "", "/me"), 303, "/me")

		p.cluster.Heal(leader)
		catchUp(t, p.cluster, leader)
		wait(t, 2*time.Second) // the nodes reconnect
		succeeds(t)(p.cluster.Operator().Cluster.TransferLeader(t.Context(), &pb.TransferLeaderRequest{Id: leader}))
		p.cluster.End(leader)
		b.want("a form", b.send("/me/revoke", url.Values{}), 303, "/login")
	})
}

// A node that has just started needs a leader to confirm its permissions.
func TestHeldAccessCheckAtARestartedNode(t *testing.T) {
	withSlowSyncs(t, nil, func(t *testing.T, p *plainCaller) {
		leader := leaderOf(t, p.cluster.Operator())
		p.cluster.StopNode(p.node)
		p.cluster.End(leader)
		p.cluster.StartNode(p.node)
		p.connect()
		succeeds(t)(pb.NewIdentityClient(p.conn).Whoami(t.Context(), &pb.WhoamiRequest{}))
	})
}

func (p *plainCaller) loseQuorum() {
	for _, id := range p.cluster.IDs() {
		if id != p.node {
			p.cluster.End(id)
		}
	}
	synctest.Wait()
}

// wantRefusal makes a write, and returns the virtual time until it was refused.
func (p *plainCaller) wantRefusal(ctx context.Context) time.Duration {
	p.t.Helper()
	begin := time.Now()
	err := p.strictWrites(ctx)["grpc"]("/data/refused")
	if !errors.Is(err, fault.Unavailable) || fault.OutcomeOf(err) != fault.Definite || !strings.Contains(err.Error(), "leader") {
		p.t.Errorf("got %v with the outcome %s, want a definite refusal for lack of a leader", err, fault.OutcomeOf(err))
	}
	return time.Since(begin)
}

func TestHeldCallsAreRefusedWithoutAQuorum(t *testing.T) {
	withSlowSyncs(t, nil, func(t *testing.T, p *plainCaller) {
		p.loseQuorum()
		lost := time.Now()
		for header, value := range map[string]string{"acquired-hold": "false", "acquired-format": "6"} {
			if took := p.wantRefusal(metadata.AppendToOutgoingContext(t.Context(), header, value)); took > 0 {
				t.Errorf("a call with %s was held for %s", header, took)
			}
		}
		p.wantAnswerWithin(0, "/v1/usage/slurm-jobs", "Acquired-Read", "seen") // it asks the leader, but can do without
		hurried, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if took := p.wantRefusal(hurried); took >= time.Second {
			t.Errorf("a call with a deadline of 1s was held for %s", took)
		}
		if took := p.wantRefusal(t.Context()); took < 5*time.Second || took > 7*time.Second {
			t.Errorf("a call was held for %s, want 5 to 7 seconds", took)
		}
		wait(t, time.Until(lost.Add(10*time.Second)))
		if took := p.wantRefusal(t.Context()); took > 0 {
			t.Errorf("a call was held for %s, long after the leader was lost", took)
		}
		if err := p.rest.ask("GET", describeRoot, nil, "Acquired-Hold", "no").fault(); !errors.Is(err, fault.Invalid) {
			t.Errorf("a wrong header: got %v, want it invalid", err)
		}
	})
}

// The node's connections stay open, so each attempt has to time out.
func TestHeldCallsAreRefusedBehindASilentNetwork(t *testing.T) {
	withSlowSyncs(t, nil, func(t *testing.T, p *plainCaller) {
		p.cluster.Deafen(p.node)
		lost := time.Now()
		calls := p.strictWrites(t.Context())
		calls["read"] = func(string) error { return p.rest.ask("GET", describeRoot, nil, "Acquired-Read", "latest").fault() }
		var callers sync.WaitGroup
		for way, send := range calls {
			callers.Go(func() {
				if err := send("/data/" + way); !errors.Is(err, fault.Unavailable) || time.Since(lost) > 10*time.Second {
					t.Errorf("%s: got %v after %s, want it unavailable within 10s", way, err, time.Since(lost))
				}
			})
		}
		callers.Wait()
	})
}

// The leader dies right after a write, so the next one is elected before it has applied it.
func TestHeldHeartbeatFindsANewWorker(t *testing.T) {
	lateCommits := func(c *server.Config) {
		c.Timing.Commit = time.Second
		c.BeforeLogSync = syncsTake(200 * time.Millisecond)
	}
	withSlowSyncs(t, lateCommits, func(t *testing.T, p *plainCaller) {
		jobs, leader := pb.NewJobClient(p.conn), leaderOf(t, p.cluster.Operator())
		succeeds(t)(jobs.CreateQueue(t.Context(), &pb.CreateQueueRequest{Path: "/queue/a"}))
		joined, err := jobs.Join(t.Context(), &pb.JoinWorkersRequest{Queues: []string{"/queue/a"}, LeaseSeconds: 60})
		if err != nil {
			t.Fatal(err)
		}
		p.cluster.End(leader)
		succeeds(t)(jobs.Beat(t.Context(), &pb.BeatRequest{Worker: joined.Worker}))
	})
}

func TestHeldCallsLeaveRoomForReads(t *testing.T) {
	const slots = 8
	few := func(c *server.Config) { c.Limits.PrincipalCalls = slots }
	withSlowSyncs(t, few, func(t *testing.T, p *plainCaller) {
		pair, err := p.cluster.Authority().IssuePrincipal(rosa, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		p.conn = wireTo(t, p.cluster, p.node, &pair)
		p.loseQuorum()
		var callers sync.WaitGroup
		defer callers.Wait()
		for range slots {
			callers.Go(func() { p.wantRefusal(t.Context()) })
			synctest.Wait()
		}
		succeeds(t)(pb.NewIdentityClient(p.conn).Whoami(withHeaders(t.Context(), "acquired-read", "seen"), &pb.WhoamiRequest{}))
	})
}

// The leader has the writes when the quorum is lost. Each retry is then refused for certain.
func TestHeldWriteStaysUnknown(t *testing.T) {
	withSlowSyncs(t, nil, func(t *testing.T, p *plainCaller) {
		var callers sync.WaitGroup
		for way, write := range p.strictWrites(t.Context()) {
			callers.Go(func() {
				if err := write("/data/" + way); !errors.Is(err, fault.Unavailable) || fault.OutcomeOf(err) != fault.Unknown {
					t.Errorf("%s: got %v, want an unknown outcome", way, err)
				}
			})
		}
		wait(t, slowSyncTime/2)
		p.loseQuorum()
		callers.Wait()
	})
}
