package fill

import (
	"math/big"
	"slices"

	"acquired/fsm/usage/internal/schema"
)

// Bill is the items of a bill, in the order in which they are paid. Sources and accounts are
// named by their positions.
type Bill struct {
	Sources []Source
	Items   []Item
	// Released has the money that each account has paid, and that covers nothing.
	Released schema.Amounts
}

// Kind is a kind of Source. It is stored.
type Kind uint8

const (
	// Allocation has one account.
	Allocation Kind = iota
	// Payer has accounts that pay in turn or in shares, within a budget.
	Payer
	// ByHand is an account that an administrator named to pay a debt.
	ByHand
)

// Source is something that pays.
type Source struct {
	Kind     Kind
	Accounts []int
	// Shares has the weight of each account. It is empty if they pay in turn.
	Shares schema.Amounts
	// Rank orders the allocations of the whole bill. Each item may have them in another order.
	Rank int
	// Owner identifies the project that has the allocation or the payer.
	Owner uint64
	// Budget is what a Payer's budget leaves for this bill, and may be negative. What the owner's payers
	// have paid from the Counted accounts uses it up.
	Budget  *big.Int
	Counted []int
}

// Item is a cost, with the sources that may pay it, in order.
type Item struct {
	Cost  *big.Int
	Funds []int
	Covers
}

// Covers record how an item is paid for. A nil number is 0.
type Covers struct {
	// SettledCost is the cost when the item was last trimmed.
	SettledCost          *big.Int
	Credited, WrittenOff *big.Int
	Payments             []Payment
}

// Payment is what each account of a source has paid of an item.
type Payment struct {
	Source int
	Paid   schema.Amounts
	// Owed is what each account has yet to pay of its share. It is all 0 without shares.
	Owed schema.Amounts
}

// Paid adds up the payments.
func (c *Covers) Paid() *big.Int {
	sum := new(big.Int)
	for _, p := range c.Payments {
		for _, amount := range p.Paid {
			sum.Add(sum, amount)
		}
	}
	return sum
}

// Covered adds up payments, credits and write-offs.
func (c *Covers) Covered() *big.Int {
	sum := c.Paid()
	sum.Add(sum, schema.OrZero(c.Credited))
	return sum.Add(sum, schema.OrZero(c.WrittenOff))
}

// Due returns the cost less what covers it. It can be negative until the item is trimmed.
func (it *Item) Due() *big.Int { return it.Uncovered(it.Cost) }

// Uncovered returns a cost less the payments, credits and write-offs, as a new number.
func (c *Covers) Uncovered(cost *big.Int) *big.Int {
	hasOnePayment := len(c.Payments) == 1 && len(c.Payments[0].Paid) == 1
	if hasOnePayment && isZero(c.Credited) && isZero(c.WrittenOff) { // as most items have
		return new(big.Int).Sub(cost, c.Payments[0].Paid[0])
	}
	covered := c.Covered()
	return covered.Sub(cost, covered)
}

func isZero(n *big.Int) bool { return n == nil || n.Sign() == 0 }

// HasFallen reports whether the cost is lower than when the item was last trimmed.
func (it *Item) HasFallen() bool { return it.Cost.Cmp(schema.OrZero(it.SettledCost)) < 0 }

func (c *Covers) indexOf(source int) int {
	return slices.IndexFunc(c.Payments, func(p Payment) bool { return p.Source == source })
}

// PaymentBy returns a copy of the payment of a source that has a number of accounts. It may be all 0.
func (c *Covers) PaymentBy(source, accounts int) Payment {
	i := c.indexOf(source)
	if i < 0 {
		return Payment{source, Zeros(accounts), Zeros(accounts)}
	}
	return Payment{source, slices.Clone(c.Payments[i].Paid), slices.Clone(c.Payments[i].Owed)}
}

// SetPayment replaces the payment of a source, or removes it if it is all 0.
func (c *Covers) SetPayment(p Payment) {
	i := c.indexOf(p.Source)
	isEmpty := p.Paid.Sum().Sign() == 0 && p.Owed.Sum().Sign() == 0
	switch {
	case i >= 0 && isEmpty:
		c.Payments = slices.Delete(slices.Clone(c.Payments), i, i+1)
	case i >= 0:
		c.Payments = slices.Clone(c.Payments)
		c.Payments[i] = p
	case !isEmpty:
		c.Payments = append(slices.Clone(c.Payments), p)
	}
}

// Zeros returns n amounts of 0.
func Zeros(n int) schema.Amounts { return slices.Repeat(schema.Amounts{new(big.Int)}, n) }
