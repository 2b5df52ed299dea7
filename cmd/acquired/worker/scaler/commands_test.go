package scaler

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

func TestShellKeepsTheStatusOfCommands(t *testing.T) {
	if testing.Short() {
		t.Skip("starts processes")
	}
	dir := t.TempDir()
	begun := filepath.Join(dir, "begun")
	await := func(what string, holds func() bool) {
		t.Helper()
		for deadline := time.Now().Add(time.Minute); !holds(); time.Sleep(5 * time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatalf("timed out waiting until %s", what)
			}
		}
	}
	later := &shell{dir: dir} // as after a restart
	for _, test := range []struct {
		script string
		signal syscall.Signal
		want   status
	}{
		{`test "$ACQUIRED_MACHINE $ACQUIRED_QUEUE" = "m-1 /queue/q" && exit 7`, 0, 7},
		{`trap 'exit 3' TERM; : >"` + begun + `"; for i in $(seq 600); do sleep 0.1; done`, syscall.SIGTERM, 3},
		{`trap '' TERM; : >"` + begun + `"; sleep 60`, syscall.SIGKILL, killed},
	} {
		_ = os.Remove(begun)
		first := &shell{scripts: map[command]string{startCommand: test.script}, queue: queue, output: os.Stderr, dir: dir}
		if err := first.launch("m-1", startCommand); err != nil {
			t.Fatal(err)
		}
		if test.signal != 0 {
			await("the script has begun", func() bool { _, err := os.Stat(begun); return err == nil })
			later.signal("m-1", startCommand, test.signal)
		}
		await("the script has ended", func() bool { return later.status("m-1", startCommand) != running })
		if got := later.status("m-1", startCommand); got != test.want {
			t.Errorf("%s: got %v, want %v", test.script, got, test.want)
		}
	}
	if later.forget("m-1"); later.status("m-1", startCommand) != notRun {
		t.Error("the status was not forgotten")
	}
}
