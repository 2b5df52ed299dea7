package drive

import (
	"fmt"
	"iter"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// maxExpiredPerEntry limits the timers that fire, and the rows that are purged, in one log entry. Commands do not
// wait for the backlog.
const maxExpiredPerEntry = 1000

// timerKind identifies the type of record that a timer belongs to. The values are stored, so they must not change.
type timerKind uint8

const (
	uploadTimer timerKind = iota
	versionTimer
	trashTimer
	shareTimer
	billingTimer
	vacatedNameTimer
)

// timer schedules work on the record with the given id at a log time. Timers are sorted by time.
type timer struct {
	at   int64
	kind timerKind
	id   command.ID
}

func (d *timer) fields(f kv.Fields) kv.Fields {
	return f.Int(&d.at).Uint8((*uint8)(&d.kind)).With(d.id.Fields)
}

// AppendKey implements kv.Key.
func (d timer) AppendKey(b []byte) []byte {
	return d.id.AppendKey(append(kv.AppendUint64Key(b, uint64(d.at)), byte(d.kind)))
}

var timers = kv.NewTable(&Schema, "drive/due", (*timer).fields, func(d timer) timer { return d }, 0)

// reschedule moves a timer from the time was to the time at, and returns at. A time of 0 means no timer, so it also
// creates and cancels timers.
func reschedule(tx *command.Tx, kind timerKind, id command.ID, was, at int64) int64 {
	if was != 0 {
		timers.Delete(tx.Tx, timer{was, kind, id})
	}
	if at == 0 {
		return 0
	}
	timers.Insert(tx.Tx, timer{at, kind, id})
	if g := globalsOf(tx); g.nextDue == 0 || at < g.nextDue {
		g.nextDue = at
		globalTable.Put(tx.Tx, g)
	}
	return at
}

// Due returns the log time at which Expire next has work.
func Due(r kv.Reader, now int64) (nanos int64, ok bool) {
	g := globalsOf(r)
	if g.purging {
		return now + 1, true
	}
	return g.nextDue, g.nextDue != 0
}

// Expire deletes expired uploads, older versions, trash entries and shares, bills drives, and purges deleted items.
// Nothing depends on its timing, so it always reports that it is done.
func Expire(tx *command.Tx) (all bool) {
	g := globalsOf(tx)
	if g.nextDue != 0 && g.nextDue <= tx.Time {
		tx.Caller, tx.Command, tx.RequestID = command.Caller{Principal: command.System}, "drive.expire", ""
		fireTimers(tx, g.nextDue)
	}
	if globalsOf(tx).purging {
		if tx.Format >= 4 { // purging can delete shares, which writes an audit line
			tx.Caller, tx.Command, tx.RequestID = command.Caller{Principal: command.System}, "drive.expire", ""
		}
		purge(tx)
	}
	return true
}

// fireTimers runs the timers that are due, up to the limits of one log entry, and then updates globals.nextDue.
func fireTimers(tx *command.Tx, from int64) {
	e := newEdit(tx)
	for _, t := range firstN(timers.Between(tx, timer{at: from}, timer{at: tx.Time + 1}), maxExpiredPerEntry) {
		if tx.StepDone() {
			break
		}
		if timers.Ref(tx, t) == nil { // an earlier timer deleted this one
			continue
		}
		timers.Delete(tx.Tx, t)
		switch t.kind {
		case uploadTimer:
			upload, _ := uploads.Get(tx, t.id)
			e.expireUpload(&upload)
		case versionTimer:
			expireVersion(e, t.id)
		case trashTimer:
			expireTrash(e, t.id)
		case shareTimer:
			s, _ := shares.Get(tx, t.id)
			s.delete(tx)
		case vacatedNameTimer:
			vacatedNames.Delete(tx.Tx, t.id)
		case billingTimer:
			e.update(t.id, func(d *drive) { d.closeDay(tx) })
		}
	}
	if err := e.finish(); err != nil {
		panic(fmt.Sprintf("drive: freeing space was refused: %v", err))
	}
	g := globalsOf(tx)
	g.nextDue = 0
	for _, t := range firstN(timers.From(tx, timer{at: from}), 1) {
		g.nextDue = t.at
	}
	globalTable.Put(tx.Tx, g)
}

// firstN collects up to n elements. The scan is then closed, so the caller may modify the table.
func firstN[T any](all iter.Seq[T], n int) (some []T) {
	for one := range all {
		if len(some) >= n {
			break
		}
		some = append(some, one)
	}
	return some
}

// queueForPurge moves a detached item below purgeRoot or destroyRoot, where the purge will delete it.
func queueForPurge(tx *command.Tx, it item, root command.ID) {
	it.parent, it.name = root, serialName(tx.NewID())
	it.drive = none
	items.Put(tx.Tx, it)
	g := globalsOf(tx)
	g.purging = true
	globalTable.Put(tx.Tx, g)
}

func queueRootForPurge(tx *command.Tx, id command.ID) {
	root := mustItem(tx, id)
	items.Delete(tx.Tx, root.key())
	queueForPurge(tx, root, purgeRoot)
}

// purge deletes up to maxExpiredPerEntry rows below the purge roots. It does not update their tallies.
func purge(tx *command.Tx) {
	budget := maxExpiredPerEntry
	for _, root := range []command.ID{destroyRoot, purgeRoot} {
		for budget > 0 {
			batch := firstN(children(tx, root, ""), budget)
			if len(batch) == 0 {
				break
			}
			for _, it := range batch {
				if budget > 0 {
					budget -= purgeItem(tx, it, root, budget)
				}
			}
		}
	}
	if budget > 0 {
		g := globalsOf(tx)
		g.purging = false
		globalTable.Put(tx.Tx, g)
	}
}

// purgeItem deletes a child of a purge root, or as much of it as the budget allows. The children of a folder move
// up to the purge root, to be deleted later. It returns the number of rows that it changed.
func purgeItem(tx *command.Tx, it item, root command.ID, budget int) (rows int) {
	if it.folder {
		for _, child := range firstN(children(tx, it.id, it.purged), budget) {
			items.Delete(tx.Tx, child.key())
			it.purged = child.name
			reschedule(tx, trashTimer, child.id, child.removal.due, 0)
			child.removal = removal{}
			queueForPurge(tx, child, root)
			rows++
		}
	} else {
		for _, older := range firstN(olderVersionsOf(tx, it.id, none), budget) {
			deleteOlderVersion(tx, older, root == destroyRoot)
			rows++
		}
		if tx.Format >= 4 {
			rows += purgeStaleObjects(tx, it.id, root == destroyRoot, budget-rows)
		}
	}
	if rows == budget {
		items.Put(tx.Tx, it)
		return rows
	}
	for _, s := range firstN(sharesByTarget.Scan(tx, it.id, nil, false), maxShares) {
		s.delete(tx)
		rows++
	}
	items.Delete(tx.Tx, it.key())
	if !it.folder {
		deleteVersion(tx, it.current, root == destroyRoot)
	}
	return rows + 1
}
