package billing_test

import (
	"fmt"
	"maps"
	"testing"

	"pgregory.net/rapid"

	"acquired/fsm/billing"
	"acquired/fsm/fsmtest"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// TestVersionsKeepTheirNumbers announces and withdraws prices in any order, also repeatedly. The model
// is a map from each number to the price that it was given for. A version replaces one with the same start.
func TestVersionsKeepTheirNumbers(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		e := funded(t)
		prices := map[uint32]string{1: "0.01"}
		byStart := make(map[int64]uint32)
		highest := uint32(1)
		t.Repeat(map[string]func(*rapid.T){
			"announce": func(t *rapid.T) {
				highest++
				prices[highest] = fmt.Sprint(highest)
				plan := vmPlan(prices[highest])
				plan.FromUnixNanos = monthStart(fmt.Sprintf("2030-%02d", rapid.IntRange(1, 12).Draw(t, "month")))
				delete(prices, byStart[plan.FromUnixNanos])
				byStart[plan.FromUnixNanos] = highest
				if got := fsmtest.Must(e.Operator, billing.PutPlan, &pb.PutPlanRequest{Plan: plan}).Version; got != highest {
					t.Fatalf("got version %d, want %d", got, highest)
				}
			},
			"withdraw": func(t *rapid.T) {
				number := rapid.Uint32Range(2, highest+1).Draw(t, "version")
				_, err := fsmtest.Do(e.Operator, billing.WithdrawPlan, &pb.WithdrawPlanRequest{Resource: vm, Name: "basic", Version: number})
				if prices[number] == "" {
					wantFault(t, err, fault.NotFound, "has no version")
				} else if err != nil {
					t.Fatal(err)
				}
				delete(prices, number)
			},
			"": func(t *rapid.T) {
				got := make(map[uint32]string)
				for req := (&pb.PlansRequest{Resource: vm, Limit: 2}); ; {
					page, err := fsmtest.Ask(e.Operator, billing.Plans, req)
					if err != nil {
						t.Fatal(err)
					}
					for _, plan := range page.Plans {
						got[plan.Version] += plan.Metrics[0].Prices[0].Amount
					}
					if req.Cursor = page.Cursor; req.Cursor == "" {
						break
					}
				}
				if !maps.Equal(got, prices) {
					t.Fatalf("got the prices %v, want %v", got, prices)
				}
			},
		})
	})
}

func TestTheOnlyVersionIsNotNumberedAgain(t *testing.T) {
	t.Parallel()
	e := funded(t)
	plan := vmPlan("1")
	plan.Name, plan.FromUnixNanos = "later", monthStart("2030-01")
	for want := uint32(1); want <= 3; want++ {
		if got := fsmtest.Must(e.Operator, billing.PutPlan, &pb.PutPlanRequest{Plan: plan}).Version; got != want {
			t.Fatalf("got version %d, want %d", got, want)
		}
		fsmtest.Must(e.Operator, billing.WithdrawPlan, &pb.WithdrawPlanRequest{Resource: vm, Name: "later", Version: want})
	}
}
