package store

import (
	"context"
	"maps"
	"slices"

	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
)

// This file keeps the data of encrypted nodes from reaching a plain disk by mistake. A later warning would be too
// late: once a node has stored the state in plain text, only a new disk removes all traces.

// checkMayJoinUnencrypted runs on an empty node before it joins or forms a cluster. If it has no disk key, and one of
// the nodes that have answered has, it returns fault.Denied, which stops the node.
func (s *Store) checkMayJoinUnencrypted(answers map[string]*statev1.HelloResponse) error {
	if s.config.DiskKey != nil || s.config.JoinUnencrypted {
		return nil
	}
	for _, id := range slices.Sorted(maps.Keys(answers)) {
		if answers[id].GetHasDiskKey() {
			refusal := fault.Denied.New("node %s encrypts its disk, but %s has no disk key: set disk_key to a key's file, "+
				"or to none to store the data in plain text (see docs/runbooks/encrypt-a-disk.md)", id, s.config.Node)
			return refusal.With("reason", "no_disk_key")
		}
	}
	return nil
}

// UnencryptedMembers returns the sorted ids of the members that are known to have no disk key. It leaves out those that
// do not answer, because a restore must be possible while a node is down. The node must be a member.
func (s *Store) UnencryptedMembers(ctx context.Context) (ids []string) {
	if s.config.DiskKey == nil {
		ids = append(ids, s.config.Node)
	}
	for id, answer := range s.peers.helloAll(ctx, s.otherMembers()) {
		if !answer.GetHasDiskKey() {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}
