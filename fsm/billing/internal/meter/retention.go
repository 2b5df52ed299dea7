package meter

import (
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/project/admission"
)

// maxForgotten limits the expired records that one log entry deletes from each of the RecordTables.
const maxForgotten = 1000

// RecordTables hold the counted and the voided records.
var RecordTables = [...]*kv.Table[bill.RecordKey, bill.Record]{bill.Records, voided}

// DeleteExpiredRecords deletes some of the counted and voided records, and prepaid terms, that are past their retention.
func DeleteExpiredRecords(tx *command.Tx) {
	if tx.Format >= admission.Format {
		deleteOldTerms(tx)
	}
	for _, table := range RecordTables {
		tracksOldest := table == bill.Records && tx.Format >= oldestRecordFormat
		if tracksOldest && isOldestKept(tx) {
			continue
		}
		var old []bill.Record
		for r := range table.All(tx) {
			if tx.Time < bill.RecordKeptUntil(tx, r.Seen.Resource, r.Key.End) || len(old) == maxForgotten {
				break
			}
			old = append(old, r)
		}
		for _, r := range old {
			if tx.Format >= schema.ShortStepFormat && schema.StepDone(tx) {
				return
			}
			table.Delete(tx.Tx, r.Key)
			takeCappedRecord(tx, &r)
			if r.Paid && r.Void.When == 0 && tx.Format >= 4 {
				recordCharges.Delete(tx.Tx, r.Seen)
			}
			if r.Fingerprint != [16]byte{} {
				fingerprints.Delete(tx.Tx, bill.SeenKey{Resource: r.Seen.Resource, Hash: r.Fingerprint})
			}
		}
		if tracksOldest && oldestRecord.Ref(tx, theOldest) != nil {
			findOldest(tx)
		}
	}
}
