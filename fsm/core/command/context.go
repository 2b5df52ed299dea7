package command

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/proto/fault"
)

// System is the principal of the cluster itself.
const System path.Path = "/system"

// Caller is the sender of a command or query, as authenticated by the node that received the call. The
// credential may have been revoked since, so the machine checks it again with identity.CheckCredential.
type Caller struct {
	Principal path.Path
	// Operator is set for an operator, who passes all permission checks.
	Operator bool
	// Method is the authentication method, such as ByCertificate.
	Method string
	// Issued and Expires bound the credential's lifetime, in nanoseconds since 1970. Issued is zero if
	// unknown, and Expires is zero if the credential never expires.
	Issued, Expires int64
	// These fields describe a credential that the cluster issued. NodeID is the principal's unique id.
	// Epoch changes when all of the principal's credentials are revoked. Session identifies the
	// credential, and Key the key that signed it.
	NodeID, Epoch uint64
	Session, Key  string
	// Origin names the password or key that a credential derives from: see identity.Origin.
	Origin string
	// ReadOnly is set for an access token or access key that may only read. It need not be in the log: the node
	// that receives a call refuses all writes with such a token, and a key's limits are in its stored record.
	ReadOnly bool
	// Actors are the principals that vouched for the caller (obtained a credential on its behalf), newest first.
	Actors []Actor
	// Second is the requester, when the caller runs a command by approving somebody else's request.
	Second path.Path
	// Permitted, if not nil, is set to true when the caller passes a check for a permission other than View
	// and Read. Audit only counts if the check bypasses the clauses, as for an operator. This identifies a
	// valid approver even if the command then fails for another reason.
	Permitted *bool
	// Supposing, if not nil, makes a dry run assume that the caller has every permission on the paths
	// that it may View. It is called for each operation other than View that the caller really lacks, or
	// whose path the caller may not Read.
	Supposing func(p path.Path, readable bool)
	// FormerRoles count as if the principal still held them. They are not in the log: only the check of a
	// run's output folder sets them, from RunShare.StartRoles.
	FormerRoles []path.Path
	// Issuer names the external issuer of the caller's token, and IssuerIndex the version of its
	// settings that verified the token. Scopes are the token's scopes.
	Issuer      string
	IssuerIndex uint64
	Scopes      []string
}

// Authentication methods.
const (
	// ByCertificate is a client certificate signed by the cluster's CA.
	ByCertificate = "certificate"
	// BySSH is a cluster credential from a login with an SSH key.
	BySSH = "ssh"
	// ByVouching is a cluster credential that another principal obtained on the caller's behalf.
	ByVouching = "vouch"
	// ByPassword is a cluster credential from a login with a local password.
	ByPassword = "password"
	// BySource is a cluster credential from a login through an identity source: LDAP, OpenID or SAML.
	BySource = "source"
	// ByApproval is a cluster credential from a device login.
	ByApproval = "approval"
	// ByOAuth is the access token of an OpenID client. Session is the id of its grant.
	ByOAuth = "oauth"
	// ByAccessKey is the secret of an access key, which Key names.
	ByAccessKey = "access-key"
	// ByIssuer is a token from an external issuer.
	ByIssuer = "issuer"
	// ByName is an unverified name, which is only accepted in demo mode.
	ByName = "none"
)

// Actor is a principal that vouched for a caller, with the credential that it used.
type Actor struct {
	Principal path.Path
	// NodeID is 0 for an operator, who need not be in the tree.
	NodeID, Epoch uint64
	// Session is empty if the actor used a certificate. Key is the key that signed the session's
	// credential.
	Session, Key string
}

// ID identifies an object that a command created. It consists of the log index and a counter that all
// commands of the entry share, so IDs sort in order of creation. The zero value means no object.
type ID struct {
	Index   uint64
	Counter uint32
}

// Fields is its [kv.Layout].
func (id *ID) Fields(f kv.Fields) kv.Fields { return f.Uint(&id.Index).Uint32(&id.Counter) }

// String formats the ID as "INDEX.COUNTER".
func (id ID) String() string { return fmt.Sprintf("%d.%d", id.Index, id.Counter) }

// ParseID is the inverse of ID.String.
func ParseID(s string) (id ID, ok bool) {
	index, counter, _ := strings.Cut(s, ".")
	i, indexErr := strconv.ParseUint(index, 10, 64)
	c, counterErr := strconv.ParseUint(counter, 10, 32)
	id = ID{Index: i, Counter: uint32(c)}
	return id, indexErr == nil && counterErr == nil && id.String() == s
}

// Before reports whether id was issued before other.
func (id ID) Before(other ID) bool {
	return id.Index < other.Index || id.Index == other.Index && id.Counter < other.Counter
}

