//go:build !quick

package aclapi_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/servertest"
)

const (
	service = "/workload/files"
	watched = "/data/lab/shared"
	project = "/project/lab"
)

var (
	users = []string{"/user/staff/a", "/user/staff/b", "/user/a"}
	files = []string{watched, watched + "/a", watched + "/b"}
	roles = []string{"/role/a", "/role/b"}
)

// site is a cluster, and a service that caches the answers of Check until its watch says to check again.
type site struct {
	*servertest.Cluster
	t    *testing.T
	rand *rand.Rand
	// service calls only node.
	service *client.Client
	node    string
	answers map[[2]string]string
	// after is the index of the watch's last message.
	after      uint64
	messages   chan message
	disconnect context.CancelFunc
}

type message struct {
	*pb.WatchResponse
	err error
}

func newSite(t *testing.T, seed uint64) *site {
	s := &site{
		Cluster: servertest.Start(t, servertest.Options{Configure: servertest.ShortLog}),
		t:       t, rand: rand.New(rand.NewPCG(seed, 0)), answers: make(map[[2]string]string),
	}
	s.Make(users[0], users[2], files[1], roles[0], roles[1], "/user/manager")
	s.Principal(service, "/role/service")
	s.Clause("/", "View")
	s.Clause("/", "Read")
	s.must(s.Operator().Project.Create(t.Context(), &pb.CreateProjectRequest{Path: project, Manager: "/user/manager"}))
	s.Change(rule("/data", "Read", roles[0], "/role/in/lab/+member"))
	s.after = s.Operator().Index()
	s.connect()
	return s
}

func (s *site) must(_ any, err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// connect opens the watch on a random node.
func (s *site) connect() { s.connectTo(s.pick(s.IDs()...)) }

// connectTo opens the watch over a connection that survives when the node is cut off.
func (s *site) connectTo(node string) {
	config := s.Bearer(s.Credential(service).Token, node)
	config.Dialer = s.Local(node)
	s.service, s.node = s.DialConfig(config), node
	s.catchUp()
	s.watch()
}

// catchUp waits until the watched node has all completed writes.
func (s *site) catchUp() {
	s.must(s.service.Identity.Whoami(client.WithRead(s.t.Context(), client.Latest), &pb.WhoamiRequest{}))
}

func (s *site) watch() {
	ctx, cancel := context.WithCancel(s.t.Context())
	stream, err := s.service.Acl.Watch(ctx, &pb.WatchRequest{Under: watched, After: s.after, Immediate: true})
	s.must(stream, err)
	messages := make(chan message, 1000)
	s.messages, s.disconnect = messages, cancel
	go func() {
		for {
			response, err := stream.Recv()
			messages <- message{response, err}
			if err != nil {
				return
			}
		}
	}()
}

// follow handles the messages that have been sent, and reports whether the cache was cleared.
func (s *site) follow() (cleared bool) {
	s.catchUp()
	for synctest.Wait(); len(s.messages) > 0; synctest.Wait() {
		m := <-s.messages
		if errors.Is(m.err, fault.Conflict) {
			s.catchUp()
			s.after, cleared = s.service.Index(), true
			s.watch()
			continue
		}
		s.must(m, m.err)
		s.after = m.Index
		cleared = cleared || m.GetCheckAgain()
	}
	if cleared {
		clear(s.answers)
	}
	return cleared
}

// compare checks the cached answers, and fills in the others.
func (s *site) compare(after string) {
	for _, user := range users {
		for _, file := range files {
			res, err := s.service.Acl.Check(s.t.Context(), &pb.CheckRequest{Principal: user, Operation: "Read", Path: file})
			want := fmt.Sprintf("allowed %t, visible %t, error %v", res.GetAllowed(), res.GetVisible(), err)
			question := [2]string{user, file}
			if got, ok := s.answers[question]; ok && got != want {
				s.t.Fatalf("after %s, the cache of %v: got %s, want %s", after, question, got, want)
			}
			s.answers[question] = want
		}
	}
}

func (s *site) pick(from ...string) string { return from[s.rand.IntN(len(from))] }

// soon returns one of the next few seconds, or 0.
func (s *site) soon() int64 {
	if s.rand.IntN(3) == 0 {
		return 0
	}
	return time.Now().Add(time.Duration(1+s.rand.IntN(8)) * time.Second).UnixNano()
}

func (s *site) timed(change *pb.Change) *pb.Change {
	a := change.GetAnnotate().Annotation
	a.StartUnixNanos = s.soon()
	a.EndUnixNanos = max(a.StartUnixNanos, time.Now().UnixNano()) + int64(4*time.Second)
	return change
}

func rule(path, operation string, roles ...string) *pb.Change {
	set := &pb.RoleSet{}
	for _, role := range roles {
		set.Roles = append(set.Roles, &pb.RoleName{Path: role})
	}
	clause := &pb.Clause{Operation: operation, Sets: []*pb.RoleSet{set}, EndWidens: true}
	return servertest.Annotate(path, &pb.Annotation{Tag: "clause", Content: &pb.Annotation_Clause{Clause: clause}})
}

func move(path, name string) *pb.Change {
	return &pb.Change{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: path, Name: name}}}
}

