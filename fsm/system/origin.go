package system

import (
	"math"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// Log indexes and fencing tokens must never repeat, even if a lost cluster is rebuilt from an old backup. This file
// has the reference point from which a rebuild computes safe numbers. Each log entry owns a range of tokens, which
// was "wide" before format 4 and is "narrow" since.

// EntriesPerSecond is an upper bound on the average growth of the log index.
const EntriesPerSecond = 1000

// An Origin is shared by a cluster, its backups, and the clusters that are rebuilt from those backups. It lets a
// rebuild choose numbers above any that these clusters have used. See docs/adr/0034-restores.md.
type Origin struct {
	// Time is when the log would have begun, had it always grown by EntriesPerSecond.
	Time int64
	// WideUntil is the last log index with wide fencing tokens.
	WideUntil uint64
}

func (o *Origin) fields(f kv.Fields) kv.Fields { return f.Int(&o.Time).Uint(&o.WideUntil) }

const theOrigin = kv.StringKey("origin")

// origins has one record from format 4. Like the restores, it is outside the state hash.
var origins = kv.NewTable(&Schema, "system/origin", (*Origin).fields,
	func(Origin) kv.StringKey { return theOrigin }, kv.Resident|kv.Bookkeeping)

// OriginOf returns the origin of a state. There is none below format 4.
func OriginOf(r kv.Reader) (Origin, bool) { return origins.Get(r, theOrigin) }

// SetOrigin replaces the origin.
func SetOrigin(tx *command.Tx, o Origin) { origins.Put(tx.Tx, o) }

// OriginAt returns the origin of a log that reaches format 4 at an index and a time.
func OriginAt(index uint64, nanos int64) Origin {
	return Origin{Time: nanos - int64(index)*(calendar.Second/EntriesPerSecond), WideUntil: index}
}

// AlwaysWide is the WideUntil of a cluster that was rebuilt from a backup below format 4. Such a backup
// does not tell when the lost cluster's tokens became narrow.
const AlwaysWide = math.MaxUint64

// Merge returns an origin whose numbers are at least as high as those of both.
func (o Origin) Merge(other Origin) Origin {
	return Origin{Time: min(o.Time, other.Time), WideUntil: max(o.WideUntil, other.WideUntil)}
}

// The number of fencing tokens that each log entry owns. An entry needs a token for each job that starts and each
// worker that joins. Narrow tokens stay below 2^53 for 34 years at EntriesPerSecond.
const (
	wideTokens   = 1 << 20
	narrowTokens = 1 << 13
)

// FirstToken returns the first fencing token of the current log entry. It adds up the ranges of all earlier
// entries, which are wide up to Origin.WideUntil and narrow after it.
func FirstToken(tx *command.Tx) uint64 {
	wide := tx.Index
	if origin, ok := OriginOf(tx); ok {
		wide = min(wide, origin.WideUntil)
	}
	return wide*wideTokens + (tx.Index-wide)*narrowTokens
}
