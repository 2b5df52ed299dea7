//go:build !quick

package clustertest

import (
	"context"
	"crypto/ed25519"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/ssh"
	"google.golang.org/grpc/metadata"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server"
	"acquired/server/servertest"
)

// meetingTime is virtual, and long enough for sites that can talk to find each other.
const meetingTime = 10 * time.Second

// sites is a cluster with a backup. Each node whose id begins with "site" forms a cluster of its own,
// which no other node knows of.
type sites struct {
	*servertest.Cluster
	t      *testing.T
	backup []byte
}

func testSites(t *testing.T, nodes int, test func(*testing.T, *sites)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Nodes: nodes, Configure: func(c *server.Config) {
			c.SSHListen = c.Node + ":22"
			if strings.HasPrefix(c.Node, "site") {
				c.InitialNodes = []string{c.Node}
			}
		}})
		c := cluster.Dial()
		seed(t, c, "/account/a")
		wait(t, 2*time.Second) // the nodes learn each other's addresses
		test(t, &sites{cluster, t, save(t, c, leaderOf(t, c))})
	})
}

// rebuild restores a backup into a new cluster of one node.
func (s *sites) rebuild(id string, backup []byte) *client.Client {
	s.t.Helper()
	wait(s.t, time.Second)
	s.StartNode(id)
	s.WaitReady(id)
	c := s.Dial(id)
	s.restore(c, id, backup)
	return c
}

func (s *sites) restore(c *client.Client, id string, backup []byte) {
	s.t.Helper()
	if _, err := restore(s.t.Context(), c, id, backup); err != nil {
		s.t.Fatal(err)
	}
}

func (s *sites) takeOver(c *client.Client, supersede bool) *pb.ResumeResponse {
	s.t.Helper()
	res, err := c.Cluster.Resume(s.t.Context(), &pb.ResumeRequest{TakeOver: true, Supersede: supersede})
	if err != nil {
		s.t.Fatal(err)
	}
	return res
}

func (s *sites) doctor(id string) *pb.DoctorResponse {
	s.t.Helper()
	res, err := s.Dial(id).Cluster.Doctor(client.WithRead(s.t.Context(), client.Any), &pb.DoctorRequest{})
	if err != nil {
		s.t.Fatal(err)
	}
	return res
}

func (s *sites) pay(c *client.Client, id string) error {
	ctx, cancel := context.WithTimeout(s.t.Context(), 5*time.Second)
	defer cancel()
	_, err := pay(ctx, c, id, "/account/a", "1.00")
	return err
}

func (s *sites) wantServing(id, transfer string) {
	s.t.Helper()
	s.WaitReady(id)
	if err := s.pay(s.Dial(id), transfer); err != nil {
		s.t.Fatalf("a write at %s: %v", id, err)
	}
}

func (s *sites) wantSuperseded(id string, by uint64) {
	s.t.Helper()
	if got := s.doctor(id); got.SupersededBy != by || got.NotReady == "" {
		s.t.Fatalf("%s: got %v, want it superseded by %d and not ready", id, got, by)
	}
	ctx, node := s.t.Context(), s.Dial(id).Node(servertest.Address(id))
	_, write := pb.NewLedgerClient(node).CreateAsset(ctx, &pb.CreateAssetRequest{Code: "EUR"})
	_, read := pb.NewLedgerClient(node).Balance(ctx, &pb.BalanceRequest{Path: "/account/a"})
	stream, backup := pb.NewClusterClient(node).SaveSnapshot(ctx, &pb.SaveSnapshotRequest{})
	if backup == nil {
		_, backup = stream.Recv()
	}
	for what, err := range map[string]error{"write": write, "read": read, "backup": backup} {
		if !errors.Is(err, fault.Unavailable) || !strings.Contains(err.Error(), "superseded") {
			s.t.Errorf("a %s at %s: got %v, want it refused as superseded", what, id, err)
		}
	}
}

