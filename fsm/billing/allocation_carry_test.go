package billing_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/core/calendar"
	"acquired/fsm/fsmtest"
	pb "acquired/proto/acquired/v1"
)

// TestAnUpgradeKeepsTheCarryOver compares a cluster that stays at format 4 with one that is upgraded.
// Each grant is too small to count as the renewal of an earlier one.
func TestAnUpgradeKeepsTheCarryOver(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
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
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	relink := func(e *estate, id, renews string) {
		fsmtest.Must(e.Operator, billing.ChangeAllocation, &pb.ChangeAllocationRequest{Allocation: id, Renews: renews})
	}
	renewOn := func(e *estate, day string) {
		e.at("2026-" + day + "T00:00:00Z")
		fsmtest.Must(e.Operator, billing.RenewAllocation, &pb.RenewAllocationRequest{Allocation: "1"})
	}
	cancel := func(e *estate, id string) {
		fsmtest.Must(e.Operator, billing.CancelAllocation, &pb.CancelAllocationRequest{Allocation: id})
	}
	reserve := func(e *estate) { withCluster(e).reserveAhead(40) }
	release := func(e *estate) { e.reserveAhead(0); e.wait(2) }
	freeze := func(e *estate, frozen bool) { e.setFrozen(pool+"/allocation-2", frozen); e.wait(2) }
	leaveUnpaid := func(e *estate) { e.wantSubmit("counted", "store 2026-04-02T10:00:00Z calls=600000") }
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
		"a later period":     {func(e *estate) { e.grant(grantOf("90", "06-01", "12-01")) }, "[0.00 102.00 3.00 90.00]"},
		"a much later one":   {func(e *estate) { e.grant(grantOf("90", "10-01", "12-01")) }, "[0.00 102.00 3.00 90.00]"},
		"not paid yet":       {func(e *estate) { leaveUnpaid(e); e.grant(grantOf("90", "04-03", "12-01")) }, "[0.00 0.00 3.00 162.00]"},
		"unpaid, separate":   {func(e *estate) { relink(e, "3", "none"); leaveUnpaid(e); relink(e, "2", "none") }, "[72.00 0.00 3.00]"},
		"reserved":           {func(e *estate) { reserve(e); renewOn(e, "04-04"); release(e) }, "[0.00 2.00 3.00 200.00]"},
		"reserved, separate": {func(e *estate) { reserve(e); relink(e, "2", "none"); release(e) }, "[0.00 2.00 103.00]"},
		"reserved, extended": {func(e *estate) { reserve(e); e.extendFirst(); release(e) }, "[100.00 2.00 3.00]"},
		"frozen":             {func(e *estate) { freeze(e, true); renewOn(e, "04-04"); freeze(e, false) }, "[0.00 2.00 3.00 200.00]"},
		"extended":           {(*estate).extendFirst, "[100.00 2.00 3.00]"},
		"extended later":     {func(e *estate) { e.at("2026-06-10T00:00:00Z"); e.extendFirst() }, "[100.00 0.00 3.00]"},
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

// reserveAhead sets the project's allowance, as the Slurm connector does.
func (e *estate) reserveAhead(dollars uint64) {
	req := allowRequest()
	req.Sizes = []*pb.AllowanceSize{{Project: physics, Want: dollars}}
	fsmtest.Must(e.Operator, billing.Allow, req)
}

func (e *estate) extendFirst() {
	fsmtest.Must(e.Operator, billing.ChangeAllocation, &pb.ChangeAllocationRequest{Allocation: "1", EndUnixNanos: midnight("12-31")})
}

// TestALateRenewalLosesNoRemainder lets a workshop's grant receive a remainder, which is used and reserved
// at random. The project must keep all of it that is unspent, whenever the award is renewed or extended.
func TestALateRenewalLosesNoRemainder(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	for seed := range uint64(24) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			e := withCluster(centre(t))
			e.grant(carryingOver(grantOf("200", "01-01", "04-01")))
			e.grant(grantOf("2", "03-01", []string{"04-20", "06-01", "09-01"}[random.IntN(3)]))
			e.at("2026-04-03T00:00:00Z")
			e.spend(2, "04-02")
			left, heir, decidedAt := 200, 0, random.IntN(8)
			for step := range 18 {
				dollars := 1 + random.IntN(5)
				switch {
				case step == decidedAt && seed%2 == 0:
					e.extendFirst()
				case step == decidedAt:
					e.grant(renewing("1", grantOf("100", "04-01", "12-31")))
					left, heir = left+100, 2
				case random.IntN(2) == 0:
					e.reserveAhead(random.Uint64N(100))
				case step < 8:
					day := []string{"03-20", "04-02"}[random.IntN(2)]
					e.importLate(e.record(fmt.Sprintf("store 2026-%sT10:00:00Z calls=%d id=r%d", day, dollars*20_000, step)))
					left -= dollars
				}
				e.Wait(random.Int64N(5+int64(step)) * calendar.Day)
			}
			e.reserveAhead(0)
			e.wait(2)
			e.at("2026-12-20T00:00:00Z")
			e.settle()
			if all := e.allocations(); all[heir].Left != fmt.Sprint(left, ".00") {
				t.Errorf("got %v, want %d left in allocation %d", all, left, heir+1)
			}
			e.verify()
		})
	}
}

func TestARemainderThatWaitsAtTheUpgradeIsCarriedOver(t *testing.T) {
	t.Parallel()
	for name, then := range map[string]func(*estate){
		"in the end": func(e *estate) { e.at("2026-07-02T00:00:00Z"); e.settle() },
		"on request": func(e *estate) {
			fsmtest.Must(e.Operator, billing.ChangeAllocation, &pb.ChangeAllocationRequest{Allocation: "1", AtEnd: "carry-over"})
		},
	} {
		for _, edited := range [][]string{nil, {"1", "2"}} {
			t.Run(fmt.Sprint(name, edited), func(t *testing.T) {
				e := estateAt(t, 5)
				e.account(pool, "1000.00")
				e.grant(carryingOver(grantOf("100", "01-01", "04-01")))
				e.grant(grantOf("20", "04-01", "12-01"))
				e.at("2026-04-03T00:00:00Z")
				e.settle()
				e.Upgrade()
				e.wait(48)
				for _, id := range edited {
					fsmtest.Must(e.Operator, billing.ChangeAllocation, &pb.ChangeAllocationRequest{Allocation: id, Description: "ERC 101"})
				}
				e.wantAllocations("ended 0.00 100.00, active 0.00 20.00")
				then(e)
				e.wantAllocations("ended 0.00 0.00, active 0.00 120.00")
				e.verify()
			})
		}
	}
}
