package released

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"acquired/client"
	"acquired/fsm/system"
	"acquired/jepsen/cluster"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// TestUpgradeAndRollbackLoseNoWrite replaces three nodes of the last release by today's, rolls them back, replaces
// them again and runs `cluster upgrade`, while clients keep writing.
func TestUpgradeAndRollbackLoseNoWrite(t *testing.T) {
	t.Parallel()
	last, today := lastProgram(t), cluster.Binary(t)
	c := cluster.Start(t, cluster.Options{Program: last})
	x := terminal{cluster: c, program: today}
	x.with(last).openAccounts(t)
	load := startWriting(t, c)

	for _, program := range []string{today, last, today} {
		for _, id := range c.Others() {
			// Each node leads when it is stopped, and again once it runs the other program.
			lead(t, c, id)
			load.waitForWrites(t)
			replaceProgram(c, program, id)
			lead(t, c, id)
			load.waitForWrites(t)
		}
		c.WantSameHash(c.Others()...)
	}
	if got, want := x.format(t), formatOf(t, lastRelease(t)); got != want {
		t.Fatalf("before cluster upgrade: got format %d, want %d", got, want)
	}
	x.must(t, "acquired cluster upgrade")
	load.waitForWrites(t)
	load.stop()

	if got := x.format(t); got != system.Format {
		t.Errorf("after cluster upgrade: got format %d, want %d", got, system.Format)
	}
	load.wantEachWriteOnce(t, x)
	c.WantSameHash(c.Others()...)
	x.verify(t)
}

// writeLoad is a number of clients that transfer money until they are stopped.
type writeLoad struct {
	stop func()
	// progress gets a value for each acknowledged write while somebody waits for it.
	progress chan struct{}

	mutex sync.Mutex
	// results has the error of each write, by its id.
	results map[string]error
}

func startWriting(t *testing.T, c *cluster.Cluster) *writeLoad {
	const writerCount = 3
	running, cancel := context.WithCancel(t.Context())
	var writers sync.WaitGroup
	load := &writeLoad{progress: make(chan struct{}), results: make(map[string]error)}
	load.stop = func() {
		cancel()
		writers.Wait()
	}
	for writer := range writerCount {
		connection := c.Dial()
		writers.Go(func() {
			for n := 0; running.Err() == nil; n++ {
				load.write(t.Context(), connection, fmt.Sprintf("write-%d-%d", writer, n))
			}
		})
	}
	t.Cleanup(load.stop)
	return load
}

// write makes a transfer, which the client retries while the leader changes.
func (load *writeLoad) write(ctx context.Context, connection *client.Client, id string) {
	transfer := &pb.Transfer{Id: id, Debit: "/account/bank", Credit: "/account/lab", Amount: "1.00"}
	_, err := connection.Ledger.Transfer(ctx, &pb.TransferRequest{Transfers: []*pb.Transfer{transfer}})
	load.mutex.Lock()
	load.results[id] = err
	load.mutex.Unlock()
	if err != nil {
		return
	}
	select {
	case load.progress <- struct{}{}:
	default:
	}
}

// waitForWrites returns when further writes have been acknowledged.
func (load *writeLoad) waitForWrites(t *testing.T) {
	t.Helper()
	deadline := time.After(2 * time.Minute)
	for range 20 {
		select {
		case <-load.progress:
		case <-deadline:
			t.Fatal("the cluster acknowledges no writes")
		}
	}
}

var writeID = regexp.MustCompile(`write-\d+-\d+`)

// wantEachWriteOnce compares the results of the stopped load with the journal.
func (load *writeLoad) wantEachWriteOnce(t *testing.T, x terminal) {
	t.Helper()
	x.must(t, "acquired ledger export --out journal.jsonl")
	stored := writeID.FindAllString(x.run(t, "cat journal.jsonl"), -1)
	counts := make(map[string]int)
	for _, id := range stored {
		counts[id]++
	}
	acknowledged := 0
	for id, err := range load.results {
		count := counts[id]
		switch {
		case err == nil:
			acknowledged++
			if count != 1 {
				t.Errorf("%s was acknowledged, and is stored %d times", id, count)
			}
		case count > 1, count == 1 && fault.OutcomeOf(err) == fault.Definite:
			t.Errorf("%s failed with %v, and is stored %d times", id, err, count)
		}
	}
	x.wantOutput(t, "acquired ledger balance /account/lab -o json", fmt.Sprintf(`"balance": "%d.00"`, len(stored)))
	t.Logf("%d of %d writes were acknowledged", acknowledged, len(load.results))
}

// TestLastReleaseRefusesUpgradedData starts the last release on a node after `cluster upgrade`.
func TestLastReleaseRefusesUpgradedData(t *testing.T) {
	for _, variant := range []struct {
		name              string
		encrypted, killed bool
	}{
		{name: "stopped"},
		{name: "killed", killed: true},
		{name: "encrypted and stopped", encrypted: true},
		{name: "encrypted and killed", encrypted: true, killed: true},
	} {
		t.Run(variant.name, func(t *testing.T) {
			t.Parallel()
			last := startWithAccounts(t, lastProgram(t))
			if variant.encrypted {
				last.encrypt(t)
			}
			today := last.with(cluster.Binary(t))
			today.restart()
			today.must(t, "acquired ledger transfer /account/bank /account/lab 7.00")
			today.must(t, "acquired cluster upgrade")
			if variant.killed {
				today.node().Kill()
			} else {
				today.node().Stop()
			}

			before := today.describeData(t, variant.encrypted)
			// A service manager starts it again after each failure.
			for range 2 {
				last.wantRefusalToStart(t)
			}
			if diff := cmp.Diff(before, today.describeData(t, variant.encrypted)); diff != "" {
				t.Errorf("the node's data has changed (-before +after):\n%s", diff)
			}

			today.start(today.node())
			if got := today.format(t); got != system.Format {
				t.Errorf("got format %d, want %d", got, system.Format)
			}
			today.wantOutput(t, "acquired ledger balance /account/lab -o json", `"balance": "7.00"`)
			today.verify(t)
		})
	}
}

// wantRefusalToStart checks that the terminal's program exits on the first node, before it has started, and says why.
func (x terminal) wantRefusalToStart(t *testing.T) {
	t.Helper()
	node := x.node()
	logged := node.LogSize()
	node.Program = x.program
	node.Start()
	err := node.WaitEnd(time.Minute)
	said := string(node.LogSince(logged))
	if err == nil || strings.Contains(said, "node started") {
		t.Errorf("the agent has started, or exited with status 0: %v: %s", err, said)
	}
	reason := fmt.Sprintf("the data has format %d, but this release supports only up to format %d", system.Format, formatOf(t, lastRelease(t)))
	if !strings.Contains(said, reason) {
		t.Errorf("the agent said %s, want %q in it", said, reason)
	}
}

// describeData returns what the stopped first node holds. Merely opening the two databases, of the state and of the
// votes, rewrites their bookkeeping. So it has the index and hash of the state, and a checksum of every other file.
func (x terminal) describeData(t *testing.T, encrypted bool) string {
	t.Helper()
	save := "acquired cluster snapshot save -o json offline.tar --data " + recordedDataDir
	if encrypted {
		save += " --disk-key node1/disk.key"
	}
	var saved struct {
		Index, Term uint64
		Hash        string
	}
	x.decode(t, save, &saved)
	x.must(t, "rm offline.tar")
	files := x.run(t, "find "+recordedDataDir+" -type f ! -path '*/state/*/db/*' ! -name votes.db -exec cksum {} + | sort -k 3")
	return fmt.Sprintf("%+v\n%s", saved, files)
}
