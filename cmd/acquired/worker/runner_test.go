package worker

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"acquired/client/work"
	"acquired/cmd/acquired/worker/supervisor"
	pb "acquired/proto/acquired/v1"
)

func TestMain(m *testing.M) {
	supervisor.Serve()
	os.Exit(m.Run())
}

func testRunner(t *testing.T, config Config, command ...string) *runner {
	t.Helper()
	if testing.Short() {
		t.Skip("starts processes")
	}
	config.Command = command
	r, err := newRunner(config)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func newTask(command ...string) *work.Task {
	return &work.Task{TakenJob: &pb.TakenJob{Id: "7.1", Run: 2, Token: 99, Command: command, TimeLimitSeconds: 3600, Payload: []byte("input\n")}}
}

func TestRunner(t *testing.T) {
	t.Parallel()
	r := testRunner(t, Config{})
	for _, test := range []struct {
		command      []string
		want         *work.Failure
		output, tail string
	}{
		{[]string{"sh", "-c", "cat; echo error >&2"}, nil, "input\n", "error\n"},
		{[]string{"sh", "-c", "exit 3"}, &work.Failure{Status: 3}, "", ""},
		{[]string{"sh", "-c", "exit 75"}, &work.Failure{Status: 75, Again: true}, "", ""},
		{[]string{"sh", "-c", "kill -TERM 0"}, &work.Failure{Status: 143}, "", ""},
		{[]string{"no-such-program"}, &work.Failure{Status: 127}, "", "acquired: exec: \"no-such-program\": executable file not found in $PATH\n"},
		{nil, &work.Failure{Status: 127, Final: true}, "", "the job has no command"},
	} {
		task := newTask(test.command...)
		err := r.run(t.Context(), task)
		got, _ := errors.AsType[*work.Failure](err)
		if (err == nil) != (test.want == nil) || !cmp.Equal(got, test.want) || task.Output != test.output || task.Tail != test.tail {
			t.Errorf("%q: got %v, %q, %q; want %v, %q, %q", test.command, err, task.Output, task.Tail, test.want, test.output, test.tail)
		}
	}
}

func TestAStoppedJobDidNotSucceed(t *testing.T) {
	t.Parallel()
	if err := failureOf(supervisor.Result{Stopped: true}, work.ErrEnding); err == nil {
		t.Error("a job that exits with 0 on TERM counts as finished")
	}
}

func TestTheEnvironmentOfAJob(t *testing.T) {
	t.Setenv("SITE_SECRET", "secret")
	t.Setenv("SITE_PROXY", "proxy")
	t.Setenv("ACQUIRED_CONTEXT", "worker.context")
	t.Setenv(gpuVariable, "4,6,7")
	config := Config{PassEnv: []string{"SITE_PROXY", "SITE_NAME=north"}, Size: &pb.JobSize{Gpus: 2}}
	run := func(r *runner, command ...string) []string {
		t.Helper()
		task := newTask(command...)
		task.Size = &pb.JobSize{Gpus: 1}
		task.Environment = []*pb.Metadatum{
			{Key: "SEED", Value: "1"}, {Key: "BASH_ENV", Value: "x"}, {Key: "ACQUIRED_JOB=9", Value: ""}, {Key: gpuVariable, Value: "7"},
		}
		if err := r.run(t.Context(), task); err != nil || strings.Count(task.Tail, "was ignored") != 2 {
			t.Fatalf("got %v, %q; want two ignored variables", err, task.Tail)
		}
		return slices.DeleteFunc(strings.Split(task.Output, "\n"), func(line string) bool {
			name, _, _ := strings.Cut(line, "=")
			return name == "" || name == "ACQUIRED_HOME" || name == "ACQUIRED_SCRATCH" || slices.Contains(alwaysPassed, name)
		})
	}
	r := testRunner(t, config)
	r.gpus.take(1) // another job has the first
	want := []string{
		"ACQUIRED_CORES=1", "ACQUIRED_GPUS=1", "ACQUIRED_JOB=7.1", "ACQUIRED_MEMORY_MIB=0",
		"ACQUIRED_RUN=2", "ACQUIRED_RUN_TOKEN=99", "ACQUIRED_TOKEN=99", "BASH_ENV=x", "CUDA_VISIBLE_DEVICES=6",
		"SEED=1", "SITE_NAME=north", "SITE_PROXY=proxy",
	}
	for range 2 {
		if diff := cmp.Diff(want, run(r, "env")); diff != "" {
			t.Errorf("environment (-want +got):\n%s", diff)
		}
	}
	config.AllowEnv = []string{"SEED"}
	got := run(testRunner(t, config, "env"))
	if slices.Contains(got, "BASH_ENV=x") || !slices.Contains(got, "ACQUIRED_ENV_BASH_ENV=x") || !slices.Contains(got, "SEED=1") {
		t.Errorf("a fixed command gets %q", got)
	}
}

func TestBadWorkerFlags(t *testing.T) {
	t.Setenv(gpuVariable, "0")
	for says, f := range map[string]Config{
		"credential":      {PassEnv: []string{"ACQUIRED_CONTEXT"}},
		"sets this":       {PassEnv: []string{"ACQUIRED_JOB=1"}},
		"repeat the flag": {PassEnv: []string{"A,B"}},
		"requires a":      {AllowEnv: []string{"A"}},
		"lists only 1":    {Size: &pb.JobSize{Gpus: 2}},
		"--user":          {User: "no-such-user"},
		"is not FIRST-":   {UIDRange: "200001-200000"},
		"system users":    {UIDRange: "0-5000"},
		"65534":           {UIDRange: "60000-70000"},
		"be combined":     {User: "nobody", AsSubmitter: true},
	} {
		if _, err := newRunner(f); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%+v: got %v, want an error with %q", f, err, says)
		}
	}
}

