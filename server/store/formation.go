package store

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"golang.org/x/time/rate"

	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
	"acquired/server/store/datadir"
)

// A node's phase describes the contents of its disk.
const (
	// phaseFresh means that there is no log: the node has never been a member with this disk.
	phaseFresh = "fresh"
	// phaseForming means that the log holds only the initial configuration.
	phaseForming = "forming"
	// phaseRunning means that the node is part of an established cluster, with or without a leader.
	phaseRunning = "running"
)

// The keys under which the Raft library stores its term and its last vote.
var (
	currentTerm   = []byte("CurrentTerm")
	lastVoteTerm  = []byte("LastVoteTerm")
	lastCandidate = []byte("LastVoteCand")
)

// phase returns the node's phase. It reads the disk, so it also works before Raft starts. An unreadable log
// counts as phaseRunning, so that it is never mistaken for an empty disk.
func (s *Store) phase() string {
	last, err := s.logs.LastIndex()
	if err != nil {
		return phaseRunning
	}
	term, err := s.storedTerm(currentTerm)
	switch {
	// Bootstrapping writes entry 1 in term 1, so any higher index or term shows an established cluster.
	case last > 1, err != nil:
		return phaseRunning
	case last == 1:
		return phaseForming
	case term > 1: // the node has joined, but has received no entries yet
		return phaseRunning
	}
	return phaseFresh
}

// storedTerm returns 0 for a term that was never stored.
func (s *Store) storedTerm(key []byte) (uint64, error) {
	term, err := s.logs.GetUint64(key)
	if errors.Is(err, raftboltdb.ErrKeyNotFound) {
		return 0, nil
	}
	return term, err
}

