package store

import (
	"testing"

	statev1 "acquired/proto/acquired/state/v1"
)

func TestOneCallerCannotFillTheQueue(t *testing.T) {
	for name, limits := range map[string]Limits{
		"commands": {QueuedCommands: 8, QueuedBytes: 1 << 20},
		"bytes":    {QueuedCommands: 100, QueuedBytes: 8 * 1020},
	} {
		b := &batcher{queue: make(chan *proposal, limits.QueuedCommands), maxBytes: limits.QueuedBytes} // without workers
		submitAll := func(principal string) (accepted int) {
			for {
				if _, err := b.submit(&statev1.Command{Caller: &statev1.Caller{Principal: principal}, Body: make([]byte, 1000)}, true); err != nil {
					return accepted
				}
				accepted++
			}
		}
		for range 2 {
			if first, second := submitAll("/user/ada"), submitAll("/user/bob"); first != 6 || second != 2 {
				t.Errorf("%s: the callers queued %d and %d commands, want 6 and 2", name, first, second)
			}
			b.fill(<-b.queue)
			if len(b.callers.queued) != 0 {
				t.Errorf("%s: the queue is empty, but %v is counted", name, b.callers.queued)
			}
		}
	}
}
