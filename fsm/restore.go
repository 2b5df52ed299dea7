package fsm

import (
	"acquired/fsm/audit"
	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/identity"
	"acquired/fsm/internal/erasure"
	"acquired/fsm/internal/history"
	"acquired/fsm/internal/pause"
	"acquired/fsm/kv"
	"acquired/fsm/system"
	"acquired/proto/fault"
)

// RestoreOptions are what the server knows about a restore.
type RestoreOptions struct {
	// By restores the backup.
	By command.Caller
	// Now is the leader's clock, in nanoseconds since 1970. Zero means the cluster's log time.
	Now int64
	// SameName is set if the backup was saved by a cluster of this name.
	SameName bool
	// SavedAt are the addresses of the members of the cluster that saved the backup.
	SavedAt []string
	// Resealed are the backup's secrets, encrypted with the cluster's root key.
	Resealed command.Resealed
	// Entropy is random, and salts the restore's audit lines. Without it, their erased words can be guessed.
	Entropy []byte
}

// Restored is the outcome of a restore. Below format 4, only RemovedIssuers is set.
type Restored struct {
	command.RestoreRecord
	command.RestoreReport
}

// A rebuilt cluster cannot know which numbers were used after the backup, by the lost cluster or by one
// that was rebuilt before. It continues at the number that each sequence would have reached at its
// highest rate since their common origin. That depends on the time alone, not on the backup.
const (
	// spareAge is added to every age, for bursts and for differences between clocks.
	spareAge = 100 * calendar.Second
	// maxIndex keeps the numbers that hold an index in their upper bits, such as fencing tokens,
	// within a signed 64-bit integer, with room to grow.
	maxIndex = 1 << 42
)

// keptChangesFormat is the first format in which the audit line of a restore lists how the result differs
// from the backup. The lines of the commands that made those changes are dropped.
const keptChangesFormat = 5

// Restore turns the state of a backup, which no machine has open, into the next state of a cluster.
// It calls the restore hook of every domain. From format 4 it also moves the log index and all
// counters past every number that may have been used, and records the restore. The cluster must apply
// no command between the state that is passed here and the restored one.
func Restore(backup kv.Engine, cluster kv.Reader, options RestoreOptions) (Restored, error) {
	store := kv.Open(backup, schemas()...)
	defer store.Retire()
	saved := store.View()
	defer saved.Close()
	r := &command.Restore{Cluster: cluster, Backup: saved, SameName: options.SameName, Resealed: options.Resealed}
	format := max(system.CurrentFormat(saved), system.CurrentFormat(cluster))
	at := positionOf(saved)
	var origin system.Origin
	if format < 4 {
		at.index++
		at.time = max(at.time, positionOf(cluster).time) // log time never runs back
	} else {
		describeRestore(r, options)
		origin = commonOrigin(r)
		r.Age = r.Record.Time - origin.Time
		r.Record.Index = max(positionOf(cluster).index, highestUsed(r, at.index, system.EntriesPerSecond)) + 1
		at.index, at.time = r.Record.Index, r.Record.Time
		if r.Record.Rebuild && at.index > maxIndex {
			return Restored{}, fault.Conflict.New("the backup is from %s and it is now %s, so the log index would pass its limit of %d: check the leader's clock",
				calendar.Format(r.Record.BackupTime), calendar.Format(at.time), uint64(maxIndex))
		}
	}
	tx := &command.Tx{Tx: store.Begin(), Index: at.index, Time: at.time, Entropy: options.Entropy, Entry: new(command.Entry)}
	if format >= 4 {
		tx.Format, tx.Caller, tx.Command = format, options.By, "cluster.restore"
		tx.Commands = make(map[string]*command.Definition) // requests that have lapsed decode theirs
		for _, d := range Domains {
			tx.Hooks = append(tx.Hooks, d.Hooks)
			for _, definition := range d.Commands.Commands {
				tx.Commands[definition.Name] = definition
			}
		}
		system.SetOrigin(tx, origin)
		raiseCounters(tx, r)
	}
	if format >= system.SiteFormat {
		system.RestoreSite(tx, r, options.SavedAt)
	}
	if format >= keptChangesFormat {
		tx.RecordChanges()
	}
	for _, d := range Domains {
		if d.Restore != nil {
			d.Restore(tx, r)
		}
	}
	keepFormat3OnRestore(tx, r)
	if format >= 4 {
		audit.End(tx, nil)
		tx.Configuring = false
		system.RecordRestore(tx, r.Record)
		pause.Begin(tx, r)
		tx.CountWork()
		expire(tx) // log time has moved on, and no query may see what has lapsed since the backup
		history.AfterRestore(tx, r)
		erasure.AfterRestore(tx)
	}
	tx.Hash()
	positions.Put(tx.Tx, at)
	tx.Commit()
	return Restored{r.Record, r.Report}, nil
}

