package compute

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	pb "acquired/proto/acquired/v1"
)

// TestNoSuccessWithoutResults checks the promise to users: what a successful job has written can still be read.
func TestNoSuccessWithoutResults(t *testing.T) {
	t.Parallel()
	seed, _ := strconv.ParseUint(cmp.Or(os.Getenv("ACQUIRED_SEED"), "1"), 10, 64)
	t.Logf("ACQUIRED_SEED=%d", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	s := startSite(t, func(map[string]any) {})
	flags := []string{"worker", "run", siteQueue, "--no-limits", "--cores", "64", "--state", filepath.Join(t.TempDir(), "state")}
	startWorker := func(scratch string) *process {
		cmd := s.Command(context.Background(), append(flags, "--scratch", scratch)...)
		cmd.Path = cmp.Or(*workerProgram, cmd.Path)
		return start(t, cmd)
	}
	scratch := t.TempDir()
	worker := startWorker(scratch)
	for n := range 10 * *resultJobs {
		s.checkDrawnJob(random, n)
	}
	for _, losesDisk := range []bool{false, true} {
		var jobs []*interruptedJob
		for n := range 16 {
			jobs = append(jobs, s.startInterrupted(random, fmt.Sprint("i", n, "-", losesDisk)))
		}
		worker.signal(syscall.SIGKILL)
		if losesDisk {
			scratch = t.TempDir()
		}
		worker = startWorker(scratch)
		for _, j := range jobs {
			s.continueInterrupted(j, losesDisk)
		}
	}
}

// writes each leave the text %s in one file. Several have the same name inside and outside out.
var writes = []string{
	"echo %s >result", "echo %s >out/result", "echo %s >out/log", "echo %s >.hidden", "mkdir log; echo %s >log/part",
	"echo %s >>data/changed", "sed -i s/old/%s/ data/edited", "echo %s >data/index", "echo %s >copied; cp copied out",
	"echo %s >target; ln -s ../target out/link", "mkdir locked; echo %s >locked/file; chmod 500 locked",
}

// checkDrawnJob requires each text exactly once in the output folder, and no input that was only read or renamed.
func (s *site) checkDrawnJob(random *rand.Rand, number int) {
	path := s.createDrive(fmt.Sprint("k", number), map[string]string{"data/changed": "old\n", "data/edited": "old\n", "data/read": "untouched\n"})
	spec := &pb.JobSpec{Inputs: []string{path + "/data"}, Output: path + "/out"}
	script := "mkdir -p out; mv data/read renamed\n"
	if random.IntN(4) == 0 {
		spec.Output = ""
	} else if random.IntN(4) == 0 {
		spec.Directory, script = s.t.TempDir(), "cd $ACQUIRED_SCRATCH; "+script
	}
	want := map[string]int{"untouched": 0}
	for _, i := range random.Perm(len(writes))[:1+random.IntN(6)] {
		text := fmt.Sprintf("text%02d", i)
		want[text] = 1
		script += fmt.Sprintf(writes[i], text) + "\n"
	}
	if header := []string{"", "#!/bin/sh -e\n", "#!/bin/sh -e\n#SBATCH --time=5\n"}[random.IntN(3)]; header != "" {
		spec.Script = []byte(header + script)
	}
	spec.Array = []string{"", "7"}[random.IntN(2)]
	j := s.awaitEnd(s.submit(spec, script))
	if (j.Outcome == "succeeded") != (spec.Output != "") {
		s.t.Errorf("job %s %s with the output folder %q: %s", j.Id, j.Outcome, spec.Output, j.Tail)
	}
	if spec.Output == "" {
		return
	}
	stored := strings.Join(slices.Collect(maps.Values(s.read(spec.Output))), "")
	for text, count := range want {
		if got := strings.Count(stored, text); got != count {
			s.t.Errorf("job %s stored %s %d times, want %d:\n%s%s", j.Id, text, got, count, script, j.Tail)
		}
	}
}

// interruptedJob waits between its two steps until its worker is killed.
type interruptedJob struct {
	id, script, hold, drive string
	spec                    *pb.JobSpec
	hasOut, hasCheckpoint   bool
	// next is how its user continues it.
	next string
}

func (s *site) startInterrupted(random *rand.Rand, name string) *interruptedJob {
	j := &interruptedJob{
		drive: s.createDrive(name, map[string]string{"other/file": ""}), hold: filepath.Join(s.t.TempDir(), "hold"),
		hasOut: random.IntN(2) == 0, hasCheckpoint: random.IntN(4) > 0,
		next: []string{"retry", "submit", "edit", "other folder"}[random.IntN(4)],
	}
	j.spec = &pb.JobSpec{Directory: s.t.TempDir(), Output: j.drive + "/out", FailWhenLost: true}
	if j.hasOut {
		s.must(os.Mkdir(filepath.Join(j.spec.Directory, "out"), 0o700))
	}
	j.script = "test -e done || echo 1 >out/first\n"
	if j.hasCheckpoint {
		j.script += "touch done\n"
	}
	j.script += fmt.Sprintf("test -e %s || { touch %[1]s; sleep 600; }; echo 2 >out/second\n", j.hold)
	j.id = s.submit(j.spec, j.script)
	eventually(s.t, "the first step is done", func() bool { return exists(j.hold) })
	return j
}

// continueInterrupted accepts a failure only if the first result no longer exists, and then follows its advice.
func (s *site) continueInterrupted(j *interruptedJob, lostDisk bool) {
	s.wantEnd(j.id, "failed", "")
	for _, name := range []string{"out", ".acquired-out"} { // a new job asks for this if their worker is gone
		_ = syscall.Unlink(filepath.Join(j.spec.Directory, name))
	}
	retry := func() {
		_, err := s.api.Job.Retry(s.t.Context(), &pb.RetryJobsRequest{Ids: []string{j.id}})
		s.must(err)
	}
	switch j.next {
	case "retry":
		retry()
	case "edit":
		j.id = s.submit(j.spec, j.script+"true")
	case "other folder":
		j.spec.Output = j.drive + "/other"
		fallthrough
	default:
		j.id = s.submit(j.spec, j.script)
	}
	if s.awaitEnd(j.id).Outcome == "failed" && lostDisk && j.hasCheckpoint && !j.hasOut {
		s.must(os.Remove(filepath.Join(j.spec.Directory, "done")))
		retry()
	}
	s.wantEnd(j.id, "succeeded", "")
	if stored := s.read(j.spec.Output); stored["first"] != "1\n" || stored["second"] != "2\n" {
		s.t.Errorf("job %s (%s, own out: %t, disk lost: %t) succeeded with only %q", j.id, j.next, j.hasOut, lostDisk, stored)
	}
}
