package schema

import (
	"math/big"
	"slices"

	"acquired/fsm/core/money"
)

// Add returns a + b as a new number. It reads nil as 0.
func Add(a, b *big.Int) *big.Int { return new(big.Int).Add(OrZero(a), OrZero(b)) }

// Sub returns a - b as a new number. It reads nil as 0.
func Sub(a, b *big.Int) *big.Int { return new(big.Int).Sub(OrZero(a), OrZero(b)) }

// OrZero returns n, or 0 if n is nil.
func OrZero(n *big.Int) *big.Int {
	if n == nil {
		return new(big.Int)
	}
	return n
}

// AtLeastZero returns n, or 0 if n is negative.
func AtLeastZero(n *big.Int) *big.Int {
	if n.Sign() < 0 {
		return new(big.Int)
	}
	return n
}

// Min returns the smaller number itself, not a copy.
func Min(a, b *big.Int) *big.Int {
	if a.Cmp(b) < 0 {
		return a
	}
	return b
}

// Max returns the larger number itself, not a copy.
func Max(a, b *big.Int) *big.Int {
	if a.Cmp(b) > 0 {
		return a
	}
	return b
}

// Pow10 returns 10^n.
func Pow10(n int) *big.Int {
	const digitsOfInt64 = 18
	if n > digitsOfInt64 {
		return new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(n)), nil)
	}
	power := int64(1)
	for range n {
		power *= 10
	}
	return big.NewInt(power)
}

// ClampToAmount limits a number to the range of a ledger amount.
func ClampToAmount(n *big.Int) money.Amount {
	if n.Sign() < 0 {
		return money.Amount{}
	}
	return money.FromBig(Min(n, money.Max.Big()))
}

// AddAmounts returns the sum of a few ledger amounts, which cannot overflow.
func AddAmounts(amounts ...money.Amount) (sum money.Amount) {
	for _, a := range amounts {
		sum, _ = sum.Add(a)
	}
	return sum
}

// SubOrZero returns a - b, or 0 if b is larger.
func SubOrZero(a, b money.Amount) money.Amount {
	if rest, ok := a.Sub(b); ok {
		return rest
	}
	return money.Amount{}
}

// MinAmount returns the smallest of one or more amounts.
func MinAmount(amounts ...money.Amount) money.Amount {
	return slices.MinFunc(amounts, money.Amount.Cmp)
}
