package posting

import (
	"cmp"
	"crypto/sha256"
	"iter"
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/project"
)

// NoteFormat is the first format that has notes.
const NoteFormat = 6

const maxNamedJobs = 10

// NoteKind says what a correction changed. The numbers are stored.
type NoteKind uint8

const (
	// CostChanged is a change to the usage or the price on a bill.
	CostChanged NoteKind = iota
	// CreditChanged is a credit on a bill, or its reversal.
	CreditChanged
	// UnbilledChanged is a refund of jobs, claims or prepaid storage, or its reversal.
	UnbilledChanged
	// Reassigned is a change to what one account pays.
	Reassigned
)

// Note describes a correction on a project's statement. Postings (the rows of the monthly file) cannot do so, because
// they are the net result of a settlement: they include other usage, and an unpaid bill has no postings.
type Note struct {
	Kind    NoteKind
	Project uint64
	// Month is the month of the statement that shows the note. MadeIn is the month of the correction, set by Record.
	Month, UsageMonth, MadeIn int64
	Resource                  path.Path
	// Account is only for Reassigned.
	Account       project.Paying
	Asset, Reason string
	Jobs          []string
	// Amount is negative if the project pays less.
	Amount *big.Int
}

func (n *Note) identity(f kv.Fields) kv.Fields {
	f = f.Uint8((*uint8)(&n.Kind)).Uint(&n.Project).Int(&n.Month, &n.UsageMonth, &n.MadeIn).Path(&n.Resource)
	return f.With(n.Account.Fields).Text(&n.Asset, &n.Reason).Texts(&n.Jobs, schema.MaxStored)
}

func (n *Note) fields(f kv.Fields) kv.Fields { return schema.BigField(&n.Amount, f.With(n.identity)) }

// key includes the sign, so that a reversal does not hide what it reverses.
func (n Note) key() Key {
	hash := sha256.Sum256(kv.AppendBool(kv.Append(nil, n.identity), schema.OrZero(n.Amount).Sign() < 0))
	return Key{n.Month, n.Project, [16]byte(hash[:])}
}

var notes = kv.NewTable(&schema.Tables, "usage/correction_note", (*Note).fields, Note.key, 0).Since(NoteFormat)

// Record stores the note, or adds it to one that differs only in its amount.
func (n Note) Record(tx *command.Tx) {
	if n.Project == 0 || n.Amount.Sign() == 0 {
		return
	}
	n.MadeIn, _ = calendar.Month(tx.Time)
	n.Jobs = AbridgeJobs(n.Jobs)
	before, _ := notes.Get(tx, n.key())
	n.Amount = schema.Add(before.Amount, n.Amount)
	notes.Put(tx.Tx, n)
}

// NotesOf returns the notes on a project's statement for a month.
func NotesOf(r kv.Reader, month int64, nodeID uint64) iter.Seq[Note] {
	return notes.Between(r, Key{fileMonth: month, project: nodeID}, Key{fileMonth: month, project: nodeID + 1})
}

// AbridgeJobs returns the first few distinct ids. Shorter ones come first, which sorts numbers by value.
func AbridgeJobs(ids []string) []string {
	ids = slices.Clone(ids)
	slices.SortFunc(ids, func(a, b string) int { return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b)) })
	ids = slices.Compact(ids)
	if len(ids) > maxNamedJobs {
		return append(ids[:maxNamedJobs:maxNamedJobs], "and others")
	}
	return ids
}

// Note returns the note for a posting that is exactly one correction.
func (p *Posting) Note(kind NoteKind) Note {
	return Note{
		Kind: kind, Project: p.Project.NodeID, Month: p.FileMonth, UsageMonth: p.UsageMonth,
		Resource: p.Resource, Asset: p.Asset, Reason: p.Reason, Jobs: p.Jobs, Amount: p.Amount,
	}
}

// NoteReassigned records the money that a reassignment has moved. Its bills must have been settled before it.
func (c *Cause) NoteReassigned(tx *command.Tx) {
	for _, p := range c.made {
		if (p.Kind == Payment || p.Kind == Refund) && p.Reason == c.Reason {
			note := p.Note(Reassigned)
			note.Account = p.Account
			note.Record(tx)
		}
	}
}
