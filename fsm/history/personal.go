package history

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/personal"
)

// PersonalKind names the history's records in an export or the preview of an erasure.
const PersonalKind = "past permissions"

// Personal erases who caused a change. Package erasure itself rewrites the earlier versions of records.
var Personal = &personal.Hook{Rules: []personal.TableRule{{
	Tables: kv.HistorySchema.TableNames(), Kind: PersonalKind, Erase: eraseCause,
	Export: func(kv.Reader, *personal.Person, any, *personal.Record) {}, // the audit log has the same changes
}}}

func eraseCause(_ *command.Tx, p *personal.Person, record any) (keep bool) {
	cause := kv.CauseIn(record)
	p.ErasePaths(cause.Index, &cause.By, &cause.AskedBy)
	return true
}
