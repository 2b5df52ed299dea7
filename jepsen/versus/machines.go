package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"
	"text/tabwriter"
	"time"

	"acquired/jepsen/internal/testbed"
	"acquired/jepsen/versus/internal/harness"
)

// conditions describe separate machines, which -machines imitates with network namespaces.
type conditions struct {
	sync, roundTrip time.Duration
	// slowFor is how long the leader's disk is slow before the last row is measured.
	slowFor time.Duration
}

// slowSync is the time of a sync on the slow disk.
const slowSync = 100 * time.Millisecond

var (
	machineLoads = []row{
		{work: "write", callers: 1},
		{work: "write", callers: 16},
		{work: "write", callers: 256},
		{work: writeAtRandom, callers: 64},
		{work: writeThenRead, callers: 1},
		{work: "read", callers: 1},
		{work: "read", callers: 16},
	}
	slowLeaderRow = row{work: "write, slow leader", callers: 16}
)

// name is what -rows and -skip match.
func (r row) name() string { return fmt.Sprintf("%s/%d/%s", r.work, r.callers, r.nodesCalled()) }

// selected returns the rows that -rows and -skip leave.
func (s settings) selected(all ...row) (rows []row) {
	for _, r := range all {
		isWanted := s.only == nil || s.only.MatchString(r.name())
		isSkipped := s.skip != nil && s.skip.MatchString(r.name())
		if isWanted && !isSkipped {
			rows = append(rows, r)
		}
	}
	return rows
}

// A comparison is one table: rows that are measured on the same clusters.
type comparison struct {
	contenders []contender
	rows       []row
}

// builds returns a contender for each build of acquired.
func (s settings) builds(start func(program string) func(context.Context, settings) (peer, error)) []contender {
	all := []contender{{name: "acquired", start: start(s.acquired)}}
	for i, program := range s.previous {
		all = append(all, contender{name: fmt.Sprint("previous ", i+1), start: start(program)})
	}
	return all
}

// writesAndReads has each load with calls to the leader, and to all nodes.
func (s settings) writesAndReads() comparison {
	c := comparison{contenders: s.builds(startAgents)}
	if s.etcd != "" {
		c.contenders = append(c.contenders, etcdPut, etcdSame)
	}
	if s.postgres != "" {
		c.contenders = append(c.contenders, postgreSQL)
	}
	for _, r := range machineLoads {
		for _, r.atLeader = range []bool{true, false} {
			c.rows = append(c.rows, s.selected(r)...)
		}
	}
	if s.slowFor > 0 {
		c.rows = append(c.rows, s.selected(slowLeaderRow)...)
	}
	return c
}

func (s settings) sales() comparison {
	c := comparison{contenders: s.builds(startAgentsShop), rows: s.selected(saleLoads...)}
	if s.postgres != "" {
		c.contenders = append(c.contenders, contender{name: postgreSQL.name, start: startPostgresShop})
	}
	return c
}

var errNoLeader = errors.New("the cluster has no leader")

// A leaderFinder is a peer that elects its leader.
type leaderFinder interface {
	// leader returns the number of the leading node, counted from 0.
	leader(ctx context.Context) (int, error)
}

// compareOnMachines measures each contender under the conditions, and prints the tables. The process
// must have namespaces of its own.
func compareOnMachines(ctx context.Context, s settings, w io.Writer) error {
	comparisons := []comparison{s.writesAndReads(), s.sales()}
	comparisons = slices.DeleteFunc(comparisons, func(c comparison) bool { return len(c.rows) == 0 })
	if len(comparisons) == 0 {
		return errors.New("-rows and -skip leave no row to measure")
	}
	// Threads that sleep for a packet or a sync must not keep the callers from running.
	runtime.GOMAXPROCS(runtime.NumCPU() + 16)
	network, err := testbed.NewNetwork(0, s.roundTrip/2)
	if err != nil {
		return err
	}
	for i := range 3 {
		host, err := network.AddHost(i + 1)
		if err != nil {
			return err
		}
		s.hosts = append(s.hosts, host)
	}
	for _, c := range comparisons {
		if err := c.run(ctx, s, w); err != nil {
			return err
		}
	}
	return nil
}

