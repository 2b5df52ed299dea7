package store

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"golang.org/x/time/rate"
	"google.golang.org/grpc"

	"acquired/fsm"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/store/datadir"
	"acquired/server/store/engine"
)

// This file has the background checks that detect a damaged node: it compares the state hash with the other nodes,
// scrubs the state on disk, and watches for a hung disk. A node with a wrong state is quarantined: it marks its
// data directory as unfit to serve, and exits.

// compareHashes periodically compares this node's state hash with those of the voters. It quarantines the node if a
// quorum agrees on a different hash for the same index, because a node whose state differs must not serve.
func (s *Store) compareHashes() {
	// The first check comes early, because the data may have changed while the node was stopped.
	ticker := time.NewTicker(min(firstHashCheck, s.config.Timing.HashCheck))
	defer ticker.Stop()
	var checked uint64
	for {
		select {
		case <-ticker.C:
			ticker.Reset(s.config.Timing.HashCheck)
		case <-s.life.Done():
			return
		}
		at := s.machine.Position()
		if _, served := s.age(); !served || at.Index == checked {
			continue
		}
		agreed, ok := s.agreedHash(at.Index)
		switch {
		case !ok:
			continue
		case agreed != at.Hash:
			s.quarantine(fmt.Errorf("state mismatch at index %d: this node's hash is %s, but a quorum has %s", at.Index, at.Hash, agreed))
			return
		}
		checked = at.Index
	}
}

// firstHashCheck is how soon after startup a node first compares its hash.
const firstHashCheck = time.Second

// agreedHash returns the hash that a quorum of voters has at the index. ok is false if no hash has a quorum, for
// example because nodes are down or have not reached the index yet.
func (s *Store) agreedHash(index uint64) (agreed kv.Hash, ok bool) {
	r := s.raft.Load()
	if r == nil {
		return agreed, false
	}
	voters, err := s.voters(r)
	if err != nil {
		return agreed, false
	}
	ctx, cancel := context.WithTimeout(s.life, s.config.Timing.HashCheck)
	defer cancel()
	count := make(map[kv.Hash]int)
	for _, answer := range s.hashesAt(ctx, voters, index) {
		if answer.err == nil {
			count[answer.hash]++
		}
	}
	for hash, nodes := range count {
		if nodes > len(voters)/2 {
			return hash, true
		}
	}
	return agreed, false
}

type hashAnswer struct {
	node string
	nodeHashes
	err error
}

// nodeHashes describes a node's data after one log entry.
type nodeHashes struct {
	hash kv.Hash
	// auditHead is the end of the audit log. A different audit head is only reported. The node keeps
	// serving, because its balances and permissions are still correct.
	auditHead *pb.AuditPosition
}

// ownHashes waits until this node has applied an entry, and returns its hashes after it.
func (s *Store) ownHashes(ctx context.Context, index uint64) (nodeHashes, error) {
	if err := s.applied.wait(ctx, index); err != nil {
		return nodeHashes{}, err
	}
	hash, hasHash := s.machine.HashAt(index)
	head, hasHead := s.machine.AuditHeadAt(index)
	if !hasHash || !hasHead {
		return nodeHashes{}, fault.NotFound.New("node %s no longer has its state hash for index %d", s.config.Node, index)
	}
	auditHead := &pb.AuditPosition{Lines: head.Lines, Hash: hex.EncodeToString([]byte(head.Hash))}
	return nodeHashes{hash, auditHead}, nil
}

// hashesAt asks the nodes, this one included, for their hash at an index.
func (s *Store) hashesAt(ctx context.Context, nodes []string, index uint64) []hashAnswer {
	answers := make(chan hashAnswer, len(nodes))
	for _, node := range nodes {
		go func() {
			hashes, err := s.hashesOf(ctx, node, index)
			answers <- hashAnswer{node, hashes, err}
		}()
	}
	var all []hashAnswer
	for range nodes {
		all = append(all, <-answers)
	}
	return all
}

func (s *Store) hashesOf(ctx context.Context, node string, index uint64) (nodeHashes, error) {
	if node == s.config.Node {
		return s.ownHashes(ctx, index)
	}
	client, err := s.peers.peer(node)
	if err != nil {
		return nodeHashes{}, err
	}
	if _, err := awaitHello(ctx, client); err != nil {
		return nodeHashes{}, err
	}
	res, err := client.HashAt(ctx, &statev1.HashAtRequest{Index: index})
	if err != nil {
		return nodeHashes{}, err
	}
	hash, ok := kv.HashFromBytes(res.Hash)
	if !ok {
		return nodeHashes{}, fmt.Errorf("node %s returned an invalid hash of %d bytes", node, len(res.Hash))
	}
	return nodeHashes{hash, res.AuditHead}, nil
}

// awaitHello waits up to reachTimeout for a node to answer Hello. It lets a caller give up quickly on a node that
// is down, and still allow a lagging node more time for the request that follows.
func awaitHello(ctx context.Context, client statev1.PeerClient) (*statev1.HelloResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, reachTimeout)
	defer cancel()
	return client.Hello(ctx, &statev1.HelloRequest{}, grpc.WaitForReady(true))
}

