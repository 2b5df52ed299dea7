package compute

import (
	"cmp"
	"flag"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	diff "github.com/google/go-cmp/cmp"

	"acquired/jepsen/internal/testutil"
	pb "acquired/proto/acquired/v1"
)

var (
	resultJobs    = flag.Int("result-jobs", 4, "how many jobs of each kind TestResultsSurviveFaults runs")
	resultSetups  = flag.String("result-setups", "plain", "how its worker runs them: a list of plain, container, as-submitter and uid-range")
	workerProgram = flag.String("worker-program", "", "the program of that test's worker (default: the one that is built)")
)

// tripwire relays the calls of a worker, and can hold them up at any point.
type tripwire struct {
	net.Listener
	mu sync.Mutex
	// left counts the writes until reached is closed. The relay then waits for released.
	left, seen        int
	reached, released chan struct{}
}

func (w *tripwire) serve(to string) {
	for {
		from, err := w.Accept()
		if err != nil {
			return
		}
		go func() {
			defer from.Close()
			node, err := net.Dial("tcp", to)
			if err != nil {
				return
			}
			defer node.Close()
			go func() {
				defer from.Close()
				_, _ = io.Copy(from, node)
			}()
			_, _ = io.Copy(node, io.TeeReader(from, w))
		}()
	}
}

func (w *tripwire) Write(p []byte) (int, error) {
	const smallestCall = 64 // smaller writes only acknowledge
	if len(p) < smallestCall {
		return len(p), nil
	}
	w.mu.Lock()
	w.seen++
	w.left--
	tripped, reached, released := w.left == 0, w.reached, w.released
	w.mu.Unlock()
	if tripped {
		close(reached)
		<-released
	}
	return len(p), nil
}

// arm holds up the nth write from now, or none if n is 0. release returns how many there have been.
func (w *tripwire) arm(n int) (reached func() bool, release func() int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	tripped, released := make(chan struct{}), make(chan struct{})
	w.left, w.seen, w.reached, w.released = n, 0, tripped, released
	reached = func() bool {
		select {
		case <-tripped:
			return true
		default:
			return false
		}
	}
	return reached, func() int {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.left = 0
		close(released)
		return w.seen
	}
}

// resultsWorld is a site with one worker, and what has happened to it.
type resultsWorld struct {
	*site
	random *rand.Rand
	wire   *tripwire
	worker *process
	setup  setup
	// context, state and scratch are the worker's. shared has the directories that its jobs use.
	context, state, scratch, shared string
	// points is how many writes a run without faults takes.
	points int
	// kills counts how often the worker was ended, and interrupted how often a run may not have finished then.
	kills, interrupted int
	// met counts how jobs met the faults.
	met map[string]int
}

// The faults. Those of the drive last until the job has ended, or shows that it waits.
const killWorker, stopWorker, stopStore, fillQuota = "kill the worker", "stop the worker", "stop the store", "fill the quota"

// TestResultsSurviveFaults injects a fault at a random point of each run: before any of the worker's calls,
// or while the command runs. A job that waits for its drive may lose its worker too. The model is that the
// folder has the files that were there, the results of the last successful run, and the archive of a later failure.
// Each run starts from the same inputs, and each finished run is paid once.
// It then draws scripts that resume, where they run, and what else they leave behind.
func TestResultsSurviveFaults(t *testing.T) {
	t.Parallel()
	for name := range strings.SplitSeq(*resultSetups, ",") {
		t.Run(name, func(t *testing.T) { testResultsSurviveFaults(t, name) })
	}
}

func testResultsSurviveFaults(t *testing.T, setupName string) {
	seed, _ := strconv.ParseUint(cmp.Or(os.Getenv("ACQUIRED_SEED"), "1"), 10, 64)
	t.Logf("ACQUIRED_SEED=%d", seed)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	w := &resultsWorld{random: rand.New(rand.NewPCG(seed, 0)), wire: &tripwire{Listener: listener}, met: make(map[string]int)}
	w.context, w.state = filepath.Join(t.TempDir(), "worker.context"), filepath.Join(t.TempDir(), "state")
	w.scratch, w.shared = publicDir(t), publicDir(t)
	w.site = startSite(t, func(config map[string]any) {
		config["advertise"] = listener.Addr().String()
		go w.wire.serve(config["listen"].(string))
	})
	operator, err := os.ReadFile(w.Context())
	testutil.NoError(w.t, err)
	w.setup = w.newSetup(setupName, w.shared)
	testutil.NoError(w.t, os.WriteFile(w.context, []byte(strings.ReplaceAll(string(operator), w.Node("node1").Address(), listener.Addr().String())), 0o600))
	w.startWorker()
	faults := []string{killWorker, stopStore, fillQuota, stopWorker}
	w.runJob(0, "", "")
	for n := 1; n <= *resultJobs; n++ {
		w.runJob(n, faults[n%len(faults)], faults[w.random.IntN(len(faults))])
	}
	for n := range max(*resultJobs, len(places)) {
		w.runScript(n, places[n%len(places)], faults[w.random.IntN(len(faults))])
	}
	poll.Until(t, "no run has left files", func() bool { // a worker that is killed may leave an empty workspace for a minute
		left, _ := filepath.Glob(filepath.Join(w.scratch, "acquired-run-*", "*", "*"))
		return len(left) == 0
	})
	t.Logf("%d points in a run, %d workers ended, %d runs paid; %v", w.points, w.kills, w.paidRuns(), w.met)
}

