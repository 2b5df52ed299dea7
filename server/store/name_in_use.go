package store

import (
	"context"
	"slices"
	"sync"

	"acquired/proto/fault"
)

// This file stops a new node from taking the name of a running member.
//
// When an empty node (one without a Raft log) joins, it replaces the member that has the same name. This is
// how a failed machine is replaced, and it is only correct if the member has stopped. A clone, such as a
// machine started with a copy of a member's configuration, must not evict the original. So both the leader
// and the empty node look for a running node with that name and a log, and refuse the join if they find one.
//
// The refusal is final. A clone that kept retrying would evict the original as soon as the original
// rebooted.

// checkMemberStopped runs on the leader, and returns an error if the member named id is still running. It
// tries every known address for that name, because the newest address usually belongs to the empty node.
func (s *Store) checkMemberStopped(ctx context.Context, id string) error {
	if !slices.Contains(s.members(), id) {
		return nil
	}
	current, _ := s.AddressOf(id)
	addresses := append(s.gossipedAddresses(id), current, s.callers.address(id), s.site.record.Load().Members[id])
	return s.checkNameUnused(ctx, id, addresses)
}

// checkOwnNameUnused runs on the empty node, and returns an error if a node with a log is running under the
// same name. It catches three cases that the leader's check misses: the leader runs an earlier release, this
// node is a clone of the leader, or several clones would form a cluster among themselves.
func (s *Store) checkOwnNameUnused(ctx context.Context) error {
	addresses := s.gossipedAddresses(s.config.Node)
	others := slices.DeleteFunc(addresses, func(address string) bool { return address == s.address })
	return s.checkNameUnused(ctx, s.config.Node, others)
}

// checkNameUnused probes the addresses in parallel. It returns fault.Denied if a node named id responds at
// any of them and has a log.
func (s *Store) checkNameUnused(ctx context.Context, id string, addresses []string) error {
	addresses = slices.DeleteFunc(addresses, func(address string) bool { return address == "" })
	slices.Sort(addresses)
	addresses = slices.Compact(addresses)

	hasLog := make([]bool, len(addresses))
	var group sync.WaitGroup
	for i, address := range addresses {
		group.Go(func() { hasLog[i] = s.answersWithLog(ctx, id, address) })
	}
	group.Wait()
	if i := slices.Index(hasLog, true); i >= 0 {
		refusal := fault.Denied.New("node name in use: node %s is already running with its data at %s, and an empty node can only replace a stopped one (see docs/runbooks/replace-a-node.md)",
			id, addresses[i])
		return refusal.With("running_at", addresses[i])
	}
	if ctx.Err() != nil {
		return fault.Unserved(fault.Definite, "the call timed out or was cancelled while checking whether node %s is still running", id)
	}
	return nil
}

// answersWithLog reports whether a node named id responds at the address and has a Raft log. A node does not
// count if its site (the cluster that it belongs to) has been superseded by another. When the leader checks,
// a node from a different site does not count either.
func (s *Store) answersWithLog(ctx context.Context, id, address string) bool {
	ctx, cancel := context.WithTimeout(ctx, silentAfter)
	defer cancel()
	answer, isForeign, err := s.greet(ctx, id, address)
	if err != nil || isForeign || answer.Site.GetSuccessor() != nil {
		return false
	}
	return answer.Phase != phaseFresh
}
