package daily

import (
	"encoding/binary"
	"math/big"
	"slices"
)

// A row keeps its sums encoded, so that counting a record decodes only the day that it changes, and a
// report by month decodes no day. Stored rows are shared, so a change makes a copy.

// PackedSum is an encoded sum: the number of records as a varint, followed by the quantities. Each quantity is its
// length in bytes as a varint, negated for a negative quantity, followed by its absolute value. A sum of no records is
// empty.
type PackedSum []byte

// packedDays has for each day, newest first, its number since 1970, the length of its sum, and the sum.
type packedDays []byte

// change is what one record does to a sum.
type change struct {
	day        int64
	quantities []*big.Int
	subtract   bool
	// scratch is memory for the arithmetic.
	scratch *big.Int
}

// appendChanged appends the sum as it is after a change.
func (sum PackedSum) appendChanged(b []byte, c change) PackedSum {
	records, size := binary.Uvarint(sum)
	if c.subtract {
		records--
	} else {
		records++
	}
	if records == 0 {
		return b
	}
	b = binary.AppendUvarint(b, records)
	rest := sum[size:]
	n := c.scratch
	for _, quantity := range c.quantities {
		rest = readQuantity(n, rest)
		if c.subtract {
			n.Sub(n, quantity)
		} else {
			n.Add(n, quantity)
		}
		b = appendQuantity(b, n)
	}
	return b
}

// changeInPlace overwrites the sum with its changed value. If that has a different length, it does nothing and returns
// false.
func (sum PackedSum) changeInPlace(c change) bool {
	changed := sum.appendChanged(make([]byte, 0, 64), c)
	if len(changed) != len(sum) {
		return false
	}
	copy(sum, changed)
	return true
}

// Quantity sets n to the quantity of the metric at a position in Metrics, and returns n.
func (sum PackedSum) Quantity(n *big.Int, metric int) *big.Int {
	var tally Tally
	tally.Add(sum, metric)
	return tally.Quantity(n)
}

// unpack decodes the sum into into, and reuses the big.Ints that into already has.
func (sum PackedSum) unpack(into *Sum) {
	records, size := binary.Uvarint(sum)
	count := 0
	for rest := sum[size:]; len(rest) > 0; count++ {
		if count == len(into.Quantities) {
			into.Quantities = append(into.Quantities, new(big.Int))
		}
		rest = readQuantity(into.Quantities[count], rest)
	}
	into.Records, into.Quantities = records, into.Quantities[:count]
}

func appendQuantity(b []byte, n *big.Int) []byte {
	length := (n.BitLen() + 7) / 8
	b = binary.AppendVarint(b, int64(n.Sign()*length))
	b = append(b, make([]byte, length)...)
	n.FillBytes(b[len(b)-length:])
	return b
}

// readQuantity sets n to the first quantity of b, or to 0 if b is empty.
func readQuantity(n *big.Int, b []byte) (rest []byte) {
	length, size := binary.Varint(b)
	end := size + int(max(length, -length))
	n.SetBytes(b[size:end])
	if length < 0 {
		n.Neg(n)
	}
	return b[end:]
}

// cut splits off the first day.
func (days packedDays) cut() (day int64, sum PackedSum, rest packedDays) {
	day, size := binary.Varint(days)
	days = days[size:]
	length, size := binary.Uvarint(days)
	days = days[size:]
	return day, PackedSum(days[:length]), days[length:]
}

// split returns the sum of a day, which may be empty, and the days around it.
func (days packedDays) split(day int64) (newer packedDays, sum PackedSum, older packedDays) {
	for older = days; len(older) > 0; {
		next, nextSum, rest := older.cut()
		if next == day {
			return newer, nextSum, rest
		}
		if next < day {
			break
		}
		newer, older = days[:len(days)-len(rest)], rest
	}
	return newer, nil, older
}

// withChange returns the days as they are after a change to one of them.
func (days packedDays) withChange(day int64, c change) packedDays {
	newer, sum, older := days.split(day)
	sum = sum.appendChanged(make([]byte, 0, 64), c)
	if len(sum) == 0 {
		return slices.Concat(newer, older)
	}
	const usualHeader = 5
	b := make([]byte, 0, len(newer)+usualHeader+len(sum)+len(older))
	b = append(b, newer...)
	b = binary.AppendVarint(b, day)
	b = binary.AppendUvarint(b, uint64(len(sum)))
	b = append(b, sum...)
	return append(b, older...)
}
