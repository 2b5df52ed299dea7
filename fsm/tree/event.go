package tree

import (
	"iter"
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree/grants"
)

// Event records one change of the tree, for clients that watch it. It includes a copy of the rules for View
// on its path, so that package acl can decide who may see the event after those rules have changed.
type Event struct {
	ID    command.ID
	Nanos int64 // the log time
	What  What
	Path  path.Path
	// From is the old path, in a Moved event.
	From path.Path
	// Tag and Unique identify the annotation, in an Annotated or Unannotated event.
	Tag    string
	Unique uint64

	// Sets are the role sets of the View clauses that applied to the path just after the change or, if the
	// node was removed, just before it.
	Sets [][]path.Path
	// Hidden is set if no View clause applied, or if the rules exceeded MaxEventRoles. A hidden event is only shown
	// to operators and, if TakesGrants is set, to principals that have a grant of View.
	Hidden bool
	// TakesGrants is set if a grant of View could give access where the clauses did not. A principal with
	// such a grant only has to satisfy Strict, the sets of the clauses that were not defaults.
	TakesGrants bool
	Strict      [][]path.Path
	// Denied holds the node ids of the principals that were denied View.
	Denied []uint64
}

func (e *Event) fields(f kv.Fields) kv.Fields {
	f = f.With(e.ID.Fields).Int(&e.Nanos).Uint8((*uint8)(&e.What)).Path(&e.Path, &e.From).Text(&e.Tag)
	f = f.Uint(&e.Unique).Bool(&e.Hidden)
	const maxSets = (1 + path.MaxDepth) * MaxAnnotations * MaxSets
	f = kv.List(f, &e.Sets, maxSets, setFields)
	// The remaining fields are omitted if they are empty, so older records keep their encoding.
	if f.End(!e.TakesGrants && len(e.Strict) == 0 && len(e.Denied) == 0) {
		return f
	}
	f = kv.List(f.Bool(&e.TakesGrants), &e.Strict, maxSets, setFields)
	return kv.List(f, &e.Denied, MaxEventRoles, func(nodeID *uint64, f kv.Fields) kv.Fields { return f.Uint(nodeID) })
}

// What is the type of an event.
type What uint8

// These values are stored, and must never change.
const (
	Created What = iota + 1
	Removed
	Moved
	Annotated
	Unannotated
)

var whatNames = [...]string{Created: "created", Removed: "removed", Moved: "moved", Annotated: "annotated", Unannotated: "unannotated"}

// String returns the event type's name in the API.
func (w What) String() string { return whatNames[w] }

const (
	// MaxEvents is the number of recent events that are always retained. Up to eventDropBatch older ones
	// may remain too.
	MaxEvents = 1 << 20
	// eventDropBatch is the number of events that are deleted together. Finding the oldest event is
	// expensive, because the scan reads all the writes of the current log entry.
	eventDropBatch = 1024
)

var events = kv.NewTable(&Schema, "tree/event", (*Event).fields,
	func(e Event) command.ID { return e.ID }, 0)

// MaxEventRoles is the maximum number of roles in Event.Sets, and of principals in Event.Denied.
const MaxEventRoles = 1024

// eventRetention is the single record that tracks which events are still stored.
type eventRetention struct {
	count uint64
	// oldest is the id of the oldest stored event, or zero if none has been deleted yet.
	oldest command.ID
	// droppedIndex is the log index of the newest deleted event.
	droppedIndex uint64
}

func (retention *eventRetention) fields(f kv.Fields) kv.Fields {
	return f.Uint(&retention.count).With(retention.oldest.Fields).Uint(&retention.droppedIndex)
}

const retentionKey = kv.StringKey("events")

var retentionTable = kv.NewTable(&Schema, "tree/events_kept", (*eventRetention).fields,
	func(eventRetention) kv.StringKey { return retentionKey }, kv.Resident)

// recordEvent stores an event, and deletes the oldest ones if there are too many. The node at e.Path must
// exist, so that its rules can be copied.
func recordEvent(tx *command.Tx, e Event) {
	e.ID = tx.NewID()
	e.Nanos = tx.Time
	e.setAudience(tx)
	events.Insert(tx.Tx, e)

	retention, _ := retentionTable.Get(tx, retentionKey)
	retention.count++
	if retention.count >= MaxEvents+eventDropBatch {
		dropOldestEvents(tx, &retention)
	}
	retentionTable.Put(tx.Tx, retention)
}

