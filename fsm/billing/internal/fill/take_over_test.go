package fill_test

import (
	"math/big"
	"testing"

	"acquired/fsm/billing/internal/fill"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/project"
)

// Two items have two allocations in opposite orders. If each could take over from the other, one released
// cent would swap all their payments, with a pass for each cent.
func TestTakingOverGoesOneWay(t *testing.T) {
	cost := big.NewInt(500_000)
	paidBySecond := func(funds ...int) fill.Item {
		payment := fill.Payment{Source: funds[1], Paid: schema.Amounts{cost}, Owed: fill.Zeros(1)}
		return fill.Item{Cost: cost, Eligible: funds, Covers: fill.Covers{SettledCost: cost, Payments: []fill.Payment{payment}}}
	}
	accounts := []project.Paying{{Path: "/account/first"}, {Path: "/account/second"}}
	filled, _ := fill.Fill(fill.Bill{
		Sources:  []fill.Source{{Kind: fill.Allocation, Accounts: accounts[:1], Allocation: 1}, {Kind: fill.Allocation, Accounts: accounts[1:], Allocation: 2}},
		Items:    []fill.Item{paidBySecond(0, 1), paidBySecond(1, 0)},
		Released: fill.Balances{accounts[0]: big.NewInt(1)},
	}, fill.Money{Free: fill.Balances{}, Ranks: map[uint64]int{1: 0, 2: 1}})
	for i, want := range []int64{1, 0} {
		if got := filled.Items[i].PaymentBy(i, 1).Paid[0]; got.Int64() != want {
			t.Errorf("allocation %d has taken over %s, want %d", i, got, want)
		}
	}
}
