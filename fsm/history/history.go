package history

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/system"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Commands of the package.
var Commands command.Set

// Schema lists the tables of the package. The machine also opens kv.HistorySchema.
var Schema kv.Schema

// The calls that manage the history.
var (
	Status       = command.DefineQuery(&Commands, "history.status", command.Public[*pb.HistoryStatusRequest], status)
	SetRetention = command.Since(format, command.Audited(
		command.Essential(command.Define(&Commands, "history.set_retention", maySetRetention, setRetention)), noteSetRetention))
)

const (
	// format is the first that keeps history.
	format = 4

	defaultDays = 3660
	maxDays     = 36_500
	// The feed of changes has its own retention.
	defaultFeedDays = 7
	maxFeedDays     = 366
	// maxGaps is how many gaps from rebuilds are remembered. When one more is added, the start of the history moves
	// past the oldest gap.
	maxGaps = 100
	// prunedPerEntry is the maximum number of old record changes that one log entry deletes.
	prunedPerEntry = 4096
)

// head is the single record that says which times the history of permissions covers, and its retention in days.
type head struct {
	// start is the earliest log time for which nothing is missing.
	start int64
	// fromEmpty is set if nothing existed before start.
	fromEmpty bool
	days      uint32
	// oldest and last are the moments of the first and the last change that is kept. oldest is zero if
	// there is none.
	oldest, last kv.Moment
	gaps         []gap
	// feedDays is the retention of the feed of changes, or 0 for the default. Since format 11.
	feedDays uint32
}

// gap is a period that the history does not cover: the time between a backup and the rebuild of a cluster from that
// backup. until is excluded.
type gap struct{ from, until int64 }

func (g *gap) fields(f kv.Fields) kv.Fields { return f.Int(&g.from, &g.until) }

func (h *head) fields(f kv.Fields) kv.Fields {
	f = f.Int(&h.start).Bool(&h.fromEmpty).Uint32(&h.days).With(h.oldest.Fields, h.last.Fields)
	f = kv.List(f, &h.gaps, maxGaps, (*gap).fields)
	if f.End(h.feedDays == 0) {
		return f
	}
	return f.Uint32(&h.feedDays)
}

const theHead = kv.StringKey("head")

// heads is outside the state hash, like the history itself, so that a restored state can have the hash
// of its backup.
var heads = kv.NewTable(&Schema, "history/head", (*head).fields, func(head) kv.StringKey { return theHead }, kv.Resident|kv.Bookkeeping)

// horizon returns the earliest log time within the retention.
func (h *head) horizon(now int64) int64 { return now - int64(h.days)*calendar.Day }

// Retention returns how long history is kept, in nanoseconds.
func Retention(r kv.Reader) int64 {
	h, _ := heads.Get(r, theHead)
	return int64(cmp.Or(h.days, defaultDays)) * calendar.Day
}

// FeedRetention returns how long the feed of changes is kept, in nanoseconds.
func FeedRetention(r kv.Reader) int64 {
	h, _ := heads.Get(r, theHead)
	return int64(h.feedDaysOrDefault()) * calendar.Day
}

func (h *head) feedDaysOrDefault() uint32 { return cmp.Or(h.feedDays, defaultFeedDays) }

// earliest returns the earliest log time that can be asked about.
func (h *head) earliest(now int64) int64 { return max(h.start, h.horizon(now)) }

func (h *head) needsPruning(now int64) bool {
	return h.oldest != kv.Moment{} && h.oldest.Time <= h.horizon(now)
}

// Save adds a command's changes to the history. The machine calls it after the command has ended, so this work is
// outside the command's budget. It is still bounded, because it is proportional to the command's writes.
func Save(tx *command.Tx) {
	tx.SetHistoryFormat(tx.Format)
	if tx.HasUnsavedHistory() {
		save(tx, kv.Cause{Index: tx.Index, Command: tx.Command, By: tx.Caller.Principal})
	}
}

// SaveExpiry is Save for what has expired at the start of a log entry.
func SaveExpiry(tx *command.Tx) {
	tx.SetHistoryFormat(tx.Format)
	if tx.HasUnsavedHistory() {
		save(tx, kv.Cause{Index: tx.Index, Command: "expiry", By: command.System})
	}
}

func save(tx *command.Tx, cause kv.Cause) {
	h, ok := heads.Get(tx, theHead)
	if !ok {
		tx.DiscardHistory()
		return
	}
	last := tx.SaveHistory(h.last, tx.Time, cause)
	if last == h.last {
		return
	}
	if h.oldest == (kv.Moment{}) {
		h.oldest = kv.Moment{Time: tx.Time}
	}
	h.last = last
	heads.Put(tx.Tx, h)
}

// EndEntry starts the history once the cluster has its format, and prunes some of what is too old.
func EndEntry(tx *command.Tx) {
	h := heads.Ref(tx, theHead)
	switch {
	case h == nil && system.CurrentFormat(tx) >= format:
		heads.Put(tx.Tx, head{start: tx.Time, fromEmpty: tree.Count(tx) == 0, days: defaultDays})
	case h != nil && h.needsPruning(tx.Time):
		prune(tx, *h)
	}
}

