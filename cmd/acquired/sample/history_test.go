package sample

import (
	"flag"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/fsm"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
)

var dates = flag.Int("dates", 1, "on how many dates TestHistoryOnOtherDates generates the sample")

// The sample's dates count from the present, so it must be accepted whenever it starts. The first date
// is the first instant after a leap day.
func TestHistoryOnOtherDates(t *testing.T) {
	now := time.Date(2028, 3, 1, 0, 0, 0, 0, time.UTC)
	for range *dates {
		machine := fsm.New(kv.NewMemory())
		apply := func(at time.Time, commands ...*statev1.Command) []fsm.Result {
			data, err := fsm.EncodeEntry(&statev1.Entry{UnixNanos: at.UnixNano(), Commands: commands})
			if err != nil {
				t.Fatal(err)
			}
			return machine.Apply(machine.Index()+1, 1, data)
		}
		bySystem := func(name string, req proto.Message) *statev1.Command {
			body, _ := proto.Marshal(req)
			return &statev1.Command{Name: name, Caller: &statev1.Caller{Principal: string(command.System)}, Body: body}
		}
		apply(now.AddDate(-2, 0, 0), bySystem(system.RaiseFormat.Name, &statev1.RaiseFormatRequest{Format: system.Format}))
		err := WriteHistory(func(at time.Time, commands ...*statev1.Command) ([]fsm.Result, error) {
			if at.After(now) {
				t.Errorf("on %s: an entry is dated %s", now, at)
			}
			apply(at, bySystem(system.Tick.Name, &statev1.TickRequest{}))
			return apply(at, commands...), nil
		}, now)
		if err != nil {
			t.Fatalf("on %s: %v", now, err)
		}
		t.Run("jobs on "+now.Format(time.DateOnly), func(t *testing.T) { checkJobs(t, machine) })
		now = now.Add(31*day - time.Second)
	}
}