func (s *site) randomChange() *pb.Change {
	leaf := s.pick(s.pick(users...), s.pick(files[1:]...))
	holder := s.pick(s.pick(users...), s.pick("/user", "/user/staff", service))
	changes := []*pb.Change{
		{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: leaf, Parents: true}}},
		{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: s.pick(users...), Parents: true}}},
		{Change: &pb.Change_Unannotate{Unannotate: &pb.Unannotate{Path: holder, Tag: "applied-role", Unique: 1}}},
		servertest.Remove(leaf),
		move(leaf, s.pick("a", "b")),
		move(s.pick("/data/lab", "/data/old"), s.pick("lab", "old")),
		servertest.Apply(holder, s.pick(roles...)),
		s.timed(servertest.Apply(holder, roles[0])),
		s.timed(rule(s.pick("/", "/data/lab", "/user", leaf), s.pick("View", "Read"), s.pick(roles...))),
		s.timed(rule("/", "Audit", "/role/service")),
	}
	return changes[s.rand.IntN(len(changes))]
}

// randomStep returns what it did. Many steps are refused, which is part of a history.
func (s *site) randomStep() string {
	ctx, operator, user := s.t.Context(), s.Operator(), s.pick(users...)
	outcome := func(response any, err error) string { return fmt.Sprintf("%T for %s (%v)", response, user, err) }
	switch s.rand.IntN(16) {
	case 0:
		return outcome(operator.Identity.Disable(ctx, &pb.DisableRequest{Principal: user}))
	case 1:
		return outcome(operator.Identity.Disable(ctx, &pb.DisableRequest{Principal: user, EndUnixNanos: new(s.soon())}))
	case 2, 3:
		return outcome(operator.Identity.Enable(ctx, &pb.EnableRequest{Principal: user}))
	case 4:
		return outcome(operator.Project.AddMember(ctx, &pb.AddMemberRequest{Project: project, Principal: user, EndUnixNanos: s.soon()}))
	case 5:
		return outcome(operator.Project.RemoveMember(ctx, &pb.RemoveMemberRequest{Project: project, Principal: user}))
	case 6, 7, 8:
		time.Sleep(1700 * time.Millisecond) // of virtual time
		return "a pause"
	}
	change := s.randomChange()
	_, err := operator.Acl.Change(ctx, &pb.ChangeRequest{Changes: []*pb.Change{change}, Force: true})
	return fmt.Sprintf("%v (%v)", change, err)
}

// backUp returns a function that restores the present state.
func (s *site) backUp() (restore func()) {
	node := pb.NewClusterClient(s.Operator().Node(servertest.Address(s.leader())))
	download, err := node.SaveSnapshot(s.t.Context(), &pb.SaveSnapshotRequest{})
	s.must(download, err)
	var backup []byte
	for chunk, err := download.Recv(); !errors.Is(err, io.EOF); chunk, err = download.Recv() {
		s.must(chunk, err)
		backup = append(backup, chunk.Data...)
	}
	return func() {
		node = pb.NewClusterClient(s.Operator().Node(servertest.Address(s.leader())))
		upload, err := node.RestoreSnapshot(s.t.Context())
		s.must(upload, err)
		s.must(nil, upload.Send(&pb.SnapshotChunk{Data: backup, ReviveAccess: true}))
		s.must(upload.CloseAndRecv())
		// The node serves no reads until it has caught up.
		s.must(s.Operator().Identity.Whoami(s.t.Context(), &pb.WhoamiRequest{}))
	}
}

func TestCacheThatFollowsTheWatchAgreesWithCheck(t *testing.T) {
	for seed := range uint64(4) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { newSite(t, seed).runHistory() })
		})
	}
}

