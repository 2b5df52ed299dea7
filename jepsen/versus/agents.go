package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc/metadata"

	"acquired/jepsen/internal/testbed"
	"acquired/jepsen/versus/internal/harness"
	pb "acquired/proto/acquired/v1"
)

// agents is acquired on separate hosts, or on loopback. An operator calls it with plain gRPC.
type agents struct {
	*harness.Processes
	addresses []string
	conns     testbed.Conns
	transfers atomic.Int64
}

var nodeIDs = []string{"node1", "node2", "node3"}

func startAgents(program string) func(context.Context, settings) (peer, error) {
	return func(ctx context.Context, s settings) (peer, error) {
		nodes, err := harness.NewProcesses()
		if err != nil {
			return nil, err
		}
		a := &agents{Processes: nodes}
		if err := a.begin(ctx, s, program); err != nil {
			return nil, errors.Join(a.Explain("start", err), a.stop())
		}
		return a, nil
	}
}

func (a *agents) begin(ctx context.Context, s settings, program string) error {
	if err := a.startCluster(ctx, s, program); err != nil {
		return err
	}
	return a.openAccounts(ctx)
}

func (a *agents) contextFile() string { return filepath.Join(a.Folder, "cluster", "operator.context") }

// startCluster returns once all nodes serve.
func (a *agents) startCluster(ctx context.Context, s settings, program string) error {
	hosts := []string{s.ip(0), s.ip(1), s.ip(2)}
	placement := []string{"--host", strings.Join(hosts, ",")}
	ports := []int{7400, 7400, 7400}
	if s.hosts == nil {
		placement = []string{"--base-port", strconv.Itoa(s.basePort)}
		ports = []int{s.basePort, s.basePort + 10, s.basePort + 20}
	}
	if err := a.Run(ctx, program, append([]string{"cluster", "init", "cluster"}, placement...)...); err != nil {
		return err
	}
	for i, id := range nodeIDs {
		if err := s.startNode(ctx, a.Processes, i, program, "agent", "--config", filepath.Join("cluster", id, "agent.yaml")); err != nil {
			return err
		}
		a.addresses = append(a.addresses, fmt.Sprintf("%s:%d", hosts[i], ports[i]))
	}
	var err error
	a.conns, err = testbed.Dial(a.contextFile(), slices.Repeat(a.addresses, etcdClients), true)
	if err != nil {
		return err
	}
	return harness.Await(ctx, a.verify)
}

func (a *agents) openAccounts(ctx context.Context) error {
	ledger := pb.NewLedgerClient(a.conns[0])
	if _, err := ledger.CreateAsset(ctx, &pb.CreateAssetRequest{Code: "X"}); err != nil {
		return err
	}
	var group errgroup.Group
	group.SetLimit(64)
	for i := range accounts {
		group.Go(func() error {
			_, err := ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: key(i), Asset: "X", Overdraft: "unlimited"})
			return err
		})
	}
	return group.Wait()
}

func withLatest(ctx context.Context) context.Context {
	return metadata.AppendToOutgoingContext(ctx, "acquired-read", "latest")
}

// verify checks that every node has each transfer exactly once.
func (a *agents) verify(ctx context.Context) error {
	want := strconv.FormatInt(a.transfers.Load(), 10)
	for _, conn := range a.conns {
		books, err := pb.NewLedgerClient(conn).TrialBalance(withLatest(ctx), &pb.TrialBalanceRequest{})
		if err != nil {
			return err
		}
		got := "0"
		if len(books.Assets) > 0 {
			got = books.Assets[0].DebitsPosted
		}
		if got != want {
			return fmt.Errorf("%s has %s transfers, want %s", conn.Target(), got, want)
		}
	}
	return nil
}

func (a *agents) rate(ctx context.Context, r row, duration time.Duration) (float64, error) {
	leader, err := a.leader(ctx)
	if err != nil {
		return 0, err
	}
	rate, err := r.drive(ctx, duration, func(ctx context.Context, caller, n int) error {
		from, to := pair(caller, n)
		node := (caller + n) % len(nodeIDs)
		if r.atLeader {
			node = leader
		}
		firstConn := caller % etcdClients * len(nodeIDs)
		ledger := pb.NewLedgerClient(a.conns[firstConn+node])
		write := func() error {
			transfer := &pb.Transfer{Id: fmt.Sprint("bench:", a.transfers.Add(1)), Debit: key(from), Credit: key(to), Amount: "1"}
			_, err := ledger.Transfer(ctx, &pb.TransferRequest{Transfers: []*pb.Transfer{transfer}})
			return err
		}
		read := func() error {
			_, err := ledger.Balance(withLatest(ctx), &pb.BalanceRequest{Path: key(from)})
			return err
		}
		return perform(r.work, write, read)
	})
	if err != nil {
		return 0, err
	}
	return rate, a.verify(ctx)
}

func (a *agents) leader(ctx context.Context) (int, error) {
	status, err := pb.NewClusterClient(a.conns[0]).Status(ctx, &pb.StatusRequest{})
	if err != nil {
		return 0, err
	}
	if status.Leader == "" {
		return 0, errNoLeader
	}
	return slices.Index(nodeIDs, status.Leader), nil
}

func (a *agents) stop() error {
	var err error
	for _, conn := range a.conns {
		err = errors.Join(err, conn.Close())
	}
	return errors.Join(err, a.Stop())
}
