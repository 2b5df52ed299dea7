// Package notifytest shows tests the events that a state machine emits.
package notifytest

import (
	"math"

	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/notify"
	pb "acquired/proto/acquired/v1"
)

const webhook = "notifytest"

// Record adds a webhook, whose queue collects all later events. The machine must have format 3.
func Record(m *fsmtest.Machine) {
	fsmtest.Must(m.Operator, notify.PutWebhook, &pb.PutWebhookRequest{Name: webhook, Url: "https://localhost/events"})
}

// Events returns the events since Record, oldest first.
func Events(m *fsmtest.Machine) (events []notify.Event) {
	m.View(func(v *command.ReadView) {
		d, _ := notify.FindDestination(v, webhook)
		for _, message := range d.Due(v, math.MaxInt64, math.MaxInt) {
			events = append(events, message.Event)
		}
	})
	return events
}
