package store

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/hashicorp/raft"

	"acquired/fsm/core/command"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
	"acquired/server/transport/call"
)

// A site is one running copy of a cluster. When a cluster is rebuilt from a backup, the new site gets a higher
// generation, and supersedes the nodes of the old one (docs/adr/0050).
//
// A superseded node never runs Raft or gossip again. It keeps running to tell the other old nodes, to
// send clients to its successor, and to let an operator read its data.

// successor is the site that has superseded a node.
type successor struct {
	ID, Generation uint64
	FormedWithID   bool
	Addresses      []string
}

const maxSuccessorAddresses = 16

func (n *successor) describe() *statev1.Site {
	return &statev1.Site{Id: n.ID, FormedWithId: n.FormedWithID, Generation: n.Generation, TookOver: true, Addresses: n.Addresses}
}

// isSupersededBy reports whether the other site has taken over from this one.
func (r *siteRecord) isSupersededBy(other *statev1.Site) bool {
	if !r.isForeign(other) || !other.TookOver || other.Drill {
		return false
	}
	// Generations are timestamps. A take-over from before this site began was not meant to replace it.
	return other.Generation > max(r.Site.Generation, r.Site.Began)
}

// meetSite handles the site that an authenticated peer reports, and stops this node if that site supersedes it.
// If the peer is itself superseded, its successor counts instead.
func (s *Store) meetSite(node string, other *statev1.Site) {
	if other.GetSuccessor() != nil {
		other = other.Successor
	}
	record := s.refreshSite()
	if !record.isSupersededBy(other) || s.wasRemoved(node) {
		return
	}
	if known := record.Successor; known != nil && known.Generation >= other.Generation {
		// The successor is already known. Store it again only to learn its addresses, which a node
		// discards when its own address changes.
		learnsAddresses := known.ID == other.Id && known.Generation == other.Generation && len(known.Addresses) == 0 && len(other.Addresses) > 0
		if !learnsAddresses {
			return
		}
	}
	addresses := other.Addresses[:min(len(other.Addresses), maxSuccessorAddresses)]
	s.site.update(func(record *siteRecord) {
		record.Successor = &successor{ID: other.Id, Generation: other.Generation, FormedWithID: other.FormedWithId, Addresses: addresses}
	})
	s.site.end()
	s.saveSite()
}

// wasRemoved reports whether an operator has removed the node. A removed node may still have a valid certificate,
// but must not be trusted.
func (s *Store) wasRemoved(node string) bool {
	view := s.machine.View(command.Caller{})
	defer view.Close()
	return system.Removed(view, node)
}

// CheckCurrent returns an error if the node is superseded. Its detail "stale" makes clients try other nodes.
func (s *Store) CheckCurrent() error {
	record := s.site.record.Load()
	if record.Successor == nil {
		return nil
	}
	newer := record.Successor.Generation
	refusal := fault.Unserved(fault.Definite, "node %s is superseded by a rebuilt cluster: it has generation %d, and the cluster was rebuilt as generation %d",
		s.config.Node, record.Site.Generation, newer)
	return refusal.With("stale", s.config.Node).With("superseded_by", strconv.FormatUint(newer, 10))
}

// CheckCurrentForRead is like CheckCurrent, but lets an operator read from a superseded node at the read level
// "any".
func (s *Store) CheckCurrentForRead(c *call.Info) error {
	if c.Caller.Operator && c.Consistency == call.ReadAny {
		return nil
	}
	return s.CheckCurrent()
}

// WhileCurrent returns a context that ends when the node is superseded.
func (s *Store) WhileCurrent() context.Context { return s.site.current }

// askFormerMembers runs before Raft starts. If the cluster was rebuilt while this node was down, or its
// disk is stale, the node finds out before it can vote or acknowledge a write.
func (s *Store) askFormerMembers() {
	members := s.refreshSite().Members
	s.greetAll(s.life, slices.Collect(maps.Values(members)), helloTimeout)
}

// retireWhenSuperseded ends the node's part in Raft and gossip once it has met a newer generation.
func (s *Store) retireWhenSuperseded() {
	select {
	case <-s.site.current.Done():
	case <-s.life.Done():
		return
	}
	s.log.LogAttrs(s.life, slog.LevelError, "this node is superseded, and has stopped serving", slog.Any("reason", s.CheckCurrent()))
	s.reportHealth()
	s.drainAndStopRaft()
	if err := s.applyWholeLog(); err != nil {
		s.log.LogAttrs(s.life, slog.LevelError, "the state lacks the end of the log", slog.Any("error", err))
	}
	if s.gossip != nil { // the successor may have a node with this id
		_ = s.gossip.Stop(s.life) // CloseNetwork logs the error
	}
}

// drainAndStopRaft waits for the proposals in progress, which a stopped Raft might never answer.
func (s *Store) drainAndStopRaft() {
	s.membership.Lock()
	defer s.membership.Unlock()
	select {
	case <-s.writes.shut():
	case <-time.After(enqueueTimeout):
	case <-s.life.Done():
	}
	s.StopRaft()
}

// applyWholeLog makes every write in the log readable. No leader will ever say which are committed, so
// the last few may be writes whose callers got no answer.
func (s *Store) applyWholeLog() error {
	index, err := s.logs.LastIndex()
	if err != nil {
		return err
	}
	if index > s.machine.Position().Index {
		var last raft.Log
		if err := s.logs.GetLog(index, &last); err != nil {
			return fmt.Errorf("log entry %d: %w", index, err)
		}
		if err := s.replayThrough(last.Index, last.Term); err != nil {
			return err
		}
	}
	s.fresh.mu.Lock()
	defer s.fresh.mu.Unlock()
	s.fresh.incomplete = false
	return nil
}
