package tree

import (
	"iter"
	"slices"

	"acquired/fsm/command"
	"acquired/fsm/internal/permission"
	"acquired/fsm/kv"
	"acquired/fsm/path"
)

// Event is a change of the tree, kept for those who watch it.
type Event struct {
	ID    command.ID
	Nanos int64
	What  What
	Path  path.Path
	// From is what a moved node was called before.
	From path.Path
	// Tag and Unique are of the annotation.
	Tag    string
	Unique uint64
	// Sets are the role sets of the View clauses that governed the path when the
	// change was made: before it, for a removal. Hidden is set when there was no
	// such clause, or when they have more than MaxEventRoles roles: then only
	// operators are told.
	Sets   [][]path.Path
	Hidden bool
	// TakesGrants is set if a grant of View could have made a difference. Its subject then needs only Strict,
	// the sets of the clauses that were no defaults.
	TakesGrants bool
	Strict      [][]path.Path
	// Denied has the Born of those who were denied View.
	Denied []uint64
}

func (e *Event) fields(f kv.Fields) kv.Fields {
	f = f.With(e.ID.Fields).Int(&e.Nanos).Uint8((*uint8)(&e.What)).Path(&e.Path, &e.From).Text(&e.Tag)
	f = f.Uint(&e.Unique).Bool(&e.Hidden)
	const maxSets = (1 + path.MaxDepth) * MaxAnnotations * MaxSets
	f = kv.List(f, &e.Sets, maxSets, setFields)
	if f.End(!e.TakesGrants && len(e.Strict) == 0 && len(e.Denied) == 0) {
		return f
	}
	f = kv.List(f.Bool(&e.TakesGrants), &e.Strict, maxSets, setFields)
	return kv.List(f, &e.Denied, MaxEventRoles, func(born *uint64, f kv.Fields) kv.Fields { return f.Uint(born) })
}

// What says what happened.
type What uint8

// These are stored: never change one.
const (
	Created What = iota + 1
	Removed
	Moved
	Annotated
	Unannotated
)

var whatNames = [...]string{Created: "created", Removed: "removed", Moved: "moved", Annotated: "annotated", Unannotated: "unannotated"}

// String gives the name in the API.
func (w What) String() string { return whatNames[w] }

const (
	// MaxEvents is how many of the newest events are kept at least. There may be
	// eventLot more.
	MaxEvents = 1 << 20
	// eventLot is how many are dropped at once: to find the oldest reads all that
	// the entry has changed so far, which may be much.
	eventLot = 1024
)

var events = kv.NewTable(&Schema, "tree/event", (*Event).fields,
	func(e Event) command.ID { return e.ID }, 0)

// MaxEventRoles is how many roles of View clauses, and how many denials of View, are kept with an event.
const MaxEventRoles = 1024

// kept says which events there are.
type kept struct {
	count  uint64
	oldest command.ID
	// dropped is the index of the newest event that is not kept any more.
	dropped uint64
}

func (k *kept) fields(f kv.Fields) kv.Fields {
	return f.Uint(&k.count).With(k.oldest.Fields).Uint(&k.dropped)
}

const theKept = kv.StringKey("events")

var keptEvents = kv.NewTable(&Schema, "tree/events_kept", (*kept).fields, func(kept) kv.StringKey { return theKept }, kv.Resident)

// note keeps the event of a change at the path, which must exist now.
func note(tx *command.Tx, e Event) {
	e.ID, e.Nanos = tx.NewID(), tx.Time
	e.setAudience(tx)
	events.Insert(tx.Tx, e)
	k, _ := keptEvents.Get(tx, theKept)
	k.count++
	if k.count >= MaxEvents+eventLot {
		dropOldest(tx, &k)
	}
	keptEvents.Put(tx.Tx, k)
}

// setAudience records who may View the path of the event.
func (e *Event) setAudience(tx *command.Tx) {
	var sets, strict [][]path.Path
	hasClause, hasDefault := false, false
	for above := range e.Path.Ancestors() {
		for _, c := range Clauses(tx, above) {
			if c.Operation != command.View || !c.InForce(tx.Time) || c.Local && above != e.Path {
				continue
			}
			hasClause, hasDefault = true, hasDefault || c.Default
			sets = append(sets, c.Sets...)
			if !c.Default {
				strict = append(strict, c.Sets...)
			}
		}
	}
	sets, roles := distinct(tx, sets)
	denied := deniedView(tx, e.Path)
	if roles > MaxEventRoles || len(denied) > MaxEventRoles {
		e.Hidden = true
		return
	}
	e.Sets, e.Hidden, e.Denied = sets, !hasClause, denied
	if hasDefault || !hasClause && tx.Format >= permission.Format {
		e.TakesGrants = true
		e.Strict, _ = distinct(tx, strict)
	}
}

// deniedView returns the Born of those who are denied View on a path, up to one more than MaxEventRoles.
func deniedView(tx *command.Tx, p path.Path) (denied []uint64) {
	for above := range p.Ancestors() {
		if mark := permission.Denials.MarkAt(tx, above); mark == nil || !mark.HadView {
			continue
		}
		for rule := range permission.Denials.At(tx, above) {
			if rule.Has(tx.Time, command.View) {
				denied = append(denied, rule.Subject.Born)
			}
			if len(denied) > MaxEventRoles {
				return denied
			}
		}
	}
	return denied
}

// distinct keeps of equal sets the first, and counts the roles of those it keeps.
func distinct(tx *command.Tx, sets [][]path.Path) (kept [][]path.Path, roles int) {
	for _, set := range sets {
		kv.MeterOf(tx).Charge(len(kept) / 8) // for the comparisons
		if slices.ContainsFunc(kept, func(other []path.Path) bool { return slices.Equal(set, other) }) {
			continue
		}
		kept = append(kept, set)
		if roles += len(set); roles > MaxEventRoles {
			break
		}
	}
	return kept, roles
}

func dropOldest(tx *command.Tx, k *kept) {
	drop := make([]command.ID, 0, eventLot)
	for e := range events.From(tx, k.oldest) {
		k.oldest = e.ID
		if len(drop) == eventLot {
			break
		}
		drop = append(drop, e.ID)
		k.dropped = e.ID.Index
	}
	for _, id := range drop {
		events.Delete(tx.Tx, id)
	}
	k.count -= uint64(len(drop))
}

// Events gives the events after the id, in order.
func Events(r kv.Reader, after command.ID) iter.Seq[Event] {
	return func(yield func(Event) bool) {
		for e := range events.From(r, after) {
			if e.ID != after && !yield(e) {
				return
			}
		}
	}
}

// EventsDropped gives the index of the newest event that is not kept any more.
func EventsDropped(r kv.Reader) uint64 {
	k, _ := keptEvents.Get(r, theKept)
	return k.dropped
}

// NoteAnnotation keeps the event of an annotation that others hung on a node.
func NoteAnnotation(tx *command.Tx, what What, p path.Path, tag string, unique uint64) {
	note(tx, Event{What: what, Path: p, Tag: tag, Unique: unique})
}
