//go:build !quick && unix

package clustertest

import (
	"context"
	"fmt"
	"sync"
	"syscall"
	"testing"
	"time"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/server/servertest"
)

// BenchmarkTransferBesideFollowers compares the CPU time of a transfer with and without 1,000 followers of other
// accounts. It counts the whole process: one node and its clients. The two cases alternate, so that other load on the
// machine affects both. Use -benchtime 5x or more.
func BenchmarkTransferBesideFollowers(b *testing.B) {
	const followers, transfers = 1000, 1000
	cluster := servertest.Start(b, servertest.Options{Nodes: 1})
	accounts := []string{"/account/a"}
	for i := range followers {
		accounts = append(accounts, fmt.Sprint("/account/followed", i))
	}
	payer := cluster.Dial()
	seed(b, payer, accounts...)
	cluster.Principal(balanceReader, "/role/reader")
	cluster.Clause("/", "View", "/role/reader")
	cluster.Clause("/", "Read", "/role/reader")
	live := pb.NewLiveClient(cluster.As(balanceReader))

	round := 0
	timeTransfers := func() time.Duration {
		round++
		before := processTime(b)
		for i := range transfers {
			if _, err := pay(b.Context(), payer, fmt.Sprint(round, "-", i), "/account/a", "1.00"); err != nil {
				b.Fatal(err)
			}
		}
		return processTime(b) - before
	}
	timeTransfers() // to warm up
	var alone, beside time.Duration
	for b.Loop() {
		alone += timeTransfers()
		ctx, cancel := context.WithCancel(client.WithRead(b.Context(), client.Seen))
		for _, account := range accounts[1:] {
			stream, err := live.Follow(ctx, followRequest(pb.Ledger_Balance_FullMethodName, &pb.BalanceRequest{Path: account}))
			if err == nil {
				_, err = stream.Recv()
			}
			if err != nil {
				b.Fatal(err)
			}
		}
		beside += timeTransfers()
		cancel()
		timeTransfers() // the followers end meanwhile
	}
	b.ReportMetric(float64(alone.Microseconds())/float64(b.N*transfers), "cpu-µs/alone")
	b.ReportMetric(float64(beside.Microseconds())/float64(b.N*transfers), "cpu-µs/beside")
	b.ReportMetric(float64(beside)/float64(alone), "ratio")
}

// BenchmarkTransferBesideWatches compares the CPU time of a transfer with and without 5,000 idle watches. It counts the
// whole process: one node and its clients. Each case lasts for one interval of the watches' progress messages, so their
// cost is included, and weighs more on a machine that makes fewer transfers in that time. Use -benchtime 5x or more.
func BenchmarkTransferBesideWatches(b *testing.B) {
	const services, watchesPerService, interval = 10, 500, 5 * time.Second
	cluster := servertest.Start(b, servertest.Options{Nodes: 1})
	payer := cluster.Dial()
	seed(b, payer, "/account/a")
	var watchers []*client.Client
	for i := range services {
		name := fmt.Sprint("/workload/service", i)
		cluster.Principal(name)
		watchers = append(watchers, cluster.As(name))
	}

	paid := 0
	timeTransfers := func() (took time.Duration, transfers int) {
		before := processTime(b)
		for began := time.Now(); time.Since(began) < interval; transfers++ {
			paid++
			if _, err := pay(b.Context(), payer, fmt.Sprint(paid), "/account/a", "0.01"); err != nil {
				b.Fatal(err)
			}
		}
		return processTime(b) - before, transfers
	}
	var alone, beside float64
	var transfersBeside int
	for b.Loop() {
		timeTransfers() // to warm up, while the last round's watches end
		took, transfers := timeTransfers()
		alone += float64(took.Microseconds()) / float64(transfers)

		ctx, cancel := context.WithCancel(b.Context())
		request := &pb.WatchRequest{After: payer.Index(), Immediate: true}
		var opened, ended sync.WaitGroup
		for i := range services * watchesPerService {
			stream, err := watchers[i%services].Acl.Watch(ctx, request)
			if err != nil {
				b.Fatal(err)
			}
			opened.Add(1)
			ended.Go(func() {
				_, err := stream.Recv()
				opened.Done()
				for err == nil {
					_, err = stream.Recv()
				}
				if ctx.Err() == nil {
					b.Error(err)
				}
			})
		}
		opened.Wait()
		took, transfers = timeTransfers()
		beside += float64(took.Microseconds()) / float64(transfers)
		transfersBeside += transfers
		cancel()
		ended.Wait()
	}
	b.ReportMetric(alone/float64(b.N), "cpu-µs/alone")
	b.ReportMetric(beside/float64(b.N), "cpu-µs/beside")
	b.ReportMetric(beside/alone, "ratio")
	b.ReportMetric(float64(transfersBeside)/float64(b.N)/interval.Seconds(), "transfers/s")
}

func processTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
