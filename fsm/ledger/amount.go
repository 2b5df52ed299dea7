package ledger

import (
	"strings"

	"acquired/fsm/core/money"
	"acquired/proto/fault"
)

// maxTotal is the limit of an asset's totals, 2^127 - 1. That is enough for 2^24 full accounts, so
// filling a few cannot block everyone else's payments. The spare bit lets any two totals be added
// without overflow. Only tests change it.
var maxTotal = money.Amount{Hi: 1<<63 - 1, Lo: 1<<64 - 1}

// checkAmount validates the syntax of an amount whose scale is not yet known. Errors are prefixed with
// the field's name.
func checkAmount(field, s string) error {
	return fault.In(field, money.Check(s))
}

// checkPositive is like checkAmount, but also rejects zero.
func checkPositive(field, s string) error {
	if err := checkAmount(field, s); err != nil {
		return err
	}
	if strings.Trim(s, "0.") == "" {
		return fault.Invalid.New("the %s must be greater than zero", field)
	}
	return nil
}

// checkAmountIfGiven is checkAmount for an optional field.
func checkAmountIfGiven(field, s string) error {
	if s == "" {
		return nil
	}
	return checkAmount(field, s)
}

// checkPositiveIfGiven is checkPositive for an optional field.
func checkPositiveIfGiven(field, s string) error {
	if s == "" {
		return nil
	}
	return checkPositive(field, s)
}
