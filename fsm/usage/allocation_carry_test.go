package usage_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"acquired/fsm/calendar"
	"acquired/fsm/fsmtest"
	"acquired/fsm/usage"
	pb "acquired/proto/acquired/v1"
)

// TestAnUpgradeKeepsTheCarryOver compares a cluster that stays at format 4 with one that is upgraded.
// Each grant is too small to count as the renewal of an earlier one.
func TestAnUpgradeKeepsTheCarryOver(t *testing.T) {
	t.Parallel()
	for seed := range uint64(20) {
		run := func(upgrades bool) (balances string) {
			random := rand.New(rand.NewPCG(seed, 0))
			e := estateAt(t, 4)
			e.account(pool, "1000.00")
			end, upgradeAfter := midnight("04-01"), random.IntN(4)
			for i, amount := range []string{"500", "100", "20", "4"} {
				req := grantOf(amount, "01-01", "04-01")
				req.StartUnixNanos, req.EndUnixNanos = end-(1+random.Int64N(80))*calendar.Day, end
				req.AtEnd = []string{"return", "carry-over", "carry-over"}[random.IntN(3)]
				e.grant(req)
				end += random.Int64N(3) * 30 * calendar.Day
				if upgrades && i == upgradeAfter {
					e.Upgrade()
				}
			}
			for range 12 {
				e.Wait(30 * calendar.Day)
				e.settle()
				for _, a := range e.allocations() {
					balances += a.Left + " "
				}
			}
			return balances
		}
		wantText(t, fmt.Sprint("the balances of seed ", seed), run(true), run(false))
	}
}

func TestACarryOverWithoutARenewalCanBeRedirected(t *testing.T) {
	t.Parallel()
	relink := func(e *estate, id, renews string) {
		fsmtest.Must(e.Operator, usage.ChangeAllocation, &pb.ChangeAllocationRequest{Allocation: id, Renews: renews})
	}
	renewOn := func(e *estate, day string) {
		e.at("2026-" + day + "T00:00:00Z")
		fsmtest.Must(e.Operator, usage.RenewAllocation, &pb.RenewAllocationRequest{Allocation: "1"})
	}
	cancel := func(e *estate, id string) {
		fsmtest.Must(e.Operator, usage.CancelAllocation, &pb.CancelAllocationRequest{Allocation: id})
	}
	for name, test := range map[string]struct {
		then func(*estate)
		left string
	}{
		"nothing":            {func(*estate) {}, "[0.00 102.00 3.00]"},
		"confirmed":          {func(e *estate) { relink(e, "2", "1") }, "[0.00 102.00 3.00]"},
		"another is linked":  {func(e *estate) { relink(e, "3", "1") }, "[0.00 2.00 103.00]"},
		"separate":           {func(e *estate) { relink(e, "2", "none") }, "[0.00 2.00 103.00]"},
		"all separate":       {func(e *estate) { relink(e, "2", "none"); relink(e, "3", "none") }, "[100.00 2.00 3.00]"},
		"separate chain":     {func(e *estate) { relink(e, "3", "2"); relink(e, "2", "none") }, "[100.00 2.00 3.00]"},
		"cancelled":          {func(e *estate) { cancel(e, "2") }, "[0.00 0.00 103.00]"},
		"renewed":            {func(e *estate) { renewOn(e, "04-04") }, "[0.00 2.00 3.00 200.00]"},
		"granted again":      {func(e *estate) { e.grant(grantOf("90", "04-01", "12-01")) }, "[0.00 2.00 3.00 190.00]"},
		"partly spent":       {func(e *estate) { e.spend(30, "04-02"); renewOn(e, "04-04") }, "[0.00 0.00 3.00 172.00]"},
		"returned meanwhile": {func(e *estate) { renewOn(e, "06-02") }, "[0.00 0.00 3.00 200.00]"},
		"renewed too late":   {func(e *estate) { renewOn(e, "07-02") }, "[0.00 0.00 3.00 100.00]"},
		"renewal cancelled":  {func(e *estate) { renewOn(e, "04-04"); cancel(e, "4") }, "[0.00 102.00 3.00 0.00]"},
	} {
		t.Run(name, func(t *testing.T) {
			e := centre(t)
			e.grant(carryingOver(grantOf("100", "01-01", "04-01")))
			e.grant(grantOf("2", "03-01", "06-01"))
			e.grant(grantOf("3", "03-01", "12-01"))
			e.at("2026-04-03T00:00:00Z")
			e.settle()
			test.then(e)
			var left []string
			for _, a := range e.allocations() {
				left = append(left, a.Left)
			}
			wantText(t, "left", fmt.Sprint(left), test.left)
			e.verify()
		})
	}
}
