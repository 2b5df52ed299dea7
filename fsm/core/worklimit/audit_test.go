package worklimit_test

import (
	"testing"

	"google.golang.org/protobuf/proto"

	"acquired/fsm"
	"acquired/fsm/audit"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	statev1 "acquired/proto/acquired/state/v1"
)

// TestEveryCommandIsAuditedOrRoutine is in this package because its scenarios send every command.
func TestEveryCommandIsAuditedOrRoutine(t *testing.T) {
	t.Parallel()
	audited := make(map[string]bool)
	for _, s := range scenarios {
		t.Run(s.name, func(t *testing.T) {
			w := newWorld(t, kv.NewMemory())
			w.skipExtreme = true
			readLog := func() {
				v := w.machine.View(command.Caller{})
				defer v.Close()
				for l := range audit.Lines.All(v) {
					// A line with only the command's name is the machine's fallback.
					audited[l.Command] = audited[l.Command] || l.Kind == "" && l.What != l.Command
				}
			}
			w.before = func(_ *statev1.Caller, name string, _ proto.Message) {
				if name == "ledger.drop_audit" {
					readLog()
				}
			}
			s.run(w)
			readLog()
		})
	}
	for _, domain := range fsm.Domains {
		for _, d := range domain.Commands.Commands {
			if !d.Routine && !audited[d.Name] {
				t.Errorf("%s wrote no audit line in its scenarios: wrap it in command.Audited, or in command.Routine if it configures nothing", d.Name)
			}
		}
	}
}
