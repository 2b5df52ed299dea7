package fill

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/money"
	"acquired/fsm/project"
	"acquired/fsm/tree"
)

// Bill is the input and the result of this package. Its items are pieces of usage with a cost, in the order in which
// they are paid. Its sources are the funds that can pay. Items refer to a source by its index in Sources.
type Bill struct {
	Sources []Source
	Items   []Item
	// Released is the money that each account has paid, but that covers no item, for example after a void.
	Released Balances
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

// Source is an allocation, a payer or a named account that pays for items.
type Source struct {
	Kind Kind
	// Of is the project that has the allocation or the payer.
	Of       tree.Ref
	Asset    string
	Accounts []project.Paying
	// Shares is empty if the accounts pay in turn.
	Shares []uint32
	// Allocation is the id of the allocation that owns the account, or 0.
	Allocation uint64
	// Budget is the payer's monthly limit. It is used only if the project no longer stores this payer.
	Budget money.Amount
}

// Item is a cost, with what covers it.
type Item struct {
	// Cost is negative only if the whole bill is, in the item's asset.
	Cost *big.Int
	// Eligible are the sources that may pay it, in order.
	Eligible []int
	Covers
}

// Covers are the payments, credits and write-offs that settle an item's cost. A nil number is 0.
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

// Due returns the cost less what covers it, as a new number. It can be negative until the item is trimmed.
func (it *Item) Due() *big.Int {
	covered := it.Covered()
	return covered.Sub(schema.AtLeastZero(it.Cost), covered)
}

// HasFallen reports whether the cost is lower than when the item was last trimmed.
func (it *Item) HasFallen() bool {
	return schema.AtLeastZero(it.Cost).Cmp(schema.OrZero(it.SettledCost)) < 0
}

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

// Add adds other covers to these.
func (c *Covers) Add(more Covers) {
	c.Credited = schema.Add(c.Credited, more.Credited)
	c.WrittenOff = schema.Add(c.WrittenOff, more.WrittenOff)
	for _, p := range more.Payments {
		sum := c.PaymentBy(p.Source, len(p.Paid))
		for j := range p.Paid {
			sum.Paid[j] = schema.Add(sum.Paid[j], p.Paid[j])
			sum.Owed[j] = schema.Add(sum.Owed[j], p.Owed[j])
		}
		c.SetPayment(sum)
	}
}

// Zeros returns n amounts of 0.
func Zeros(n int) schema.Amounts { return slices.Repeat(schema.Amounts{new(big.Int)}, n) }