// AppendKey implements kv.Key.
func (id ID) AppendKey(b []byte) []byte {
	return kv.AppendUint32Key(kv.AppendUint64Key(b, id.Index), id.Counter)
}

// AppendID appends an ID in its record encoding, for hashing or comparison.
func AppendID(b []byte, id ID) []byte { return kv.Append(b, id.Fields) }

// Tx is the transaction in which a command runs. Apart from the request, it is the command's only input.
type Tx struct {
	*kv.Tx
	// Index of the log entry.
	Index uint64
	// Time is the log time in nanoseconds since 1970. The leader assigns it, and it never goes
	// backwards.
	Time   int64
	Caller Caller
	// Command is the name of the running command.
	Command string
	// RequestID identifies the command across retries. It is empty for the cluster's own commands.
	RequestID string
	// Format is the cluster's current format. Commands check it before any behaviour that a later format
	// added, so that old logs replay to the same state.
	Format uint32
	// Entropy is random, and comes with the log entry. It must not be stored: see package salt.
	Entropy []byte
	// Entry holds the counters that all commands of the log entry share.
	Entry *Entry
	// Commands holds every command by name, so that one command can run another.
	Commands map[string]*Definition
	// Hooks holds the hooks of all domains, in order.
	Hooks []Hooks
	// Collected limits the collection of debts before the command's purchases.
	Collected Collected
	// Configuring is set if the audit line should list the values that the running command changes. From
	// format 4, that applies to all but Routine commands. ChangesFrom is the value of Changes when the
	// command began.
	Configuring bool
	ChangesFrom int
	// Precondition is that of the running command, or nil.
	Precondition *Precondition
	// Disclosed are the paths that the command's refusal may name even if the caller may not View them.
	Disclosed []path.Path
	// AccessTrial is set while a query tries a command only to learn whether the caller may run it. The command
	// may then skip final steps that check no permission and cannot fail. It is never set for a log entry.
	AccessTrial bool

	note *Note
	// described is the request of the last call of DescribeAs, and description is its note.
	described   proto.Message
	description *Note
}

// fullAuditFormat is the first format whose audit lines list changed values, and keep notes in full.
const fullAuditFormat = 4

// RecordChanges sets Configuring. Call it when a routine command or an expiry changes a setting, so that
// the audit line shows the old and new values.
func (tx *Tx) RecordChanges() { tx.Configuring = tx.Format >= fullAuditFormat }

// A Note is a command's contribution to its audit line.
type Note struct {
	// What summarizes the request, and Details lists its arguments.
	What, Details string
	// Subject has the facts of What on which the line's visibility depends.
	Subject Subject
	// Accounts are the affected paths, apart from those in the command's journal entries.
	Accounts []path.Path
	// Entries is the number of journal entries that the command wrote, and Written is their encoding.
	Entries uint32
	Written []byte
	// Refusal marks the line as refused although the command returned a response, as when every chain in
	// a list of transfers fails.
	Refusal *fault.Fault
	// Abridged means that Details and Accounts list only some of the changes. Both are omitted from a
	// line that lists the changed values.
	Abridged bool
	// Unabridged has the parts that Details leaves out. From format 4, the line of a refusal adds them.
	Unabridged []string
	// RefusedPart describes the refused items of a routine command that otherwise succeeded. It counts
	// against the audit log's limit on refusals.
	RefusedPart string
	// Mentions are the paths of nodes that the changed records refer to only by id. They are not stored.
	Mentions []path.Path
	// For attributes the line of one of the cluster's own commands to the principal that caused it.
	For path.Path

	// laterWhat and laterDetails collect the texts of further notes until TakeNote joins them.
	laterWhat, laterDetails []string
}

// NoteOn returns a note about a path. Anyone who may Read the path can see the audit line.
func NoteOn(what, at string) *Note {
	n := &Note{What: what + " " + at}
	if p, err := path.Parse(at); err == nil {
		n.Accounts = []path.Path{p}
	}
	return n
}

// maxNoteText stops a note from growing before fullAuditFormat. Those formats store much less of it
// anyway.
const maxNoteText = 4096

// Note adds a note to the command's audit line, which the machine writes when the command ends.
func (tx *Tx) Note(n *Note) {
	if tx.note == nil {
		tx.note = n
		return
	}
	if tx.Format >= fullAuditFormat {
		tx.note.laterWhat = append(tx.note.laterWhat, n.What)
		tx.note.laterDetails = append(tx.note.laterDetails, n.Details)
		tx.note.Mentions = append(tx.note.Mentions, n.Mentions...)
		tx.note.Unabridged = append(tx.note.Unabridged, n.Unabridged...)
	} else {
		tx.note.appendUnlessFull(n)
	}
	tx.note.Subject.merge(n.Subject)
	tx.note.Accounts = append(tx.note.Accounts, n.Accounts...)
	tx.note.Entries += n.Entries
	tx.note.Written = append(tx.note.Written, n.Written...)
}

