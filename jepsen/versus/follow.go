package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"text/tabwriter"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/protobuf/types/known/anypb"

	pb "acquired/proto/acquired/v1"
)

const (
	// followPause separates the writes, so that each finds its follower idle.
	followPause = 20 * time.Millisecond
	// followPatience bounds one write and its arrival.
	followPatience = time.Minute
)

// A followedPeer is a peer that can stream the changes to an account.
type followedPeer interface {
	leaderFinder
	// follow follows an account at a node. It returns once the stream is open. next waits for the next change, and
	// returns the number of the write that it shows.
	follow(ctx context.Context, node, account int) (next func() (int, error), err error)
	// change makes write number n to an account, at a node. The first has the number 1.
	change(ctx context.Context, node, account, n int) error
}

// followerPlaces name the node of the follower, by its distance from the leader's number.
var followerPlaces = []string{"the leader", "another node"}

// delays are the times at which the follower had each write, and at which the writer had its response.
type delays struct{ follower, writer []time.Duration }

// compareFollowers measures the peers in turn, each round on new clusters, and prints the tables.
func compareFollowers(ctx context.Context, s settings, w io.Writer) error {
	builds := s.builds(startAgents)
	contenders := slices.Clone(builds)
	if s.etcd != "" {
		contenders = append(contenders, etcdPut)
	}
	measured := make([][]delays, len(contenders))
	for at := range measured {
		measured[at] = make([]delays, len(followerPlaces))
	}
	costs := make([]writeCosts, len(contenders))
	for round := range s.rounds {
		for _, at := range turns(round, len(contenders)) {
			if err := measureFollowers(ctx, s, contenders[at], measured[at], &costs[at]); err != nil {
				return fmt.Errorf("%s: %w", contenders[at].name, err)
			}
		}
	}
	if err := showDelays(w, contenders, measured); err != nil {
		return err
	}
	return showWriteCosts(w, builds, costs)
}

// showDelays prints the delays, which are by contender and place.
func showDelays(w io.Writer, contenders []contender, measured [][]delays) error {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(table, "follower at\tstore\twrites\tresponse\tfollower\tp99\tafter the response\tp99\t")
	for place, name := range followerPlaces {
		for at, c := range contenders {
			d := measured[at][place]
			var gaps []time.Duration
			for i := range d.follower {
				gaps = append(gaps, d.follower[i]-d.writer[i])
			}
			median := percentile(d.follower, 50)
			ratio := percentile(measured[0][place].follower, 50) / median
			fmt.Fprintf(table, "%s\t%s\t%d\t%.2f\t%.2f (%.2f)\t%.2f\t%.2f\t%.2f\t\n", name, c.name, len(gaps),
				percentile(d.writer, 50), median, ratio, percentile(d.follower, 99), percentile(gaps, 50), percentile(gaps, 99))
		}
	}
	fmt.Fprintln(table, "Medians in milliseconds, from sending a write to its response and to its arrival at the follower.")
	fmt.Fprintln(table, "The response is the first that a caller sees of the commit. A follower can have the write earlier.")
	return table.Flush()
}

// percentile returns a percentile in milliseconds.
func percentile(all []time.Duration, p int) float64 {
	sorted := slices.Sorted(slices.Values(all))
	return sorted[len(sorted)*p/100].Seconds() * 1000
}

// measureFollowers starts a cluster, and adds one round to the delays of each place. For acquired, it also adds one to the costs.
func measureFollowers(ctx context.Context, s settings, c contender, byPlace []delays, costs *writeCosts) (err error) {
	started, err := c.start(ctx, s)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, started.stop()) }()
	for place := range byPlace {
		if err := byPlace[place].measure(ctx, started.(followedPeer), place, s.duration); err != nil {
			return fmt.Errorf("follower at %s: %w", followerPlaces[place], err)
		}
	}
	if build, ok := started.(*agents); ok {
		return costs.measure(ctx, build, s.duration)
	}
	return nil
}

// measure writes at the leader, one write at a time, and records when each arrives.
func (d *delays) measure(ctx context.Context, p followedPeer, place int, duration time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, duration+followPatience)
	defer cancel()
	leader, err := p.leader(ctx)
	if err != nil {
		return err
	}
	account := place
	next, err := p.follow(ctx, (leader+place)%len(nodeIDs), account)
	if err != nil {
		return err
	}
	for n, began := 1, time.Now(); n == 1 || time.Since(began) < duration; n++ {
		time.Sleep(followPause)
		var writer errgroup.Group
		sent := time.Now()
		writer.Go(func() error {
			err := p.change(ctx, leader, account, n)
			d.writer = append(d.writer, time.Since(sent))
			return err
		})
		got, err := next()
		d.follower = append(d.follower, time.Since(sent))
		if err := errors.Join(err, writer.Wait()); err != nil {
			return err
		}
		if got != n {
			return fmt.Errorf("got write %d, want %d", got, n)
		}
	}
	return nil
}

// The follower has a connection of its own in both stores: the second one to its node.

func (a *agents) follow(ctx context.Context, node, account int) (func() (int, error), error) {
	request, err := anypb.New(&pb.BalanceRequest{Path: key(account)})
	if err != nil {
		return nil, err
	}
	live := pb.NewLiveClient(a.conns[len(nodeIDs)+node])
	stream, err := live.Follow(ctx, &pb.FollowRequest{Method: pb.Ledger_Balance_FullMethodName, Request: request})
	if err != nil {
		return nil, err
	}
	next := func() (int, error) {
		answer, err := stream.Recv()
		if err != nil {
			return 0, err
		}
		var balance pb.BalanceResponse
		if err := answer.Response.UnmarshalTo(&balance); err != nil {
			return 0, err
		}
		return strconv.Atoi(balance.Balance)
	}
	_, err = next()
	return next, err
}

func (a *agents) change(ctx context.Context, node, account, _ int) error {
	transfer := &pb.Transfer{Id: fmt.Sprint("bench:", a.transfers.Add(1)), Debit: key(accounts - 1), Credit: key(account), Amount: "1"}
	_, err := pb.NewLedgerClient(a.conns[node]).Transfer(ctx, &pb.TransferRequest{Transfers: []*pb.Transfer{transfer}})
	return err
}

func (e *etcd) follow(ctx context.Context, node, account int) (func() (int, error), error) {
	client := e.nodes[etcdNodes+node]
	// A linearizable read first, so that the node has the put that created the key.
	if _, err := client.Get(ctx, key(account)); err != nil {
		return nil, err
	}
	events := client.Watch(ctx, key(account)) // it returns once the node has created the watch
	return func() (int, error) {
		response := <-events
		if len(response.Events) != 1 {
			return 0, errors.Join(fmt.Errorf("got %d events, want 1", len(response.Events)), response.Err(), ctx.Err())
		}
		return strconv.Atoi(string(response.Events[0].Kv.Value))
	}, nil
}

func (e *etcd) change(ctx context.Context, node, account, n int) error {
	return put(ctx, e.nodes[node], account, n)
}