func prune(tx *command.Tx, h head) {
	h.start, h.fromEmpty = h.earliest(tx.Time), false
	h.oldest = tx.PruneHistory(h.oldest, h.start, prunedPerEntry)
	h.gaps = slices.DeleteFunc(slices.Clone(h.gaps), func(g gap) bool { return g.until <= h.start })
	heads.Put(tx.Tx, h)
}

// Due asks for another log entry in 100 ms while pruning is behind. Otherwise ordinary log entries are enough.
func Due(r kv.Reader, now int64) (nanos int64, ok bool) {
	h := heads.Ref(r, theHead)
	return now + calendar.Second/10, h != nil && h.needsPruning(now)
}

// AfterRestore updates the history as the last step of a restore. An existing cluster keeps its own history, in
// which the restore is one more change. A new cluster takes the backup's history, and records the time since the
// backup as a gap.
func AfterRestore(tx *command.Tx, r *command.Restore) {
	tx.SetHistoryFormat(tx.Format)
	cause := kv.Cause{Index: tx.Index, Command: "cluster.restore", By: r.Record.By}
	h, clusterHasHistory := heads.Get(r.Cluster, theHead)
	saved, backupHasHistory := heads.Get(r.Backup, theHead)
	switch {
	case clusterHasHistory && r.SharedIndex > 0:
		if saved.start > h.start { // the backup lacks the oldest changes, so take them all from the cluster
			tx.PruneHistory(kv.Moment{}, math.MaxInt64, math.MaxInt)
		}
		h.last = tx.ContinueHistory(r.Cluster, h.last, tx.Time, cause)
	case backupHasHistory:
		h = saved
		h.last = tx.SaveHistory(h.last, tx.Time, cause)
		h.addGap(gap{r.Record.BackupTime + 1, tx.Time})
	default:
		h = head{start: tx.Time, days: max(h.days, defaultDays)}
	}
	h.oldest = kv.OldestChange(tx)
	heads.Put(tx.Tx, h)
}

func (h *head) addGap(g gap) {
	if g.from >= g.until {
		return
	}
	if len(h.gaps) == maxGaps {
		h.start, h.fromEmpty, h.gaps = max(h.start, h.gaps[0].until), false, h.gaps[1:]
	}
	h.gaps = append(slices.Clone(h.gaps), g)
}

func status(v *command.ReadView, _ *pb.HistoryStatusRequest) (*pb.HistoryStatus, error) {
	h, ok := heads.Get(v, theHead)
	if !ok {
		return &pb.HistoryStatus{}, nil
	}
	res := &pb.HistoryStatus{StartUnixNanos: h.earliest(v.Time), RetentionDays: h.days, FeedRetentionDays: h.feedDaysOrDefault()}
	for _, g := range h.gaps {
		res.Gaps = append(res.Gaps, &pb.HistoryPeriod{FromUnixNanos: g.from, UntilUnixNanos: g.until})
	}
	return res, nil
}

func maySetRetention(_ kv.Reader, req *pb.SetHistoryRetentionRequest) ([]command.Need, error) {
	if req.FeedDays > maxFeedDays {
		return nil, fault.Invalid.New("invalid retention of %d days for the feed of changes: it must be 1 to %d days", req.FeedDays, maxFeedDays)
	}
	if req.Days == 0 && req.FeedDays == 0 || req.Days > maxDays {
		return nil, fault.Invalid.New("invalid retention of %d days: it must be 1 to %d days", req.Days, maxDays)
	}
	return []command.Need{{Operation: command.Admin, Path: path.Root}}, nil
}

func setRetention(tx *command.Tx, req *pb.SetHistoryRetentionRequest) (*pb.SetHistoryRetentionResponse, error) {
	h, ok := heads.Get(tx, theHead)
	if !ok {
		return nil, errNoHistory()
	}
	if req.Days != 0 {
		tx.Note(&command.Note{What: fmt.Sprintf("end the retention of %d days", h.days)})
		h.days = req.Days
	}
	if req.FeedDays != 0 {
		tx.Note(&command.Note{What: fmt.Sprintf("end the feed's retention of %d days", h.feedDaysOrDefault())})
		h.feedDays = req.FeedDays
	}
	heads.Put(tx.Tx, h)
	return &pb.SetHistoryRetentionResponse{Index: tx.Index}, nil
}

func noteSetRetention(req *pb.SetHistoryRetentionRequest) *command.Note {
	what := fmt.Sprintf("keep the history of permissions for %d days", req.Days)
	switch {
	case req.FeedDays != 0 && req.Days != 0:
		what += fmt.Sprintf(" and the feed of changes for %d days", req.FeedDays)
	case req.FeedDays != 0:
		what = fmt.Sprintf("keep the feed of changes for %d days", req.FeedDays)
	}
	return &command.Note{What: what, Accounts: []path.Path{path.Root}}
}

func errNoHistory() error {
	return fault.Conflict.New("the history of permissions requires format %d: run `acquired cluster upgrade`", format)
}
