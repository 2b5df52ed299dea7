package daily

import (
	"encoding/binary"
	"math/big"
	"math/bits"
)

// maxSmallBytes is the longest quantity that is added with 128-bit arithmetic. 11 bytes are 88 bits, so 2^40 such
// quantities can be added without overflow, which is more than any query reads.
const maxSmallBytes = 11

// Tally adds up one metric's quantity over many encoded sums, exactly. Ordinary quantities are added in the 128-bit
// number high:low without allocating. Negative and huge quantities are added in rest.
type Tally struct {
	Records   uint64
	high, low uint64
	rest      *big.Int
}

// Tallies has a Tally for each of Metrics.
type Tallies []Tally

// Add adds the records and all quantities of a sum.
func (all Tallies) Add(sum PackedSum) {
	records, size := binary.Uvarint(sum)
	quantities := sum[size:]
	for i := range all {
		all[i].Records += records
		quantities = all[i].addFirst(quantities)
	}
}

// AddNonZero is like Add, but does not count the records for a metric whose quantity is 0.
func (all Tallies) AddNonZero(sum PackedSum) {
	for i := range all {
		if sum.Quantity(new(big.Int), i).Sign() != 0 {
			all[i].Add(sum, i)
		}
	}
}

// Add adds the records of a sum, and the quantity of the metric at a position in Metrics.
func (t *Tally) Add(sum PackedSum, metric int) {
	records, size := binary.Uvarint(sum)
	t.Records += records
	quantities := sum[size:]
	for range metric {
		length, size := binary.Varint(quantities)
		quantities = quantities[size+int(max(length, -length)):]
	}
	t.addFirst(quantities)
}

// addFirst adds the first of some encoded quantities, and returns the others.
func (t *Tally) addFirst(quantities []byte) (rest []byte) {
	// This is binary.Varint, whose lowest bit is the sign, in a form that the compiler inlines.
	header, size := binary.Uvarint(quantities)
	length, isNegative := int(header>>1), header&1 != 0
	if isNegative || length > maxSmallBytes {
		return t.addLarge(quantities)
	}
	var high, low, carry uint64
	for _, b := range quantities[size : size+length] {
		high = high<<8 | low>>56
		low = low<<8 | uint64(b)
	}
	t.low, carry = bits.Add64(t.low, low, 0)
	t.high += high + carry
	return quantities[size+length:]
}

func (t *Tally) addLarge(encoded []byte) (rest []byte) {
	n := new(big.Int)
	rest = readQuantity(n, encoded)
	if t.rest != nil {
		n.Add(n, t.rest)
	}
	t.rest = n
	return rest
}

// Quantity sets n to what was added, and returns n.
func (t *Tally) Quantity(n *big.Int) *big.Int {
	var small [16]byte
	binary.BigEndian.PutUint64(small[:8], t.high)
	binary.BigEndian.PutUint64(small[8:], t.low)
	n.SetBytes(small[:])
	if t.rest != nil {
		n.Add(n, t.rest)
	}
	return n
}
