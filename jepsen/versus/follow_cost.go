package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"text/tabwriter"
	"time"

	"golang.org/x/sync/errgroup"

	"acquired/jepsen/versus/internal/harness"
)

// busyWriters is the load under which the cost of followers is measured.
var busyWriters = row{work: "write", callers: 16, atLeader: true}

// writeCosts has the CPU time of all nodes for one write, in microseconds, for each round.
type writeCosts struct{ alone, followed []float64 }

// measure adds one round.
func (c *writeCosts) measure(ctx context.Context, a *agents, duration time.Duration) error {
	if _, err := a.rate(ctx, busyWriters, duration/5); err != nil { // warms the nodes up
		return err
	}
	alone, err := a.costOfWrite(ctx, duration)
	if err != nil {
		return err
	}
	followed, err := a.costOfFollowedWrite(ctx, duration)
	if err != nil {
		return err
	}
	c.alone = append(c.alone, alone)
	c.followed = append(c.followed, followed)
	return nil
}

func (a *agents) costOfWrite(ctx context.Context, duration time.Duration) (microseconds float64, err error) {
	writesBefore := a.transfers.Load()
	before, err := cpuSeconds(a.PIDs())
	if err != nil {
		return 0, err
	}
	if _, err := a.rate(ctx, busyWriters, duration); err != nil {
		return 0, err
	}
	after, err := cpuSeconds(a.PIDs())
	return (after - before) * 1e6 / float64(a.transfers.Load()-writesBefore), err
}

// costOfFollowedWrite has a client at each node follow one of the accounts. No stream may end early.
func (a *agents) costOfFollowedWrite(ctx context.Context, duration time.Duration) (microseconds float64, err error) {
	following, stop := context.WithCancel(ctx)
	var followers errgroup.Group
	defer func() {
		stop()
		err = errors.Join(err, followers.Wait())
	}()
	for node := range nodeIDs {
		next, err := a.follow(following, node, node)
		if err != nil {
			return 0, err
		}
		followers.Go(func() error {
			for {
				_, err := next()
				if following.Err() != nil {
					return nil
				}
				if err != nil {
					return err
				}
			}
		})
	}
	return a.costOfWrite(ctx, duration)
}

// showWriteCosts prints the medians of each build.
func showWriteCosts(w io.Writer, builds []contender, costs []writeCosts) error {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(table, "\nstore\tno follower\ta follower at each node\t")
	ours := costs[0]
	for at, c := range builds {
		alone, followed := harness.Median(costs[at].alone), harness.Median(costs[at].followed)
		fmt.Fprintf(table, "%s\t%.0f (%.2f)\t%.0f (%.2f)\t\n", c.name,
			alone, harness.Median(ours.alone)/alone, followed, harness.Median(ours.followed)/followed)
	}
	fmt.Fprintf(table, "CPU time of all nodes for one write, in microseconds, with %d writers at the leader.\n", busyWriters.callers)
	fmt.Fprintln(table, "In parentheses: acquired, as a multiple of that figure.")
	return table.Flush()
}
