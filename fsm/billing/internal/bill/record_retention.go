package bill

import (
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/kv"
)

// ImportedMonth postpones the deletion of records that were imported into a month whose retention had already run out.
type ImportedMonth struct {
	Key       ResourceMonth
	KeptUntil int64
}

func (m *ImportedMonth) fields(f kv.Fields) kv.Fields {
	return f.Uint(&m.Key.Resource).Int(&m.Key.Month, &m.KeptUntil)
}

// ResourceMonth has the unique id (NodeID) of a resource, and the start of a month.
type ResourceMonth struct {
	Resource uint64
	Month    int64
}

// AppendKey implements kv.Key.
func (k ResourceMonth) AppendKey(b []byte) []byte {
	return kv.AppendUint64Key(kv.AppendUint64Key(b, k.Resource), uint64(k.Month))
}

// ImportedMonths extends the retention of imported records.
var ImportedMonths = kv.NewTable(&schema.Tables, "usage/imported", (*ImportedMonth).fields,
	func(m ImportedMonth) ResourceMonth { return m.Key }, kv.Resident)

// RecordKeptUntil returns when a record of a resource is deleted.
func RecordKeptUntil(r kv.Reader, resource uint64, end int64) int64 {
	month, _ := calendar.Month(end)
	imported, _ := ImportedMonths.Get(r, ResourceMonth{resource, month})
	return max(schema.KeptUntil(r, end), imported.KeptUntil)
}
