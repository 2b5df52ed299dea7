package store

import (
	"cmp"
	"context"
	"log/slog"
	"slices"

	"acquired/fsm/system"
)

// If all voters have new addresses, the cluster was either moved or cloned, and it cannot tell which. A clone
// shares its file stores with the original, and could delete files that the original still needs. The cluster
// therefore pauses file deletions until an operator resumes them, and so its other effects on the original's users:
// see rpc.Server.MayBeClone. A node records the pause by keeping its previous address in MovedFrom.
//
// Each node decides this from site.json before it serves, and not from the log. The pause therefore needs
// no leader and no new format, and a restore cannot end it. See docs/adr/0054-stale-disks.md.

// DeletionsPaused reports whether deletions are paused because, as far as this node knows, every voter has
// moved.
func (s *Store) DeletionsPaused() bool {
	return s.movedFrom() != "" && s.machine.Position().Format >= system.Resume.Since
}

// ResumeDeletions accepts the members' new addresses, and reports whether deletions were paused. Call it on
// the leader. A member that is unreachable now resumes when it next exchanges Hello with a resumed voter.
func (s *Store) ResumeDeletions(ctx context.Context) (wasPaused bool) {
	if s.movedFrom() == "" {
		return false
	}
	s.setMovedFrom("")
	s.peers.helloAll(ctx, s.otherMembers())
	return true
}

func (s *Store) movedFrom() string { return s.site.record.Load().MovedFrom }

// recordedAddress returns the node's last accepted address. It is empty for a new node, and if the previous
// release did not record one.
func (r *siteRecord) recordedAddress() string { return cmp.Or(r.MovedFrom, r.Address) }

// compareWithRecordedAddress sets MovedFrom if the node's address has changed, unless its port is random. It
// must run before the node makes or serves a call.
func (s *Store) compareWithRecordedAddress(recorded string) {
	s.site.update(func(record *siteRecord) {
		record.Address, record.MovedFrom = s.address, ""
		if recorded != s.address && !s.config.RandomPort {
			record.MovedFrom = recorded
		}
	})
}

// notePeerMove clears MovedFrom when this node meets a voter that has not moved, because in a clone every voter
// has moved. The address of a standby (a permanent non-voter) proves nothing about the cluster, so a standby also
// copies MovedFrom from a voter that has moved.
func (s *Store) notePeerMove(id, peerMovedFrom string) {
	hasMoved, peerHasMoved := s.movedFrom() != "", peerMovedFrom != ""
	r := s.raft.Load()
	if hasMoved == peerHasMoved || r == nil || id == s.config.Node {
		return
	}
	if peerHasMoved && !s.isStandby(s.config.Node) {
		return
	}
	if voters, err := s.voters(r); err == nil && slices.Contains(voters, id) {
		s.setMovedFrom(peerMovedFrom)
	}
}

func (s *Store) setMovedFrom(address string) {
	if address == s.movedFrom() {
		return
	}
	s.site.update(func(record *siteRecord) { record.MovedFrom = address })
	s.saveSite()
	if address == "" {
		s.log.LogAttrs(s.life, slog.LevelInfo, "recorded the address of this node", slog.String("address", s.address))
	}
}
