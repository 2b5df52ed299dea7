package billing_test

import (
	"testing"
	"time"

	"acquired/fsm/billing"
	"acquired/fsm/fsmtest"
	pb "acquired/proto/acquired/v1"
)

func TestTheForecastFollowsSteadyUse(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	fsmtest.Must(e.Operator, billing.GrantAllocation, &pb.GrantAllocationRequest{
		Project: physics, Source: "/account/physics", Amount: "200", EndUnixNanos: instant("2027-03-01T00:00:00Z").UnixNano(),
	})
	for days := 1; days <= 90; days++ {
		now := instant("2026-03-02T12:00:00Z").AddDate(0, 0, days)
		e.call(physics, now.Format(time.RFC3339), 20) // 1.00 a day, paid every day
		e.settle()
		res, err := fsmtest.Ask(e.Operator, billing.Allocations, &pb.ListAllocationsRequest{})
		if err != nil {
			t.Fatal(err)
		}
		got, want := time.Unix(0, res.Allocations[0].RunsOutUnixNanos).Sub(now).Hours()/24, float64(200-days)
		if days > 30 && (got < 0.9*want || got > 1.1*want) {
			t.Fatalf("on day %d, it is said to last %.0f days, want %.0f", days, got, want)
		}
	}
}
