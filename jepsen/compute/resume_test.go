package compute

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	diff "github.com/google/go-cmp/cmp"

	pb "acquired/proto/acquired/v1"
)

// steppingScript appends, summarizes and skips files that exist. It fails or hangs once in each of steps 2 and 3.
const steppingScript = `
test -e done.1 || { mkdir $out/late; ln -s p1 $out/link; }
for i in 1 2 3 4; do
	test -e done.$i && continue
	if test -e $control/break.$i; then
		$checkpoints || printf $i >$out/p$i
		rm $control/break.$i
		$fails && exit 1
		sleep 600
	fi
	test -e $out/p$i || echo $i >$out/p$i
	echo $i >>$out/all
	if $checkpoints; then touch done.$i; fi
done
cat $out/link $out/p* >$out/late/summary`

// steppingJob is a drawn job that runs steppingScript.
type steppingJob struct {
	id, control string
	spec        *pb.JobSpec
	checkpoints bool
	history     []string
}

// TestResumedJobsMatchUninterruptedOnes breaks each job twice, and lets its user continue it in a drawn way.
func TestResumedJobsMatchUninterruptedOnes(t *testing.T) {
	t.Parallel()
	seed, _ := strconv.ParseUint(cmp.Or(os.Getenv("ACQUIRED_SEED"), "1"), 10, 64)
	t.Logf("ACQUIRED_SEED=%d", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	s := startSite(t, func(map[string]any) {})
	flags := []string{"worker", "run", siteQueue, "--no-limits", "--cores", "64", "--state", filepath.Join(t.TempDir(), "state"), "--scratch", publicDir(t)}
	if os.Geteuid() == 0 {
		flags = append(flags, "--user", "nobody")
	}
	startWorker := func() *process {
		cmd := s.Command(context.Background(), flags...)
		cmd.Path = cmp.Or(*workerProgram, cmd.Path)
		return start(t, cmd)
	}
	worker := startWorker()
	var jobs []*steppingJob
	for n := range 40 {
		jobs = append(jobs, s.startStepping(random, n))
	}
	for i, signal := range []syscall.Signal{syscall.SIGKILL, syscall.SIGTERM} {
		for _, j := range jobs {
			eventually(t, "job "+j.id+" breaks", func() bool {
				return !exists(fmt.Sprint(j.control, "/break.", i+2)) || s.show(j.id).State == "ended"
			})
		}
		worker.signal(signal)
		worker = startWorker()
		for _, j := range jobs {
			s.continueStepping(random, j, i == 1)
		}
	}
	want := map[string]string{"p1": "1\n", "p2": "2\n", "p3": "3\n", "p4": "4\n", "all": "1\n2\n3\n4\n", "late/summary": "1\n1\n2\n3\n4\n"}
	for _, j := range jobs {
		ended := s.awaitEnd(j.id)
		got := s.read(j.spec.Output)
		maps.DeleteFunc(got, func(name, _ string) bool { return strings.HasSuffix(name, ".out") || strings.HasSuffix(name, ".err") })
		litter, _ := filepath.Glob(filepath.Join(j.spec.Directory, ".acquired*"))
		if differs := diff.Diff(want, got); differs != "" || ended.Outcome != "succeeded" || len(litter) > 0 {
			t.Errorf("job %s %s after %q, and left %v (-want +got):\n%s%s", j.id, ended.Outcome, j.history, litter, differs, ended.Tail)
		}
	}
}

func (s *site) startStepping(random *rand.Rand, number int) *steppingJob {
	j := &steppingJob{control: publicDir(s.t), checkpoints: random.IntN(3) > 0}
	write(s.t, filepath.Join(j.control, "break.2"), "")
	write(s.t, filepath.Join(j.control, "break.3"), "")
	out := []string{"out", "$ACQUIRED_SCRATCH/out"}[random.IntN(2)]
	settings := fmt.Sprintf("control=%s out=%s checkpoints=%t fails=%t", j.control, out, j.checkpoints, random.IntN(2) == 0)
	j.spec = &pb.JobSpec{
		Directory: publicDir(s.t), Output: s.createDrive(fmt.Sprint("r", number), nil) + "/out", FailWhenLost: true,
		Script: []byte("#!/bin/sh -e\n" + settings + steppingScript),
	}
	j.id, j.history = s.submit(j.spec, ""), []string{settings}
	return j
}

func (s *site) continueStepping(random *rand.Rand, j *steppingJob, isLast bool) {
	s.awaitEnd(j.id)
	change := []string{"nothing", "edit a file", "remove the checkpoints", "create out"}[random.IntN(4)]
	switch {
	case change == "edit a file" && (isLast || !j.checkpoints):
		write(s.t, filepath.Join(j.spec.Directory, "parameters"), "")
	case change == "remove the checkpoints":
		s.must(os.RemoveAll(filepath.Join(j.spec.Directory, "done.1")))
		s.must(os.RemoveAll(filepath.Join(j.spec.Directory, "done.2")))
	case change == "create out" && isLast:
		s.must(os.Mkdir(filepath.Join(j.spec.Directory, "out"), 0o777))
		s.must(os.Chmod(filepath.Join(j.spec.Directory, "out"), 0o777))
	default:
		change = "nothing"
	}
	next := []string{"retry", "submit"}[random.IntN(2)]
	j.history = append(j.history, change, next)
	if next == "submit" {
		j.id = s.submit(j.spec, "")
		return
	}
	_, err := s.api.Job.Retry(s.t.Context(), &pb.RetryJobsRequest{Ids: []string{j.id}})
	s.must(err)
}
