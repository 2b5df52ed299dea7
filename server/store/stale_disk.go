package store

import (
	"cmp"
	"fmt"
	"maps"
	"time"

	statev1 "acquired/proto/acquired/state/v1"
	"acquired/server/store/datadir"
)

// Raft assumes that a member's disk never reverts to an earlier state, but machines are replaced, cloned and
// restored from images. To detect this, nodes remember the newest version of each other's disks, and
// exchange these versions in every Hello. A node stops if it hears of a newer version of its own disk. Each
// node checks only itself, so a delayed message does no harm. See docs/adr/0054-stale-disks.md.

// maxKnownDisks is how many disks a node tracks before it forgets those of removed nodes.
const maxKnownDisks = 256

// diskVersion orders a node's data directories by Number, and copies of the same directory by Index.
type diskVersion struct {
	// Number rises each time that the node joins with an empty directory.
	Number uint64
	// Index is the last log index that the directory has recorded as committed.
	Index uint64
}

func (v diskVersion) isNewerThan(other diskVersion) bool {
	return cmp.Or(cmp.Compare(v.Number, other.Number), cmp.Compare(v.Index, other.Index)) > 0
}

// ownDisk describes a data directory that has joined a cluster.
type ownDisk struct {
	datadir.Admission
	// endAtStart is the last index of its log or snapshot when the process started.
	endAtStart uint64
}

// openOwnDisk sets s.ownDisk at startup. It stays nil if the directory has no log, and so has not joined.
func (s *Store) openOwnDisk() error {
	if s.phase() == phaseFresh {
		s.site.update(func(record *siteRecord) { record.Disks = nil }) // an empty node may form another cluster
		return nil
	}
	last, err := s.logs.LastIndex()
	if err != nil {
		return err
	}
	snapshot, _, err := s.states.Record()
	if err != nil {
		return err
	}
	s.ownDisk.Store(&ownDisk{Admission: s.data.Identity.Admission, endAtStart: max(last, snapshot.Index)})
	return nil
}

// admitDisk records that this empty data directory has joined, which makes the node's earlier directories
// stale.
func (s *Store) admitDisk(a datadir.Admission) error {
	if err := s.data.WriteIdentity(datadir.Owner{Cluster: s.config.Cluster, Node: s.config.Node}, a); err != nil {
		return fmt.Errorf("cannot record the disk number that identifies this data directory: %w", err)
	}
	s.ownDisk.Store(&ownDisk{Admission: a})
	return nil
}

// nextDiskNumber returns a number for a new disk: the current time in milliseconds, raised if necessary to
// exceed every known number of this node.
func (s *Store) nextDiskNumber(answers map[string]*statev1.HelloResponse) uint64 {
	number := uint64(max(s.clock.System().UnixMilli(), 1))
	if own := s.ownDisk.Load(); own != nil { // an earlier attempt to join has announced it
		number = max(number, own.Disk+1)
	}
	for _, answer := range answers {
		known := answer.Disks.GetNodes()[s.config.Node]
		number = max(number, known.GetNumber()+1)
	}
	return number
}

// diskSite returns the id of the site that this directory has joined, or 0.
func (s *Store) diskSite() uint64 {
	own := s.ownDisk.Load()
	if own == nil {
		return 0
	}
	return cmp.Or(s.site.record.Load().Site.ID, own.Site)
}

// reportDisks lists the known disk versions, including this node's own, for a Hello message.
func (s *Store) reportDisks() *statev1.DiskReport {
	report := &statev1.DiskReport{Site: s.diskSite(), Nodes: make(map[string]*statev1.Disk)}
	if report.Site == 0 {
		return report
	}
	saved := s.site.saved.Load().Disks
	for id, known := range s.site.record.Load().Disks {
		report.Nodes[id] = &statev1.Disk{Number: known.Number, Index: known.Index, Saved: saved[id].Number >= known.Number}
	}
	report.Nodes[s.config.Node] = &statev1.Disk{Number: s.ownDisk.Load().Disk, Index: s.committed.load().index, Saved: true}
	return report
}

// trustsReport reports whether an authenticated node's disk report can be used: it must be for this site,
// and the sender must not have been removed.
func (s *Store) trustsReport(node string, report *statev1.DiskReport) bool {
	site := s.diskSite()
	return site != 0 && report.GetSite() == site && !s.wasRemoved(node)
}

// compareDisks processes a peer's disk report. It quarantines this node if the report shows that its disk is
// stale, and records newer versions of the other nodes' disks.
func (s *Store) compareDisks(node string, report *statev1.DiskReport) {
	if !s.trustsReport(node, report) {
		return
	}
	if err := s.checkOwnDisk(node, report.Nodes[s.config.Node]); err != nil {
		s.quarantine(err)
	}
	hasNewNumber := false
	s.site.update(func(record *siteRecord) {
		disks := make(map[string]diskVersion)
		maps.Copy(disks, record.Disks)
		for id, reported := range report.Nodes {
			version := diskVersion{reported.GetNumber(), reported.GetIndex()}
			if id != s.config.Node && version.isNewerThan(disks[id]) {
				hasNewNumber = hasNewNumber || version.Number > disks[id].Number
				disks[id] = version
			}
		}
		if len(disks) > maxKnownDisks {
			maps.DeleteFunc(disks, func(id string, _ diskVersion) bool { return s.wasRemoved(id) })
		}
		record.Disks = disks
	})
	if hasNewNumber { // a change of Index alone can wait for watchMembers to save it
		s.saveSite()
	}
}

// checkOwnDisk returns an error if a peer has reported a newer version of this node's disk.
func (s *Store) checkOwnDisk(peerID string, known *statev1.Disk) error {
	own := s.ownDisk.Load()
	// A power cut can lose the latest commit mark but not the log, so the end of the log counts too.
	held := max(own.endAtStart, s.committed.load().index)
	switch {
	case known.GetNumber() > own.Disk:
		joined := time.UnixMilli(int64(known.Number)).UTC().Format(time.RFC3339)
		return fmt.Errorf("%s was replaced: another data directory joined with that name at %s, according to %s; if that one is in use, keep this node stopped",
			s.config.Node, joined, peerID)
	case known.GetNumber() == own.Disk && known.GetIndex() > held:
		return fmt.Errorf("the data directory is out of date: it ends at entry %d, but %s knows that %s had entry %d, so it is a copy or was restored from one",
			held, peerID, s.config.Node, known.Index)
	}
	return nil
}