func TestGenerationStopsTheOldSite(t *testing.T) {
	testSites(t, 3, func(t *testing.T, s *sites) {
		s.wantServing("node1", "after-the-backup")
		wantEqualHashes(t, s.Dial(), 3)
		for _, id := range s.IDs() {
			s.StopNode(id)
		}
		generation := s.takeOver(s.rebuild("site2", s.backup), false).Generation

		s.StartNode("node1")
		wait(t, meetingTime)
		s.wantSuperseded("node1", generation)
		s.wantServing("site2", "new")
		foreign := s.doctor("site2").ForeignNodes
		if len(foreign) != 1 || !foreign[0].Superseded {
			t.Errorf("got the foreign nodes %v, want node1 superseded", foreign)
		}

		// Without the new site, node1 remembers, and tells the others.
		s.StopNode("site2")
		s.StopNode("node1")
		for _, id := range s.IDs() {
			s.StartNode(id)
			s.wantSuperseded(id, generation)
			if got := credits(t, s.Dial(id), client.Any, "/account/a"); got != "1.00" {
				t.Errorf("an operator reads %s at %s, want 1.00", got, id)
			}
		}

		// The way back is a rebuild from the old data.
		config := s.Config("node1")
		config.Read = client.Any
		back := s.rebuild("site3", save(t, s.DialConfig(config), "node1"))
		wait(t, meetingTime)
		if got := s.takeOver(back, false).Generation; got <= generation {
			t.Errorf("got generation %d, want more than %d", got, generation)
		}
		s.wantServing("site3", "back")
	})
}

func TestGenerationSparesAServingOriginal(t *testing.T) {
	testSites(t, 1, func(t *testing.T, s *sites) {
		rehearsal := s.rebuild("site2", s.backup)
		_, err := rehearsal.Cluster.Resume(t.Context(), &pb.ResumeRequest{TakeOver: true})
		if !errors.Is(err, fault.Conflict) || !strings.Contains(err.Error(), "node1") {
			t.Errorf("got %v, want a conflict that names node1", err)
		}
		claim := metadata.AppendToOutgoingContext(t.Context(), "acquired-generation", "9999999999999")
		if _, err := pay(claim, s.Dial(), "claimed", "/account/a", "1.00"); !errors.Is(err, fault.Unavailable) {
			t.Errorf("a call with a newer generation: got %v, want it unavailable", err)
		}
		s.StopNode("node1")
		wait(t, meetingTime)
		s.StartNode("node1")
		wait(t, meetingTime)
		s.wantServing("node1", "still")
		if got := s.doctor("site2"); !got.AwaitsTakeOver || len(got.ForeignNodes) != 1 {
			t.Errorf("got %v, want a copy that reports the original", got)
		}

		watch, err := s.Dial().Acl.Watch(t.Context(), &pb.WatchRequest{})
		synctest.Wait()
		s.wantSuperseded("node1", s.takeOver(rehearsal, true).Generation)
		for err == nil {
			_, err = watch.Recv()
		}
		if !errors.Is(err, fault.Unavailable) {
			t.Errorf("a watch at the old site ended with %v, want it unavailable", err)
		}
	})
}

// The later of two rebuilds from one backup wins, although they have never heard of each other.
func TestGenerationOfTheLaterRebuildWins(t *testing.T) {
	testSites(t, 1, func(t *testing.T, s *sites) {
		s.StopNode("node1")
		s.takeOver(s.rebuild("site2", s.backup), false)
		later := s.rebuild("site3", s.backup)
		generation := s.takeOver(later, false).Generation
		s.restore(later, "site3", s.backup)
		if again := s.takeOver(later, true).Generation; again != 0 || s.doctor("site3").Generation != generation {
			t.Errorf("a restore and another take-over changed generation %d: %v", generation, s.doctor("site3"))
		}
		s.StartNode("node1")
		wait(t, meetingTime)
		s.wantSuperseded("site2", generation)
		s.wantServing("site3", "later")
	})
}

func TestGenerationSparesALaggingMember(t *testing.T) {
	testSites(t, 3, func(t *testing.T, s *sites) {
		for _, id := range s.IDs() {
			s.StopNode(id)
			s.Wipe(id)
		}
		for _, id := range s.IDs() {
			s.StartNode(id)
		}
		s.WaitReady("node3")
		s.StopNode("node3")
		wait(t, meetingTime)
		c := s.Dial("node1", "node2")
		s.restore(c, leaderOf(t, c), s.backup)
		generation := s.takeOver(c, false).Generation
		s.StartNode("node3")
		wantEqualHashes(t, c, 3)
		if got := s.doctor("node3"); got.Generation != generation || generation == 0 || got.SupersededBy != 0 {
			t.Errorf("got %v, want a member of generation %d", got, generation)
		}
	})
}

