// Package store replicates the state machine: it owns Raft, the log, the state on disk, snapshots and
// cluster membership. It knows no domain, and no call of the public API.
//
// A command goes through forward.go on a follower, the batcher and propose.go into the log, and comes
// back through replica.go.
// A read waits in read.go until the state is new enough, for which readindex.go asks the leader.
package store

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc"

	"acquired/fsm"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
	"acquired/server/engine"
	"acquired/server/gossip"
	"acquired/server/internal/batcher"
	"acquired/server/internal/call"
	"acquired/server/internal/clock"
	"acquired/server/internal/datadir"
	"acquired/server/logstore"
)

// Store is the replicated state of one node.
type Store struct {
	config  Config
	log     *slog.Logger
	metrics *metrics
	// serving ends when the node begins to stop, and life when it serves nobody any more. running
	// has the goroutines that then exit.
	serving, life context.Context
	running       *sync.WaitGroup

	data      *datadir.Dir
	states    *datadir.States
	engine    engineRef
	logs      *logstore.Store
	retention logRetention
	machine   *fsm.Machine
	applied   progress
	unflushed time.Duration // spent applying entries since the last flush; see flushAfter
	fresh     freshness
	committed *commitMark

	acknowledged acknowledgedMark

	ownDisk        atomic.Pointer[ownDisk] // nil until the directory has joined
	quarantineOnce sync.Once
	// awaitsCluster is set while an empty node knows of a cluster. It then helps nobody to form another.
	awaitsCluster atomic.Bool

	snapshots *snapshots
	replacing chan struct{} // holds a token while the state is replaced or the log is cut
	received  sync.Map      // states that arrived in full and are not served yet, by name
	// lostTerm is the term of a snapshot of this node that a leader's log contradicts, or zero.
	lostTerm atomic.Uint64

	raft      atomic.Pointer[raft.Raft] // nil until the node is a member
	tuning    sync.Mutex                // serializes changes of Raft's settings
	transport *raft.NetworkTransport
	raftConns *raftConns
	idle      idleAppends
	hungUp    chan struct{} // holds a token after a Raft connection has closed
	refused   func(net.Addr, error)
	batcher   *batcher.Batcher // of commands for the log
	forwarder *batcher.Batcher // of commands for the leader
	reads     *readIndexer
	transfers transferAttempts

	address    string         // where other nodes reach this one
	gossip     *gossip.Gossip // nil when there is none
	peers      *peers
	callers    callerTable
	peerHealth peerHealth
	site       *siteState
	space      diskSpace
	membership slowLock      // serializes changes of the configuration
	emptyJoins atomic.Uint64 // counts the empty disks that have asked this node to join
	writes     writeGate
	leftOnce   sync.Once
	clock      *clock.Clock
	yielded    time.Time // when this node last stepped down because of its clock; used by lead only
	due        dueCache  // used by lead only
}

// New returns a store that has opened nothing yet. Start it with Open, StartGossip, ServeRaft and Join,
// in that order.
func New(config Config, node call.Lifetime) *Store {
	s := &Store{
		config: config, log: node.Log, serving: node.Serving, life: node.Life, running: node.Running,
		clock: clock.New(config.Clock), replacing: make(chan struct{}, 1), hungUp: make(chan struct{}, 1),
	}
	s.site = newSiteState()
	s.membership = newSlowLock()
	s.transfers.turn = make(chan struct{}, 1)
	s.applied.index = func() uint64 { return s.machine.Index() }
	s.retention.limits = config.Limits
	s.peers = &peers{store: s, conns: make(map[string]*grpc.ClientConn)}
	s.reads = newReadIndexer(s)
	s.snapshots = &snapshots{store: s}
	s.metrics = newMetrics()
	return s
}

