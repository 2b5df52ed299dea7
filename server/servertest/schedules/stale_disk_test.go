package schedules

import (
	"bytes"
	"context"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"acquired/client"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/server"
	"acquired/server/servertest"
	"acquired/server/transport/pki"
)

// These tests each play one rule of docs/adr/0054. TestOperators combines them at random.

// inRoom plays a test on a cluster of three whose nodes have seen each other.
func inRoom(t *testing.T, play func(t *testing.T, r *room, leader, first, second *machine)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRoom(t, 3, false)
		time.Sleep(settleTime)
		leader := r.leader()
		followers := r.find(func(m *machine) bool { return m != leader })
		play(t, r, leader, followers[0], followers[1])
	})
}

// payAndSettle makes a payment, and lets the running nodes see that each of them has it.
func (r *room) payAndSettle(m *machine) payments {
	r.t.Helper()
	payment, err := r.pay(m, recoveryTimeout)
	r.must(err)
	time.Sleep(settleTime)
	return payment
}

func (r *room) wantPayments(m *machine, read client.Read, want payments) {
	r.t.Helper()
	if got, err := r.paymentsAt(m, read, recoveryTimeout); err != nil || got != want {
		r.t.Errorf("%s shows the payments %s (%v), want %s", m, got, err, want)
	}
}

func (r *room) wantQuarantine(m *machine, reason string) {
	r.t.Helper()
	if !eventually(recoveryTimeout, func() bool { return m.exit.Load() != nil }) {
		r.t.Fatalf("%s keeps running, want it to stop with %q", m, reason)
	}
	r.stop(m)
	marked, err := os.ReadFile(filepath.Join(m.dir, "quarantine"))
	if err != nil || !strings.Contains(string(marked), reason) {
		r.t.Errorf("%s stopped with %q (%v), want a quarantine with %q", m, m.quarantine, err, reason)
	}
}

func TestRestartServesOnlyWhatIsCommitted(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room, leader, first, second *machine) {
		paid := r.payAndSettle(leader)
		r.crash(first, second)
		if _, err := r.pay(leader, 100*time.Millisecond); err == nil {
			t.Fatal("one node of three has acknowledged a payment")
		}
		r.crash(leader)
		r.wantPayments(r.startOffline(leader.disk), client.Any, paid)
		r.wantPayments(r.startOffline(first.disk), client.Any, paid)
	})
}

// The witness has only heard from the leader what the other follower held.
func TestWitnessesPassOnWhatTheyHaveSeen(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room, leader, witness, second *machine) {
		image := r.image(second.disk)
		r.crash(witness)
		r.payAndSettle(leader)
		r.crash(second)
		witness = r.start(witness.disk)
		time.Sleep(settleTime)
		r.crash(leader, witness)

		r.start(witness.disk)
		r.wantQuarantine(r.start(image), "the data directory is out of date")
	})
}

func TestReplacementWithASlowClockStopsTheOldDisk(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room, _, first, _ *machine) {
		r.crash(first)
		old := r.start(r.newDisk(first.name, r.newHost()))
		r.awaitVoters(3)
		r.crash(old)
		r.adjust = func(c *server.Config) { c.Clock = func() time.Time { return time.Now().Add(-time.Minute) } }
		r.start(r.newDisk(first.name, r.newHost()))
		r.awaitVoters(3)

		r.wantQuarantine(r.start(old.disk), first.name+" was replaced")
		r.awaitVoters(3)
	})
}

func TestReturningWitnessKeepsItsCopy(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room, witness, first, second *machine) {
		r.crash(first)
		image := r.image(second.disk)
		lost := r.payAndSettle(witness)
		r.crash(witness, second)
		r.start(image)
		r.payAndSettle(r.start(first.disk))

		r.wantQuarantine(r.start(witness.disk), "the leader contradicts committed entry")
		var saved bytes.Buffer
		_, err := server.SnapshotDataDir(t.Context(), witness.dir, "", &saved)
		r.must(err)
		r.must(r.restoreBackup(r.leader(), saved.Bytes()))
		r.wantPayments(r.leader(), client.Latest, lost)
	})
}

