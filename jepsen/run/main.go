// Run injects faults into a cluster of real agents under load, and checks every answer.
// See ../README.md.
//
// It exits with 0 for a valid run, 1 for an invalid one, 2 for wrong usage or a failed build, and 3
// for an inconclusive run.
package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"acquired/jepsen/internal/history"
	"acquired/jepsen/internal/nemesis"
	"acquired/jepsen/internal/testbed"
	"acquired/jepsen/internal/workload"
)

const statusError = 2

var statuses = map[history.Result]int{history.Valid: 0, history.Invalid: 1, history.Inconclusive: 3}

type options struct {
	duration, patience time.Duration
	syncDelay          time.Duration
	seed               uint64
	nodes              int
	standby            bool
	rate               float64
	workloads          []workload.Workload
	faults             []nemesis.Fault
	dir                string
	program, previous  string
	service            string
	overlay            string
	// command repeats the run.
	command string
}

func main() {
	status, err := run()
	if err != nil {
		fmt.Fprintln(os.Stderr, "jepsen:", err)
		status = statusError
	}
	os.Exit(status)
}

func run() (status int, err error) {
	o, err := parseFlags()
	if err != nil {
		return 0, err
	}
	if testbed.Isolated() {
		result, err := experiment(o)
		return statuses[result], err
	}
	if err := testbed.Available(); err != nil {
		return 0, fmt.Errorf("cannot run here: %w", err)
	}
	// Build first: the new network namespace cannot download modules.
	binaries, err := os.MkdirTemp("", "acquired-jepsen-")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(binaries)
	if o.program == "" {
		if o.program, err = testbed.Build(binaries, o.overlay); err != nil {
			return 0, err
		}
	}
	if o.upgrades() && o.previous == "" {
		if o.previous, err = testbed.BuildLastRelease(binaries); err != nil {
			return 0, fmt.Errorf("build the release to upgrade from: %w", err)
		}
	}
	sells := slices.ContainsFunc(o.workloads, func(w workload.Workload) bool { return w.Name == workload.Sales })
	if sells && o.service == "" {
		o.service, err = testbed.BuildService(binaries, o.overlay)
		if err != nil {
			return 0, fmt.Errorf("build the paid service: %w", err)
		}
	}
	return testbed.Isolate(append(os.Args[1:], "-seed", strconv.FormatUint(o.seed, 10), "-dir", o.dir, "-program", o.program, "-previous", o.previous, "-service", o.service))
}

func (o *options) upgrades() bool {
	return slices.ContainsFunc(o.faults, func(f nemesis.Fault) bool { return f.Name == nemesis.Upgrade })
}

func (o *options) rebuilds() bool {
	return slices.ContainsFunc(o.faults, func(f nemesis.Fault) bool { return f.Name == nemesis.Rebuild })
}

func parseFlags() (o *options, err error) {
	o = new(options)
	flag.DurationVar(&o.duration, "time", 5*time.Minute, "how long to inject faults; each is injected at least once")
	flag.Uint64Var(&o.seed, "seed", 0, "seed of all random choices (default: a random one)")
	flag.IntVar(&o.nodes, "nodes", 3, "number of voters, 3 or 5")
	flag.BoolVar(&o.standby, "standby", true, "add a standby, which gets its share of the faults and calls")
	flag.Float64Var(&o.rate, "rate", 200, "calls per second of all workloads together, at most")
	flag.DurationVar(&o.syncDelay, "sync", 4*time.Millisecond, "time added to every sync of every node")
	workloads := flag.String("workloads", "all", "comma-separated `names` of workloads")
	faults := flag.String("faults", "all", "comma-separated `names` of faults")
	flag.DurationVar(&o.patience, "patience", 3*time.Minute, "how long to wait for any single event, such as a recovery")
	flag.StringVar(&o.dir, "dir", "", "directory for the results (default: dist/jepsen/SEED)")
	flag.StringVar(&o.program, "program", "", "binary to test (default: build the working tree); the clock fault requires the default")
	flag.StringVar(&o.previous, "previous", "", "binary to upgrade from (default: build the last release)")
	flag.StringVar(&o.service, "service", "", "binary of the paid service (default: build client/examples/llm with short reservations)")
	flag.StringVar(&o.overlay, "overlay", "", "Go overlay `file` to build the working tree with")
	flag.Parse()
	switch {
	case flag.NArg() > 0:
		return nil, fmt.Errorf("unexpected argument %q", flag.Arg(0))
	case o.nodes != 3 && o.nodes != 5:
		return nil, fmt.Errorf("-nodes is %d, and must be 3 or 5", o.nodes)
	case !(o.rate >= 1):
		return nil, fmt.Errorf("-rate is %g, and must be at least 1", o.rate)
	case o.duration < 0 || o.syncDelay < 0 || o.patience <= 0:
		return nil, errors.New("-time and -sync must not be negative, and -patience must be positive")
	}
	if o.workloads, err = choose("workload", *workloads, workload.All(), func(w workload.Workload) string { return w.Name }); err != nil {
		return nil, err
	}
	if o.faults, err = choose("fault", *faults, nemesis.All(), func(f nemesis.Fault) string { return f.Name }); err != nil {
		return nil, err
	}
	if o.rebuilds() && len(o.faults) == 1 {
		return nil, errors.New("the fault rebuild comes after the workloads, which need another one: try kill,rebuild")
	}
	if !o.standby {
		asked := len(o.faults)
		o.faults = slices.DeleteFunc(o.faults, func(f nemesis.Fault) bool { return f.Name == nemesis.WithStandby })
		if *faults != "all" && len(o.faults) < asked {
			return nil, fmt.Errorf("the fault %s requires -standby", nemesis.WithStandby)
		}
	}
	o.seed = cmp.Or(o.seed, 1+rand.Uint64N(1e9))
	o.command = fmt.Sprintf("make test-faults TIME=%s SEED=%d NODES=%d STANDBY=%t RATE=%g SYNC=%s WORKLOADS=%s FAULTS=%s", o.duration, o.seed, o.nodes, o.standby, o.rate, o.syncDelay, *workloads, *faults)
	o.dir, err = filepath.Abs(cmp.Or(o.dir, filepath.Join("dist", "jepsen", strconv.FormatUint(o.seed, 10))))
	return o, err
}

// choose returns the items that a comma-separated list names.
func choose[T any](what, list string, all []T, name func(T) string) ([]T, error) {
	if list == "all" {
		return all, nil
	}
	var known []string
	for _, item := range all {
		known = append(known, name(item))
	}
	wanted := strings.Split(list, ",")
	for _, w := range wanted {
		if !slices.Contains(known, w) {
			return nil, fmt.Errorf("unknown %s %q: choose from %s", what, w, strings.Join(known, ", "))
		}
	}
	return slices.DeleteFunc(all, func(item T) bool { return !slices.Contains(wanted, name(item)) }), nil
}
