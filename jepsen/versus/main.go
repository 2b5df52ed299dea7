// Versus measures acquired beside etcd and PostgreSQL: three nodes each, on the same machine, in
// turn. It prints calls a second, as medians over the rounds. acquired is measured twice: with one
// plain gRPC call for each request, which is how etcd's client calls, and with its Go client.
// Both call as an ordinary principal. Plain gRPC and etcd are measured with calls to all nodes in turn,
// and with calls to the leader alone.
//
// With -machines, each node has its own network namespace, and syncs and packets are delayed. It also measures sales.
// With -follow, it measures how soon a follower of a balance gets a write, beside a watch in etcd.
// With -neighbours, it measures one member's calls beside the heavy loops of another.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"acquired/jepsen/internal/testbed"
	"acquired/jepsen/versus/internal/harness"
	"acquired/jepsen/versus/internal/noise"
)

// settings are the flags.
type settings struct {
	acquired, etcd, postgres string
	callers                  []int
	rounds                   int
	duration                 time.Duration
	basePort                 int
	to                       string

	neighbours, capped bool

	follow   bool
	machines bool
	conditions
	previous []string
	// only selects rows by name. If it is nil, all are measured.
	only *regexp.Regexp
	// skip, if set, leaves out rows by name.
	skip *regexp.Regexp
	// hosts is nil on loopback.
	hosts []*testbed.Host
}

// works are what callers do: write is a transfer, and read is a linearizable read of a balance.
// For comparison, etcd is also measured with a bare put as its write.
var works = []string{"write", "read"}

// A peer is a store with three nodes.
type peer interface {
	// rate returns how many calls are answered per second.
	rate(ctx context.Context, r row, duration time.Duration) (float64, error)
	stop() error
}

// A contender is a store, and a way to call it.
type contender struct {
	name  string
	start func(context.Context, settings) (peer, error)
	// atLeader is set if it calls only the leader. With -machines, the rows decide that instead.
	atLeader bool
}

var (
	plainGRPC  = contender{name: "plain gRPC", start: startAcquired("--client=grpc", "--ordinary")}
	goClient   = contender{name: "Go client", start: startAcquired("--client=go", "--ordinary")}
	etcdSame   = contender{name: "etcd", start: startEtcdForTransfers}
	etcdPut    = contender{name: "etcd put", start: startEtcdForPuts}
	postgreSQL = contender{name: "PostgreSQL", start: startPostgres}

	plainGRPCAtLeader = contender{name: "gRPC at leader", start: startAcquired("--client=grpc-leader", "--ordinary"), atLeader: true}
	etcdSameAtLeader  = contender{name: "etcd at leader", start: startEtcdForTransfers, atLeader: true}
	etcdPutAtLeader   = contender{name: "etcd put at leader", start: startEtcdForPuts, atLeader: true}
)

// contenders returns those of a work, in the order in which they run. The speed of a machine drifts,
// so etcd runs next to those that are compared with it.
func (s settings) contenders(work string) []contender {
	all := []contender{plainGRPC, etcdSame, plainGRPCAtLeader, etcdSameAtLeader}
	if work == "write" {
		all = append(all, etcdPut, etcdPutAtLeader)
	}
	all = append(all, goClient)
	if s.postgres != "" {
		all = append(all, postgreSQL)
	}
	return all
}

var defaultCallers = []int{1, 16, 256}

func main() {
	if slices.Equal(os.Args[1:], []string{noise.Flag}) {
		exit(0, noise.Main())
	}
	s := settings{callers: defaultCallers}
	flag.StringVar(&s.acquired, "acquired", "acquired", "the program of acquired")
	flag.StringVar(&s.etcd, "etcd", "etcd", "the program of etcd; with -machines, -follow or -neighbours, empty leaves it out")
	flag.StringVar(&s.postgres, "postgres", "/usr/lib/postgresql/15/bin", "the folder with the programs of PostgreSQL, or empty to leave it out")
	flag.IntVar(&s.rounds, "rounds", 3, "how often to measure each")
	flag.DurationVar(&s.duration, "duration", 0, "how long to begin calls (default 10s, or 4s with -neighbours)")
	flag.IntVar(&s.basePort, "base-port", 7600, "first of 30 ports on loopback")
	flag.StringVar(&s.to, "to", "", "also write the medians to tables in this folder")
	flag.Func("callers", "how many calls are in progress, several after commas (default 1,16,256)", func(list string) (err error) {
		s.callers, err = parseCallers(list)
		return err
	})
	flag.BoolVar(&s.follow, "follow", false, "measure the delay from a write to its follower; requires absolute paths of programs")
	flag.BoolVar(&s.neighbours, "neighbours", false, "measure one member beside the loops of another; requires absolute paths of programs")
	flag.BoolVar(&s.capped, "capped", false, "with -neighbours: run ten times each loop on one node with 2 GiB of memory")
	flag.BoolVar(&s.machines, "machines", false, "imitate separate machines; requires root, and absolute paths of programs")
	flag.DurationVar(&s.sync, "sync", 4*time.Millisecond, "with -machines: time added to each sync")
	flag.DurationVar(&s.roundTrip, "round-trip", time.Millisecond, "with -machines: time added to a round trip between nodes")
	flag.DurationVar(&s.slowFor, "slow-for", time.Minute, "with -machines: how long the leader's disk is slow before the last row; 0 skips that row")
	flag.Func("previous", "with -machines or -follow: another build of acquired to compare with; may be repeated", func(program string) error {
		s.previous = append(s.previous, program)
		return nil
	})
	flag.Func("rows", "with -machines or -neighbours: measure only the rows whose name, such as \"write/16/leader\" or \"1000 unread watches\", matches this pattern", func(pattern string) (err error) {
		s.only, err = regexp.Compile(pattern)
		return err
	})
	flag.Func("skip", "with -machines: leave out the rows whose name matches this pattern, such as \"sale\"", func(pattern string) (err error) {
		s.skip, err = regexp.Compile(pattern)
		return err
	})
	flag.Parse()
	if s.neighbours {
		s.duration = cmp.Or(s.duration, neighbourDuration)
	}
	s.duration = cmp.Or(s.duration, 10*time.Second)
	exit(run(s))
}

