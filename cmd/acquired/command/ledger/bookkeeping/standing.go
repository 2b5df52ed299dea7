package bookkeeping

import (
	"fmt"
	"math/big"
	"slices"
	"strings"

	ledgercli "acquired/cmd/acquired/command/ledger"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file predicts on the client whether the ledger would accept a transfer or a hold (a reservation of money), by
// applying it to a local copy of an account's balance and limits.

// Standing has an account's balance and limits, in the minor unit of its asset. The zero value is an
// empty account without limits.
type Standing struct {
	// Status is the account's state, such as "open".
	Status string
	// Own is the balance minus outgoing holds, and Top is the balance plus incoming holds.
	Own, Top big.Int
	// MaxDebt is the overdraft, which limits Own. MaxBalance is the ceiling, which limits Top. nil is no limit.
	MaxDebt, MaxBalance *big.Int
	// Today is the unspent part of the daily limit. A credit does not raise it. nil is no limit.
	Today *big.Int
}

// StandingOf returns an account's current standing.
func StandingOf(a *pb.AccountResponse) (s Standing, err error) {
	s.Status = a.State
	b := a.Balance
	for _, amount := range []struct {
		is         *big.Int
		more, less []string
	}{
		{&s.Own, []string{b.CreditsPosted}, []string{b.DebitsPosted, b.DebitsPending}},
		{&s.Top, []string{b.CreditsPosted, b.CreditsPending}, []string{b.DebitsPosted}},
	} {
		sum, err := sumOfAmounts(amount.more, amount.less)
		if err != nil {
			return s, err
		}
		amount.is.Set(sum)
	}
	if a.Overdraft != ledgercli.Unlimited { // the response's available amount holds only for today
		if s.MaxDebt, err = ParseMinor(a.Overdraft); err != nil {
			return s, err
		}
	}
	if a.DailyLimit != "" {
		if s.Today, err = sumOfAmounts([]string{a.DailyLimit}, []string{a.SpentToday}); err != nil {
			return s, err
		}
		if s.Today.Sign() < 0 {
			s.Today.SetInt64(0) // the limit was lowered since
		}
	}
	if a.Ceiling != "" {
		s.MaxBalance, err = ParseMinor(a.Ceiling)
	}
	return s, err
}

// sumOfAmounts adds up the amounts in more, and subtracts those in less.
func sumOfAmounts(more, less []string) (*big.Int, error) {
	sum := new(big.Int)
	for i, amount := range append(slices.Clone(more), less...) {
		minor, err := ParseMinor(amount)
		if err != nil {
			return nil, err
		}
		if i >= len(more) {
			minor.Neg(minor)
		}
		sum.Add(sum, minor)
	}
	return sum, nil
}

// Empty reports whether the account has neither a balance nor holds.
func (s *Standing) Empty() bool { return s.Own.Sign() == 0 && s.Top.Sign() == 0 }

// Available returns how much may be debited, or nil if there is no limit.
func (s *Standing) Available() *big.Int {
	if s.MaxDebt == nil {
		return nil
	}
	return new(big.Int).Add(&s.Own, s.MaxDebt)
}

// Room returns how much may be credited, or nil if there is no limit.
func (s *Standing) Room() *big.Int {
	if s.MaxBalance == nil {
		return nil
	}
	return new(big.Int).Sub(s.MaxBalance, &s.Top)
}

// isLess reports whether bound is less than amount. A nil bound is unlimited.
func isLess(bound, amount *big.Int) bool { return bound != nil && bound.Cmp(amount) < 0 }

// Pay debits an amount, or reserves it if hold is set. A hold does not lower Top, because the money stays in the
// account until the hold is captured.
func (s *Standing) Pay(amount *big.Int, hold bool) *fault.Fault {
	switch {
	case s.Status != "" && s.Status != "open":
		return fault.Conflict.New("is %s", s.Status)
	case isLess(s.Today, amount):
		return fault.Insufficient.New("would exceed its daily limit")
	case isLess(s.Available(), amount):
		return fault.Insufficient.New("has insufficient funds")
	}
	s.Own.Sub(&s.Own, amount)
	if !hold {
		s.Top.Sub(&s.Top, amount)
	}
	if s.Today != nil {
		s.Today.Sub(s.Today, amount)
	}
	return nil
}

// Earn credits an amount. An incoming hold takes room below the ceiling, but cannot be spent yet.
func (s *Standing) Earn(amount *big.Int, hold bool) *fault.Fault {
	switch {
	case s.Status != "" && s.Status != "open":
		return fault.Conflict.New("is %s", s.Status)
	case isLess(s.Room(), amount):
		return fault.Insufficient.New("would exceed its ceiling")
	}
	s.Top.Add(&s.Top, amount)
	if !hold {
		s.Own.Add(&s.Own, amount)
	}
	return nil
}

// ParseMinor converts an amount from the cluster, which has all the digits of its scale, to minor units.
func ParseMinor(amount string) (*big.Int, error) {
	minor, ok := new(big.Int).SetString(strings.Replace(amount, ".", "", 1), 10)
	if !ok {
		return nil, fmt.Errorf("%q is not a valid amount", amount)
	}
	return minor, nil
}
