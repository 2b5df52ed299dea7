package schema

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// ShortStepFormat makes all background work on bills and records share one worklimit.BillingStep per log entry.
const ShortStepFormat = 5

// StepDone reports whether background work on bills and records has used up the work budget of this log entry, and
// should continue in the next entry.
func StepDone(tx *command.Tx) bool {
	if tx.Format < ShortStepFormat {
		return tx.StepDone()
	}
	return kv.MeterOf(tx).BillingStepDone()
}
