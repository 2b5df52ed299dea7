package audit

import (
	"slices"
	"strconv"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/personal"
)

// pendingErasure holds the words that the current step of an erasure has removed from one line or entry.
type pendingErasure struct {
	person uint64
	words  ErasedWords
}

func (e *pendingErasure) fields(f kv.Fields) kv.Fields { return e.words.fields(f.Uint(&e.person)) }

type pendingErasureKey struct {
	person uint64
	id     command.ID
}

func (k pendingErasureKey) AppendKey(b []byte) []byte {
	return k.id.AppendKey(kv.AppendUint64Key(b, k.person))
}

// pendingErasures collects erased words until recordErasure logs them. It is empty between log entries.
var pendingErasures = kv.NewTable(&Schema, "ledger/audit_erasing", (*pendingErasure).fields,
	func(e pendingErasure) pendingErasureKey { return pendingErasureKey{e.person, e.words.ID} }, kv.Resident|kv.Bookkeeping)

// NoteErased records that words were erased, for the line that ends the current step of a person's erasure.
func NoteErased(tx *command.Tx, person uint64, words ErasedWords) {
	earlier, _ := pendingErasures.Get(tx, pendingErasureKey{person, words.ID})
	words.Positions = slices.Concat(earlier.words.Positions, words.Positions)
	pendingErasures.Put(tx.Tx, pendingErasure{person, words})
}

// maxErasedPerLine is the maximum number of lines and entries that one erasure line lists.
const maxErasedPerLine = 1000

// recordErasure ends a step of an erasure by logging the words that it removed.
func recordErasure(tx *command.Tx, p *personal.Person) {
	var erased []ErasedWords
	for _, e := range slices.Collect(pendingErasures.All(tx)) {
		if e.person == p.ID {
			erased = append(erased, e.words)
			pendingErasures.Delete(tx.Tx, pendingErasureKey{p.ID, e.words.ID})
		}
	}
	// Attribute the lines to the system, because the step is not part of any caller's command.
	system := *tx
	system.Caller = command.Caller{Principal: command.System}
	system.Command = "audit.erase"
	system.RequestID = ""
	for from := range slices.Chunk(erased, maxErasedPerLine) {
		appendLine(&system, &Line{
			Principal: command.System,
			What:      "erase person " + strconv.FormatUint(p.ID, 10) + " from the audit log and the journal",
			Details:   "lines and entries " + strconv.Itoa(len(from)),
			Erasure:   Erasure{Person: p.ID, From: from},
		})
	}
}
