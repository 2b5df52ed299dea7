//go:build !quick

package ledger

import (
	"acquired/fsm/kv"
	"acquired/fsm/money"
)

// CreditMore gives the record of an asset with more credits posted than there were.
func CreditMore(record []byte) []byte {
	a, _ := kv.Decode(record, (*asset).fields)
	a.totals.creditsPosted, _ = a.totals.creditsPosted.Add(money.Amount{Lo: 1})
	return kv.Append(nil, a.fields)
}

// SetMaxTotal makes the totals of assets full at another amount, and gives what sets
// it back. No other test may run meanwhile.
func SetMaxTotal(a money.Amount) (restore func()) {
	was := maxTotal
	maxTotal = a
	return func() { maxTotal = was }
}
