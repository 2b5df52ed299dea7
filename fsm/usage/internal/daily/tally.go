package daily

import (
	"encoding/binary"
	"math/big"
	"math/bits"
)

// maxSmallBytes is the length of a quantity of which 128 bits can hold 2^40, more than any query reads.
const maxSmallBytes = 11

// Tally adds up one quantity of many sums exactly. It allocates only for negative or huge quantities.
type Tally struct {
	Records   uint64
	high, low uint64
	rest      *big.Int
}

// Add adds the records of a sum, and the quantity of the metric at a position in Metrics.
func (t *Tally) Add(sum PackedSum, metric int) {
	records, size := binary.Uvarint(sum)
	t.Records += records
	quantities := sum[size:]
	length, size := binary.Varint(quantities)
	for range metric {
		quantities = quantities[size+int(max(length, -length)):]
		length, size = binary.Varint(quantities)
	}
	if length < 0 || length > maxSmallBytes {
		t.addLarge(quantities)
		return
	}
	var high, low, carry uint64
	for _, b := range quantities[size : size+int(length)] {
		high = high<<8 | low>>56
		low = low<<8 | uint64(b)
	}
	t.low, carry = bits.Add64(t.low, low, 0)
	t.high += high + carry
}

func (t *Tally) addLarge(encoded []byte) {
	n := new(big.Int)
	readQuantity(n, encoded)
	if t.rest != nil {
		n.Add(n, t.rest)
	}
	t.rest = n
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
