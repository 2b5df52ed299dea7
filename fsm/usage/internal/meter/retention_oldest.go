package meter

import (
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/schema"
)

// Every log entry asks whether the oldest record has expired. Seeking it in a table that has just changed
// takes a tenth of the time of counting a record, so its key is noted from this format on.
const oldestRecordFormat = 5

const theOldest = kv.Uint64Key(0)

// oldestRecord has a key that no counted record precedes. Its own record may have been removed.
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
