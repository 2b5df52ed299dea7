package usage

import (
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/schema"
)

// failed is usage that could not be counted.
type failed struct {
	id     command.ID
	seen   bill.SeenKey
	when   int64
	reason string
	sent   sent
	// importID is that of the import that sent it, or 0.
	importID command.ID
}

func (r *failed) fields(f kv.Fields) kv.Fields {
	f = f.With(r.id.Fields, r.seen.Fields).Int(&r.when).Text(&r.reason).With(r.sent.fields)
	if f.End(r.importID == command.ID{}) {
		return f
	}
	return f.With(r.importID.Fields)
}

var (
	failures = kv.NewTable(&Schema, "usage/failed", (*failed).fields,
		func(f failed) command.ID { return f.id }, 0)

	failuresSeen = kv.NewUnique(&Schema, failures, "usage/failed_seen", func(f failed) bill.SeenKey { return f.seen })

	failuresByResource = kv.NewIndex(&Schema, failures, "usage/failed_by_resource",
		func(f failed, add func(schema.NodeID)) { add(schema.NodeID(f.seen.Resource)) })
)
