package meter

import (
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// oldestRecordFormat is the first format that stores the key of the oldest record. Every log entry checks whether that
// record has expired, and seeking it in a table that has just changed costs a tenth as much as counting a record.
const oldestRecordFormat = 5

const theOldest = kv.Uint64Key(0)

// oldestRecord holds a lower bound on the keys of counted records. The record with that key may have been removed.
var oldestRecord = kv.NewTable(&schema.Tables, "usage/oldest_record", (*bill.RecordKey).Fields,
	func(bill.RecordKey) kv.Uint64Key { return theOldest }, kv.Resident)

// noteIfOldest must be called after a record is inserted.
func noteIfOldest(tx *command.Tx, r *bill.Record) {
	oldest := oldestRecord.Ref(tx, theOldest)
	switch {
	case oldest == nil:
		findOldest(tx)
	case r.Key.Compare(*oldest) < 0:
		oldestRecord.Put(tx.Tx, r.Key)
	}
}

func findOldest(tx *command.Tx) {
	for r := range bill.Records.All(tx) {
		oldestRecord.Put(tx.Tx, r.Key)
		return
	}
	oldestRecord.Delete(tx.Tx, theOldest)
}

// isOldestKept reports whether the noted record still exists, and has not expired.
func isOldestKept(tx *command.Tx) bool {
	key, isNoted := oldestRecord.Get(tx, theOldest)
	if !isNoted {
		return false
	}
	r := bill.Records.Ref(tx, key)
	return r != nil && tx.Time < bill.RecordKeptUntil(tx, r.Seen.Resource, key.End)
}
