package item

import (
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/personal"
)

// PersonalRule erases a person in the reasons of a bill.
var PersonalRule = personal.For(headers, schema.ReasonRule(func(h *Header) []*string {
	return []*string{&h.WhyWrittenOff, &h.explanation.Reason}
}))

// RefundRule erases a person in the reasons of partial refunds.
var RefundRule = personal.For(items, schema.ReasonRule(func(it *Item) (reasons []*string) {
	for _, p := range it.credits {
		if p.isPartialRefund() {
			reasons = append(reasons, &p.of.reason)
		}
	}
	return reasons
}))