// A late request of a deposed leader can contradict what its successor has committed.
func TestDeposedLeaderStopsNobody(t *testing.T) {
	simulate(t, nil, func(t *testing.T, s *simulation) {
		deposed, successor, follower := s.roles()
		_, term := s.invariants.latest()
		if err := s.transfer(t.Context(), deposed, successor); err != nil {
			t.Fatal(err)
		}
		s.checkRecovery()
		if s.tap(deposed).inject(follower, raft.AppendEntriesRequest{Term: term, PrevLogEntry: 1000, PrevLogTerm: term}) {
			t.Error("the follower has accepted a request of a past term")
		}
	})
}

func TestPromotionWaitsUntilTheDiskIsRemembered(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room, _, first, second *machine) {
		synctest.Wait()
		obstacle := filepath.Join(first.dir, "site.json.partial")
		r.must(os.Mkdir(obstacle, 0o700))
		r.crash(second)
		r.start(r.newDisk(second.name, second.host))
		time.Sleep(3 * settleTime)
		if voters := r.healthyVoters(); voters != 2 {
			t.Errorf("there are %d voters while one of two cannot save the new disk's number, want 2", voters)
		}
		r.must(os.Remove(obstacle))
		r.awaitVoters(3)
	})
}

// raftOnlyConn breaks a connection whose TLS handshake does not offer the Raft protocol.
type raftOnlyConn struct {
	net.Conn
	isRaft bool
}

func (c *raftOnlyConn) Write(b []byte) (int, error) {
	c.isRaft = c.isRaft || bytes.Contains(b, []byte(pki.ProtocolRaft))
	if !c.isRaft {
		return 0, io.ErrClosedPipe
	}
	return c.Conn.Write(b)
}

func TestNoVoteWithoutAGreeting(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room, leader, witness, second *machine) {
		image := r.image(second.disk)
		r.payAndSettle(leader)
		r.crash(leader, witness, second)
		r.adjust = func(c *server.Config) {
			dial := c.DialFunc
			c.DialFunc = func(ctx context.Context, address string) (net.Conn, error) {
				conn, err := dial(ctx, address)
				return &raftOnlyConn{Conn: conn}, err
			}
		}
		r.start(witness.disk)
		r.start(image)
		if eventually(3*electionTime, func() bool { return r.leader() != nil }) {
			t.Error("a stale disk and its witness have elected a leader")
		}
	})
}

// sayHello greets a node with the certificate of another.
func (r *room) sayHello(from string, to *machine, req *statev1.HelloRequest) *statev1.HelloResponse {
	security := credentials.NewTLS(r.credentials(from).PeerClientTLS(to.name))
	conn, err := grpc.NewClient("passthrough:///"+servertest.Address(to.host), grpc.WithTransportCredentials(security), grpc.WithContextDialer(r.Local(to.host)))
	r.must(err)
	defer conn.Close()
	res, _ := statev1.NewPeerClient(conn).Hello(to.process, req)
	return res
}

func TestOnlyMembersAreWitnesses(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room, leader, member, removed *machine) {
		r.crash(removed)
		_, err := leader.cluster.Remove(t.Context(), &pb.RemoveRequest{Id: removed.name})
		r.must(err)
		site := r.sayHello(member.name, leader, &statev1.HelloRequest{}).GetSite().GetId()
		reportNewerDisk := func(from string, site uint64) {
			disks := map[string]*statev1.Disk{leader.name: {Number: 1}}
			r.sayHello(from, leader, &statev1.HelloRequest{Disks: &statev1.DiskReport{Site: site, Nodes: disks}})
		}

		reportNewerDisk(removed.name, site)
		reportNewerDisk(member.name, site+1)
		reportNewerDisk(member.name, 0)
		if reason := leader.exit.Load(); reason != nil {
			t.Fatalf("a stranger has stopped the node: %v", *reason)
		}
		reportNewerDisk(member.name, site)
		r.wantQuarantine(leader, "was replaced")
	})
}