// form makes a node without a log a member, by joining a cluster or forming a new one.
//
// The node must not vote before then. If it lost its disk, it has forgotten its votes, and could help elect
// a leader that lacks acknowledged writes. Raft therefore starts only once one of these holds:
//
//   - the leader of an existing cluster has added the node as a non-voter;
//   - all initial nodes confirm that they have no log, as do all members of any cluster that they
//     have met. The initial nodes then form a new cluster.
//
// Until then, form keeps retrying.
func (s *Store) form(ctx context.Context) error {
	retry := time.NewTicker(formationInterval)
	defer retry.Stop()
	// Rate-limit the log as well as skipping repeats, because errors can name a different port each time.
	lastReason, logLimiter := "", rate.Sometimes{First: 3, Interval: 10 * time.Second}
	for {
		bootstrap, term, err := s.tryToForm(ctx)
		if err == nil {
			return s.startEmpty(bootstrap, term)
		}
		if errors.Is(err, fault.Denied) {
			return err
		}
		if err.Error() != lastReason {
			logLimiter.Do(func() {
				lastReason = err.Error()
				s.log.LogAttrs(ctx, slog.LevelInfo, "waiting for the cluster", slog.String("reason", lastReason))
			})
		}
		select {
		case <-retry.C:
		case <-s.nodesChanged():
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

const formationInterval = 250 * time.Millisecond

// nodesChanged returns a channel that is closed when gossip's list of nodes changes, or nil without gossip.
func (s *Store) nodesChanged() <-chan struct{} {
	if s.gossip == nil {
		return nil
	}
	return s.gossip.Changed()
}

// startEmpty starts Raft on an empty disk. It first records a vote for this node in the given term, so that the
// node cannot vote for another candidate in that term or an earlier one. The node may already have voted in those
// terms before it lost its disk.
func (s *Store) startEmpty(bootstrap bool, term uint64) error {
	if bootstrap {
		if err := s.admitDisk(datadir.Admission{}); err != nil {
			return err
		}
	}
	err := errors.Join(
		s.logs.SetUint64(currentTerm, 0), // an interrupted bootstrap may have left a term
		s.logs.Set(lastCandidate, []byte(s.config.Node)),
		s.logs.SetUint64(lastVoteTerm, term),
	)
	if err != nil {
		return fmt.Errorf("join the cluster: %w", err)
	}
	return s.startRaft(bootstrap)
}

// raiseTermToLastVote raises the stored term to the term of the last vote. startEmpty can leave it lower.
func (s *Store) raiseTermToLastVote() error {
	term, err := s.storedTerm(currentTerm)
	if err != nil {
		return err
	}
	voteTerm, err := s.storedTerm(lastVoteTerm)
	if err != nil || voteTerm <= term {
		return err
	}
	return s.logs.SetUint64(currentTerm, voteTerm)
}

// tryToForm makes one attempt to join or form a cluster. If Raft cannot start yet, the error says why.
// Otherwise, bootstrap reports whether this is a new cluster, and term is the latest term in which the node
// might have voted.
func (s *Store) tryToForm(ctx context.Context) (bootstrap bool, term uint64, err error) {
	answers, silent := s.peers.helloAllWithErrors(ctx, s.knownNodes())
	if err := s.checkOwnNameUnused(ctx); err != nil {
		return false, 0, err
	}
	if err := s.checkMayJoinUnencrypted(answers); err != nil {
		return false, 0, err
	}
	// If any node belongs to an established cluster, join that cluster instead of forming a new one.
	for _, id := range slices.Sorted(maps.Keys(answers)) {
		answer := answers[id]
		if answer.Phase == phaseRunning {
			s.awaitsCluster.Store(true)
			s.callers.add(id, answer.Address)
			term, err := s.joinThrough(ctx, id, answers)
			return false, term, err
		}
		term = max(term, answer.Term)
	}
	// A member that this node has heard from earlier proves that a cluster exists, even if it is silent now.
	for _, id := range s.callers.ids() {
		if address := s.callers.address(id); answers[id].GetAddress() != address {
			s.awaitsCluster.Store(true)
			return false, 0, fmt.Errorf("node %s at %s belongs to an existing cluster, but is not responding; if that cluster is permanently gone, restart this node", id, address)
		}
	}
	s.awaitsCluster.Store(false)
	if len(s.config.InitialNodes) == 0 || s.config.Standby {
		return false, 0, errors.New("no node of the cluster is responding" + describeSilence(silent))
	}
	for _, id := range s.config.InitialNodes {
		answer, ok := answers[id]
		switch {
		case id == s.config.Node:
		case !ok:
			return false, 0, fmt.Errorf("initial node %s is not responding (%v); a new cluster forms only when all initial nodes respond", id, silent[id])
		case answer.Phase == phaseFresh && !answer.Certain:
			return false, 0, fmt.Errorf("initial node %s has not yet reported whether it has a log, or is waiting for an existing cluster", id)
		case len(answer.InitialNodes) > 0 && !slices.Equal(answer.InitialNodes, s.initialNodes()):
			// Two different lists can have disjoint majorities, and each majority would elect its own leader.
			return false, 0, fmt.Errorf("initial_nodes is %v on %s, but %v here; a new cluster forms when the lists are the same", answer.InitialNodes, id, s.initialNodes())
		}
	}
	return true, term, nil
}

// describeSilence formats the error of one unreachable node as a suffix for a message.
func describeSilence(silent map[string]error) string {
	if len(silent) == 0 {
		return ""
	}
	id := slices.Min(slices.Collect(maps.Keys(silent)))
	return fmt.Sprintf("; %s: %v", id, silent[id])
}

// joinThrough sends Join to a leader named in the Hello responses, and returns that leader's term.
// runningNode is the id of a node that has a log, for the error message.
func (s *Store) joinThrough(ctx context.Context, runningNode string, answers map[string]*statev1.HelloResponse) (term uint64, err error) {
	err = fmt.Errorf("node %s belongs to a cluster that has no leader now: electing one requires a majority of its voters, each with its data", runningNode)
	for _, answer := range answers {
		if answer.Leader == "" || answer.Leader == s.config.Node {
			continue
		}
		err = s.join(ctx, answer.Leader, true)
		if errors.Is(err, fault.Denied) {
			return 0, err
		}
		if err != nil {
			continue
		}
		return s.announceDisk(ctx, answer.Leader, answers)
	}
	return 0, err
}

// announceDisk assigns a disk number (see stale_disk.go) after a successful Join, and sends it to the leader
// and the nodes that have answered. It returns the leader's term, which is at least the term of the Join.
func (s *Store) announceDisk(ctx context.Context, leader string, answers map[string]*statev1.HelloResponse) (term uint64, err error) {
	ctx, cancel := context.WithTimeout(ctx, membershipTimeout)
	defer cancel()
	if answers[leader], err = s.peers.hello(ctx, leader); err != nil {
		return 0, fault.FromGRPC(err)
	}
	if err := s.admitDisk(datadir.Admission{Disk: s.nextDiskNumber(answers), Site: answers[leader].Site.GetId()}); err != nil {
		return 0, err
	}
	// The leader must learn the number. Otherwise an older disk could rejoin as this node, only to be
	// evicted by this disk later.
	if _, err := s.peers.hello(ctx, leader); err != nil {
		return 0, fault.FromGRPC(err)
	}
	s.peers.helloAll(ctx, slices.Collect(maps.Keys(answers)))
	return answers[leader].Term, nil
}

// join asks the leader to add this node. empty is set if the node has no log.
func (s *Store) join(ctx context.Context, leader string, empty bool) error {
	ctx, cancel := context.WithTimeout(ctx, membershipTimeout)
	defer cancel()
	client, err := s.peers.peer(leader)
	if err != nil {
		return err
	}
	joined, err := client.Join(ctx, &statev1.JoinRequest{Address: s.address, Empty: empty, Standby: s.config.Standby})
	if err == nil && empty { // inherit the pause, or a node added to a clone could delete files: see moved.go
		s.setMovedFrom(joined.MovedFrom)
	}
	return fault.FromGRPC(err)
}

// initialNodes returns the nodes with which this one would form a cluster, sorted.
func (s *Store) initialNodes() []string {
	if s.config.Standby {
		return nil
	}
	return slices.Sorted(slices.Values(s.config.InitialNodes))
}

// initialConfiguration returns the Raft configuration of a new cluster. It is identical on all initial
// nodes, so each can safely bootstrap with it.
func (s *Store) initialConfiguration() raft.Configuration {
	ids := slices.Clone(s.config.InitialNodes)
	slices.Sort(ids)
	var c raft.Configuration
	for _, id := range ids {
		// Raft uses node ids as addresses, and dialRaft resolves them.
		c.Servers = append(c.Servers, raft.Server{Suffrage: raft.Voter, ID: raft.ServerID(id), Address: raft.ServerAddress(id)})
	}
	return c
}
