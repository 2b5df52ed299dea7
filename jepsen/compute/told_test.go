package compute

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/google/go-cmp/cmp"

	"acquired/jepsen/internal/testutil"
	pb "acquired/proto/acquired/v1"
)

// runRestoreCommands gives the commands of a job's log to a shell, and returns how many there were.
func (s *site) runRestoreCommands(id string) int {
	s.t.Helper()
	commands := regexp.MustCompile(`(?m)to restore it: acquired (.*)$`).FindAllStringSubmatch(s.Run("job", "logs", id), -1)
	for _, command := range commands {
		program := s.Command(s.t.Context())
		shell := exec.Command("sh", append([]string{"-c", `"$@" ` + command[1], "-"}, program.Args...)...)
		shell.Env = program.Env
		testutil.Run(s.t, shell)
	}
	return len(commands)
}

func testReplacedInputs(s *site) {
	cmd, _ := s.workerCommand()
	start(s.t, cmd)
	originals := map[string]string{"my data/a b.csv": "1\n", "my data/it's $HOME *": "2\n", "my data/café": "3\n", "my data/same": "4\n", "top": "5\n"}
	const change = `for f in top "my data"/[aic]*; do echo changed >>"$f"; done; touch "my data/same"`

	// The log of a second run also restores what was there before the first.
	for runs := 1; runs <= 2; runs++ {
		folder := s.createDrive(fmt.Sprint("replaced", runs), originals)
		id := s.submit(&pb.JobSpec{Inputs: []string{folder + "/my data/", folder + "/top"}, Output: folder}, change+"; exit 1")
		if s.awaitEnd(id); runs == 2 {
			s.Run("job", "retry", id)
		}
		s.wantEnd(id, "failed", "replaced an input")
		if got, want := s.read(folder)["top"], "5\n"+strings.Repeat("changed\n", runs); got != want {
			s.t.Errorf("after %d runs, the input has %q, want %q", runs, got, want)
		}
		if got := s.runRestoreCommands(id); got != 4 {
			s.t.Errorf("the log has %d commands, want 4:\n%s", got, s.show(id).Tail)
		}
		s.wantResults(id, folder, originals)
	}

	// A task's folder is inside its input, and only that folder's files are replaced.
	folder := s.createDrive("replaced-task", map[string]string{"out/7/state": "7", "out/8/state": "8", "state": "top"})
	array := s.submit(&pb.JobSpec{Inputs: []string{folder}, Output: folder + "/out", Array: "6-7"}, "echo new >out/state")
	s.wantEnd(array, "succeeded", "")
	if six, seven := s.runRestoreCommands(array+":6"), s.runRestoreCommands(array+":7"); six != 0 || seven != 1 || s.read(folder)["out/7/state"] != "7" {
		s.t.Errorf("the tasks have %d and %d commands, want 0 and 1. The drive has %q", six, seven, s.read(folder))
	}

	// Long lists are cut between commands.
	for name, prefix := range map[string]string{"short": "", "long": strings.Repeat("x", 250)} {
		many := make(map[string]string)
		for n := range 20 {
			many[fmt.Sprint("data/", prefix, n)] = "old"
		}
		folder = s.createDrive("replaced-"+name, many)
		id := s.submit(&pb.JobSpec{Inputs: []string{folder + "/data"}, Output: folder}, "sed -i s/old/new/ data/*")
		s.wantEnd(id, "succeeded", "")
		named := s.runRestoreCommands(id)
		if s.wantEnd(id, "succeeded", fmt.Sprintf("replaced %d more of the inputs", 20-named)); named < 2 {
			s.t.Errorf("the log has %d commands for %s names, want at least 2", named, name)
		}
	}

	folder = s.createDrive("unversioned", map[string]string{"table": "old"})
	s.Run("drive", "change", folder, "--versions", "0")
	id := s.submit(&pb.JobSpec{Inputs: []string{folder + "/table"}, Output: folder}, "echo new >out/table")
	s.wantEnd(id, "succeeded", `replaced the input "`+folder+`/table", and its drive has not kept the earlier version`)
}

// testFormerMember removes the submitter during a job's second run.
func testFormerMember(s *site) {
	cmd, _ := s.workerCommand()
	start(s.t, cmd)
	control := s.t.TempDir()
	folder := s.createDrive("leaver", map[string]string{"table": "old\n"})
	script := fmt.Sprintf(`echo $ACQUIRED_RUN >out/answer
if test $ACQUIRED_RUN = 1; then echo half >out/partial; exit 1; fi
touch %s/begun; until test -e %[1]s/go; do sleep 0.05; done
echo new >out/table`, control)
	id := s.submitAs("bo", script, "--project", "lab", "--in", folder+"/table", "--out", folder)
	s.wantEnd(id, "failed", "")
	paid := s.paidRuns()
	s.Run("job", "retry", id)
	poll.Until(s.t, "the second run has begun", func() bool { return exists(filepath.Join(control, "begun")) })
	s.Run("project", "member", "rm", "/project/lab", "/user/bo")
	defer s.Run("project", "member", "add", "/project/lab", "/user/bo")
	write(s.t, filepath.Join(control, "go"), "")

	s.wantEnd(id, "succeeded", "any files that earlier runs stored stay")
	s.wantResults(id, folder, map[string]string{"answer": "2\n", "partial": "half\n", "table": "new\n"})
	if got := s.paidRuns() - paid; got != 1 {
		s.t.Errorf("the second run was paid %d times, want once", got)
	}
	if s.runRestoreCommands(id); s.read(folder)["table"] != "old\n" {
		s.t.Errorf("the log does not restore the input:\n%s", s.show(id).Tail)
	}
}

// testOutIsALink checks what the guide says about the directory of --chdir.
func testOutIsALink(s *site) {
	cmd, _ := s.workerCommand()
	start(s.t, cmd)
	const script = `echo 1 >out/result
for name in out out/.; do
	rm -rf copy; cp -r $name copy
	echo $name $(tar cf - $name | tar tf - | grep -c result) $(find $name -type f | wc -l) $(find copy -type f | wc -l)
done`
	folder := s.createDrive("linked-out", nil) + "/out"
	run := func(directory, script, want string) {
		s.t.Helper()
		j := s.awaitEnd(s.submit(&pb.JobSpec{Directory: directory, Output: folder}, script))
		if diff := cmp.Diff(want, j.Output); diff != "" {
			s.t.Errorf("%s\n(-want +got):\n%s%s", script, diff, j.Tail)
		}
	}
	study := s.t.TempDir()
	run(study, script, "out 0 0 0\nout/. 1 1 1\n")
	run(study, "ls out/", "")
	testutil.NoError(s.t, os.Mkdir(filepath.Join(study, "out"), 0o700))
	run(study, script, "out 1 1 1\nout/. 1 1 1\n")
	run(study, "ls out/", "result\n")
}
