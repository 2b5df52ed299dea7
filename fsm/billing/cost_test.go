package billing_test

import (
	"math/big"
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/core/command"
	"acquired/fsm/core/money"
	pb "acquired/proto/acquired/v1"
)

// TestCost: what a run of a job costs is exact to 10^-9 cents.
func TestCost(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	price := func(amount string) []*pb.UsagePrice { return []*pb.UsagePrice{{Asset: "USD", Amount: amount}} }
	e.put(&pb.UsagePlan{Resource: vm, Name: "jobs", WithoutPrice: "fail", Revenue: []string{"/account/cloud"}, Digits: 3, Metrics: []*pb.UsageMetric{
		{Name: "start", Function: "sum", Prices: price("0.01")},
		{Name: "core", Function: "sum", Per: 3_600_000_000, Prices: price("0.03")},
		{Name: "memory", Function: "sum", Per: 3_686_400_000, Prices: price("0.000000000001")},
		{Name: "largest", Function: "max", Prices: price("1000")},
	}})
	for _, test := range []struct {
		start, core, memory, largest int64
		down, up                     uint64
	}{
		{1, 0, 0, 0, 1_000_000_000, 1_000_000_000},
		{0, 3_600_000_000, 0, 7, 3_000_000_000, 3_000_000_000},
		{1, 1, 0, 0, 1_000_000_000, 1_000_000_001}, // and 3/3.6 of 10^-9
		{0, 0, 3_686_400_000, 0, 0, 1},
		{-1, 0, 0, 0, 0, 0},
	} {
		e.View(func(v *command.ReadView) {
			plan, err := billing.FindPlan(v, vm, "jobs", v.Time)
			if err != nil {
				t.Fatal(err)
			}
			measures := []billing.Measure{
				{Name: "start", Quantity: big.NewInt(test.start)}, {Name: "core", Quantity: big.NewInt(test.core)},
				{Name: "memory", Quantity: big.NewInt(test.memory)}, {Name: "largest", Quantity: big.NewInt(test.largest)},
			}
			for to, want := range map[billing.Rounding]uint64{billing.Down: test.down, billing.Up: test.up} {
				if got, err := plan.ID.Find(v).Cost("USD", measures, to); err != nil || got != (money.Amount{Lo: want}) {
					t.Errorf("%+v costs %v, %v, rounded up %t; want %d", test, got, err, to, want)
				}
			}
		})
	}
}
