package compute

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"acquired/jepsen/internal/testutil"
	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/frontend/advice"
)

func (s *site) wantMatch(pattern string, args ...string) {
	s.t.Helper()
	got, err := s.Command(s.t.Context(), args...).CombinedOutput()
	testutil.NoError(s.t, err)
	if !regexp.MustCompile(pattern).Match(got) {
		s.t.Errorf("%s printed:\n%s\nwant %s", strings.Join(args, " "), got, pattern)
	}
}

// testStuckResults moves the output folder of two running jobs. One gets it back, and one is cancelled.
func testStuckResults(s *site) {
	cmd, _ := s.workerCommand()
	start(s.t, cmd)
	drive := s.createDrive("stuck", nil)
	startStuck := func(folder string) string {
		control := s.t.TempDir()
		id := s.submitAs("ada", fmt.Sprintf("touch %s/begun; until test -e %[1]s/go; do sleep 0.05; done; echo 42 >out/answer", control), "--out", folder)
		poll.Until(s.t, "the run has begun", func() bool { return exists(filepath.Join(control, "begun")) })
		s.Run("drive", "mv", folder, folder+"-moved")
		write(s.t, filepath.Join(control, "go"), "")
		s.awaitWaiting(id, "was moved")
		return id
	}

	id := startStuck(drive + "/kept")
	s.wantMatch(`remedy +create that folder again.*\nresults +not stored; discarded at about \d{4}-`, "job", "show", id)
	s.Run("drive", "mkdir", drive+"/kept")
	s.wantEnd(id, "succeeded", "")
	s.wantMatch(`CPU time +\d.* of the request`, "job", "show", id)
	s.wantMatch(`current +`+id+` +/user/ada`, "drive", "versions", drive+"/kept/answer")
	s.wantMatch(`job +`+id+`\nsubmitter +/user/ada`, "drive", "stat", drive+"/kept/answer")
	s.wantMatch(`^Job `+id+` has already ended`, "job", "cancel", id)

	s.Run("job", "retry", id)
	if j := s.awaitEnd(id); !j.Report.GetReplacedEarlierRuns() {
		s.t.Errorf("the retry reports %v, want it to have replaced the first run", j.Report)
	}

	id = startStuck(drive + "/discarded")
	said, err := s.Command(s.t.Context(), "job", "cancel", id).CombinedOutput()
	if err == nil || !strings.Contains(string(said), "--discard-results") {
		s.t.Errorf("job cancel printed %s and returned %v, want a refusal that names --discard-results", said, err)
	}
	s.Run("job", "cancel", id, "--discard-results")
	s.wantEnd(id, "cancelled", "the results were not stored")

	// The first task of this array still computes when the second is stuck.
	s.Run("drive", "change", drive, "--size", "100B")
	const script = `if test "$ACQUIRED_TASK" = 1; then sleep 600; else seq 100 >out/rows; fi`
	array := s.submitAs("ada", script, "--out", drive+"/array", "--array", "1-2")
	poll.Until(s.t, "the second task is stuck", func() bool {
		tasks := testutil.Must(s.api.Job.List(s.t.Context(), &pb.JobsRequest{Array: array}))
		return slices.ContainsFunc(tasks.Jobs, func(j *pb.JobDescription) bool { return j.GetDiscardUnixNanos() != 0 })
	})
	said, err = s.Command(s.t.Context(), "job", "cancel", array).CombinedOutput()
	if err == nil || !strings.Contains(string(said), "--discard-results") {
		s.t.Errorf("cancelling the array printed %s and returned %v, want a refusal that names --discard-results", said, err)
	}
	s.Run("job", "cancel", array, "--discard-results")
	s.awaitEnd(array)
}

// wantSameLosses compares a report with what the readers of a cluster of format 8 would find in the log.
func (s *site) wantSameLosses(j *pb.JobDescription) {
	s.t.Helper()
	if j.Report == nil || strings.HasPrefix(j.Tail, "[...]") {
		return
	}
	if inLog := advice.JobLosses(&pb.JobDescription{Tail: j.Tail}); !slices.Equal(inLog, j.Report.Losses) {
		s.t.Errorf("job %s reports the losses %q, and its log has %q", j.Id, j.Report.Losses, inLog)
	}
}
