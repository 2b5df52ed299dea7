package audit

import (
	"slices"
	"strconv"

	"acquired/fsm/command"
	"acquired/fsm/internal/personal"
	"acquired/fsm/kv"
)

// justErased is what the current step of an erasure has removed from one line or entry.
type justErased struct {
	person uint64
	words  ErasedWords
}

func (e *justErased) fields(f kv.Fields) kv.Fields { return e.words.fields(f.Uint(&e.person)) }

type justErasedKey struct {
	person uint64
	id     command.ID
}

func (k justErasedKey) AppendKey(b []byte) []byte {
	return k.id.AppendKey(kv.AppendUint64Key(b, k.person))
}

// unrecorded is empty between log entries.
var unrecorded = kv.NewTable(&Schema, "ledger/audit_erasing", (*justErased).fields,
	func(e justErased) justErasedKey { return justErasedKey{e.person, e.words.ID} }, kv.Resident|kv.Bookkeeping)

// NoteErased adds to the line that the current step of a person's erasure ends with.
func NoteErased(tx *command.Tx, person uint64, words ErasedWords) {
	earlier, _ := unrecorded.Get(tx, justErasedKey{person, words.ID})
	words.Positions = slices.Concat(earlier.words.Positions, words.Positions)
	unrecorded.Put(tx.Tx, justErased{person, words})
}

// maxErasedPerLine is how many lines and entries the line of an erasure lists.
const maxErasedPerLine = 1000

// recordErasure ends a step with lines that list what it removed.
func recordErasure(tx *command.Tx, p *personal.Person) {
	var erased []ErasedWords
	for _, e := range slices.Collect(unrecorded.All(tx)) {
		if e.person == p.ID {
			erased = append(erased, e.words)
			unrecorded.Delete(tx.Tx, justErasedKey{p.ID, e.words.ID})
		}
	}
	// The step belongs to no caller's command.
	system := *tx
	system.Caller, system.Command, system.RequestID = command.Caller{Principal: command.System}, "audit.erase", ""
	for from := range slices.Chunk(erased, maxErasedPerLine) {
		add(&system, &Line{
			Principal: command.System,
			What:      "erase person " + strconv.FormatUint(p.ID, 10) + " from the audit log and the journal",
			Details:   "lines and entries " + strconv.Itoa(len(from)),
			Erasure:   Erasure{Person: p.ID, From: from},
		})
	}
}
