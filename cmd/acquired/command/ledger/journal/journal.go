package journal

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"hash"
	"strings"
	"time"

	"acquired/fsm/ledger"
	pb "acquired/proto/acquired/v1"
)

// JSONLines is the name of the only format that has the complete ledger, and that Reader reads.
const JSONLines = "jsonl"

// Names lists all formats. The names never change.
var Names = []string{JSONLines, "csv", "hledger"}

// Format appends the records of an export to a buffer. It appends nothing for a record that the format cannot
// represent.
type Format interface {
	// AppendHeader starts a file. Callers omit it from a resumed export, so that the parts can be
	// concatenated. JSON lines are the exception: every part has a header with the cursor after which it
	// continues, which is empty at the start of the journal.
	AppendHeader(text []byte, after string) []byte
	// AppendAsset and AppendAccount declare an asset or account before its first entry. Repeating a
	// declaration is harmless.
	AppendAsset(text []byte, a Asset) []byte
	AppendAccount(text []byte, a Account) []byte
	AppendEntry(text []byte, e *pb.JournalEntry) []byte
}

// Ordered is a format whose entries are sorted by effective day. Its last entry is therefore not the newest,
// so the file ends with an explicit cursor.
type Ordered interface {
	Format
	// AppendUntil appends the cursor up to which the file is complete, and the position of last, the final
	// entry in journal order. last is nil if there are no entries.
	AppendUntil(text []byte, cursor string, last *pb.JournalEntry) []byte
}

// Named returns the format with the given name, for an export of the accounts at and below the path under. It
// returns nil if name is not in Names.
func Named(name, under string) Format {
	switch name {
	case JSONLines:
		return lines{}
	case "csv":
		return table{under: strings.TrimRight(under, "/")}
	case "hledger":
		return transactions{}
	}
	return nil
}

// Asset is a currency or another unit of account.
type Asset struct {
	Code string `json:"code"`
	// Scale is the number of decimal places.
	Scale uint32 `json:"scale"`
}

// Account describes an account. If it is deleted or hidden from the caller, only its path and asset may be
// known, and Kind is then empty.
type Account struct {
	Path  string `json:"path"`
	Asset string `json:"asset"`
	// Kind is "normal", "ephemeral" or "transient".
	Kind string `json:"kind,omitempty"`
	// State is "open", "frozen", "closed" or "gone". A gone account was ephemeral and has been deleted, so its
	// settings are unknown.
	State string `json:"state,omitempty"`
	// Overdraft is an amount or "unlimited". Ceiling and DailyLimit are empty if there is no limit.
	Overdraft     string            `json:"overdraft,omitempty"`
	Ceiling       string            `json:"ceiling,omitempty"`
	DailyLimit    string            `json:"daily_limit,omitempty"`
	HoldOverdraft bool              `json:"hold_overdraft,omitempty"`
	Owner         string            `json:"owner,omitempty"`
	Metadata      map[string]string `json:"metadata,omitempty"`
}

// Hold is a hold that was open at the time of the export.
type Hold struct {
	ID, Debit, Credit, Asset, Remaining string
	// Expires is in nanoseconds since 1970.
	Expires int64
	// Overdraft is set if the hold may use the payer's overdraft at format 10. Later formats ignore it.
	Overdraft bool
	Delegate  string
	// Document is the cheque that was cashed into the hold, if any.
	Document, Description string
}

// Document is the text of a signed document. It proves nothing without the signature, which only the issuing
// cluster can provide.
type Document struct {
	ID string `json:"id"`
	// Kind and State have the values of pb.DocumentResponse.
	Kind  string `json:"kind"`
	State string `json:"state"`
	// Hash is the SHA-256 of Text in hexadecimal.
	Hash string `json:"hash"`
	Text string `json:"text"`
}

// Period is a closed period. Nothing can be backdated to before Until, in nanoseconds since 1970.
type Period struct {
	Name  string
	Until int64
}

// End is the last record of an export. A file without it is truncated.
type End struct {
	// Entries is the number of entries in this export.
	Entries uint64 `json:"entries"`
	// Now is set if the export reached the end of the journal, and lists the items that were open then.
	Now bool `json:"now"`
	// Incomplete is set if entries were left out because the exporting user may not read them.
	Incomplete bool `json:"incomplete,omitempty"`
	// Sum is the checksum of the preceding lines. See the type Sum.
	Sum string `json:"sha256"`
}

// Sum is a checksum of the lines of one export, starting with its header. Create one with NewSum: the zero
// value is not usable. Copies of a Sum share their state.
type Sum struct{ hash hash.Hash }

// NewSum returns an empty checksum.
func NewSum() Sum { return Sum{sha256.New()} }

// Add adds lines that each end with a line break.
func (s Sum) Add(lines []byte) { s.hash.Write(lines) }

// String returns the SHA-256 of all lines, in hexadecimal.
func (s Sum) String() string { return hex.EncodeToString(s.hash.Sum(nil)) }

// posting has every kind of entry. It is true for those that post an amount, and false for those that only
// change pending amounts.
var posting = map[string]bool{
	"transfer": true, "refund": true, "exchange": true, "payout": true, "capture": true,
	"hold": false, "divert": false, "release": false, "expire": false,
}

// Posts reports whether the entry posts its amount.
func Posts(e *pb.JournalEntry) bool { return posting[e.Kind] }

// ScaleOf returns the number of decimal places in an amount. The ledger formats every amount with the full
// scale of its asset.
func ScaleOf(amount string) uint32 {
	_, fraction, _ := strings.Cut(amount, ".")
	return uint32(len(fraction))
}

// importPrefix starts the id of an imported transfer that cannot use the id of its step.
const importPrefix = "import:"

// TransferID returns the id of the transfer that replays an entry. The first entry of a step keeps the step's
// id, and the others get ids derived from it.
//
// No two entries of a journal get the same id: an id that already looks derived is derived again. An id is
// hashed if it would be too long, or if it belongs to another domain, such as jobs.
func TransferID(e *pb.JournalEntry) string {
	ofDomain := strings.Contains(e.Id, "#") // callers cannot use "#" in their own ids
	if e.Part == 0 && !strings.HasPrefix(e.Id, importPrefix) && !ofDomain {
		return e.Id
	}
	derived := fmt.Sprintf("%s%d:%s", importPrefix, e.Part, e.Id)
	if len(derived) <= ledger.MaxTransferID && !ofDomain {
		return derived
	}
	hash := sha256.Sum256([]byte(e.Id))
	return fmt.Sprintf("%s%d~%s", importPrefix, e.Part, hex.EncodeToString(hash[:]))
}

// HoldID returns the id of an imported hold. It is the original id, unless that could collide with the
// TransferID of an entry, or belongs to another domain.
func HoldID(id string) string { return TransferID(&pb.JournalEntry{Id: id}) }

// formatTime formats a time in UTC, with nanosecond precision.
func formatTime(unixNanos int64) string {
	return time.Unix(0, unixNanos).UTC().Format(time.RFC3339Nano)
}
