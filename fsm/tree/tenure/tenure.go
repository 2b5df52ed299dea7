// Package tenure records who held a path or a login in the past.
//
// The life of a name is a sequence of periods, in each of which one principal or nobody holds it. Only a
// name that somebody has given up has any rows, and the first period reaches back indefinitely.
package tenure

import (
	"crypto/sha256"
	"iter"
	"math"
	"strings"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/facts"
	"acquired/fsm/core/input"
	"acquired/fsm/core/kv"
	"acquired/fsm/tree"
)

// Format is the first that records tenures.
const Format = 5

// nameHash keys the tables, so that the periods of a name remain when the name is erased.
type nameHash [16]byte

// AppendKey implements kv.Key.
func (h nameHash) AppendKey(b []byte) []byte { return append(b, h[:]...) }

func hashOf(name string) nameHash {
	sum := sha256.Sum256([]byte(Normalize(name)))
	return nameHash(sum[:])
}

// IsPath reports whether a name is a path, and not a login.
func IsPath(name string) bool { return strings.HasPrefix(name, "/") }

// Normalize returns a login with its ASCII letters in lower case, and a path as it is.
func Normalize(name string) string {
	if IsPath(name) {
		return name
	}
	return input.LowerASCII(name)
}

// Period is a time in which a name did not change hands.
type Period struct {
	hash nameHash
	// Name is normalized. It is empty for the present period, and once it was erased.
	Name string
	// Since is 0 for the first period. Until is excluded, and 0 for the present one.
	Since, Until int64
	// SinceIndex and UntilIndex are the log indexes at which an ended period began and ended.
	SinceIndex, UntilIndex uint64
	// Holder is zero if nobody held the name, and for the present period.
	Holder tree.Ref
	// IsImplied says that the login was only the last part of the path of a user without a Unix name.
	IsImplied bool
	// Pseudonym is what stands for the name in this period, if it was erased.
	Pseudonym string
}

func (p *Period) fields(f kv.Fields) kv.Fields {
	f = f.Array(p.hash[:]).Text(&p.Name).Int(&p.Since, &p.Until).Uint(&p.SinceIndex, &p.UntilIndex)
	return f.With(p.Holder.Fields).Bool(&p.IsImplied).Text(&p.Pseudonym)
}

// IsPresent reports whether the period has not ended.
func (p *Period) IsPresent() bool { return p.Until == 0 }

// Contains reports whether a time is in the period.
func (p *Period) Contains(at int64) bool { return p.Since <= at && (p.IsPresent() || at < p.Until) }

type periodKey struct {
	hash  nameHash
	until int64
}

// AppendKey implements kv.Key.
func (k periodKey) AppendKey(b []byte) []byte {
	return kv.AppendUint64Key(k.hash.AppendKey(b), uint64(k.until))
}

// head is the present period of a name that has changed hands.
type head struct {
	hash     nameHash
	since    int64
	index    uint64
	isVacant bool
	// pseudonym is only set while the name is vacant.
	pseudonym string
}

func (h *head) fields(f kv.Fields) kv.Fields {
	return f.Array(h.hash[:]).Int(&h.since).Uint(&h.index).Bool(&h.isVacant).Text(&h.pseudonym)
}

var (
	heads = kv.NewTable(&tree.Schema, "tree/tenure_head", (*head).fields, func(h head) nameHash { return h.hash }, 0).Filtered()

	periods = kv.NewTable(&tree.Schema, "tree/tenure", (*Period).fields, func(p Period) periodKey { return periodKey{p.hash, p.Until} }, 0)

	periodsByHolder = kv.NewIndex(&tree.Schema, periods, "tree/tenure_by_holder", func(p Period, add func(kv.Uint64Key)) {
		if p.Holder.NodeID != 0 {
			add(kv.Uint64Key(p.Holder.NodeID))
		}
	})

	_ = facts.Ignore(facts.Derived, heads, periods)
)

