package compute

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"acquired/jepsen/internal/testutil"
	"acquired/jepsen/programtest"
	pb "acquired/proto/acquired/v1"
)

// TestWorkerAndFiles shares one site between its parts. Each has its own worker.
func TestWorkerAndFiles(t *testing.T) {
	t.Parallel()
	s := startSite(t, func(map[string]any) {})
	s.Run("identity", "create", "/user/bo", "--role", "/role/member")
	s.Run("project", "member", "add", "/project/lab", "/user/bo")
	s.Run("acl", "clause", siteQueue, "--op", "Submit", "--to", "/role/member")
	s.Run("acl", "clause", sitePayer, "--op", "Spend", "--to", "/role/member")
	for _, name := range []string{"ada", "bo"} {
		s.Run("identity", "certificate", "/user/"+name, "--files", s.Dir, "--context-file", filepath.Join(s.Dir, name+".context"))
	}
	for _, part := range []struct {
		name string
		test func(*site)
	}{
		{"chdir", testChdir}, {"unsuccessful runs", testUnsuccessfulRuns}, {"own results", testOwnResults}, {"links", testLinks},
		{"frozen worker", testFrozenWorker}, {"full directory", testFullDirectory},
		{"limits", testLimits}, {"free failures", testFreeFailures}, {"full disk", testFullDisk}, {"room for inputs", testRoomForInputs},
		{"former member", testFormerMember}, {"diverted results", testDivertedResults}, {"stuck results", testStuckResults},
		{"as submitter", testAsSubmitter}, {"uid range", testUIDRange}, {"revoked submitter", testRevokedSubmitter},
	} {
		t.Run(part.name, func(t *testing.T) {
			own := *s
			own.t = t
			part.test(&own)
		})
	}
}