// run measures the contenders in turn, and prints the table.
func (c comparison) run(ctx context.Context, s settings, w io.Writer) error {
	rates := make([]map[row][]float64, len(c.contenders))
	for at := range rates {
		rates[at] = make(map[row][]float64)
	}
	for round := range s.rounds {
		for _, at := range turns(round, len(c.contenders)) {
			next := c.contenders[at]
			rows := slices.Clone(c.rows)
			if round < s.rounds-1 || next.name == etcdSame.name {
				rows = slices.DeleteFunc(rows, func(r row) bool { return r == slowLeaderRow })
			}
			if err := measureOnMachines(ctx, s, next, rows, rates[at]); err != nil {
				return fmt.Errorf("%s: %w", next.name, err)
			}
		}
	}
	return showMachines(w, c.rows, c.contenders, rates)
}

// turns returns the order of the contenders in a round. Every other round is reversed, because the speed of a machine drifts.
func turns(round, contenders int) []int {
	order := make([]int, contenders)
	for i := range order {
		order[i] = i
	}
	if round%2 == 1 {
		slices.Reverse(order)
	}
	return order
}

// measureOnMachines starts a cluster, and adds one round of measurements to rates.
func measureOnMachines(ctx context.Context, s settings, c contender, rows []row, rates map[row][]float64) (err error) {
	if len(rows) == 0 {
		return nil
	}
	s.delaySyncs(0)
	p, err := c.start(ctx, s)
	if err != nil {
		return err
	}
	defer func() {
		s.delaySyncs(0)
		err = errors.Join(err, p.stop())
	}()
	s.delaySyncs(s.sync)
	finder, electsLeader := p.(leaderFinder)
	for _, r := range rows {
		if r == slowLeaderRow {
			continue // it comes last
		}
		if !electsLeader && !r.atLeader {
			continue // only PostgreSQL's primary can be called
		}
		rate, err := p.rate(ctx, r, s.duration)
		if err != nil {
			return fmt.Errorf("%s with %d callers: %w", r.work, r.callers, err)
		}
		rates[r] = append(rates[r], rate)
	}
	if !slices.Contains(rows, slowLeaderRow) || !electsLeader {
		return nil
	}
	leader, err := finder.leader(ctx)
	if err != nil {
		return err
	}
	s.hosts[leader].Syncs.Set(slowSync)
	rates[slowLeaderRow], err = measureAfterLoad(ctx, s, p)
	return err
}

// measureAfterLoad writes for s.slowFor, and then measures all rounds. No call may fail meanwhile.
func measureAfterLoad(ctx context.Context, s settings, p peer) (rates []float64, err error) {
	writes := row{work: "write", callers: slowLeaderRow.callers}
	if _, err := p.rate(ctx, writes, s.slowFor); err != nil {
		return nil, err
	}
	for range s.rounds {
		rate, err := p.rate(ctx, writes, s.duration)
		if err != nil {
			return nil, err
		}
		rates = append(rates, rate)
	}
	return rates, nil
}

func (s settings) delaySyncs(delay time.Duration) {
	for _, host := range s.hosts {
		host.Syncs.Set(delay)
	}
}

// ip returns the address of a node, counted from 0.
func (s settings) ip(node int) string {
	if s.hosts == nil {
		return "127.0.0.1"
	}
	return s.hosts[node].IP
}

// startNode starts a node on its host, or else on loopback.
func (s settings) startNode(ctx context.Context, nodes *harness.Processes, node int, program string, args ...string) error {
	if s.hosts == nil {
		return nodes.Start(ctx, program, args...)
	}
	return nodes.StartWith(ctx, s.hosts[node].Start, program, args...)
}

// showMachines prints the medians, each with the first contender's as a multiple of it.
func showMachines(w io.Writer, rows []row, contenders []contender, rates []map[row][]float64) error {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprint(table, "per second\tcallers\tnodes called\t")
	for _, c := range contenders {
		fmt.Fprintf(table, "%s\t", c.name)
	}
	for _, r := range rows {
		fmt.Fprintf(table, "\n%s\t%d\t%s\t", r.work, r.callers, r.nodesCalled())
		for _, measured := range rates {
			if len(measured[r]) > 0 {
				median := harness.Median(measured[r])
				fmt.Fprintf(table, "%.0f (%.2f)", median, harness.Median(rates[0][r])/median)
			}
			fmt.Fprint(table, "\t")
		}
	}
	fmt.Fprintln(table, "\nIn parentheses: acquired, as a multiple of that figure.")
	if slices.ContainsFunc(rows, func(r row) bool { return r.work == writeAtRandom }) {
		fmt.Fprintf(table, "For %q, a figure is one second divided by the mean latency.\n", writeAtRandom)
	}
	return table.Flush()
}
