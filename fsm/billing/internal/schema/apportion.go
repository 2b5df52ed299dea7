package schema

import "math/big"

// Amounts are numbers of minor units, or weights. None is negative.
type Amounts []*big.Int

// Sum returns the total.
func (all Amounts) Sum() *big.Int {
	sum := new(big.Int)
	for _, n := range all {
		sum.Add(sum, n)
	}
	return sum
}

// Apportion divides a total in proportion to the weights, and returns one part for each weight. It rounds the running
// sum down instead of each part, so the parts add up to the total: 10 divided by the weights 1, 1 and 1 gives 3, 3 and
// 4. If the total is at most the sum of the weights, no part exceeds its weight.
func (all Amounts) Apportion(total *big.Int) Amounts { return all.ApportionFrom(total, new(big.Int)) }

// ApportionFrom is like Apportion, but adds the fraction offset / (sum of the weights) to each running sum before
// rounding, which changes which parts get the odd units. The fraction must be less than 1.
func (all Amounts) ApportionFrom(total, offset *big.Int) Amounts {
	parts, totalWeight := make(Amounts, len(all)), all.Sum()
	runningWeight, assigned := new(big.Int), new(big.Int)
	for i := range all {
		runningWeight.Add(runningWeight, all[i])
		upTo := new(big.Int)
		if totalWeight.Sign() != 0 {
			upTo.Div(Add(upTo.Mul(total, runningWeight), offset), totalWeight)
		}
		parts[i] = Sub(upTo, assigned)
		assigned = upTo
	}
	return parts
}

// WeightsOf converts the shares in which a payer's accounts split each cost to weights. If there are no shares, it
// returns the single weight 1.
func WeightsOf(shares []uint32) Amounts {
	if len(shares) == 0 {
		return Amounts{big.NewInt(1)}
	}
	weights := make(Amounts, len(shares))
	for i, share := range shares {
		weights[i] = big.NewInt(int64(share))
	}
	return weights
}

// MulDiv returns n × numerator / denominator, rounded down, or 0 if the denominator is 0.
func MulDiv(n, numerator, denominator *big.Int) *big.Int {
	if denominator.Sign() == 0 {
		return new(big.Int)
	}
	product := new(big.Int).Mul(n, numerator)
	return product.Div(product, denominator)
}
