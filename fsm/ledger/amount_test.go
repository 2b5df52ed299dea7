//go:build !quick

package ledger

import (
	"math/big"
	"testing"

	"acquired/fsm/core/money"
)

// TestSumsFit: as many full accounts as there can be come to no more than the totals
// hold, and what is added to those overflows nothing.
func TestSumsFit(t *testing.T) {
	t.Parallel()
	if sum, ok := maxTotal.Add(maxTotal); !ok {
		t.Errorf("maxTotal + maxTotal = %v, %v; want ok", sum, ok)
	}
	if all := new(big.Int).Lsh(money.Max.Big(), 24); all.Cmp(maxTotal.Big()) > 0 {
		t.Errorf("2^24 full accounts have %v, want at most %v", all, maxTotal)
	}
}
