package drive

import (
	"fmt"
	"iter"

	"acquired/fsm/command"
	"acquired/fsm/kv"
)

// maxDue is how many things expire, and how many rows are purged, with one log entry. Commands do not
// wait for the rest.
const maxDue = 1000

// dueKind says what a due row is for. The numbers are stored.
type dueKind uint8

const (
	uploadDue dueKind = iota
	versionDue
	trashDue
	shareDue
	billingDue
	vacancyDue
)

type due struct {
	at   int64
	kind dueKind
	id   command.ID
}

func (d *due) fields(f kv.Fields) kv.Fields {
	return f.Int(&d.at).Uint8((*uint8)(&d.kind)).With(d.id.Fields)
}

// AppendKey implements kv.Key.
func (d due) AppendKey(b []byte) []byte {
	return d.id.AppendKey(append(kv.AppendUint64Key(b, uint64(d.at)), byte(d.kind)))
}

var dues = kv.NewTable(&Schema, "drive/due", (*due).fields, func(d due) due { return d }, 0)

// reschedule moves a due row from one time to another, and returns the new time. 0 is never.
func reschedule(tx *command.Tx, kind dueKind, id command.ID, was, at int64) int64 {
	if was != 0 {
		dues.Delete(tx.Tx, due{was, kind, id})
	}
	if at == 0 {
		return 0
	}
	dues.Insert(tx.Tx, due{at, kind, id})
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

// Expire ends uploads, older versions, trash entries and shares, bills drives, and purges what was
// deleted. Nothing depends on it being punctual, so it always reports that it is done.
func Expire(tx *command.Tx) (all bool) {
	g := globalsOf(tx)
	if g.nextDue != 0 && g.nextDue <= tx.Time {
		tx.Caller, tx.Command, tx.RequestID = command.Caller{Principal: command.System}, "drive.expire", ""
		expireDue(tx, g.nextDue)
	}
	if globalsOf(tx).purging {
		if tx.Format >= 4 { // it can end shares, which has an audit line
			tx.Caller, tx.Command, tx.RequestID = command.Caller{Principal: command.System}, "drive.expire", ""
		}
		purge(tx)
	}
	return true
}

func expireDue(tx *command.Tx, from int64) {
	e := newEdit(tx)
	for _, d := range first(dues.Between(tx, due{at: from}, due{at: tx.Time + 1}), maxDue) {
		if tx.StepDone() {
			break
		}
		if dues.Ref(tx, d) == nil { // an earlier one deleted its record
			continue
		}
		dues.Delete(tx.Tx, d)
		switch d.kind {
		case uploadDue:
			u, _ := uploads.Get(tx, d.id)
			e.expireUpload(&u)
		case versionDue:
			expireVersion(e, d.id)
		case trashDue:
			expireTrash(e, d.id)
		case shareDue:
			s, _ := shares.Get(tx, d.id)
			s.delete(tx)
		case vacancyDue:
			vacancies.Delete(tx.Tx, d.id)
		case billingDue:
			e.update(d.id, func(d *drive) { d.closeDay(tx) })
		}
	}
	if err := e.finish(); err != nil {
		panic(fmt.Sprintf("drive: freeing space was refused: %v", err))
	}
	g := globalsOf(tx)
	g.nextDue = 0
	for _, d := range first(dues.From(tx, due{at: from}), 1) {
		g.nextDue = d.at
	}
	globalTable.Put(tx.Tx, g)
}

// first returns at most n elements, so that the caller can change the table that they came from.
func first[T any](all iter.Seq[T], n int) (some []T) {
	for one := range all {
		if len(some) >= n {
			break
		}
		some = append(some, one)
	}
	return some
}

// discard hands an item that is in no folder over to the purge.
func discard(tx *command.Tx, it item, root command.ID) {
	it.parent, it.name, it.drive = root, serialName(tx.NewID()), none
	items.Put(tx.Tx, it)
	g := globalsOf(tx)
	g.purging = true
	globalTable.Put(tx.Tx, g)
}

func discardRoot(tx *command.Tx, id command.ID) {
	root := mustItem(tx, id)
	items.Delete(tx.Tx, root.key())
	discard(tx, root, purgeRoot)
}

// purge deletes up to maxDue rows below the purge roots. Their tallies are no longer kept.
func purge(tx *command.Tx) {
	budget := maxDue
	for _, root := range []command.ID{destroyRoot, purgeRoot} {
		for budget > 0 {
			batch := first(children(tx, root, ""), budget)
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

// purgeItem deletes a child of a purge root, or as much of it as the budget allows. It returns the
// number of rows that it changed.
func purgeItem(tx *command.Tx, it item, root command.ID, budget int) (rows int) {
	if it.folder {
		for _, child := range first(children(tx, it.id, it.purged), budget) {
			items.Delete(tx.Tx, child.key())
			it.purged = child.name
			reschedule(tx, trashDue, child.id, child.removal.due, 0)
			child.removal = removal{}
			discard(tx, child, root)
			rows++
		}
	} else {
		for _, o := range first(oldersOf(tx, it.id, none), budget) {
			deleteOlder(tx, o, root == destroyRoot)
			rows++
		}
		if tx.Format >= 4 {
			rows += purgeRemnants(tx, it.id, root == destroyRoot, budget-rows)
		}
	}
	if rows == budget {
		items.Put(tx.Tx, it)
		return rows
	}
	for _, s := range first(sharesByTarget.Scan(tx, it.id, nil, false), maxShares) {
		s.delete(tx)
		rows++
	}
	items.Delete(tx.Tx, it.key())
	if !it.folder {
		deleteVersion(tx, it.current, root == destroyRoot)
	}
	return rows + 1
}