// Open locks the data directory, and opens the state and the log.
func (s *Store) Open() error {
	if err := s.openStorage(); err != nil {
		return err
	}
	mark := s.committed.load()
	if err := s.replayThrough(mark.index, mark.term); err != nil {
		return err
	}
	if err := s.openSite(); err != nil {
		return err
	}
	if err := s.openOwnDisk(); err != nil {
		return err
	}
	if err := s.openAge(); err != nil {
		return err
	}
	s.measureDisk()
	limits := s.config.Limits
	s.batcher = batcher.New(limits.QueuedCommands, limits.QueuedBytes, s.Propose)
	s.forwarder = batcher.New(limits.QueuedCommands, limits.QueuedBytes, s.forwardEntry)
	return nil
}

// ServeRaft accepts Raft connections. refused is called for connections from non-members.
func (s *Store) ServeRaft(listener net.Listener, refused func(net.Addr, error)) {
	s.refused = refused
	s.raftConns = newRaftConns(&raftStream{Listener: listener, node: s.config.Node, dial: s.dialRaft, creds: s.config.Credentials, hear: s.requireMember})
	s.transport = raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream:  s.raftConns,
		MaxPool: 3,
		Timeout: raftTimeout,
		Logger:  raftLog(s.log),
		// With the library's default of 2, a refused append can leave the
		// pipeline to a follower stuck until the leader restarts (raft#612).
		MaxRPCsInFlight:         1,
		MsgpackUseNewTimeFormat: true,
	})
}

// RegisterPeerService registers the calls that nodes make to each other.
func (s *Store) RegisterPeerService(to grpc.ServiceRegistrar) {
	statev1.RegisterPeerServer(to, &peerService{store: s})
}

// Clock returns the clock of the cluster.
func (s *Store) Clock() *clock.Clock { return s.clock }

// Join starts Raft: at once if the node has nobody to wait for, and otherwise in the background.
func (s *Store) Join() error {
	s.running.Go(s.watchDisk)
	s.running.Go(s.scrub)
	s.running.Go(s.readKeys)
	s.askFormerMembers()
	s.running.Go(s.searchSites)
	// The votes that a node gave are with its log. A state alone is not a member.
	if at := s.machine.Position().Index; at > 0 && s.phase() == phaseFresh && s.CheckCurrent() == nil {
		return fault.Conflict.New("data directory %s has a state at index %d and no log: move it away and start the node again: it rejoins and copies the state of the others",
			s.config.DataDir, at)
	}
	patience := s.discoveryTime()
	if patience <= 0 {
		return s.enterCluster()
	}
	s.log.LogAttrs(s.life, slog.LevelInfo, "listening for other members before starting alone", slog.Duration("for", patience))
	s.startInBackground(func(ctx context.Context) error {
		select {
		case <-time.After(patience):
			return s.enterCluster()
		case <-ctx.Done():
			return ctx.Err()
		}
	})
	return nil
}

func (s *Store) enterCluster() error {
	switch {
	case s.CheckCurrent() != nil:
		s.retireWhenSuperseded()
	case s.phase() != phaseFresh:
		return s.startRaft(false)
	case len(s.config.InitialNodes) == 1 && len(s.knownNodes()) == 0:
		return s.startEmpty(true, 0)
	default:
		s.startInBackground(s.form)
	}
	return nil
}

// startInBackground runs a step of the start, and exits the process if it fails.
func (s *Store) startInBackground(step func(context.Context) error) {
	s.running.Go(func() {
		if err := step(s.life); err != nil && s.life.Err() == nil {
			s.fatal(err)
		}
	})
}

func (s *Store) openStorage() (err error) {
	if s.data, err = datadir.Open(s.config.DataDir, datadir.Owner{Cluster: s.config.Cluster, Node: s.config.Node}); err != nil {
		return err
	}
	if s.states, err = datadir.OpenStates(s.data.Join(datadir.StateFolder)); err != nil {
		return fmt.Errorf("state: %w", err)
	}
	e, err := s.openEngine(s.states.Current())
	if err != nil {
		return err
	}
	s.engine.engine = e
	if s.machine, err = openMachine(e); err != nil {
		return err
	}
	s.logs, err = logstore.Open(logstore.Config{
		Path: s.data.Join(datadir.OldLogFile), Folder: s.data.Join(datadir.LogFolder), Move: s.machine.Position().Format > 1,
		Fatal: s.fatal, ObserveWrite: s.metrics.wrote,
	})
	if err == nil {
		err = s.openCommitMark()
	}
	if err == nil {
		err = s.reconcileLog()
	}
	if errors.Is(err, logstore.ErrDamaged) {
		s.fatal(err)
	}
	return err
}