func exit(status int, err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "versus:", err)
		status = 1
	}
	os.Exit(status)
}

func run(s settings) (status int, err error) {
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt)
	defer cancel()
	switch {
	case s.skip != nil && !s.machines:
		return 0, errors.New("-skip requires -machines")
	case len(s.previous) > 0 && !s.machines && !s.follow:
		return 0, errors.New("-previous requires -machines or -follow")
	case s.neighbours && (s.follow || s.machines || s.to != "" || !slices.Equal(s.callers, defaultCallers)):
		return 0, errors.New("-follow, -machines, -to and -callers cannot be combined with -neighbours")
	case s.neighbours:
		return 0, compareNeighbours(ctx, s, os.Stdout)
	case s.capped:
		return 0, errors.New("-capped requires -neighbours")
	case s.follow && (s.machines || s.to != "" || !slices.Equal(s.callers, defaultCallers)):
		return 0, errors.New("-machines, -to and -callers cannot be combined with -follow")
	case s.follow:
		return 0, compareFollowers(ctx, s, os.Stdout)
	case !s.machines:
		return 0, compareOnLoopback(ctx, s)
	case s.to != "" || !slices.Equal(s.callers, defaultCallers):
		return 0, errors.New("-to and -callers cannot be combined with -machines")
	case testbed.Isolated():
		return 0, compareOnMachines(ctx, s, os.Stdout)
	}
	if err := testbed.Available(); err != nil {
		return 0, err
	}
	return testbed.Isolate(os.Args[1:])
}

func compareOnLoopback(ctx context.Context, s settings) error {
	rates, err := measure(ctx, s)
	if err != nil {
		return err
	}
	show(os.Stdout, s, rates)
	if s.to == "" {
		return nil
	}
	return save(s, rates)
}

func parseCallers(list string) (all []int, err error) {
	for text := range strings.SplitSeq(list, ",") {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 || n > 1000 {
			return nil, fmt.Errorf("%q is not a number from 1 to 1000", text)
		}
		all = append(all, n)
	}
	return all, nil
}

// measure returns each peer's rate in each round. It measures the peers of a row back to back, each
// on a new cluster.
func measure(ctx context.Context, s settings) (map[row][][]float64, error) {
	rates := make(map[row][][]float64)
	for range s.rounds {
		for _, work := range works {
			for _, callers := range s.callers {
				r := row{work: work, callers: callers}
				if rates[r] == nil {
					rates[r] = make([][]float64, len(s.contenders(work)))
				}
				for at, p := range s.contenders(work) {
					rate, err := measurePeer(ctx, s, p, r)
					if err != nil {
						return nil, fmt.Errorf("%s: %s with %d callers: %w", p.name, work, callers, err)
					}
					rates[r][at] = append(rates[r][at], rate)
				}
			}
		}
	}
	return rates, nil
}

func measurePeer(ctx context.Context, s settings, c contender, r row) (float64, error) {
	p, err := c.start(ctx, s)
	if err != nil {
		return 0, err
	}
	r.atLeader = c.atLeader
	rate, err := p.rate(ctx, r, s.duration)
	return rate, errors.Join(err, p.stop())
}

// show prints the medians, each with plain gRPC's as a multiple of it.
func show(w io.Writer, s settings, rates map[row][][]float64) {
	for _, work := range works {
		contenders := s.contenders(work)
		plainAt := slices.IndexFunc(contenders, func(c contender) bool { return c.name == plainGRPCAtLeader.name })
		table := tabwriter.NewWriter(w, 0, 0, 2, ' ', tabwriter.AlignRight)
		fmt.Fprintf(table, "%s: callers\t", work)
		for _, c := range contenders {
			fmt.Fprintf(table, "%s\t", c.name)
		}
		for _, callers := range s.callers {
			fmt.Fprintf(table, "\n%d\t", callers)
			rounds := rates[row{work: work, callers: callers}]
			for _, all := range rounds {
				fmt.Fprintf(table, "%.0f (%.2f)\t", harness.Median(all), harness.Median(rounds[plainAt])/harness.Median(all))
			}
		}
		fmt.Fprintln(table)
		_ = table.Flush()
	}
	fmt.Fprintln(w, "In parentheses: acquired with plain gRPC at the leader, as a multiple of that figure.")
}

// save writes a table for each work, with a column for each peer.
func save(s settings, rates map[row][][]float64) error {
	for _, work := range works {
		table := "callers"
		for _, p := range s.contenders(work) {
			table += "," + p.name
		}
		for _, callers := range s.callers {
			table += "\n" + strconv.Itoa(callers)
			for _, all := range rates[row{work: work, callers: callers}] {
				table += fmt.Sprintf(",%.0f", harness.Median(all))
			}
		}
		if err := os.WriteFile(filepath.Join(s.to, work+"s.csv"), []byte(table+"\n"), 0o644); err != nil {
			return err
		}
	}
	return nil
}
