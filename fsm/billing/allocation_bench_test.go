package billing_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"acquired/fsm/billing"
	"acquired/fsm/fsmtest"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// BenchmarkManyAllocations submits funded usage to a project that has had hundreds of short, overlapping
// allocations in the month, like the workload "allocations" of the fault tests.
func BenchmarkManyAllocations(b *testing.B) {
	for _, count := range []int{100, 400, 900} {
		b.Run(fmt.Sprint(count), func(b *testing.B) {
			e := newEstate(b)
			e.account(pool, "1000000.00")
			random := rand.New(rand.NewPCG(1, 1))
			now := instant("2026-03-10T00:00:00Z")
			grant := func() {
				now = now.Add(time.Second)
				e.at(now.Format(time.RFC3339))
				e.grant(&pb.GrantAllocationRequest{
					Project: physics, Source: pool, Amount: fmt.Sprint(20 + random.IntN(40)), AtEnd: []string{"return", "carry-over"}[random.IntN(2)],
					StartUnixNanos: now.UnixNano(), EndUnixNanos: now.Add(time.Duration(1+random.IntN(4)) * time.Second).UnixNano(),
				})
			}
			submit := func() {
				ended := now.Add(-time.Duration(random.IntN(3)) * time.Second)
				record := e.record(fmt.Sprintf("store %s calls=%d", ended.Format(time.RFC3339), 20_000*(1+random.IntN(9))))
				// Some records are refused for lack of money, which is the slowest case.
				_, err := fsmtest.Do(e.Operator, billing.Submit, &pb.SubmitUsageRequest{OnlyIfFunded: true, Records: []*pb.UsageRecord{record}})
				if err != nil && !errors.Is(err, fault.Insufficient) {
					b.Fatal(err)
				}
			}
			for range count {
				grant()
				submit()
			}
			for b.Loop() {
				grant()
				submit()
			}
		})
	}
}
