package supervisor

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"
)

// workerArgument makes the test binary a worker that runs one script, with its log on standard output.
const workerArgument = "--worker"

func TestMain(m *testing.M) {
	Serve()
	if len(os.Args) == 3 && os.Args[1] == workerArgument {
		_, _, _ = new(Pool).Run(context.Background(), script(os.Args[2]), both(os.Stdout))
		return
	}
	if len(os.Args) == 3 && os.Args[1] == mapArgument {
		if err := mapAndWait(os.Args[2]); err != nil {
			panic(err)
		}
		return
	}
	os.Exit(m.Run())
}

func script(text string) Job {
	return Job{Command: []string{"sh", "-c", text}, Env: []string{"PATH=" + os.Getenv("PATH")}, Limit: time.Hour, Grace: time.Hour}
}

func startsProcesses(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("starts processes")
	}
	t.Parallel()
}

// stubborn starts a daemon that ignores TERM, in a session of its own. The daemon prints its pid.
const stubborn = `(setsid sh -c 'trap "" TERM; echo $$; exec sleep 1000' &); `

// runAndAct runs a job, and calls act with the number that it prints first.
func runAndAct(t *testing.T, job Job, act func(number int, stop func())) (Result, bool, error) {
	t.Helper()
	log, jobEnd, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	defer jobEnd.Close()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	acted := make(chan struct{})
	go func() {
		defer close(acted)
		var number int
		if _, err := fmt.Fscanln(log, &number); err == nil {
			act(number, stop)
		}
	}()
	result, started, err := new(Pool).Run(ctx, job, both(jobEnd))
	jobEnd.Close()
	<-acted
	return result, started, err
}

func wantGone(t *testing.T, pid int) {
	t.Helper()
	if err := syscall.Kill(pid, 0); pid == 0 || !errors.Is(err, syscall.ESRCH) {
		t.Errorf("process %d of the job is still there (%v)", pid, err)
	}
}

func TestStopKillsDaemons(t *testing.T) {
	startsProcesses(t)
	job := script(stubborn + "sleep 1000")
	job.Grace = 10 * time.Millisecond
	var daemon int
	result, _, err := runAndAct(t, job, func(pid int, stop func()) {
		daemon = pid
		stop()
	})
	if err != nil || !result.Stopped {
		t.Errorf("got %+v, %v; want a stopped job", result, err)
	}
	wantGone(t, daemon)
}

func TestEveryProcessGetsTheGracePeriod(t *testing.T) {
	startsProcesses(t)
	job := script(`setsid sh -c 'trap "sleep 0.2; echo saved; exit" TERM; echo $$; while :; do sleep 0.05; done'; echo unreached`)
	result, _, err := runAndAct(t, job, func(_ int, stop func()) { stop() })
	if err != nil || result.Status != 143 || !strings.HasSuffix(string(result.Stdout), "\nsaved\n") {
		t.Errorf("got status %d, output %q, %v; want 143 after the child has saved", result.Status, result.Stdout, err)
	}
}

func TestLeftoversEndWithTheCommand(t *testing.T) {
	startsProcesses(t)
	job := script("setsid sleep 1000 & echo $!; exit 3")
	job.Grace = time.Second
	var leftover int
	result, _, err := runAndAct(t, job, func(pid int, _ func()) { leftover = pid })
	if err != nil || result.Status != 3 || result.Stopped || result.TimedOut {
		t.Errorf("got %+v, %v; want status 3", result, err)
	}
	wantGone(t, leftover)
}

func TestTimeLimit(t *testing.T) {
	startsProcesses(t)
	job := script("exec sleep 1000")
	job.Limit = 20 * time.Millisecond
	if result, _, err := new(Pool).Run(t.Context(), job); err != nil || !result.TimedOut || result.Took < job.Limit {
		t.Errorf("got %+v, %v; want a timeout", result, err)
	}
}

// wantEnd waits until no process has the other end of a pipe open.
func wantEnd(t *testing.T, pipe *os.File) {
	t.Helper()
	if err := pipe.SetReadDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	if _, err := io.Copy(io.Discard, pipe); err != nil {
		t.Fatalf("the supervisor is still there: %v", err)
	}
}

