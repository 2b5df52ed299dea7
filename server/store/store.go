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
	"acquired/fsm/core/kv"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
	"acquired/server/store/batcher"
	"acquired/server/store/clock"
	"acquired/server/store/datadir"
	"acquired/server/store/engine"
	"acquired/server/store/gossip"
	"acquired/server/store/logstore"
	"acquired/server/transport/call"
	"acquired/server/transport/limit"
)

// Store is the replicated state of one node.
type Store struct {
	config  Config
	log     *slog.Logger
	metrics *metrics
	// serving is cancelled when shutdown begins, and life once the node has stopped serving calls.
	// running tracks the goroutines that exit with life.
	serving, life context.Context
	running       *sync.WaitGroup

	data      *datadir.Dir
	states    *datadir.States
	engine    engineRef
	logs      *logstore.Store
	retention logRetention
	machine   *fsm.Machine
	applied   indexWaiter
	unflushed time.Duration // time spent applying entries since the last flush; see flushAfter
	fresh     freshness
	committed *commitMark

	acknowledged acknowledgedMark
	hint         commitHint
	asker        commitAsker
	held         *heldCalls

	ownDisk        atomic.Pointer[ownDisk] // nil until the directory has joined
	quarantineOnce sync.Once
	// awaitsCluster is set while an empty node knows that a cluster exists. It must not help to form a
	// second one.
	awaitsCluster atomic.Bool

	snapshots *snapshots
	replacing chan struct{} // a lock, held while the state is replaced or the log is truncated
	received  sync.Map      // snapshots that are fully received but not yet installed, by name
	// lostTerm is the term of this node's snapshot if a leader's log contradicts it, and otherwise zero.
	// See lostrestore.go.
	lostTerm atomic.Uint64

	raft         atomic.Pointer[raft.Raft] // nil until the node is a member
	raftConfigMu sync.Mutex                // serializes changes of Raft's settings
	transport    *raft.NetworkTransport
	raftConns    *raftConns
	idle         idleAppends
	heartbeats   heartbeatWaiters
	connClosed   chan struct{} // signalled when a Raft connection closes
	onRefused    func(net.Addr, error)
	batcher      *batcher.Batcher // on the leader, groups commands into log entries
	forwarder    *batcher.Batcher // on a follower, groups commands into calls to the leader
	reads        *readIndexer
	transfers    transferAttempts

	placement placement

	address          string         // where other nodes reach this one
	gossip           *gossip.Gossip // nil if gossip is disabled
	peers            *peers
	callers          callerTable
	peerHealth       peerHealth
	healthReport     sync.Mutex // keeps an older report of this node's health from overwriting a newer one
	site             *siteState
	space            diskSpace
	diskWait         engine.DiskWait
	speed            diskSpeed
	membership       limit.SlowLock // serializes changes of the configuration
	emptyJoins       atomic.Uint64  // counts the empty disks that have asked this node to join
	writes           writeGate
	leftOnce         sync.Once
	clock            *clock.Clock
	lastStepDown     time.Time // when this node last stepped down because of its clock; used by leaderLoop only
	lastSlowHandover time.Time // when it last tried to hand over because of its disk; used by leaderLoop only
	due              dueCache  // used by leaderLoop only

	// reachedServedFormat caches a positive result of HasServedFormat.
	reachedServedFormat atomic.Bool
}

// New returns a store that has opened nothing yet. Start it with Open, StartGossip, ServeRaft and Join,
// in that order.
func New(config Config, node call.Lifetime) *Store {
	s := &Store{
		config:     config,
		log:        node.Log,
		serving:    node.Serving,
		life:       node.Life,
		running:    node.Running,
		clock:      clock.New(config.Clock),
		replacing:  make(chan struct{}, 1),
		connClosed: make(chan struct{}, 1),
	}
	s.hint.due = make(chan struct{}, 1)
	s.asker.arrived = make(chan struct{}, 1)
	s.held = newHeldCalls(config.Limits)
	s.site = newSiteState()
	s.membership = limit.NewSlowLock()
	s.transfers.turn = make(chan struct{}, 1)
	s.applied.index = func() uint64 { return s.machine.Index() }
	s.retention.limits = config.Limits
	s.retention.trailing = config.Limits.TrailingEntries
	s.peers = &peers{store: s, conns: make(map[string]*peerConn)}
	s.reads = newReadIndexer(s)
	s.snapshots = &snapshots{store: s}
	s.metrics = newMetrics()
	return s
}

