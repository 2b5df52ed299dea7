package command

import (
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/proto/fault"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// System is the principal of the cluster itself.
const System path.Path = "/system"

// Caller is who a command or query is from, as the node that received the call
// proved it. Whether what was proved still counts is a matter of the state:
// identity.Standing.
type Caller struct {
	Principal path.Path
	// Operator may do everything.
	Operator bool
	// Method is what the proof was: one of those below.
	Method string
	// Issued is when the proof was made, and Expires when it ends, in nanoseconds since
	// 1970. 0 is not known for the one, and never for the other.
	Issued, Expires int64
	// Born tells the principal from others of its name, Epoch is its epoch,
	// Session names the credential and Key the key that signed it. They are those
	// of a credential of the cluster, and zero for other proofs.
	Born, Epoch  uint64
	Session, Key string
	// Origin names the password or key that a credential derives from: see identity.Origin.
	Origin string
	// ReadOnly is set for an access token that may only read. It is not in the log, because the node
	// that receives a call refuses everything else.
	ReadOnly bool
	// Actors vouched for the caller, newest first.
	Actors []Actor
	// Second is who asked for the command that the caller approves.
	Second path.Path
	// Permitted, if not nil, is set when the caller passes a check for a permission other than View
	// and Read. It tells who could approve a command that is then refused for another reason.
	Permitted *bool
	// Supposing, if not nil, lets the caller do everything with what it may View, for a dry run. It is
	// called for each operation other than View that the caller lacks, or does on what it may not Read.
	Supposing func(p path.Path, readable bool)
	// Issuer is the outside issuer of the token, as it was at IssuerIndex; Scopes
	// are those of the token.
	Issuer      string
	IssuerIndex uint64
	Scopes      []string
}

// The methods of a proof.
const (
	// ByCertificate is a certificate of the cluster's authority.
	ByCertificate = "certificate"
	// BySSH is a credential of the cluster for who signed with an ssh key.
	BySSH = "ssh"
	// ByVouching is a credential of the cluster that another principal obtained.
	ByVouching = "vouch"
	// ByPassword is a credential of the cluster for who knows the password.
	ByPassword = "password"
	// BySource is a credential of the cluster for a login through an identity source: an LDAP
	// password, OpenID or SAML.
	BySource = "source"
	// ByApproval is a credential of the cluster for who asked for a login that the principal
	// approved elsewhere.
	ByApproval = "approval"
	// ByOAuth is the access token of an OpenID client. Session is the id of its grant.
	ByOAuth = "oauth"
	// ByAccessKey is the secret of an access key, which Key names.
	ByAccessKey = "access-key"
	// ByIssuer is a token of an outside issuer.
	ByIssuer = "issuer"
	// ByName is no proof at all.
	ByName = "none"
)

// Actor is a principal that vouched for a caller, and what it was then.
type Actor struct {
	Principal path.Path
	// Born is 0 for an operator, who need not be in the tree.
	Born, Epoch uint64
	// Session is empty for who showed a certificate; Key signed the credential of
	// the session.
	Session, Key string
}

// ID names something that a command made: the index of the log entry and a
// counter that runs through all commands of the entry. IDs grow with time. The
// zero value names nothing.
type ID struct {
	Index   uint64
	Counter uint32
}

// Fields is its [kv.Layout].
func (id *ID) Fields(f kv.Fields) kv.Fields { return f.Uint(&id.Index).Uint32(&id.Counter) }

// String gives "INDEX.COUNTER".
func (id ID) String() string { return fmt.Sprintf("%d.%d", id.Index, id.Counter) }

// ParseID reads what String gives.
func ParseID(s string) (id ID, ok bool) {
	index, counter, _ := strings.Cut(s, ".")
	i, err1 := strconv.ParseUint(index, 10, 64)
	c, err2 := strconv.ParseUint(counter, 10, 32)
	id = ID{Index: i, Counter: uint32(c)}
	return id, err1 == nil && err2 == nil && id.String() == s
}

// Before says whether what has the id was made before what has the other.
func (id ID) Before(other ID) bool {
	return id.Index < other.Index || id.Index == other.Index && id.Counter < other.Counter
}

// AppendKey implements kv.Key.
func (id ID) AppendKey(b []byte) []byte {
	return kv.AppendUint32Key(kv.AppendUint64Key(b, id.Index), id.Counter)
}

// AppendID appends an id as a record has it, for what is hashed or compared.
func AppendID(b []byte, id ID) []byte { return kv.Append(b, id.Fields) }

// Tx is all that the body of a command may see and change.
type Tx struct {
	*kv.Tx
	// Index of the log entry.
	Index uint64
	// Time is the log time in nanoseconds since 1970: the leader's clock, which
	// never runs back.
	Time   int64
	Caller Caller
	// Command is the name of the command that is applied.
	Command string
	// RequestID is that of the command; those of the cluster itself have none.
	RequestID string
	// Format is the format number in force. What a command does since a format only, it
	// does not do below it: an old log gives its old state.
	Format uint32
	// Entropy is random, and comes with the log entry. It must not be stored: see package salt.
	Entropy []byte
	// Entry is what the commands of the log entry share.
	Entry *Entry
	// Commands are all there are, by name, for a command that runs another.
	Commands map[string]*Definition
	// Hooks are those of all domains, in order.
	Hooks []Hooks
	// Collected limits the collection of debts before the command's purchases.
	Collected Collected
	// Configuring is set while a command runs whose audit line records what it changed, in full. That is
	// any but a Routine one, from format 4. ChangesFrom is what Changes returned when it began.
	Configuring bool
	ChangesFrom int
	// Disclosed are the paths that the command's refusal may name even if the caller may not View them.
	Disclosed []path.Path

	note *Note
}

// RecordChanges makes a routine command or an expiry Configuring. Call it where such a one changes a
// setting, so that its audit line has the values before and after.
func (tx *Tx) RecordChanges() { tx.Configuring = tx.Format >= 4 }

// A Note is what a command says of itself to the audit log.
type Note struct {
	// What names what was asked for, Details is what that said.
	What, Details string
	// Accounts are the paths that it is about and that are not in its entries.
	Accounts []path.Path
	// Entries is how many entries of the journal it made, Written their records.
	Entries uint32
	Written []byte
	// Refusal is set when nothing was done though the command was not refused.
	Refusal *fault.Fault
	// Abridged says that Details and Accounts only list some of the changes. A line that records the
	// changes themselves leaves both out.
	Abridged bool
	// Unabridged has the parts that Details leaves out. From format 4, the line of a refusal adds them.
	Unabridged []string
	// RefusedPart has the details of what was refused of a routine command that succeeded. They count
	// against the limit on the lines of refusals.
	RefusedPart string
	// Mentions are other nodes of which the changed records have only the id. They are not stored.
	Mentions []path.Path
	// For is the principal for whom the cluster runs one of its own commands. The line is in its name.
	For path.Path

	// laterWhat and laterDetails are those of the notes that were added to this one.
	laterWhat, laterDetails []string
}

// NoteOn makes a note about a path. Whoever may Read the path sees it.
func NoteOn(what, at string) *Note {
	n := &Note{What: what + " " + at}
	if p, err := path.Parse(at); err == nil {
		n.Accounts = []path.Path{p}
	}
	return n
}

// maxNoteText is several times what a line keeps of a text before format 4.
const maxNoteText = 4096

// Note adds to what the command says of itself. The machine writes it down when the command
// has ended.
func (tx *Tx) Note(n *Note) {
	if tx.note == nil {
		tx.note = n
		return
	}
	if tx.Format >= 4 {
		tx.note.laterWhat = append(tx.note.laterWhat, n.What)
		tx.note.laterDetails = append(tx.note.laterDetails, n.Details)
		tx.note.Mentions = append(tx.note.Mentions, n.Mentions...)
		tx.note.Unabridged = append(tx.note.Unabridged, n.Unabridged...)
	} else {
		tx.note.joinAtMost(n)
	}
	tx.note.Accounts = append(tx.note.Accounts, n.Accounts...)
	tx.note.Entries += n.Entries
	tx.note.Written = append(tx.note.Written, n.Written...)
}

func (n *Note) joinAtMost(later *Note) {
	if len(n.What) < maxNoteText {
		n.What += ", " + later.What
	}
	if len(n.Details) < maxNoteText {
		n.Details += "; " + later.Details
	}
}

// TakeNote gives what the command said of itself, and forgets it; nil is nothing.
func (tx *Tx) TakeNote() *Note {
	n := tx.note
	tx.note = nil
	if n != nil && len(n.laterWhat) > 0 {
		n.What, n.laterWhat = joinTexts(n.What, n.laterWhat, ", "), nil
		n.Details, n.laterDetails = joinTexts(n.Details, n.laterDetails, "; "), nil
	}
	return n
}

// joinTexts leaves out those that are empty.
func joinTexts(first string, later []string, separator string) string {
	all := append([]string{first}, later...)
	return strings.Join(slices.DeleteFunc(all, func(s string) bool { return s == "" }), separator)
}

// Entry counts what the commands of a log entry did together, those that were refused
// included. The zero value is for an entry that begins.
type Entry struct {
	// made is how many IDs, grown how many bytes Grow was told of, expired how many things
	// Expire let end.
	made    uint32
	grown   int
	expired int
}

// MaxExpired is how many things end by themselves with an entry, those of all domains
// together. It is about a second of work.
const MaxExpired = 10_000

// Expire says whether one more thing may end with the entry, and counts it. What may not
// ends with the next.
func (tx *Tx) Expire() bool {
	if tx.Entry.expired == MaxExpired {
		return false
	}
	tx.Entry.expired++
	return true
}

// StepDone reports whether background work has used its share of the log entry, and should continue
// with the next one. It is false until some work is done, and always before format 4.
func (tx *Tx) StepDone() bool { return kv.MeterOf(tx).StepDone() }

// Within runs do, and reports whether it finished within a limit of work. If not, do was interrupted,
// and the transaction is as it was before.
func (tx *Tx) Within(limit int64, do func()) (finished bool) {
	caller, entry := tx.Caller, *tx.Entry
	var note *Note
	if tx.note != nil {
		note = new(*tx.note)
	}
	if finished = tx.Tx.Within(limit, do); !finished {
		tx.Caller, *tx.Entry, tx.note = caller, entry, note
	}
	return finished
}

// MaxGrowth is how many bytes the commands of an entry may write that they do not carry
// themselves: a command of a few bytes may list what others did.
const MaxGrowth = 4 << 20

// Grow does what writes such bytes, and gives how many they were, unless commands of the
// entry before came to MaxGrowth: then it returns fault.Unavailable, and the command is to
// be sent again.
func (tx *Tx) Grow(write func() (bytes int, err error)) error {
	if tx.Entry.grown >= MaxGrowth {
		return fault.Unserved(fault.Definite, "commands at the same time write more than %d bytes of lists: send it again", MaxGrowth)
	}
	bytes, err := write()
	tx.Entry.grown += bytes
	return err
}

// NewID gives an ID that nothing else has.
func (tx *Tx) NewID() ID {
	tx.Entry.made++
	return ID{Index: tx.Index, Counter: tx.Entry.made}
}

// Reading is all that the body of a query may see.
type Reading struct {
	*kv.View
	// Index of the newest entry that the view holds.
	Index uint64
	// Time is the log time of that entry.
	Time   int64
	Caller Caller
	// Commands are all there are, by name, for a query that tries one.
	Commands map[string]*Definition
	// Hooks are those of all domains, in order.
	Hooks []Hooks
	// Cancelled reports whether the caller has left, which stops a query. It may be nil.
	Cancelled func() bool
	// AccessChanged is an index after which no access rule, role or principal's status has changed in the
	// view, by a write or by the passing of time. It is no part of the state, and differs between nodes.
	AccessChanged uint64
}