func (s *site) runHistory() {
	restore := s.backUp()
	for step := 1; step <= 200; step++ {
		isOffline := step%5 == 0
		if isOffline {
			s.disconnect()
		}
		done := s.randomStep()
		switch step {
		case 48, 80:
			restore()
		case 120, 140, 160, 180:
			s.StopNode("node1")
			s.StartNode("node1")
			s.WaitReady("node1")
		}
		if isOffline {
			s.connect()
		}
		s.follow()
		s.compare(fmt.Sprintf("step %d, %s", step, done))
	}
}

// follower returns a node that can be cut off without an election.
func (s *site) follower() string {
	if s.leader() == "node1" {
		return "node2"
	}
	return "node1"
}

func (s *site) leader() string {
	status, err := s.Operator().Cluster.Status(s.t.Context(), &pb.StatusRequest{})
	s.must(status, err)
	return status.Leader
}

func TestWatchOnALaggingNode(t *testing.T) {
	// After many writes, the node catches up from a snapshot.
	for _, writes := range []int{0, 200} {
		synctest.Test(t, func(t *testing.T) {
			s := newSite(t, 0)
			s.disconnect()
			s.connectTo(s.follower())
			s.follow()
			s.compare("the start")
			s.disconnect()
			leader := s.Dial(s.leader())
			change := func(c *pb.Change) {
				s.must(leader.Acl.Change(t.Context(), &pb.ChangeRequest{Changes: []*pb.Change{c}}))
			}
			s.Cut(s.node)
			change(servertest.Text("/data", "note", "ahead"))
			s.after = leader.Index()
			s.watch()
			change(servertest.Apply(users[0], roles[0]))
			for range writes {
				change(servertest.Text("/data", "note", "unrelated"))
			}
			time.Sleep(2 * time.Second) // of virtual time
			s.Heal(s.node)
			s.follow()
			s.compare(fmt.Sprintf("a grant and %d writes", writes))
		})
	}
}

func TestPlainWatchGetsNoExtraMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, 0)
		stream, err := s.service.Acl.Watch(t.Context(), &pb.WatchRequest{Under: watched, After: s.after})
		s.must(stream, err)
		wantNext := func(events int, checkAgain bool) {
			t.Helper()
			if got, err := stream.Recv(); err != nil || len(got.Events) != events || got.GetCheckAgain() != checkAgain {
				t.Fatalf("got %v, %v, want %d events and check_again %t", got, err, events, checkAgain)
			}
		}
		s.Change(servertest.Apply(users[0], roles[0]))
		s.follow()
		s.Change(servertest.Text(watched, "note", "new"))
		wantNext(1, true)
		wantNext(0, false)
		s.Change(servertest.Apply(users[0], roles[1]))
		wantNext(0, true)
	})
}

func TestUnrelatedWritesKeepTheCache(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, 0)
		ctx, operator := t.Context(), s.Operator()
		s.must(operator.Ledger.CreateAsset(ctx, &pb.CreateAssetRequest{Code: "USD", Scale: 2}))
		s.Make(watched + "/secret/old")
		s.Clause(watched+"/secret", "View", roles[1])
		s.follow()
		for _, name := range []string{"online", "offline"} {
			if name == "offline" {
				s.disconnect()
			}
			from, to := "/account/from-"+name, "/account/to-"+name
			for _, account := range []string{from, to} {
				s.must(operator.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: account, Asset: "USD", Overdraft: "unlimited"}))
			}
			transfer := &pb.Transfer{Id: name, Debit: from, Credit: to, Amount: "1"}
			s.must(operator.Ledger.Transfer(ctx, &pb.TransferRequest{Transfers: []*pb.Transfer{transfer}}))
			s.Make("/data/elsewhere/"+name, watched+"/secret/"+name)
			s.Change(servertest.Text(watched, "note", name))
			undone := []*pb.Change{servertest.Apply(users[0], roles[0]), servertest.Remove("/data/missing")}
			if _, err := operator.Acl.Change(ctx, &pb.ChangeRequest{Changes: undone}); !errors.Is(err, fault.NotFound) {
				t.Fatalf("got %v, want not found", err)
			}
			time.Sleep(20 * time.Second) // of virtual time
			if name == "offline" {
				s.connect()
			}
			if s.follow() {
				t.Errorf("%s: got check_again, want none", name)
			}
		}
	})
}
