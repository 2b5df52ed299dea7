package billing_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"acquired/fsm/billing"
	pb "acquired/proto/acquired/v1"
)

// TestTotalsOfARunningBillMatchItsItems changes a paid bill between its settlements. Verify compares
// the two ways to read it.
func TestTotalsOfARunningBillMatchItsItems(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	for seed := range uint64(6) {
		e, draw := funded(t), rand.New(rand.NewPCG(seed, 5))
		e.account("/account/other", "1000.00")
		e.at("2026-03-24T00:00:00Z")
		level := func(hoursAgo int64) string {
			at := time.Unix(0, e.Position().Time-hoursAgo*hour).UTC()
			return fmt.Sprintf("vm %s gib=%d instance=%d", at.Format(time.RFC3339), draw.IntN(9), draw.IntN(2))
		}
		for range 60 {
			switch draw.IntN(15) {
			case 0:
				e.pays(physics, "1000", []string{"/account/physics", "/account/other"}[draw.IntN(2)])
			case 1:
				e.put(vmPlan(fmt.Sprint("0.01", draw.IntN(10))))
			case 2, 3, 4:
				e.settle()
			case 5, 6, 7, 8, 9:
				e.submit(level(draw.Int64N(40)), level(draw.Int64N(4)))
			default:
				e.wait(draw.IntN(20))
			}
			e.verify()
		}
	}
}

func TestRunningBillShowsTheRefundOfALateLevel(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.wantSubmit("counted", "vm 2026-03-02T00:00:00Z gib=10")
	e.at("2026-03-03T06:00:01Z")
	e.settle()
	e.wantSubmit("counted", "vm 2026-03-03T01:00:00Z gib=0")
	bills := ask(e, e.Operator, billing.Bills, &pb.UsageBillsRequest{Project: physics}).Bills
	wantText(t, "the refund", bills[0].RefundDue, "0.50")
}
