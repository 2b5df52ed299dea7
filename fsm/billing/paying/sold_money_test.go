package paying

import (
	"fmt"
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/system"
	pb "acquired/proto/acquired/v1"
)

// TestSoldMoneyIsNotSoldAgain needs no model of billing. After any history of sales, a project must not be
// able to buy more than it could if all bills were settled first.
func TestSoldMoneyIsNotSoldAgain(t *testing.T) {
	forEachSeed(t, firstSeed(t, 1), *histories, func(seed uint64, counts map[string]int) string {
		var got, want int64
		_, failure := play(system.Format, func(r *run) { got = newMarket(r, seed).largestPurchase() })
		_, settledFailure := play(system.Format, func(r *run) {
			settled := newMarket(r, seed)
			settled.centre.settle(projectPaths)
			want = settled.largestPurchase()
		})
		counts[fmt.Sprint("has money left: ", want > 0)]++
		if got > want {
			return fmt.Sprintf("%d units can be bought, but only %d after a settlement", got, want)
		}
		return failure + settledFailure
	})
}

// market is a centre whose projects compete for little money: team spends the funds of lab, and solo
// has the same paying account.
type market struct {
	*run
	d     *drawer
	sales []reserveSale
}

// newMarket plays a random history of sales.
func newMarket(r *run, seed uint64) *market {
	m := &market{run: r, d: newDrawer(seed)}
	r.predicted, r.cleanups = false, nil
	m.goTo(april - pick(m.d, 2*hour, 10*day))
	m.setPayer(solo)
	if m.d.oneIn(2) {
		m.setPayer(lab)
	}
	m.try(grant{ID: "first", Project: lab, Asset: "USD", Amount: 100 * dollar, Start: march, End: may, Monthly: m.d.oneIn(2), CarryOver: m.d.oneIn(2)})
	if m.d.oneIn(3) {
		if err := do(r.centre, billing.SetMemberCap, &pb.SetMemberCapRequest{Project: team, Amount: "90", Asset: "USD"}); err != nil {
			r.Fatalf("set a cap: %v", err)
		}
	}
	for range 4 + m.d.IntN(12) {
		m.trade()
	}
	for _, s := range m.sales {
		m.try(finishSale{ID: s.ID})
	}
	return m
}

func (m *market) try(s step) (accepted bool) {
	err := s.apply(m.centre, m.model)
	m.centre.readJournal()
	return err == nil
}

func (m *market) goTo(when hours) {
	m.model.now = when
	m.centre.goTo(when)
	m.centre.readJournal()
}

func (m *market) setPayer(project string) {
	m.try(setPayer{Project: project, Accounts: []string{"usd-a"}, Budget: pick(m.d, 60*dollar, 120*dollar, unlimited)})
}

func (m *market) reserve(project string) {
	s := reserveSale{m.d.id(), project, ports, m.d.quantity(14), pick(m.d, hour, 7*day)}
	if m.try(s) {
		m.sales = append(m.sales, s)
	}
}

func (m *market) trade() {
	d := m.d
	earlier := pick(d, m.sales...)
	switch n := d.IntN(20); {
	case n < 6 || len(m.sales) == 0:
		m.reserve(d.project())
	case n < 12:
		m.try(finishSale{earlier.ID, pick(d, 0, earlier.AtMost, d.quantity(30), d.quantity(30))})
	case n < 13: // a session goes on
		m.try(finishSale{earlier.ID, earlier.AtMost})
		m.reserve(earlier.Project)
	case n < 16:
		m.goTo(m.model.now + pick(d, hour, 3*hour, 3*day))
	case n < 17:
		m.try(deposit{"usd-a", 50 * dollar})
	case n < 18:
		m.try(grant{ID: d.id(), Project: d.project(), Asset: "USD", Amount: 50 * dollar, Start: march, End: may})
	case n < 19:
		m.setPayer(solo)
	default:
		m.centre.settle([]string{d.project()})
	}
}

// largestPurchase returns the size of the largest purchase of a random kind that is admitted.
func (m *market) largestPurchase() int64 {
	project, kind := m.d.project(), m.d.IntN(3)
	for size := int64(30); size > 0; size-- {
		purchases := []step{
			reserveSale{"last", project, slurm, 10 * size, hour},
			startJob{"last", project, hours(size)},
			claimPorts{m.d.id(), project, 2 * size},
		}
		if m.try(purchases[kind]) {
			return size
		}
	}
	return 0
}