// reachTimeout is longer than the pauses between attempts to connect to a node.
const reachTimeout = 2 * helloTimeout

// quarantine marks the data directory so that it is never served again, and exits the process.
func (s *Store) quarantine(reason error) {
	s.quarantineOnce.Do(func() {
		if err := s.data.Quarantine(reason.Error()); err != nil {
			s.log.LogAttrs(s.life, slog.LevelError, "write the quarantine mark", slog.Any("error", err))
		}
	})
	s.fatal(fmt.Errorf("quarantined: %w; see %s", reason, datadir.QuarantineRunbook))
}

// scrub reads the whole state slowly, to find disk corruption before the data is needed. It
// verifies the blocks by their checksums, and then the records by the state hash.
func (s *Store) scrub() {
	ticker := time.NewTicker(scrubInterval)
	defer ticker.Stop()
	for {
		s.engine.useForLong(s.life, func(ctx context.Context, e *engine.Pebble) {
			// The engine exits the process when it finds corruption. Any other error means that the
			// node is stopping or the state is being replaced.
			if e.Verify(ctx, scrubBytesPerSecond) == nil {
				s.sumRecords(ctx)
			}
		})
		select {
		case <-ticker.C:
		case <-s.life.Done():
			return
		}
	}
}

const (
	scrubInterval       = 24 * time.Hour
	scrubBytesPerSecond = 64 << 20
)

// errIndexes means that an index does not match the records.
var errIndexes = errors.New("an index does not match the records")

// recordBytes is the assumed size of a record or index entry, because index scans do not report
// sizes.
const recordBytes = 256

// verifyIndexes compares all indexes with the records, because the state hash does not cover indexes. A damaged
// index is dangerous: if the stored response to a request cannot be found, a retry runs the command twice.
func verifyIndexes(view *command.ReadView, proceed func(bytes int) error) (err error) {
	defer func() {
		if reason := recover(); reason != nil { // a record that the state hash does not cover cannot be read
			err = fmt.Errorf("%w: %v", errIndexes, reason)
		}
	}()
	var found error
	err = fsm.VerifyIndexes(view.View, func() error {
		return cmp.Or(found, proceed(recordBytes))
	}, func(problem string) {
		found = cmp.Or(found, fmt.Errorf("%w: %s", errIndexes, problem))
	})
	return cmp.Or(found, err)
}

// sumRecords compares the records with the state hash, and the indexes with the records.
func (s *Store) sumRecords(ctx context.Context) {
	view := s.machine.View(command.Caller{})
	defer view.Close()
	slowly := readSlowly(ctx)
	err := view.Verify(slowly)
	if err == nil {
		err = verifyIndexes(view, slowly)
	}
	if _, damaged := errors.AsType[*kv.DamageError](err); damaged || errors.Is(err, errIndexes) {
		s.quarantine(fmt.Errorf("at index %d %w", view.Index, err))
	}
	s.log.LogAttrs(ctx, slog.LevelDebug, "state read through", slog.Uint64("index", view.Index), slog.Any("error", err))
}

// readSlowly returns a function that throttles large reads of the state, and fails when ctx is
// done.
func readSlowly(ctx context.Context) func(bytes int) error {
	limit := rate.NewLimiter(scrubBytesPerSecond, scrubBytesPerSecond)
	waiting := 0
	return func(bytes int) error {
		// Consult the rate limiter only after 1/64 of a second's allowance has been read.
		if waiting += bytes; waiting < scrubBytesPerSecond/64 {
			return nil
		}
		taken := waiting
		waiting = 0
		return limit.WaitN(ctx, taken)
	}
}

// readKeys loads the state machine's key filters. Once they are loaded, the machine can usually tell that an id is
// new without a lookup on disk.
func (s *Store) readKeys() {
	s.engine.useForLong(s.life, func(ctx context.Context, _ *engine.Pebble) {
		err := s.machine.ReadKeys(readSlowly(ctx))
		s.log.LogAttrs(s.life, slog.LevelDebug, "ids read", slog.Any("error", err))
	})
}

// DiskStalled reports whether a write to the log has been blocked for over a quarter of Timing.DiskStall.
func (s *Store) DiskStalled() bool { return s.logs.Stalled(time.Now()) > s.config.Timing.DiskStall/4 }

// watchDisk exits the process if a write to the log hangs. A leader with a hung disk would serve nobody, while its
// heartbeats kept the followers from electing another. The stall must show in two consecutive checks, because a
// process or machine that was paused wakes up with a write that looks old but completes at once.
func (s *Store) watchDisk() {
	ticker := time.NewTicker(s.config.Timing.DiskStall / 8)
	defer ticker.Stop()
	hung := false
	for {
		select {
		case <-ticker.C:
		case <-s.life.Done():
			return
		}
		stalled := s.logs.Stalled(time.Now())
		wasHung := hung
		hung = stalled > s.config.Timing.DiskStall
		if hung && wasHung {
			s.fatal(fmt.Errorf("a write to the log has taken %s: the disk hangs", stalled))
			return
		}
	}
}