func TestFaultsOfTheWorker(t *testing.T) {
	t.Parallel()
	program, logs := filepath.Join(t.TempDir(), "program"), filepath.Join(t.TempDir(), "logs")
	if err := os.Symlink("/bin/sh", program); err != nil {
		t.Fatal(err)
	}
	for path, r := range map[string]*runner{program: testRunner(t, Config{}, program), logs: testRunner(t, Config{Logs: logs})} {
		if _, ok := errors.AsType[*work.Failure](r.run(t.Context(), newTask("sh", "\x00"))); !ok {
			t.Error("an argument that cannot be passed is not the job's failure")
		}
		if err := os.RemoveAll(path); err != nil {
			t.Fatal(err)
		}
		err := r.run(t.Context(), newTask("true"))
		if broken, ok := errors.AsType[*work.WorkerError](err); !ok || broken.Started || r.healthy() == nil {
			t.Errorf("without %s the run gives %v and the health check %v; want a fault before the start", path, err, r.healthy())
		}
	}
}

func TestAnotherUserCannotReadTheCredential(t *testing.T) {
	t.Parallel()
	if os.Geteuid() != 0 {
		t.Skip("requires root")
	}
	r := testRunner(t, Config{User: "nobody"})
	secret, err := os.CreateTemp("", "secret")
	if err != nil {
		t.Fatal(err)
	}
	defer os.Remove(secret.Name())
	defer secret.Close()
	task := newTask("sh", "-c", `id -un >/dev/stdout; echo $USER; cat "$0"`, secret.Name())
	if err := r.run(t.Context(), task); err == nil || task.Output != "nobody\nnobody\n" {
		t.Errorf("got %v, %q, %q; want nobody to be denied", err, task.Output, task.Tail)
	}
	if err := checkUnreadable(t.Context(), r.user, secret.Name()); err != nil {
		t.Error(err)
	}
	if err := secret.Chown(int(r.user.Uid), -1); err != nil {
		t.Fatal(err)
	}
	if err := checkUnreadable(t.Context(), r.user, secret.Name()); err == nil {
		t.Error("a credential that belongs to the user of the jobs is accepted")
	}
	if err := secret.Chmod(0); err != nil {
		t.Fatal(err)
	}
	if err := checkUnreadable(t.Context(), r.user, secret.Name()); err == nil {
		t.Error("a credential that the user of the jobs can make readable is accepted")
	}
}
