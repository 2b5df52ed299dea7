package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"acquired/jepsen/versus/internal/harness"
)

// etcd has no TLS here, which acquired always has.
type etcd struct {
	*harness.Processes
	// clients each have one connection to every node, and call the nodes in turn.
	clients []*clientv3.Client
	// barePut makes a write one put, instead of a transfer.
	barePut bool
}

// etcdClients is chosen to match the nine connections of "acquired bench --client grpc".
const etcdClients = 3

func startEtcdForTransfers(ctx context.Context, s settings) (peer, error) {
	return startEtcd(ctx, s, false)
}

func startEtcdForPuts(ctx context.Context, s settings) (peer, error) { return startEtcd(ctx, s, true) }

func startEtcd(ctx context.Context, s settings, barePut bool) (peer, error) {
	nodes, err := harness.NewProcesses()
	if err != nil {
		return nil, err
	}
	e := &etcd{Processes: nodes, barePut: barePut}
	if err := e.begin(ctx, s); err != nil {
		return nil, errors.Join(e.Explain("start", err), e.stop())
	}
	return e, nil
}

func (e *etcd) begin(ctx context.Context, s settings) error {
	var endpoints, members []string
	address := func(port int) string { return fmt.Sprintf("http://127.0.0.1:%d", s.basePort+port) }
	for i := range 3 {
		endpoints = append(endpoints, address(2*i))
		members = append(members, fmt.Sprintf("n%d=%s", i, address(2*i+1)))
	}
	for i := range 3 {
		if err := e.Start(ctx, s.etcd, "--name", fmt.Sprintf("n%d", i), "--data-dir", fmt.Sprintf("n%d", i),
			"--listen-client-urls", address(2*i), "--advertise-client-urls", address(2*i),
			"--listen-peer-urls", address(2*i+1), "--initial-advertise-peer-urls", address(2*i+1),
			"--initial-cluster", strings.Join(members, ",")); err != nil {
			return err
		}
	}
	for range etcdClients {
		client, err := clientv3.New(clientv3.Config{Endpoints: endpoints, DialTimeout: 10 * time.Second})
		if err != nil {
			return err
		}
		e.clients = append(e.clients, client)
	}
	return harness.Await(ctx, func(ctx context.Context) error {
		for i := range accounts {
			if err := put(ctx, e.clients[i%etcdClients], i, 0); err != nil {
				return err
			}
		}
		return nil
	})
}

func (e *etcd) stop() error {
	var err error
	for _, client := range e.clients {
		err = errors.Join(err, client.Close())
	}
	return errors.Join(err, e.Stop())
}

// put writes as many bytes as a transfer has.
func put(ctx context.Context, client *clientv3.Client, account, n int) error {
	_, err := client.Put(ctx, key(account), fmt.Sprintf("%0100d", n))
	return err
}

func key(account int) string { return fmt.Sprintf("/account/bench/%d", account) }

func (e *etcd) rate(ctx context.Context, work string, callers int, duration time.Duration) (float64, error) {
	return harness.Drive(ctx, callers, duration, func(ctx context.Context, caller, n int) error {
		account, other := pair(caller, n)
		client := e.clients[caller%etcdClients]
		if work == "write" && e.barePut {
			return put(ctx, client, account, n)
		}
		if work == "write" {
			return etcdTransfer(ctx, client, fmt.Sprintf("%d:%d", caller, n), account, other)
		}
		_, err := client.Get(ctx, key(account))
		return err
	})
}