// openMachine turns a state that cannot be read into an error.
func openMachine(e *engine.Pebble) (m *fsm.Machine, err error) {
	defer func() {
		if reason := recover(); reason != nil {
			err = fmt.Errorf("%v", reason)
		}
	}()
	return fsm.New(e), nil
}

// StartGossip announces the address at which other nodes reach this one.
func (s *Store) StartGossip(ctx context.Context, address string) (err error) {
	s.address = address
	if s.config.Gossip == nil || s.CheckCurrent() != nil {
		return nil
	}
	g := s.config.Gossip
	s.gossip, err = gossip.Start(ctx, gossip.Config{
		Node: s.config.Node, Cluster: s.config.Cluster, Listen: g.Listen, Address: s.address, Join: g.Join,
		Key: g.Key, OtherKey: g.OtherKey, Log: s.log,
	})
	return err
}

func (s *Store) startRaft(bootstrap bool) error {
	t := s.config.Timing
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(s.config.Node)
	c.HeartbeatTimeout, c.ElectionTimeout, c.LeaderLeaseTimeout = t.Heartbeat, t.Election, t.Heartbeat/2
	c.CommitTimeout = t.Commit
	c.MaxAppendEntries = maxAppendEntries
	c.SnapshotInterval, c.SnapshotThreshold, c.TrailingLogs = t.SnapshotInterval, s.config.Limits.SnapshotEntries, s.config.Limits.TrailingEntries
	// The state is on disk already: see snapshots.
	c.NoSnapshotRestoreOnStart = true
	c.NoLegacyTelemetry = true
	c.ShutdownOnRemove = false
	c.Logger = raftLog(s.log)
	if bootstrap {
		err := raft.BootstrapCluster(c, s.logs, s.logs, s.snapshots, s.transport, s.initialConfiguration())
		if err != nil && !errors.Is(err, raft.ErrCantBootstrap) {
			return fmt.Errorf("form the cluster: %w", err)
		}
	}
	if err := s.keepVote(); err != nil {
		return fmt.Errorf("keep the vote: %w", err)
	}
	transport := newReceiver(s)
	r, err := raft.NewRaft(c, replica{s}, raftLogStore{s.logs, s}, &voteStore{StableStore: s.logs}, s.snapshots, transport)
	if err != nil {
		return fmt.Errorf("raft: %w", err)
	}
	s.raft.Store(r)
	go transport.run() // not in n.running: Raft needs its messages until it is shut down
	s.running.Go(s.syncCommitMark)
	s.running.Go(s.watchAge)
	s.running.Go(s.watchMembers)
	s.running.Go(func() { s.watchLeadership(r.LeaderCh()) })
	s.running.Go(s.watchMembership)
	s.running.Go(s.watchClocks)
	s.running.Go(s.compareHashes)
	s.running.Go(s.compactLoop)
	s.running.Go(s.watchWrites)
	s.running.Go(s.watchLeader)
	s.running.Go(s.retireWhenSuperseded)
	return nil
}

// reportRemoval notifies the process that the node is no longer a member.
func (s *Store) reportRemoval(ctx context.Context, by string) {
	s.log.LogAttrs(ctx, slog.LevelInfo, "this node was taken out of the cluster", slog.String("by", by))
	s.leftOnce.Do(func() {
		if s.config.Left != nil {
			go s.config.Left()
		}
	})
}

// fatal ends the process.
func (s *Store) fatal(err error) { s.config.Fatal(err) }
