package identity

import (
	"crypto/sha256"
	"encoding/binary"
	"strconv"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
)

// This file slows down password guessing. After several consecutive failures, it refuses password logins under that
// name for a time. For example, the fifth failure locks the name for 30 seconds, and the sixth for 60.

// RecordLogin counts and audits a failed password check, or clears the count after a success.
var RecordLogin = command.Since(3, command.Essential(command.Routine(command.Define(&Commands, "identity.record_login", command.Internal, recordLogin))))

const (
	// lockAfter consecutive failures lock a name for firstLockout. Each further failure doubles the lockout, up to
	// maxLockout. The count is reset after failureMemory has passed without a failure.
	lockAfter     = 5
	firstLockout  = 30 * second
	maxLockout    = 15 * 60 * second
	failureMemory = 24 * hourNanos
	hourNanos     = 3600 * second

	// unknownBuckets is how many counters all unknown names share. Unknown names are locked like principals, so
	// that a lockout does not reveal which principals exist.
	unknownBuckets = 4096
	// maxUnknownAudited is how many failures of unknown names are audited in an hour, so that they
	// cannot use up the audit log's limit on refusals.
	maxUnknownAudited = 100
	unknownAuditedKey = "audited"
	// From namelessFormat on, the audit log omits an unknown name. Nodes send only a placeholder for the name.
	namelessFormat = 5
)

// failures counts consecutive failed logins.
type failures struct {
	key   string
	count uint32
	// last is the log time of the latest failure.
	last int64
}

func (c *failures) fields(f kv.Fields) kv.Fields { return f.Text(&c.key).Uint32(&c.count).Int(&c.last) }

var loginFailures = kv.NewTable(&Schema, "identity/login_failures", (*failures).fields,
	func(c failures) kv.StringKey { return kv.StringKey(c.key) }, 0)

// failureKey returns the key of a principal's counter. Remembered devices (browsers that need no two-factor code)
// have a separate counter, so that failures by strangers cannot lock those devices out.
func failureKey(p path.Path, remembered bool) string {
	if remembered {
		return string(p) + " remembered"
	}
	return string(p)
}

// failuresOf returns the current counter for a name. An unknown name is hashed to one of the shared counters.
func failuresOf(r kv.Reader, p path.Path, remembered bool, now int64) failures {
	key := failureKey(p, remembered)
	if !IsPrincipal(tree.Find(r, p)) {
		seed, _ := CurrentSeed(r) // strangers cannot compute which names share a bucket
		hash := sha256.Sum256(kv.AppendString(kv.AppendUint(nil, seed.ID), p))
		key = strconv.Itoa(int(binary.BigEndian.Uint16(hash[:]) % unknownBuckets))
	}
	if c, ok := loginFailures.Get(r, kv.StringKey(key)); ok && now-c.last < failureMemory {
		return c
	}
	return failures{key: key}
}

// lockedUntil returns the log time at which the lockout ends, or 0 if there are too few failures. The number of
// doublings is capped at 16, so that the shift cannot overflow.
func (c *failures) lockedUntil() int64 {
	if c.count < lockAfter {
		return 0
	}
	return c.last + min(int64(firstLockout)<<min(c.count-lockAfter, 16), maxLockout)
}

// worstFailures compares a principal's counters for ordinary logins and for remembered devices, and returns the
// counter whose lockout ends later.
func worstFailures(v *command.ReadView, p path.Path) failures {
	if !IsPrincipal(tree.Find(v, p)) { // its count is shared with other unknown names
		return failures{}
	}
	ordinary, remembered := failuresOf(v, p, false, v.Time), failuresOf(v, p, true, v.Time)
	if remembered.lockedUntil() > ordinary.lockedUntil() {
		return remembered
	}
	return ordinary
}

// Lockout returns how many consecutive password logins failed for the name, and the log time before
// which the next one is refused.
func Lockout(v *command.ReadView, p path.Path, remembered bool) (failed uint32, until int64) {
	c := failuresOf(v, p, remembered, v.Time)
	return c.count, c.lockedUntil()
}

func recordLogin(tx *command.Tx, req *statev1.RecordLoginRequest) (*statev1.RecordLoginResponse, error) {
	p, err := ParsePrincipal(req.Principal)
	if err != nil {
		return nil, err
	}
	c := failuresOf(tx, p, req.Remembered, tx.Time)
	if req.Failure == "" {
		loginFailures.Delete(tx.Tx, kv.StringKey(c.key))
		return &statev1.RecordLoginResponse{}, nil
	}
	c.count, c.last = c.count+1, tx.Time
	loginFailures.Put(tx.Tx, c)

	note := &command.Note{
		What:     "failed login of " + string(p) + " from " + req.Source,
		Details:  "consecutive failure " + strconv.Itoa(int(c.count)),
		Accounts: []path.Path{p},
		Refusal:  fault.Unauthenticated.New("%s", req.Failure),
	}
	if until := c.lockedUntil(); until != 0 {
		note.Details += ", locked for " + strconv.FormatInt((until-tx.Time)/second, 10) + " seconds"
	}
	if IsPrincipal(tree.Find(tx, p)) || auditUnknown(tx, note, req.Source) {
		tx.Note(note)
	}
	return &statev1.RecordLoginResponse{}, nil
}

// auditUnknown reports whether a failed login under an unknown name should be audited, which is limited to
// maxUnknownAudited in each clock hour. If so, it adjusts the note for the audit log.
func auditUnknown(tx *command.Tx, note *command.Note, source string) bool {
	c, _ := loginFailures.Get(tx, unknownAuditedKey)
	if c.last/hourNanos != tx.Time/hourNanos {
		c.count = 0
	}
	if c.count == maxUnknownAudited {
		return false
	}
	loginFailures.Put(tx.Tx, failures{unknownAuditedKey, c.count + 1, tx.Time})
	note.Accounts = []path.Path{path.Root}
	if tx.Format >= namelessFormat {
		note.What = "failed login of an unknown name from " + source
	}
	if c.count+1 == maxUnknownAudited {
		note.Details += "; further unknown names of this hour are only in the nodes' logs"
	}
	return true
}

// moveFailures moves a principal's counters to its new path, or deletes them if to is empty.
func moveFailures(tx *command.Tx, from, to path.Path) {
	for _, remembered := range [...]bool{false, true} {
		c, ok := loginFailures.Get(tx, kv.StringKey(failureKey(from, remembered)))
		if !ok {
			continue
		}
		loginFailures.Delete(tx.Tx, kv.StringKey(c.key))
		if to != "" {
			c.key = failureKey(to, remembered)
			loginFailures.Put(tx.Tx, c)
		}
	}
}