// Open locks the data directory, opens the state and the log, and replays the entries that are known to
// be committed. Cancelling ctx interrupts a conversion to another disk key.
func (s *Store) Open(ctx context.Context) error {
	err := s.openStorage(ctx)
	if errors.Is(err, logstore.ErrDamaged) {
		s.fatal(err)
	}
	if err != nil {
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
	if err := s.initFreshness(); err != nil {
		return err
	}
	s.measureDisk()
	limits := s.config.Limits
	s.batcher = batcher.New(batcher.ForLog, limits.QueuedCommands, limits.QueuedBytes, s.Propose)
	s.forwarder = batcher.New(batcher.ForLeader, limits.QueuedCommands, limits.QueuedBytes, s.forwardEntry)
	return nil
}

// ServeRaft accepts Raft connections. refused is called for connections from non-members.
func (s *Store) ServeRaft(listener net.Listener, refused func(net.Addr, error)) {
	s.onRefused = refused
	s.raftConns = newRaftConns(&raftStream{Listener: listener, node: s.config.Node, dial: s.dialRaft, creds: s.config.Credentials, hear: s.requireMember})
	s.transport = raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream:  s.raftConns,
		MaxPool: 3,
		Timeout: raftTimeout,
		Logger:  raftLog(s.log),
		// With the library's default of 2 requests in flight, a refused append can leave the pipeline to a
		// follower stuck until the leader restarts (raft#612).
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

// Join starts Raft and the background checks. If the node first has to find other nodes, Join returns at
// once and Raft starts in the background.
func (s *Store) Join() error {
	s.running.Go(s.watchDisk)
	s.running.Go(s.scrub)
	s.running.Go(s.readKeys)
	s.askFormerMembers()
	s.running.Go(s.searchSites)
	// A node's votes are stored with its log. If it has lost them, it could vote twice in one term.
	if index := s.machine.Position().Index; index > 0 && s.phase() == phaseFresh && s.CheckCurrent() == nil {
		return fault.Conflict.New("data directory %s has a state at index %d but no log: move it away and restart the node, which then rejoins and copies the state from the others",
			s.config.DataDir, index)
	}
	s.warnOfUnservedFormat()
	discoveryTime := s.discoveryTime()
	if discoveryTime <= 0 {
		return s.enterCluster()
	}
	s.log.LogAttrs(s.life, slog.LevelInfo, "listening for other members before starting alone", slog.Duration("for", discoveryTime))
	s.startInBackground(func(ctx context.Context) error {
		select {
		case <-time.After(discoveryTime):
			return s.enterCluster()
		case <-ctx.Done():
			return ctx.Err()
		}
	})
	return nil
}

// enterCluster resumes the node's membership. An empty node instead forms a cluster or joins one, and a
// node whose cluster was replaced by a rebuilt one stays out of Raft.
func (s *Store) enterCluster() error {
	switch {
	// CheckCurrent fails if a rebuilt cluster has replaced this one, and phaseFresh means that there is no log.
	case s.CheckCurrent() != nil:
		s.retireWhenSuperseded()
	case s.phase() != phaseFresh:
		return s.startRaft(false)
	case len(s.config.InitialNodes) == 1 && len(s.knownNodes()) == 0:
		if err := s.checkOwnNameUnused(s.life); err != nil {
			return err
		}
		return s.startEmpty(true, 0)
	default:
		s.startInBackground(s.form)
	}
	return nil
}

// startInBackground runs a startup step in a goroutine, and exits the process if it fails.
func (s *Store) startInBackground(step func(context.Context) error) {
	s.running.Go(func() {
		if err := step(s.life); err != nil && s.life.Err() == nil {
			s.fatal(err)
		}
	})
}

// logFolderFormat is the first format that keeps the log in a folder. An existing log moves there only
// after the upgrade, because older releases could not read it.
const logFolderFormat = 2

func (s *Store) openStorage(ctx context.Context) (err error) {
	// This comes first, because opening the directory writes to it.
	if err := CheckDiskKeys(s.config.DataDir, s.config.DiskKey, s.config.OldDiskKey); err != nil {
		return err
	}
	if s.data, err = datadir.Open(s.config.DataDir, datadir.Owner{Cluster: s.config.Cluster, Node: s.config.Node}); err != nil {
		return err
	}
	if s.states, err = datadir.OpenStates(s.data.Join(datadir.StateFolder)); err != nil {
		return fmt.Errorf("state: %w", err)
	}
	if err := s.applyDiskKey(ctx); err != nil {
		return err
	}
	e, err := s.openEngine(s.states.Current())
	if err != nil {
		return err
	}
	s.engine.engine = e
	s.diskWait.Enable(s.log)
	if s.machine, err = openMachine(e); err != nil {
		return err
	}
	s.logs, err = logstore.Open(logstore.Config{
		Path: s.data.Join(datadir.OldLogFile), Folder: s.data.Join(datadir.LogFolder), Move: s.machine.Position().Format >= logFolderFormat,
		Key: s.config.DiskKey, Fatal: s.fatal, ObserveWrite: s.metrics.wrote, BeforeSync: s.config.BeforeLogSync,
	})
	if err == nil {
		err = s.openCommitMark()
	}
	if err == nil {
		err = s.reconcileLog()
	}
	return err
}

// openMachine opens the state machine. fsm.New panics on an unreadable state, which becomes an error
// here.
func openMachine(e *engine.Pebble) (m *fsm.Machine, err error) {
	defer func() {
		reason := recover()
		if later, ok := reason.(*kv.LaterFormatError); ok {
			err = fault.Invalid.New("%v: an upgrade cannot be undone, so install the newer release again", later)
		} else if reason != nil {
			err = fmt.Errorf("%v", reason)
		}
	}()
	return fsm.New(e), nil
}

// StartGossip announces the address at which other nodes reach this one.
func (s *Store) StartGossip(ctx context.Context, address string) (err error) {
	s.address = address
	recorded := s.site.record.Load().recordedAddress()
	s.forgetAddressesIfRenumbered()
	s.compareWithRecordedAddress(recorded)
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

func (s *Store) raftConfig() *raft.Config {
	timing := s.config.Timing
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(s.config.Node)
	c.HeartbeatTimeout = timing.Heartbeat
	c.ElectionTimeout = timing.Election
	c.LeaderLeaseTimeout = timing.Heartbeat / 2
	c.CommitTimeout = timing.Commit
	c.MaxAppendEntries = maxAppendEntries
	c.SnapshotInterval = timing.SnapshotInterval
	c.SnapshotThreshold = s.config.Limits.SnapshotEntries
	c.TrailingLogs = s.trailingForRaft(s.config.Limits.TrailingEntries)
	// The state is already on disk, so there is nothing to restore: see snapshots.go.
	c.NoSnapshotRestoreOnStart = true
	c.NoLegacyTelemetry = true
	c.ShutdownOnRemove = false
	c.Logger = raftLog(s.log)
	return c
}

// startRaft starts Raft and the background loops of a member. With bootstrap, it first writes the
// initial configuration of a new cluster.
func (s *Store) startRaft(bootstrap bool) error {
	c := s.raftConfig()
	if bootstrap {
		err := raft.BootstrapCluster(c, s.logs, s.logs, s.snapshots, s.transport, s.initialConfiguration())
		if err != nil && !errors.Is(err, raft.ErrCantBootstrap) {
			return fmt.Errorf("cannot form the cluster: %w", err)
		}
	}
	if err := s.raiseTermToLastVote(); err != nil {
		return fmt.Errorf("cannot save the vote: %w", err)
	}
	transport := newReceiver(s)
	r, err := raft.NewRaft(c, replica{s}, raftLogStore{s.logs, s}, &voteStore{StableStore: s.logs}, s.snapshots, transport)
	if err != nil {
		return fmt.Errorf("raft: %w", err)
	}
	s.held.leaderSeen.Store(new(time.Now()))
	s.raft.Store(r)
	go transport.run() // not in s.running, because Raft needs its messages until it has shut down
	s.running.Go(s.syncCommitMark)
	s.running.Go(s.askForCommits)
	s.running.Go(s.watchAge)
	s.running.Go(s.watchMembers)
	s.running.Go(func() { s.watchLeadership(r.LeaderCh()) })
	s.running.Go(s.watchMembership)
	s.running.Go(s.watchClocks)
	s.running.Go(s.compareHashes)
	s.running.Go(s.compactLoop)
	s.running.Go(s.trimKeptLog)
	s.running.Go(s.watchWrites)
	s.running.Go(s.watchForLeaderExit)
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

// logOutcome logs the success of an action, or a warning with its error.
func (s *Store) logOutcome(ctx context.Context, err error, success, failure string, attrs ...slog.Attr) {
	if err != nil {
		s.log.LogAttrs(ctx, slog.LevelWarn, failure, append(attrs, slog.Any("error", err))...)
		return
	}
	s.log.LogAttrs(ctx, slog.LevelInfo, success, attrs...)
}

// fatal exits the process, through Config.Fatal.
func (s *Store) fatal(err error) { s.config.Fatal(err) }
