package audit

import (
	"cmp"
	"crypto/sha256"
	"iter"
	"math"
	"slices"
	"strings"
	"unicode/utf8"

	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// Line says who did what, or was refused. Lines are chained: each has the hash of itself and
// the line before. They are kept beside what the state hash covers, so that a refused command
// leaves that as it was.
type Line struct {
	// ID comes after those of all else that the command made.
	ID        command.ID
	Time      int64
	Principal path.Path
	Born      uint64 // of the node of the principal; 0 is of none
	Actors    []path.Path
	Request   string
	Command   string
	// What names what was asked for, Details is what that said.
	What, Details string
	// Kind and Message are those of the refusal; empty is none.
	Kind, Message string
	// Accounts are the paths that it is about and that are not in its entries of the journal.
	Accounts []path.Path
	Entries  uint32
	// Digest is the SHA-256 of the records of the entries; empty without any.
	Digest string
	Hash   string

	// These are recorded from format 4.

	// AccountIDs has the Born of each of Accounts, unless all are accounts of the ledger, which cannot be renamed.
	AccountIDs []uint64
	Changes    []Change
	// Part counts the lines of the same command before this one, if its changes or texts fill several.
	Part uint32

	// The rest is recorded from format 5.

	// Number is the line's position in the log, from 1.
	Number uint64
	// ActorIDs has the Born of each of Actors.
	ActorIDs   []uint64
	Credential string
	// Seed gives the salts of all erasable words. The first erasure replaces it with Salts, which has
	// each word's salt, or its digest if it was erased.
	Seed  string
	Salts []string
	// Erasure is set if the line records one.
	Erasure Erasure
}

// Fields is its [kv.Layout].
func (l *Line) Fields(f kv.Fields) kv.Fields {
	if f = l.format3Fields(f); f.End(!l.hasFormat4Fields() && !l.IsSalted()) {
		return f
	}
	f = kv.List(f, &l.AccountIDs, MaxAccounts, idFields)
	f = kv.List(f, &l.Changes, maxListed, (*Change).fields).Uint32(&l.Part)
	if f.End(!l.IsSalted()) {
		return f
	}
	f = kv.List(f.Uint(&l.Number), &l.ActorIDs, MaxAccounts, idFields).Text(&l.Credential, &l.Seed)
	if f.End(!l.HasErasedWords() && l.Erasure.Person == 0) {
		return f
	}
	return l.Erasure.fields(f.Texts(&l.Salts, maxLineWords))
}

func idFields(id *uint64, f kv.Fields) kv.Fields { return f.Uint(id) }

func (l *Line) format3Fields(f kv.Fields) kv.Fields {
	f = l.ID.Fields(f).Int(&l.Time).Path(&l.Principal).Paths(&l.Actors, MaxAccounts)
	f = f.Text(&l.Request, &l.Command, &l.What, &l.Kind, &l.Message).Paths(&l.Accounts, MaxAccounts)
	return f.Uint32(&l.Entries).Text(&l.Digest, &l.Hash, &l.Details).Uint(&l.Born)
}

func (l *Line) hasFormat4Fields() bool {
	return len(l.AccountIDs) > 0 || len(l.Changes) > 0 || l.Part > 0
}

// Concerns returns the nodes that the line names, some of them several times. Born is 0 where it was
// not recorded.
func (l *Line) Concerns() iter.Seq[tree.Ref] {
	return func(yield func(tree.Ref) bool) {
		for i, p := range l.Accounts {
			ref := tree.Ref{Path: p}
			if i < len(l.AccountIDs) {
				ref.Born = l.AccountIDs[i]
			}
			if !yield(ref) {
				return
			}
		}
		for i := range l.Changes {
			if !yield(l.Changes[i].Node) {
				return
			}
			for _, ref := range l.Changes[i].Related {
				if !yield(ref) {
					return
				}
			}
		}
	}
}

// Limits of a line. Its texts are cut only before format 4, and for refusals beyond maxRefusalBytes.
const (
	MaxText    = 256 // of What, and of a message
	MaxDetails = 512
	// MaxRefusedAccounts is how many paths are in the line of a refusal.
	MaxRefusedAccounts = 64
	// MaxAccounts is how many are in any other. It also bounds what a damaged record can make a
	// node do.
	MaxAccounts = 18_190
	// MaxRefusals is how many refusals of a principal have lines of their own in an hour. The
	// last of them says that more are not listed.
	MaxRefusals = 1000
)

// Schema lists the tables of the package. Their names are of when the ledger alone had an
// audit log.
var Schema kv.Schema

var (
	// Lines are all lines, in the order of their ids.
	Lines = kv.NewTable(&Schema, "ledger/audit", (*Line).Fields,
		func(l Line) command.ID { return l.ID }, kv.Bookkeeping)

	// ByPrincipal leads to the lines of a principal.
	ByPrincipal = kv.NewIndex(&Schema, Lines, "ledger/audit_by_principal",
		func(l Line, add func(path.Path)) { add(l.Principal) })

	// ByAccount leads to the lines that concern a path.
	ByAccount = kv.NewIndex(&Schema, Lines, "ledger/audit_by_account",
		func(l Line, add func(path.Path)) {
			if len(l.Changes) > 0 {
				addConcerned(l, add)
				return
			}
			for _, p := range l.Accounts {
				add(p)
			}
		})
)

func addConcerned(l Line, add func(path.Path)) {
	added := make(map[path.Path]bool)
	for ref := range l.Concerns() {
		if !added[ref.Path] {
			added[ref.Path] = true
			add(ref.Path)
		}
	}
}

// Head is the end of the chain.
type Head struct {
	Hash  string
	Lines uint64
}

func (h *Head) fields(f kv.Fields) kv.Fields { return f.Text(&h.Hash).Uint(&h.Lines) }

// TheHead is the key of the only one.
const TheHead = kv.StringKey("head")

// Heads has the end of the chain.
var Heads = kv.NewTable(&Schema, "ledger/audit_head", (*Head).fields,
	func(Head) kv.StringKey { return TheHead }, kv.Resident|kv.Bookkeeping)

const hashPrefix = "acquired audit line 1\n"

// Chained gives the hash of the line, after the line with the hash before.
func (l *Line) Chained(before string) string {
	if l.IsSalted() {
		return l.saltedHash(before)
	}
	if l.hasFormat4Fields() {
		bare := *l
		bare.Hash = ""
		sum := sha256.Sum256(kv.Append([]byte(hashPrefix+before), bare.Fields))
		return string(sum[:])
	}
	// The same for a line such as a transfer's, on the stack. The lists in Fields, or a method value,
	// would move the line and its bytes to the heap.
	bare := *l
	bare.Hash = ""
	b := append(make([]byte, 0, 512), hashPrefix...)
	sum := sha256.Sum256(kv.Append(append(b, before...), func(f kv.Fields) kv.Fields { return bare.format3Fields(f) }))
	return string(sum[:])
}

// End adds the line of a command that ended, if the command said anything of itself or changed a
// watched record. The refusal is nil when it was done. A command may call it to end a part of its work.
func End(tx *command.Tx, refusal *fault.Fault) {
	n := tx.TakeNote()
	if n != nil && n.Refusal != nil {
		refusal = n.Refusal
	}
	if tx.Configuring && refusal == nil {
		endInFull(tx, n)
		return
	}
	if n == nil {
		return
	}
	l := lineOf(tx, n)
	if refusal != nil && !list(tx, refusal, n.Unabridged, &l) {
		return
	}
	if tx.Format < 4 {
		l.shorten()
		add(tx, &l)
		return
	}
	if n.RefusedPart != "" {
		l.Details += "; " + admitPart(tx, n.RefusedPart)
	}
	addInParts(tx, &l)
}

// maxPartText is how much of a summary, and of details, is in one line. A line must fit a response.
const maxPartText = 1 << 20

// addInParts adds a line, and further ones if its texts are too long. It returns how many it added.
func addInParts(tx *command.Tx, l *Line) (parts uint32) {
	l.Message = printable(l.Message)
	what, details := printable(l.What), printable(l.Details)
	l.What, what = nextPart(what, ", ", tx.Format)
	l.Details, details = nextPart(details, "; ", tx.Format)
	add(tx, l)
	for parts = 1; what != "" || details != ""; parts++ {
		next := Line{Principal: l.Principal, Kind: l.Kind, Part: parts}
		next.What, what = nextPart(what, ", ", tx.Format)
		next.Details, details = nextPart(details, "; ", tx.Format)
		add(tx, &next)
	}
	return parts
}

// nextPart splits a long text at a separator, or else between two characters.
func nextPart(text, separator string, format uint32) (part, rest string) {
	length := partLength(text, format)
	if len(text) <= length {
		return text, ""
	}
	if at := strings.LastIndex(text[:length], separator); at > 0 {
		return text[:at], text[at+len(separator):]
	}
	at := length
	for !utf8.RuneStart(text[at]) {
		at--
	}
	return text[:at], text[at:]
}

// ContinuesText reports whether the line has nothing but more of the texts of an earlier one.
func (l *Line) ContinuesText() bool { return l.Part > 0 && len(l.Changes) == 0 }

func (l *Line) shorten() {
	l.What, l.Message, l.Details = Clip(l.What, MaxText), Clip(l.Message, MaxText), Clip(l.Details, MaxDetails)
}

func printable(text string) string { return Clip(text, math.MaxInt) }

// EndExpiry is End for something that happened by itself. What follows gets a line of its own.
func EndExpiry(tx *command.Tx) {
	End(tx, nil)
	tx.Configuring, tx.ChangesFrom = false, tx.Changes()
}

// endInFull adds the lines of a command with all its changes since its last line, and cuts nothing.
func endInFull(tx *command.Tx, n *command.Note) {
	var named []path.Path
	if n != nil {
		named = slices.Concat(n.Accounts, n.Mentions)
	}
	parts := inLines(changesSince(tx, Lines.MarkAfterLastChange(tx.Tx, tx.ChangesFrom), named))
	if n == nil && len(parts) == 0 {
		return
	}
	if n == nil {
		n = &command.Note{What: tx.Command}
	}
	first := lineOf(tx, n)
	if len(parts) > 0 {
		first.Changes = parts[0]
		if n.Abridged {
			first.Details, first.Accounts = "", nil
		}
	}
	part := addInParts(tx, &first)
	for i := 1; i < len(parts); i++ {
		add(tx, &Line{Principal: first.Principal, What: Clip(n.What, MaxText), Changes: parts[i], Part: part})
		part++
	}
}

func lineOf(tx *command.Tx, n *command.Note) Line {
	l := Line{Principal: cmp.Or(n.For, tx.Caller.Principal), What: n.What, Details: n.Details, Accounts: n.Accounts, Entries: n.Entries}
	if l.Entries > 0 {
		sum := sha256.Sum256(n.Written)
		l.Digest = string(sum[:])
	}
	return l
}

// add adds a line of the command that is being applied.
func add(tx *command.Tx, l *Line) {
	l.ID, l.Time, l.Command, l.Request = tx.NewID(), tx.Time, tx.Command, tx.RequestID
	if n := tree.Find(tx, l.Principal); n != nil {
		l.Born = n.Born
	}
	for _, a := range tx.Caller.Actors {
		l.Actors = append(l.Actors, a.Principal)
	}
	l.Accounts = l.Accounts[:min(len(l.Accounts), MaxAccounts)] // more would not be read again
	if tx.Format >= 4 && slices.ContainsFunc(l.Accounts, canBeRenamed) {
		for _, p := range l.Accounts {
			l.AccountIDs = append(l.AccountIDs, tree.RefTo(tx, p).Born)
		}
	}
	head, _ := Heads.Get(tx, TheHead)
	if tx.Format >= SaltedFormat {
		l.addFormat5Fields(tx, head.Lines+1)
	}
	l.Hash = l.Chained(head.Hash)
	Heads.Put(tx.Tx, Head{Hash: l.Hash, Lines: head.Lines + 1})
	Lines.Insert(tx.Tx, *l)
}

func canBeRenamed(p path.Path) bool { return !tree.Accounts.Covers(p) }

// Clip makes a text one that can be shown, and keeps it short, at a whole
// character.
func Clip(s string, most int) string {
	if len(s) <= most && isPrintableASCII(s) {
		return s
	}
	s = strings.Map(func(r rune) rune {
		if r < ' ' || r >= 0x7f && r < 0xa0 || r == utf8.RuneError {
			return '?'
		}
		return r
	}, s)
	if len(s) <= most {
		return s
	}
	at := most - len("...")
	for at > 0 && s[at]&0xc0 == 0x80 {
		at--
	}
	return s[:at] + "..."
}

func isPrintableASCII(s string) bool {
	for i := range len(s) {
		if s[i] < ' ' || s[i] > '~' {
			return false
		}
	}
	return true
}