func TestJobsDieWithTheirWorker(t *testing.T) {
	startsProcesses(t)
	log, workerEnd, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	worker := exec.CommandContext(t.Context(), os.Args[0], workerArgument, stubborn+"sleep 1000")
	worker.Stdout = workerEnd
	if err := worker.Start(); err != nil {
		t.Fatal(err)
	}
	workerEnd.Close()
	var daemon int
	if _, err := fmt.Fscanln(bufio.NewReader(log), &daemon); err != nil {
		t.Fatal(err)
	}
	_ = worker.Process.Kill()
	_ = worker.Wait()
	wantEnd(t, log)
	wantGone(t, daemon)
}

func TestJobsDieWithTheirSupervisor(t *testing.T) {
	startsProcesses(t)
	var child int
	_, started, err := runAndAct(t, script("sleep 1000 & echo $!; wait"), func(pid int, _ func()) {
		child = pid
		stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		var session int
		if _, err := fmt.Sscan(strings.Fields(string(stat))[5], &session); err == nil {
			_ = syscall.Kill(session, syscall.SIGKILL) // the supervisor leads the session
		}
	})
	if err == nil || !started {
		t.Errorf("got %v, started %t; want a failure after the start", err, started)
	}
	// A zombie has no command line: whoever adopted it may not have reaped it yet.
	if command, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", child)); len(command) > 0 {
		t.Errorf("%q is still running", command)
	}
}

func TestAFullLogDoesNotBlockTheJob(t *testing.T) {
	startsProcesses(t)
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	if err != nil {
		t.Skip(err)
	}
	defer full.Close()
	result, _, err := new(Pool).Run(t.Context(), script("seq 100000; seq 100000 >&2"), both(full))
	if err != nil || result.Status != 0 || !strings.Contains(result.LogError, "no space") {
		t.Errorf("got status %d, log error %q, %v", result.Status, result.LogError, err)
	}
	for _, tail := range [][]byte{result.Stdout, result.Stderr} {
		if len(tail) != TailSize || !strings.HasSuffix(string(tail), "\n100000\n") {
			t.Errorf("the end of the output is %q", tail)
		}
	}
}

func TestSupervisorsAreReused(t *testing.T) {
	startsProcesses(t)
	var pool Pool
	// run returns the supervisor's pid, and the files that the supervisor and the job have open.
	run := func() (supervisor int, files string) {
		t.Helper()
		log, err := os.CreateTemp(t.TempDir(), "")
		if err != nil {
			t.Fatal(err)
		}
		defer log.Close()
		result, _, err := pool.Run(t.Context(), script("echo $PPID; exec ls /proc/self/fd"), both(log))
		if logged, _ := os.ReadFile(log.Name()); err != nil || string(logged) != string(result.Stdout) {
			t.Fatalf("got %+v, %v and the log %q", result, err, logged)
		}
		_, _ = fmt.Sscan(string(result.Stdout), &supervisor)
		open, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", supervisor))
		if err != nil {
			t.Fatal(err)
		}
		return supervisor, fmt.Sprint(len(open), strings.Fields(string(result.Stdout))[1:])
	}
	first, before := run()
	// The test may have inherited files itself. A supervisor replaces descriptor 3, so close that one.
	list := exec.Command("ls", "/proc/self/fd")
	list.ExtraFiles = []*os.File{nil}
	usual, _ := list.Output()
	if !strings.HasSuffix(before, fmt.Sprint(strings.Fields(string(usual)))) {
		t.Errorf("the job has the files %s, want %q", before, usual)
	}
	if second, after := run(); second != first || after != before {
		t.Errorf("supervisor %d had the files %s, and then %d had %s", first, before, second, after)
	}
	_ = syscall.Kill(first, syscall.SIGKILL)
	if third, _ := run(); third == first {
		t.Error("a killed supervisor ran a job")
	}
}

func both(file *os.File) Log { return Log{file, Selection{Stdout: true, Stderr: true}} }
