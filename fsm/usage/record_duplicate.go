package usage

import (
	"crypto/sha256"

	"acquired/fsm/identity"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/bill"
	pb "acquired/proto/acquired/v1"
)

// A record without a source gets its caller as the source. Two callers may use the same id for
// different records, but when they send the same record, it must be counted once.

// fingerprint leads from the hash of a record without its source to the record, counted or voided.
type fingerprint struct {
	key    bill.SeenKey
	record bill.RecordKey
}

func (p *fingerprint) fields(f kv.Fields) kv.Fields { return f.With(p.key.Fields, p.record.Fields) }

var fingerprints = kv.NewTable(&Schema, "usage/fingerprint", (*fingerprint).fields,
	func(p fingerprint) bill.SeenKey { return p.key }, 0).Filtered()

// fingerprint returns zeros for a record whose source is not a principal.
func (s sent) fingerprint() (hash [16]byte) {
	if identity.IsPrincipalPath(path.Path(s.source)) {
		s.source = ""
		sum := sha256.Sum256(s.encode())
		copy(hash[:], sum[:])
	}
	return hash
}

// findRenamed returns the result for a record whose id the caller used before it was renamed, or nil.
func (c *counting) findRenamed(s sent, resource uint64) *pb.UsageResult {
	if s.source != string(c.tx.Caller.Principal) {
		return nil
	}
	caller := tree.RefTo(c.tx, c.tx.Caller.Principal)
	for _, former := range caller.Paths(c.tx)[1:] {
		s.source = string(former)
		was, ok := bill.RecordsSeen.Find(c.tx, seen(resource, s.source, s.id))
		// Other principals may have had that path before or after the caller.
		if index := was.Key.ID.Index; ok && index >= tree.IndexOfBirth(caller.Born) && tree.NearestAsOf(c.tx, former, index).Path != former {
			return &pb.UsageResult{State: duplicate, Differs: was.ContentHash != s.said(), FirstIndex: index}
		}
	}
	return nil
}

// findCopy returns the result for a record that was voided, or that was sent under another
// principal's name. It returns nil for a new record.
func (c *counting) findCopy(s *sent, key bill.SeenKey) *pb.UsageResult {
	if result := c.findRenamed(*s, key.Resource); result != nil {
		return result
	}
	first, isVoid := voidedByContent.Find(c.tx, contentKey{key, s.said()})
	if !isVoid {
		p, ok := fingerprints.Get(c.tx, bill.SeenKey{Resource: key.Resource, Hash: s.fingerprint()})
		if !ok {
			return nil
		}
		first.Key, isVoid = p.record, bill.Records.Ref(c.tx, p.record) == nil
	}
	result := &pb.UsageResult{State: duplicate, FirstIndex: first.Key.ID.Index}
	if isVoid {
		result.Reason = "this record was voided: send it with a new id to count it again"
	}
	return result
}
