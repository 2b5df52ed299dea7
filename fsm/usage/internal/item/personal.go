package item

import (
	"acquired/fsm/internal/personal"
	"acquired/fsm/usage/internal/schema"
)

// PersonalRule erases a person in the reasons of a bill.
var PersonalRule = personal.For(headers, schema.ReasonRule(func(h *Header) []*string {
	return []*string{&h.WhyWrittenOff, &h.explanation.Reason}
}))