// setAudience copies the clauses and denials for View on the event's path into the event.
func (e *Event) setAudience(tx *command.Tx) {
	var sets, strict [][]path.Path
	var hasClause, hasDefault bool
	for ancestor := range e.Path.Ancestors() { // includes the path itself
		for _, c := range Clauses(tx, ancestor) {
			reachesPath := !c.Local || ancestor == e.Path
			if c.Operation != command.View || !c.InForce(tx.Time) || !reachesPath {
				continue
			}
			hasClause = true
			sets = append(sets, c.Sets...)
			if c.Default {
				hasDefault = true
			} else {
				strict = append(strict, c.Sets...)
			}
		}
	}
	sets, roleCount := distinctSets(tx, sets)
	denied := deniedView(tx, e.Path)
	if roleCount > MaxEventRoles || len(denied) > MaxEventRoles {
		e.Hidden = true
		return
	}
	e.Sets = sets
	e.Hidden = !hasClause
	e.Denied = denied
	// A grant only matters if it waives a default clause, or if there is no clause at all.
	if hasDefault || (!hasClause && tx.Format >= grants.Format) {
		e.TakesGrants = true
		e.Strict, _ = distinctSets(tx, strict)
	}
}

// deniedView returns the node ids of the principals that are denied View on a path. It stops as soon as
// they exceed MaxEventRoles.
func deniedView(tx *command.Tx, p path.Path) (denied []uint64) {
	for above := range p.Ancestors() {
		if mark := grants.Denials.MarkAt(tx, above); mark == nil || !mark.HadView {
			continue
		}
		for rule := range grants.Denials.At(tx, above) {
			if rule.Has(tx.Time, command.View) {
				denied = append(denied, rule.Subject.NodeID)
			}
			if len(denied) > MaxEventRoles {
				return denied
			}
		}
	}
	return denied
}

// distinctSets returns the sets without duplicates, in their original order, and their total number of
// roles. It stops as soon as that exceeds MaxEventRoles.
func distinctSets(tx *command.Tx, sets [][]path.Path) (distinct [][]path.Path, roleCount int) {
	for _, set := range sets {
		kv.MeterOf(tx).Charge(len(distinct) / 8) // for the comparisons
		if slices.ContainsFunc(distinct, func(other []path.Path) bool { return slices.Equal(set, other) }) {
			continue
		}
		distinct = append(distinct, set)
		roleCount += len(set)
		if roleCount > MaxEventRoles {
			break
		}
	}
	return distinct, roleCount
}

// dropOldestEvents deletes one batch of events and updates retention, which the caller must store.
func dropOldestEvents(tx *command.Tx, retention *eventRetention) {
	drop := make([]command.ID, 0, eventDropBatch)
	for e := range events.From(tx, retention.oldest) {
		retention.oldest = e.ID
		if len(drop) == eventDropBatch {
			break
		}
		drop = append(drop, e.ID)
		retention.droppedIndex = e.ID.Index
	}
	for _, id := range drop {
		events.Delete(tx.Tx, id)
	}
	retention.count -= uint64(len(drop))
}

// Events yields the events after the given id, oldest first.
func Events(r kv.Reader, after command.ID) iter.Seq[Event] {
	return func(yield func(Event) bool) {
		for e := range events.From(r, after) {
			if e.ID != after && !yield(e) {
				return
			}
		}
	}
}

// EventsDropped returns the log index of the newest deleted event, or 0 if none has been deleted.
func EventsDropped(r kv.Reader) uint64 {
	retention, _ := retentionTable.Get(r, retentionKey)
	return retention.droppedIndex
}

// NoteAnnotation records an event for an annotation that was written or removed. Functions such as
// PutClause and PutText leave this to their callers.
func NoteAnnotation(tx *command.Tx, what What, p path.Path, tag string, unique uint64) {
	recordEvent(tx, Event{What: what, Path: p, Tag: tag, Unique: unique})
}
