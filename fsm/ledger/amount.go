package ledger

import (
	"strings"

	"acquired/fsm/money"
	"acquired/proto/fault"
)

// maxTotal is the most that the counters of all accounts of an asset come to,
// 2^127 - 1: as much as 2^24 full accounts have, so that nobody who fills some keeps
// all others from paying. The bit that is left makes the sum of any two an Amount.
// It is never changed.
var maxTotal = money.Amount{Hi: 1<<63 - 1, Lo: 1<<64 - 1}

// checkAmount refuses what is an amount at no scale.
func checkAmount(what, s string) error {
	return fault.In(what, money.Check(s))
}

// checkPositive is checkAmount for amounts of more than nothing.
func checkPositive(what, s string) error {
	if err := checkAmount(what, s); err != nil {
		return err
	}
	if strings.Trim(s, "0.") == "" {
		return fault.Invalid.New("the %s is nothing, it must be more", what)
	}
	return nil
}

// checkSome is checkAmount for amounts that may be left out.
func checkSome(what, s string) error {
	if s == "" {
		return nil
	}
	return checkAmount(what, s)
}

// checkPositiveIfGiven is checkPositive for amounts that may be left out.
func checkPositiveIfGiven(what, s string) error {
	if s == "" {
		return nil
	}
	return checkPositive(what, s)
}