// An old voter without a leader must not join a rebuilt cluster, whose log it could overwrite.
func TestGenerationKeepsAnOldLogOut(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		isRebuilt := false
		s := &sites{t: t}
		s.Cluster = servertest.Start(t, servertest.Options{Configure: func(c *server.Config) {
			if isRebuilt && c.Node == "node1" {
				c.InitialNodes = []string{c.Node}
			}
		}})
		c := s.Dial()
		seed(t, c, "/account/a")
		backup := save(t, c, leaderOf(t, c))
		for _, id := range s.IDs() {
			s.StopNode(id)
		}
		s.Wipe("node1")
		isRebuilt = true
		rebuilt := s.rebuild("node1", backup)
		s.StartNode("node2")
		wait(t, meetingTime)
		waitFor(t, rebuilt, func(status *pb.StatusResponse) bool {
			return !slices.ContainsFunc(status.Nodes, func(n *pb.NodeStatus) bool { return n.Id == "node2" && n.Suffrage != "none" })
		})
		generation := s.takeOver(rebuilt, false).Generation
		wait(t, meetingTime)
		s.wantSuperseded("node2", generation)
	})
}

func TestGenerationKeepsAClientFromGoingBack(t *testing.T) {
	testSites(t, 1, func(t *testing.T, s *sites) {
		s.StopNode("node1")
		s.takeOver(s.rebuild("site2", s.backup), false)
		config := s.Config("node1", "site2")
		config.MembersDir = t.TempDir()
		running := s.DialConfig(config)
		s.StopNode("site2")
		s.StartNode("node1")
		s.wantServing("node1", "unaware")
		ctx := t.Context()
		old := pb.NewClusterClient(running.Node(servertest.Address("node1")))
		refusals := map[string]error{"a payment": s.pay(running, "running")}
		_, refusals["a restarted client"] = client.Dial(ctx, config)
		_, refusals["status"] = old.Status(ctx, &pb.StatusRequest{})
		_, refusals["a join"] = old.Admit(ctx, &pb.AdmitRequest{Id: "node4"})
		_, refusals["a take-over"] = old.Resume(ctx, &pb.ResumeRequest{TakeOver: true})
		_, refusals["a restore"] = restore(ctx, running, "node1", s.backup)
		for what, err := range refusals {
			if !errors.Is(err, fault.Unavailable) || !strings.Contains(err.Error(), "this client has seen generation") {
				t.Errorf("%s: got %v, want it refused for the old site's generation", what, err)
			}
		}
		if _, err := old.Doctor(ctx, &pb.DoctorRequest{}); err != nil {
			t.Errorf("doctor at the old site: %v", err)
		}
		if got := credits(t, s.Dial(), client.Latest, "/account/a"); got != "1.00" {
			t.Errorf("the old site has %s, want 1.00", got)
		}

		// The same client can rebuild again, from a backup of an older generation.
		s.StopNode("node1")
		s.Wipe("site2")
		s.StartNode("site2")
		s.WaitReady("site2")
		operator := s.DialConfig(config)
		s.restore(operator, "site2", s.backup)
		s.takeOver(operator, false)
		if err := s.pay(running, "again"); err != nil {
			t.Errorf("after the second rebuild: %v", err)
		}
	})
}

// loginWithSSH returns the error of an ssh session at node1.
func (s *sites) loginWithSSH(principal string, key ssh.Signer) error {
	s.t.Helper()
	address := s.Node("node1").SSHAddress()
	conn, err := s.Config().Dialer(s.t.Context(), address)
	if err != nil {
		s.t.Fatal(err)
	}
	defer conn.Close()
	config := &ssh.ClientConfig{User: principal, Auth: []ssh.AuthMethod{ssh.PublicKeys(key)}, HostKeyCallback: ssh.InsecureIgnoreHostKey()}
	secured, channels, requests, err := ssh.NewClientConn(conn, address, config)
	if err != nil {
		return err
	}
	session, err := ssh.NewClient(secured, channels, requests).NewSession()
	if err != nil {
		return err
	}
	if err := session.Shell(); err != nil {
		return err
	}
	return session.Wait()
}

func TestGenerationEndsSSHLogins(t *testing.T) {
	testSites(t, 1, func(t *testing.T, s *sites) {
		key, err := ssh.NewSignerFromKey(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
		if err != nil {
			t.Fatal(err)
		}
		s.Principal("/user/alice")
		authorize(t, s.Cluster, "/user/alice", key.PublicKey())
		if err := s.loginWithSSH("/user/alice", key); err != nil {
			t.Fatalf("before the rebuild: %v", err)
		}
		s.takeOver(s.rebuild("site2", s.backup), true)
		if err := s.loginWithSSH("/user/alice", key); err == nil {
			t.Error("a superseded node issued a credential")
		}
	})
}
