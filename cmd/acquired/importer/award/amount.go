package award

import "math/big"

// Format formats an amount as a decimal number without trailing zeros.
func Format(amount *big.Rat) string {
	decimals, _ := amount.FloatPrec()
	return amount.FloatString(decimals)
}

// amountOf parses an amount from the cluster. An empty string is 0.
func amountOf(text string) *big.Rat {
	if amount, ok := new(big.Rat).SetString(text); ok {
		return amount
	}
	return new(big.Rat)
}

func add(a, b *big.Rat) *big.Rat { return new(big.Rat).Add(a, b) }
func sub(a, b *big.Rat) *big.Rat { return new(big.Rat).Sub(a, b) }
func neg(a *big.Rat) *big.Rat    { return new(big.Rat).Neg(a) }

func minAmount(a, b *big.Rat) *big.Rat {
	if a.Cmp(b) < 0 {
		return a
	}
	return b
}

func maxAmount(a, b *big.Rat) *big.Rat {
	if a.Cmp(b) > 0 {
		return a
	}
	return b
}

func atLeastZero(a *big.Rat) *big.Rat { return maxAmount(a, new(big.Rat)) }

func isWithin(a, b, tolerance *big.Rat) bool { return new(big.Rat).Abs(sub(a, b)).Cmp(tolerance) <= 0 }