// publicDir returns a directory that all users can write, unlike t.TempDir.
func publicDir(t *testing.T) string {
	dir, err := os.MkdirTemp("", "public-")
	if err == nil {
		t.Cleanup(func() { os.RemoveAll(dir) })
		err = os.Chmod(dir, 0o777)
	}
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// workerCommand returns a worker that has not been started, and its scratch directory. Its jobs run as the test's user,
// unless a flag chooses another.
func (s *site) workerCommand(flags ...string) (cmd *exec.Cmd, scratch string) {
	choosesUser := func(flag string) bool { return flag == "--as-submitter" || flag == "--uid-range" || flag == "--user" }
	if !slices.ContainsFunc(flags, choosesUser) {
		flags = append(flags, "--no-isolation")
	}
	scratch = publicDir(s.t)
	return s.Command(context.Background(), append([]string{"worker", "run", siteQueue, "--no-limits", "--cores", "4", "--scratch", scratch}, flags...)...), scratch
}

// inMountNamespace makes a command run after a script that mounts something only for it.
func inMountNamespace(t *testing.T, cmd *exec.Cmd, mount string) *exec.Cmd {
	if err := exec.Command(programtest.Need(t, "unshare"), "--mount", "true").Run(); err != nil || os.Geteuid() != 0 {
		t.Skip("requires root and mount namespaces: ", err)
	}
	inside := exec.Command("unshare", append([]string{"--mount", "sh", "-ec", mount + `; exec "$@"`, "-"}, cmd.Args...)...)
	inside.Env = cmd.Env
	return inside
}

func (s *site) wantEnd(id, outcome, says string) {
	s.t.Helper()
	if j := s.awaitEnd(id); j.Outcome != outcome || !strings.Contains(j.Tail, says) {
		s.t.Fatalf("job %s %s with %q and %q; want %s with %q", id, j.Outcome, j.Output, j.Tail, outcome, says)
	}
	s.wantSameLosses(s.show(id))
}

// wantResults compares a folder, without the job's logs.
func (s *site) wantResults(id, folder string, want map[string]string) {
	s.t.Helper()
	got := s.read(folder)
	delete(got, id+".out")
	delete(got, id+".err")
	if diff := cmp.Diff(want, got); diff != "" {
		s.t.Errorf("%s (-want +got):\n%s", folder, diff)
	}
}

func (s *site) awaitWaiting(id, says string) {
	s.t.Helper()
	poll.Until(s.t, "job "+id+" waits for "+says, func() bool {
		j := s.show(id)
		if j.State == "ended" {
			s.t.Fatalf("job %s %s: %s", id, j.Outcome, j.Tail)
		}
		return strings.Contains(j.WaitsFor, says)
	})
}

// testFullDirectory shows that a job needs no room in its shared directory, unless it names a file there.
func testFullDirectory(s *site) {
	cmd, _ := s.workerCommand()
	small, readOnly := s.t.TempDir(), s.t.TempDir()
	start(s.t, inMountNamespace(s.t, cmd, "mount -t tmpfs -o size=64k tmpfs "+small+"; mount -t tmpfs -o ro tmpfs "+readOnly))
	s.wantEnd(s.submit(&pb.JobSpec{Directory: readOnly}, "seq 50000"), "succeeded", "the output was not written")
	s.wantEnd(s.submit(&pb.JobSpec{Directory: small}, "seq 50000"), "succeeded", "the log file is incomplete")

	named := []*pb.Metadatum{{Key: "ACQUIRED_STDOUT", Value: "log"}}
	s.wantEnd(s.submit(&pb.JobSpec{Directory: small, Environment: named}, "seq 50000"), "failed", "the log file is incomplete")
}

func testLimits(s *site) {
	cmd, _ := s.workerCommand("--scratch-size", "1M")
	start(s.t, cmd)
	out := s.createDrive("names", nil) + "/out"
	id := s.submit(&pb.JobSpec{Output: out}, `cd out; d=$(printf 'caf\351'); mkdir $d; echo 1 >$d/"$(printf 'a\rb')"; echo 2 >locked; chmod 0 locked; mkfifo pipe`)
	s.wantEnd(id, "succeeded", `was stored as "caf%E9/a%0Db"`)
	s.wantResults(id, out, map[string]string{"caf%E9/a%0Db": "1\n", "locked": "2\n"})

	out = s.createDrive("deep", nil) + "/out"
	id = s.submit(&pb.JobSpec{Output: out}, `cd out; echo 1 >good; for i in $(seq 50); do mkdir d; cd d; done; touch deep`)
	s.wantEnd(id, "failed", "was not stored: a path is limited to")
	s.wantResults(id, out, map[string]string{archiveOf(id) + "/good": "1\n"})

	// The folder itself takes up most of the levels of a drive.
	out = s.createDrive("low", nil) + strings.Repeat("/d", 60)
	s.Run("drive", "mkdir", out)
	id = s.submit(&pb.JobSpec{Output: out}, `cd out; echo 1 >good; mkdir -p a/b/c/d/e; touch a/b/c/d/e/deep`)
	s.wantEnd(id, "failed", "a result was refused")
	s.wantResults(id, out, map[string]string{archiveOf(id) + "/good": "1\n", archiveOf(id) + "/a/b/c/d/e/deep": ""})

	// While results wait for room, no more are produced for that folder.
	small := s.createDrive("small", nil)
	s.Run("drive", "change", small, "--size", "100B")
	large := s.submit(&pb.JobSpec{Output: small + "/out"}, "seq 1000 >out/large; echo finished")
	s.awaitWaiting(large, "but its size is 100")
	follower := background(s.t, s.Cluster, nil, "job", "logs", "-f", large)
	poll.Until(s.t, "a follower sees the output", func() bool { return strings.Contains(follower.output(), "finished\n") })
	next := s.submit(&pb.JobSpec{Output: small + "/out"}, "true")
	s.awaitWaiting(next, "the results of job "+large)
	s.Run("job", "cancel", large, "--discard-results")
	s.wantEnd(large, "cancelled", "the results were not stored")
	s.wantEnd(next, "succeeded", "")

	s.wantEnd(s.submit(&pb.JobSpec{}, `head -c 2000000 /dev/urandom >$TMPDIR/large; sleep 600`), "failed", "limit of 1 MiB")
}

func testFreeFailures(s *site) {
	paid, path := s.paidRuns(), s.createDrive("free", nil)
	missing := s.submit(&pb.JobSpec{Output: path + "/out"}, "true")
	s.Run("drive", "rm", path+"/out")
	cmd, _ := s.workerCommand()
	cmd.Env = append(cmd.Env, "PATH="+s.t.TempDir())
	start(s.t, cmd)
	s.wantEnd(missing, "failed", "output folder "+path+"/out")

	container := s.submit(&pb.JobSpec{Image: "/images/python.sif"}, "true")
	s.awaitWaiting(container, "apptainer")
	s.awaitFault("apptainer")
	s.Run("job", "cancel", container)
	if got := s.paidRuns() - paid; got != 0 {
		s.t.Errorf("%d runs were paid, and none began", got)
	}
}

func (s *site) awaitFault(says string) {
	s.t.Helper()
	poll.Until(s.t, "the worker is out of service with "+says, func() bool {
		res, err := s.api.Job.Workers(s.t.Context(), &pb.WorkersRequest{Queue: siteQueue})
		return err == nil && strings.Contains(fmt.Sprint(res.Workers), says)
	})
}

func testFullDisk(s *site) {
	cmd, scratch := s.workerCommand()
	start(s.t, inMountNamespace(s.t, cmd, "mount -t tmpfs -o size=1m tmpfs "+scratch))
	paid, out := s.paidRuns(), s.createDrive("full", nil)+"/out"
	id := s.submit(&pb.JobSpec{Output: out}, "head -c 2000000 /dev/zero >out/cut || true")
	s.awaitFault("no space left")
	poll.Until(s.t, "the job is back in the queue", func() bool { return s.show(id).State == "ready" })
	s.Run("job", "cancel", id)
	if stored := s.read(out); len(stored) > 0 || s.paidRuns() != paid {
		s.t.Errorf("%d files were stored, and %d runs paid", len(stored), s.paidRuns()-paid)
	}
}

// testRoomForInputs shows that the files which the worker keeps of earlier runs do not keep a job from starting.
func testRoomForInputs(s *site) {
	cmd, scratch := s.workerCommand()
	start(s.t, inMountNamespace(s.t, cmd, "mount -t tmpfs -o size=4m tmpfs "+scratch))
	s.wantEnd(s.submit(&pb.JobSpec{}, "head -c 350000 /dev/zero >result"), "succeeded", "can fetch them")
	path := s.createDrive("room", map[string]string{"input": strings.Repeat("x", 3_750_000)})
	s.wantEnd(s.submit(&pb.JobSpec{Inputs: []string{path + "/input"}}, "test -s input"), "succeeded", "")
}

// submitAs submits a shell script as a user.
func (s *site) submitAs(user, script string, flags ...string) (id string) {
	args := append([]string{"--context", filepath.Join(s.Dir, user+".context"), "job", "submit", siteQueue, "--payer", sitePayer, "--tries", "1"}, flags...)
	return strings.TrimRight(strings.Fields(s.Run(append(args, "--", "sh", "-c", script)...))[2], ",;:")
}

// neighbourScript tells the other job where everything of its own is, and tries to read the other's, as
// well as its own to show that the attempts are sound.
const neighbourScript = `cd %s; me=%s; other=%s
echo result >$ACQUIRED_SCRATCH/out/result; echo temporary >$TMPDIR/temporary; chmod -R a+rX $ACQUIRED_SCRATCH; echo output
printf '%%s\n' $ACQUIRED_SCRATCH/input $ACQUIRED_SCRATCH/out/result $TMPDIR/temporary /proc/$$/environ >$me.new; chmod 644 $me.new; mv $me.new $me
until test -e $other; do sleep 0.05; done
echo uid $(id -u) $USER
for f in $(cat $me); do cat $f >/dev/null || echo cannot read own $f; done
grep -q ACQUIRED_RUN_TOKEN /proc/$$/environ || echo no token
for f in $(cat $other) $(dirname $(head -n 1 $other))/../../stdout %s /proc/$PPID/environ; do cat $f >/dev/null 2>&1 && echo READ $f; done
touch $me.done; until test -e $other.done; do sleep 0.05; done`

// runNeighbours runs a job of ada beside one of bo, and returns who they ran as.
func (s *site) runNeighbours(name string) (users []string) {
	meeting, ids, outs := publicDir(s.t), make(map[string]string), make(map[string]string)
	for me, other := range map[string]string{"ada": "bo", "bo": "ada"} {
		path := s.createDrive(name+me, map[string]string{"input": me})
		outs[me] = path + "/out"
		ids[me] = s.submitAs(me, fmt.Sprintf(neighbourScript, meeting, me, other, s.Context()), "--in", path+"/input", "--out", outs[me])
	}
	for _, me := range []string{"ada", "bo"} {
		s.wantEnd(ids[me], "succeeded", "")
		s.wantResults(ids[me], outs[me], map[string]string{"result": "result\n"})
		lines := strings.Split(s.show(ids[me]).Output, "\n")
		if len(lines) != 3 {
			s.t.Fatalf("the job of %s printed %q", me, lines)
		}
		users = append(users, lines[1])
	}
	return users
}

func testAsSubmitter(s *site) {
	passwd := write(s.t, filepath.Join(publicDir(s.t), "passwd"), "root:x:0:0::/root:/bin/sh\ndaemon:x:1:1::/:/bin/sh\nnobody:x:65534:65534::/:/bin/sh\n"+
		"ada:x:41001:41000::/home/ada:/bin/sh\nbo:x:41002:41000::/home/bo:/bin/sh\n")
	cmd, _ := s.workerCommand("--as-submitter")
	start(s.t, inMountNamespace(s.t, cmd, "mount --bind "+passwd+" /etc/passwd"))
	paid := s.paidRuns()
	s.wantEnd(s.submitAs("bo", "true"), "failed", "has no Unix name")
	for _, name := range []string{"root", "daemon", "nobody"} {
		s.Run("identity", "set-unix-name", "/user/bo", name)
		s.wantEnd(s.submitAs("bo", "true"), "failed", "system users, and "+name+" is one")
	}
	s.Run("identity", "set-unix-name", "/user/bo", "unknown")
	unknown := s.submitAs("bo", "true")
	s.awaitWaiting(unknown, "cannot find the Unix user unknown")
	s.Run("job", "cancel", unknown)
	if s.awaitEnd(unknown); s.paidRuns() != paid {
		s.t.Errorf("%d refused runs were paid", s.paidRuns()-paid)
	}
	s.Run("identity", "set-unix-name", "/user/ada", "ada")
	s.Run("identity", "set-unix-name", "/user/bo", "bo")
	if diff := cmp.Diff([]string{"uid 41001 ada", "uid 41002 bo"}, s.runNeighbours("submitter")); diff != "" {
		s.t.Errorf("users (-want +got):\n%s", diff)
	}

	// The worker writes the output as the user.
	open := publicDir(s.t)
	s.wantEnd(s.submitAs("ada", "test $(stat -c %U log) = ada", "--chdir", open, "--env", "ACQUIRED_STDOUT=log"), "succeeded", "")
	testutil.NoError(s.t, os.Chmod(filepath.Join(open, "log"), 0o666))
	s.wantEnd(s.submitAs("bo", "true", "--chdir", open, "--env", "ACQUIRED_STDOUT=log"), "succeeded", "belongs to another Unix user")
}

func testUIDRange(s *site) {
	cmd, _ := s.workerCommand("--uid-range", "241000-241001")
	start(s.t, inMountNamespace(s.t, cmd, "mount -t tmpfs tmpfs /var/tmp"))
	if users := s.runNeighbours("range"); users[0] == users[1] || !strings.HasPrefix(users[0], "uid 24100") || !strings.HasPrefix(users[1], "uid 24100") {
		s.t.Errorf("the jobs ran as %q", users)
	}
	s.wantEnd(s.submitAs("ada", "grep NoNewPrivs /proc/self/status >&2"), "succeeded", "1")
	// The third of these has the id of the first.
	s.wantEnd(s.submitAs("ada", "echo secret >/var/tmp/left && stat -c %a /var/tmp/left >&2"), "succeeded", "600")
	for range 2 {
		s.wantEnd(s.submitAs("bo", "test ! -e /var/tmp/left"), "succeeded", "")
	}
}
