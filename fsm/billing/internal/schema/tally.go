package schema

import "math/big"

// Tally adds up minor units by key. Its zero value is empty.
type Tally[K comparable] struct {
	Keys []K
	Sums map[K]*big.Int
}

// Add adds an amount to the sum of a key.
func (t *Tally[K]) Add(key K, amount *big.Int) {
	if t.Sums == nil {
		t.Sums = make(map[K]*big.Int)
	}
	sum := t.Sums[key]
	if sum == nil {
		sum = new(big.Int)
		t.Keys = append(t.Keys, key)
		t.Sums[key] = sum
	}
	sum.Add(sum, amount)
}

// Total adds up the sums of some keys.
func (t *Tally[K]) Total(keys ...K) *big.Int {
	total := new(big.Int)
	for _, key := range keys {
		if n := t.Sums[key]; n != nil {
			total.Add(total, n)
		}
	}
	return total
}

// ValueOrZero returns the number under a key, or 0 if there is none.
func ValueOrZero[K comparable](all map[K]*big.Int, k K) *big.Int {
	if n, ok := all[k]; ok {
		return n
	}
	return new(big.Int)
}
