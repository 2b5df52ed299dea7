package audit

import (
	"fmt"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/salt"
	pb "acquired/proto/acquired/v1"
)

// Erasure lists the words that one step of an erasure removed. It is covered by its line's hash, so nothing can
// be erased without a trace in the chain.
type Erasure struct {
	Person uint64
	From   []ErasedWords
}

// ErasedWords identifies a line and positions among its erasable words. For a journal entry, position 0 is the
// description.
type ErasedWords struct {
	ID        command.ID
	Positions []uint32
}

// maxLineWords limits the allocation when a corrupt record is decoded.
const maxLineWords = 1 << 21

func (e *Erasure) fields(f kv.Fields) kv.Fields {
	return kv.List(f.Uint(&e.Person), &e.From, maxListLength, (*ErasedWords).fields)
}

func (w *ErasedWords) fields(f kv.Fields) kv.Fields {
	return kv.List(w.ID.Fields(f), &w.Positions, maxLineWords, func(p *uint32, f kv.Fields) kv.Fields { return f.Uint32(p) })
}

// Erasures indexes the lines that record erasures, all under the term TheHead.
var Erasures = kv.NewIndex(&Schema, Lines, "ledger/audit_erasures", func(l Line, add func(kv.StringKey)) {
	if l.Erasure.Person != 0 {
		add(TheHead)
	}
})

// HasErasedWords reports whether an erasure has changed the line.
func (l *Line) HasErasedWords() bool { return len(l.Salts) > 0 }

func (e *Erasure) export() *pb.AuditErasure {
	if e.Person == 0 {
		return nil
	}
	m := &pb.AuditErasure{PersonId: e.Person}
	for _, from := range e.From {
		m.From = append(m.From, &pb.ErasedWords{Index: from.ID.Index, Counter: from.ID.Counter, Positions: from.Positions})
	}
	return m
}

func importErasure(m *pb.AuditErasure) Erasure {
	e := Erasure{Person: m.GetPersonId()}
	for _, from := range m.GetFrom() {
		id := command.ID{Index: from.GetIndex(), Counter: from.GetCounter()}
		e.From = append(e.From, ErasedWords{ID: id, Positions: from.GetPositions()})
	}
	return e
}

// ErasureCheck verifies that a line records the erasure of each erased value. Lines and entries may be added in
// any order. The zero value is ready for use.
type ErasureCheck struct {
	erased   []erasedValue
	recorded map[erasedValue]bool
}

type erasedValue struct {
	id       command.ID
	position uint32
	person   uint64
}

// AddLine collects the erasures that a line records, and the line's own erased words. Its hash must have been
// verified.
func (c *ErasureCheck) AddLine(l *Line) {
	for _, from := range l.Erasure.From {
		if c.recorded == nil {
			c.recorded = make(map[erasedValue]bool)
		}
		for _, position := range from.Positions {
			c.recorded[erasedValue{from.ID, position, l.Erasure.Person}] = true
		}
	}
	if !l.HasErasedWords() {
		return
	}
	position := 0
	l.eachText(func(text *string, _ uint64, _ *Change) {
		for start, end := nextErasable(*text, 0); start < end; start, end = nextErasable(*text, end) {
			if position < len(l.Salts) && salt.IsErased(l.Salts[position]) {
				person := salt.PersonOf((*text)[start:end])
				c.erased = append(c.erased, erasedValue{id: l.ID, position: uint32(position), person: person})
			}
			position++
		}
	})
}

// AddDescription notes that a pseudonym has replaced the description of a journal entry.
func (c *ErasureCheck) AddDescription(entry command.ID, pseudonym string) {
	c.erased = append(c.erased, erasedValue{id: entry, person: salt.PersonOf(pseudonym)})
}

// Unrecorded returns the id of the line or entry for each erased value that no line records.
func (c *ErasureCheck) Unrecorded() (ids []command.ID) {
	for _, value := range c.erased {
		if !c.recorded[value] {
			ids = append(ids, value.id)
		}
	}
	return ids
}

// Err returns an error for the first erased value that no line records, or nil.
func (c *ErasureCheck) Err() error {
	if ids := c.Unrecorded(); len(ids) > 0 {
		return fmt.Errorf("a value of the line or entry at %s was blanked, but no line records that erasure", ids[0])
	}
	return nil
}
