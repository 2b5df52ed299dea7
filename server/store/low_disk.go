package store

import (
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"acquired/fsm"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
)

// All members store the same data, so their disks fill together, and a node exits when a write to its log fails.
// While any voter is low on space, the leader therefore proposes only essential commands, such as deletions: see
// command.Essential. The condition is not replicated state. Each node measures its own disk and reports the result
// in its Hello responses, so a newly elected leader already knows which voters are low.

const (
	// The default minimum of free space is a quarter of the disk, within these bounds. The upper bound leaves room
	// for the log, the stored responses and the state that is not flushed yet.
	smallestDefaultMinFree = 128 << 20
	largestDefaultMinFree  = 1 << 30
	// The disk is measured at every heartbeat, and also whenever the leader has proposed remeasureBytes.
	remeasureBytes = 1 << 20
)

// minFree returns the free space below which the disk is low. configured is 0 for the default.
func (d disk) minFree(configured uint64) uint64 {
	if configured != 0 {
		return configured
	}
	return min(max(d.size/4, smallestDefaultMinFree), largestDefaultMinFree)
}

// isLow reports whether the disk is low on space. A disk that was low recovers only when it has a tenth more than
// the minimum, so that writes do not stop and start with every compaction.
func (d disk) isLow(configured uint64, wasLow bool) bool {
	if d.size == 0 { // the disk could not be measured
		return false
	}
	minFree := d.minFree(configured)
	if wasLow && d.free >= minFree {
		return d.free-minFree < minFree/10
	}
	return d.free < minFree
}

// diskSpace is what the node knows about its own disk.
type diskSpace struct {
	measuring sync.Mutex
	low       atomic.Bool
	// proposed counts the bytes of entries since the last measurement.
	proposed atomic.Int64
	// reserved is the space that previews of restores need to extract their archives.
	reserved atomic.Int64
}

// measureDisk updates diskSpace, and logs a change.
func (s *Store) measureDisk() {
	s.space.measuring.Lock()
	defer s.space.measuring.Unlock()
	s.space.proposed.Store(0)
	room, wasLow := s.diskRoom(), s.space.low.Load()
	// A write can also lack space on a disk that reports plenty, for example under a quota.
	low := room.isLow(s.config.Limits.MinFreeBytes, wasLow) || s.diskWait.IsWaiting()
	if low == wasLow {
		return
	}
	s.space.low.Store(low)
	level, message := slog.LevelInfo, "disk space is sufficient again"
	if low {
		level, message = slog.LevelError, "disk space is low"
	}
	s.log.LogAttrs(s.life, level, message,
		slog.Uint64("free_bytes", room.free), slog.Uint64("min_free_bytes", room.minFree(s.config.Limits.MinFreeBytes)))
}

// lowDiskVoters returns the voters that are low on disk space, in order. A member that has stopped
// answering does not count: a majority can work without it.
func (s *Store) lowDiskVoters() (voters []string) {
	low := s.peerHealth.lowOnDisk()
	if s.space.low.Load() {
		low = append(low, s.config.Node)
	}
	r := s.raft.Load()
	if len(low) == 0 || r == nil {
		return nil
	}
	return votersAmong(low, r.GetConfiguration().Configuration())
}

func votersAmong(ids []string, c raft.Configuration) (voters []string) {
	for _, member := range c.Servers {
		if member.Suffrage == raft.Voter && slices.Contains(ids, string(member.ID)) {
			voters = append(voters, string(member.ID))
		}
	}
	slices.Sort(voters)
	return voters
}

// lowDiskRefusal returns the fault for commands of the entry that are not essential, or nil if there
// is enough space. The detail low_disk tells clients that an immediate retry cannot help.
func (s *Store) lowDiskRefusal(entry *statev1.Entry) *fault.Fault {
	size := 0
	for _, c := range entry.Commands {
		size += len(c.Body)
	}
	if s.space.proposed.Add(int64(size)) >= remeasureBytes {
		s.measureDisk()
	}
	voters := strings.Join(s.lowDiskVoters(), ", ")
	if voters == "" {
		return nil
	}
	return fault.Unserved(fault.Definite, "disk space is low on %s, so the cluster refuses writes that add data: "+
		"reads and deletions still work, and writes resume when an operator has freed space", voters).With("low_disk", voters)
}

// proposeEssential proposes the essential commands of the entry, and refuses the others.
func (s *Store) proposeEssential(r *raft.Raft, entry *statev1.Entry, refusal *fault.Fault) ([]fsm.Result, error) {
	results := make([]fsm.Result, len(entry.Commands))
	essential := &statev1.Entry{UnixNanos: entry.UnixNanos}
	var positions []int
	for i, c := range entry.Commands {
		if !isEssential(s.machine, c) {
			results[i] = fsm.Result{Command: c.Name, Err: refusal}
			continue
		}
		essential.Commands = append(essential.Commands, c)
		positions = append(positions, i)
	}
	if len(positions) == 0 {
		return results, nil
	}
	applied, err := s.appendEntry(r, essential)
	if err != nil || len(applied) == 0 {
		return nil, err
	}
	for i, position := range positions {
		results[position] = applied[i]
	}
	return results, nil
}

func isEssential(m *fsm.Machine, c *statev1.Command) bool {
	d, ok := m.Command(c.Name)
	if !ok || d.Essential == nil {
		return false
	}
	req, err := d.Decode(c.Body)
	return err == nil && d.Essential(req)
}