// Release records that a principal gives up a name. The principal's period still includes the current log time.
func Release(tx *command.Tx, name string, holder tree.Ref, isImplied bool) {
	if tx.Format >= Format {
		endPeriod(tx, Period{hash: hashOf(name), Name: Normalize(name), Until: tx.Time + 1, Holder: holder, IsImplied: isImplied}, true)
	}
}

// Take records that somebody gets a name.
func Take(tx *command.Tx, name string) {
	if tx.Format >= Format && IsVacant(tx, name) {
		endPeriod(tx, Period{hash: hashOf(name), Name: Normalize(name), Until: tx.Time}, false)
	}
}

// endPeriod stores p as the name's latest ended period, and starts the next period. Each period lasts at least one
// nanosecond, so that the keys, which contain the end, are unique.
func endPeriod(tx *command.Tx, p Period, leavesVacant bool) {
	h, _ := heads.Get(tx, p.hash)
	p.Since, p.Until = h.since, max(p.Until, h.since+1)
	p.SinceIndex, p.UntilIndex = h.index, tx.Index
	if p.Holder.NodeID == 0 {
		p.Pseudonym = h.pseudonym
	}
	periods.Insert(tx.Tx, p)
	heads.Put(tx.Tx, head{hash: p.hash, since: p.Until, index: tx.Index, isVacant: leavesVacant})
}

// IsVacant reports whether a name was given up, and nobody has taken it since.
func IsVacant(r kv.Reader, name string) bool {
	h, _ := heads.Get(r, hashOf(name))
	return h.isVacant
}

// ReportedTime converts a time that a provider reports to the time at which to look up the name's holder. It moves
// a whole second to the end of that second. Slurm rounds down to seconds, which could otherwise put a new user's
// first job before the user got the login.
func ReportedTime(nanos int64) int64 {
	if nanos%calendar.Second == 0 {
		return nanos + calendar.Second - 1
	}
	return nanos
}

// At returns the period of a name that contains a time.
func At(r kv.Reader, name string, at int64) Period {
	hash := hashOf(name)
	h, _ := heads.Get(r, hash)
	if max(at, 0) < h.since {
		for p := range endedAfter(r, hash, max(at, 0)) {
			return p
		}
	}
	return Period{Since: h.since, Pseudonym: h.pseudonym}
}

// Present returns the period of a name that has not ended.
func Present(r kv.Reader, name string) Period { return At(r, name, math.MaxInt64) }

func endedAfter(r kv.Reader, hash nameHash, at int64) iter.Seq[Period] {
	return periods.Between(r, periodKey{hash, at + 1}, periodKey{hash, math.MaxInt64})
}

// LastOf returns the last ended period in which the principal with the id nodeID held the name.
func LastOf(r kv.Reader, name string, nodeID uint64) (Period, bool) {
	hash := hashOf(name)
	for p := range periodsByHolder.Scan(r, kv.Uint64Key(nodeID), periodKey{hash, math.MaxInt64}, true) {
		return p, p.hash == hash
	}
	return Period{}, false
}

// All returns the ended periods of all names.
func All(r kv.Reader) iter.Seq[Period] { return periods.All(r) }

// OfHolder returns the periods of the paths and logins that a principal has given up, also by being removed.
func OfHolder(r kv.Reader, nodeID uint64) iter.Seq[Period] {
	return periodsByHolder.Scan(r, kv.Uint64Key(nodeID), nil, false)
}

// OfName returns the ended periods of a name, the oldest first.
func OfName(r kv.Reader, name string) iter.Seq[Period] { return endedAfter(r, hashOf(name), 0) }

// LastKnown returns a reference to a removed principal with the path that she had last.
func LastKnown(r kv.Reader, person tree.Ref) tree.Ref {
	var newest int64
	for p := range OfHolder(r, person.NodeID) {
		if p.Until > newest {
			newest, person = p.Until, p.Holder
		}
	}
	return person
}