func (w *resultsWorld) startWorker() {
	before, _ := os.ReadFile(w.state)
	w.worker = start(w.t, w.newWorker())
	poll.Until(w.t, "the worker has joined", func() bool {
		now, _ := os.ReadFile(w.state)
		return string(now) != string(before)
	})
}

// endWorker signals the worker, lets its calls go on, and starts another when it has gone.
func (w *resultsWorld) endWorker(id string, signal syscall.Signal, release func()) {
	w.kills++
	journals, _ := filepath.Glob(filepath.Join(w.scratch, "*-"+id+"-*", "journal.json"))
	if j := w.show(id); j.State != "ended" && j.Reason != "storing" && len(journals) == 0 {
		w.interrupted++
	}
	_ = w.worker.cmd.Process.Signal(signal)
	if signal == syscall.SIGKILL {
		<-w.worker.done
	}
	release()
	<-w.worker.done
	w.startWorker()
}

// resultScript numbers its runs itself. Its input is its own output folder, in which it advances a counter.
const resultScript = `umask 0; control=%s; echo >>$control/started; n=$(wc -l <$control/started)
touch $control/running; while test -e $control/hold; do sleep 0.05; done
find folder -type f | sort >out/seen; expr $(cat folder/counter) + 1 >out/counter
echo $n >out/common; echo $n >out/only$n
mkdir out/deep$n; for i in $(seq %d); do echo $n >out/deep$n/$i; done
if test -e $control/fail; then echo spoilt >out/theirs; fi
echo out $n; echo err $n >&2; test ! -e $control/fail`

// filesOfRun returns what the nth run of resultScript leaves in out/.
func filesOfRun(n, deepFiles int, fails bool) map[string]string {
	line := fmt.Sprintln(n)
	files := map[string]string{"seen": "folder/counter\nfolder/theirs\n", "counter": "2\n", "common": line, fmt.Sprint("only", n): line}
	for i := range deepFiles {
		files[fmt.Sprintf("deep%d/%d", n, i+1)] = line
	}
	if fails {
		files["theirs"] = "spoilt\n"
	}
	return files
}

// runJob runs a job, and then retries it. Each of the two has a fault, and may be made to fail.
func (w *resultsWorld) runJob(number int, faults ...string) {
	control := w.sharedDir()
	path := w.createDrive(fmt.Sprint("d", number), map[string]string{"folder/theirs": "theirs\n", "folder/counter": "1\n"})
	folder := path + "/folder"
	deepFiles := 2
	if number%10 == 9 {
		deepFiles = 1100 // more than one batch
	}
	failures := [][]bool{{true, false}, {false, true}, {false, false}}[number%3]
	w.random.Shuffle(len(faults), func(i, j int) { faults[i], faults[j] = faults[j], faults[i] })
	paidBefore, killsBefore, id := w.paidRuns(), w.kills, ""
	w.interrupted = 0
	var results map[string]string
	for try, fault := range faults {
		fails := failures[try]
		_ = os.Remove(filepath.Join(control, "fail"))
		if fails {
			write(w.t, filepath.Join(control, "fail"), "")
		}
		w.runWithFault(control, path, fault, func() string {
			if try == 0 {
				id = w.submit(&pb.JobSpec{Inputs: []string{folder}, Output: folder}, fmt.Sprintf(resultScript, control, deepFiles))
				return id
			}
			_, err := w.api.Job.Retry(w.t.Context(), &pb.RetryJobsRequest{Ids: []string{id}})
			testutil.NoError(w.t, err)
			return id
		})
		j := w.awaitEnd(id)
		started, _ := os.ReadFile(filepath.Join(control, "started"))
		last := len(started)
		want := map[string]string{"theirs": "theirs\n", "counter": "1\n", id + ".out": fmt.Sprintln("out", last), id + ".err": fmt.Sprintln("err", last)}
		wantEnd := "succeeded 0"
		if files := filesOfRun(last, deepFiles, fails); fails {
			wantEnd = "failed 1"
			for name, content := range files {
				want[archiveOf(id)+"/"+name] = content
			}
		} else {
			results = files
		}
		maps.Copy(want, results)
		if got := fmt.Sprint(j.Outcome, " ", j.Exit); got != wantEnd {
			w.t.Fatalf("job %s: got %s, want %s\n%s", id, got, wantEnd, j.Tail)
		}
		if differs := diff.Diff(want, w.read(folder)); differs != "" {
			w.t.Fatalf("the folder of job %s (-want +got):\n%s", id, differs)
		}
		if w.kills == killsBefore {
			w.wantNoEmptyFolder(folder, want)
		}
		if paid := w.paidRuns() - paidBefore; paid != try+1 || last > paid+w.interrupted {
			w.t.Fatalf("job %s started %d times, was interrupted %d times, and paid %d runs; want %d", id, last, w.interrupted, paid, try+1)
		}
	}
	// A worker that is killed while it checks the quota leaves an upload of one byte.
	if info := w.describe(path); info.UploadBytes > uint64(w.kills-killsBefore) {
		w.t.Errorf("unfinished uploads hold %d bytes of %s", info.UploadBytes, path)
	}
}