// DescribeAs replaces the description that Definition.Describe has for a request. A command calls it if only the
// state shows what the request does.
func (tx *Tx) DescribeAs(req proto.Message, n *Note) { tx.described, tx.description = req, n }

// NoteRequest adds the description of a request that has run to the audit line, if its command defines one.
func (tx *Tx) NoteRequest(d *Definition, req proto.Message) {
	switch {
	case tx.described == req:
		tx.Note(tx.description)
	case d.Described(tx.Format):
		tx.Note(d.Describe(req))
	}
	tx.described, tx.description = nil, nil
}

func (n *Note) appendUnlessFull(later *Note) {
	if len(n.What) < maxNoteText {
		n.What += ", " + later.What
	}
	if len(n.Details) < maxNoteText {
		n.Details += "; " + later.Details
	}
}

// TakeNote returns the command's notes merged into one, or nil if there are none, and clears them.
func (tx *Tx) TakeNote() *Note {
	n := tx.note
	tx.note = nil
	if n != nil && len(n.laterWhat) > 0 {
		n.What = joinTexts(n.What, n.laterWhat, ", ")
		n.Details = joinTexts(n.Details, n.laterDetails, "; ")
		n.laterWhat, n.laterDetails = nil, nil
	}
	return n
}

// joinTexts joins the non-empty texts.
func joinTexts(first string, later []string, separator string) string {
	all := append([]string{first}, later...)
	return strings.Join(slices.DeleteFunc(all, func(s string) bool { return s == "" }), separator)
}

// Entry holds counters that cover all commands of a log entry, including refused ones. Each entry starts
// with the zero value.
type Entry struct {
	// MayHaveChangedSettings is set when an audit line with changes is written, and stays set if that is undone.
	MayHaveChangedSettings bool

	idsIssued  uint32 // by NewID
	grownBytes int    // counted by Grow
	expired    int    // counted by Expire
}

// MaxExpired is the maximum number of records that expire in one log entry, across all domains. It
// amounts to about a second of work.
const MaxExpired = 10_000

// Expire reports whether one more record may expire in this log entry, and counts it if so. Otherwise
// the record must wait for the next entry.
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

// Within runs do, and reports whether it finished within a limit of work. If not, do was interrupted and
// its changes are rolled back.
func (tx *Tx) Within(limit int64, do func()) (finished bool) {
	caller, entry := tx.Caller, *tx.Entry
	var note *Note
	if tx.note != nil {
		note = new(*tx.note)
	}
	finished = tx.Tx.Within(limit, do)
	if !finished {
		tx.Caller, *tx.Entry, tx.note = caller, entry, note
	}
	return finished
}

// MaxGrowth limits the bytes that the commands of one entry write beyond the contents of their requests.
// The entry's size does not bound those: a small request for a receipt can list many earlier payments.
const MaxGrowth = 4 << 20

// Grow calls write, and counts the bytes that it reports towards MaxGrowth. If the entry has already
// reached that limit, Grow returns a fault.Unavailable instead, and the client retries.
func (tx *Tx) Grow(write func() (bytes int, err error)) error {
	if tx.Entry.grownBytes >= MaxGrowth {
		return fault.Unserved(fault.Definite, "the cluster is busy: concurrent commands reached the limit of %d bytes of list updates; retry the request", MaxGrowth)
	}
	bytes, err := write()
	tx.Entry.grownBytes += bytes
	return err
}

// LastID returns an ID that is not before any that was issued, and before all that will be.
func (tx *Tx) LastID() ID { return ID{Index: tx.Index, Counter: tx.Entry.idsIssued} }

// NewID returns a new unique ID.
func (tx *Tx) NewID() ID {
	tx.Entry.idsIssued++
	return ID{Index: tx.Index, Counter: tx.Entry.idsIssued}
}

// ReadView is the input of a query: a read-only snapshot of the state, and the caller.
type ReadView struct {
	*kv.View
	// Index is the last log entry that the view includes.
	Index uint64
	// Time is the log time of that entry.
	Time   int64
	Caller Caller
	// Commands holds every command by name, for queries that do a dry run.
	Commands map[string]*Definition
	// Hooks holds the hooks of all domains, in order.
	Hooks []Hooks
	// Cancelled reports whether the call was cancelled or timed out, which stops the query. It may be
	// nil. It may also block while other queries run, so a query must hold no lock while its work is counted.
	Cancelled func() bool
	// AccessChanged is an index since which no access rule, role or principal's status has changed,
	// whether by a write or by expiry. It is not replicated, and can differ between nodes.
	AccessChanged uint64
}