// Inherit is Restore by the cluster itself, at its log time. It returns the issuers that were removed
// because sealed lacks their secrets, and panics where Restore returns an error.
func Inherit(backup kv.Engine, cluster kv.Reader, same bool, sealed identity.Secrets) (removed []string) {
	options := RestoreOptions{By: command.Caller{Principal: command.System}, SameName: same, Resealed: command.Resealed(sealed)}
	restored, err := Restore(backup, cluster, options)
	if err != nil {
		panic(err)
	}
	return restored.RemovedIssuers
}

// describeRestore works out what the cluster knows of the backup.
func describeRestore(r *command.Restore, options RestoreOptions) {
	saved, current := positionOf(r.Backup), positionOf(r.Cluster)
	shared := sharedHistory(r.Cluster, r.Backup, r.SameName)
	r.SharedIndex, r.SharedTime = shared.index, shared.time
	r.Record = command.RestoreRecord{
		Time: max(saved.time, current.time, options.Now), By: options.By.Principal,
		BackupIndex: saved.index, BackupTime: saved.time, Rebuild: !shared.complete,
	}
}

// commonOrigin returns an origin that covers the numbers of both the backup and the cluster.
func commonOrigin(r *command.Restore) system.Origin {
	ours, ok := system.OriginOf(r.Cluster)
	if !ok {
		ours = system.OriginAt(positionOf(r.Cluster).index, r.Record.Time)
	}
	theirs, ok := system.OriginOf(r.Backup)
	switch {
	case ok:
	case !r.Record.Rebuild:
		return ours
	default:
		theirs = system.OriginAt(r.Record.BackupIndex, r.Record.BackupTime)
		theirs.WideUntil = system.AlwaysWide
	}
	return ours.Merge(theirs)
}

// highestUsed returns the highest number of a sequence that may have been used without the cluster's
// knowledge, given the highest in the backup.
func highestUsed(r *command.Restore, saved, perSecond uint64) uint64 {
	if !r.Record.Rebuild {
		return saved
	}
	// The second is higher only if the sequence has exceeded its rate, as in an import into a new cluster.
	return max(usedIn(r.Age+spareAge, perSecond), saved+usedIn(unknownTime(r), perSecond))
}

func usedIn(nanos int64, perSecond uint64) uint64 {
	milliseconds := uint64(nanos) / (calendar.Second / 1000)
	return perSecond * milliseconds / 1000
}

// unknownTime returns the age of the backup, with the spare.
func unknownTime(r *command.Restore) int64 {
	// Rebuilds in quick succession share the spare. If each added its own, they would get ahead of a
	// later rebuild from the first backup.
	since := r.Record.BackupTime - spareAge
	for _, earlier := range system.Restores(r.Backup) {
		if earlier.Rebuild {
			since = max(since, earlier.Time)
		}
	}
	return r.Record.Time - since
}

// raiseCounters moves every counter past the numbers that may have been used since the backup.
func raiseCounters(tx *command.Tx, r *command.Restore) {
	for _, d := range Domains {
		for _, counter := range d.Schema.Counters() {
			saved := counter.Last(tx)
			last := max(counter.Last(r.Cluster), highestUsed(r, saved, counter.PerSecond))
			if last > saved {
				counter.Raise(tx.Tx, last)
			}
		}
	}
}
