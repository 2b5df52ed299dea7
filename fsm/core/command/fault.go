package command

import (
	"acquired/fsm/core/kv"
	"acquired/proto/fault"
)

// maxDetails limits the memory and work spent on decoding a damaged record.
const maxDetails = 64

// FaultFields is the [kv.Layout] of a fault.
func FaultFields(refusal **fault.Fault, f kv.Fields) kv.Fields {
	if f.Reading() {
		*refusal = new(fault.Fault)
	}
	r := *refusal
	keys := r.DetailKeys()
	f = f.Text((*string)(&r.Kind), &r.Message)
	return kv.List(f, &keys, maxDetails, func(key *string, f kv.Fields) kv.Fields {
		value := r.Details[*key]
		if f = f.Text(key, &value); f.Reading() {
			*r = *r.With(*key, value)
		}
		return f
	})
}