// wantNoEmptyFolder checks that a folder has only the entries that lead to its files.
func (w *resultsWorld) wantNoEmptyFolder(folder string, files map[string]string) {
	entries := make(map[string]bool)
	for name := range files {
		first, _, _ := strings.Cut(name, "/")
		entries[first] = true
	}
	top, err := w.api.Drive.List(w.t.Context(), &pb.ListFilesRequest{Path: folder})
	if err != nil || len(top.Files) != len(entries) {
		w.t.Fatalf("%s has %v (%v), want only %v", folder, top, err, entries)
	}
}

// runWithFault returns once the fault is over.
func (w *resultsWorld) runWithFault(control, path, fault string, begin func() (id string)) {
	if fault == "" {
		_, release := w.wire.arm(0)
		w.awaitEnd(begin())
		w.points = max(w.points, release())
		return
	}
	point, hold, running := 0, filepath.Join(control, "hold"), filepath.Join(control, "running")
	// The draws do not depend on what was measured, so that a seed gives the same faults everywhere.
	if fraction := w.random.Float64(); w.random.IntN(4) > 0 {
		point = 1 + int(fraction*float64(w.points))
	} else {
		_ = os.Remove(running)
		write(w.t, hold, "")
	}
	thenEnd := []syscall.Signal{0, syscall.SIGKILL, syscall.SIGTERM}[w.random.IntN(3)]
	reached, releaseWire := w.wire.arm(point)
	release := func() {
		releaseWire()
		_ = os.Remove(hold)
	}
	id := begin()
	poll.Until(w.t, "the point is reached", func() bool { return reached() || point == 0 && exists(running) || w.show(id).State == "ended" })
	before := w.show(id)
	w.t.Logf("job %s is %s %s at point %d: %s", id, before.State, before.Reason, point, fault)
	w.met[fmt.Sprintf("%s (%s)", fault, cmp.Or(before.Reason, before.State))]++
	var mend func()
	switch fault {
	case killWorker:
		w.endWorker(id, syscall.SIGKILL, release)
		return
	case stopWorker:
		w.endWorker(id, syscall.SIGTERM, release)
		return
	case stopStore:
		testutil.NoError(w.t, os.Rename(w.store, w.store+".away"))
		mend = func() { // like a mount, it hides what was written in its absence
			poll.Until(w.t, "the store is back", func() bool { return os.RemoveAll(w.store) == nil && os.Rename(w.store+".away", w.store) == nil })
		}
	case fillQuota:
		poll.Until(w.t, "the drive is full", func() bool {
			info := w.describe(path)
			return w.resize(path, info.CurrentBytes+info.OlderBytes+info.TrashBytes+info.UploadBytes) == nil
		})
		mend = func() { testutil.NoError(w.t, w.resize(path, 0)) }
	}
	release()
	var j *pb.JobDescription
	poll.Until(w.t, "job "+id+" has ended, or shows what it waits for", func() bool {
		j = w.show(id)
		return j.State == "ended" || j.WaitsFor != "" || j.Reason == "retry"
	})
	if j.Reason == "retry" {
		w.t.Fatalf("job %s runs again because of its drive: %s", id, j.Tail)
	}
	if j.WaitsFor != "" {
		w.t.Logf("it is %s %s: %s", j.State, j.Reason, j.WaitsFor)
		w.met["waited for "+j.Reason]++
		if thenEnd != 0 {
			w.endWorker(id, thenEnd, func() {})
		}
	}
	mend()
}

func (w *resultsWorld) describe(path string) *pb.DriveInfo {
	info, err := w.api.Drive.Describe(w.t.Context(), &pb.DrivePathRequest{Path: path})
	testutil.NoError(w.t, err)
	return info
}

func (w *resultsWorld) resize(path string, bytes uint64) error {
	_, err := w.api.Drive.Change(w.t.Context(), &pb.ChangeDriveRequest{Path: path, Settings: &pb.DriveSettings{SizeBytes: &bytes}})
	return err
}
