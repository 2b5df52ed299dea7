package billing

import (
	"math/big"

	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/meter"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/settle"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	"acquired/fsm/ledger"
	"acquired/fsm/tree"
)

// This file lets other domains reserve a project's money and pay from it. A hold is money that is reserved in one
// ledger account, and a capture records what a purchase paid from its holds in one month. A cap limits how much of a
// project's money one member can use. A part is 10^-9 of a minor unit, such as a cent.

// Purchase is something that another domain pays for from holds instead of through a bill: jobs, or a prepaid term of
// storage.
type Purchase struct {
	// Name is the name of the purchase's Reservation or, if the caller named an account to pay, of the hold on that
	// account.
	Name    string
	Purpose ledger.Purpose
	// Resource is the unique id (NodeID) of Purpose.Resource.
	Resource uint64
	// UsedAt is a time in the month that the next payment is for, if that is not the current one. It is not stored.
	UsedAt int64
	// RoundedUpFrom is the exact total cost in parts, if the payment was rounded up. Only the captures store it.
	RoundedUpFrom money.Amount
}

func (p *Purchase) internal() *funds.Purchase { return (*funds.Purchase)(p) }

// Admit refuses a cost, in parts, that exceeds the cap of the purchase's person, the budget or the funds. A
// revenue account that cannot receive is left for Reservation.Reserve to refuse.
func (p *Purchase) Admit(tx *command.Tx, f *Funds, cost money.Amount) error {
	from := *f.internal()
	from.Payee = ""
	amount := money.FromBig(funds.PartsToMinorUnits(cost.Big(), priceplan.Up))
	return p.internal().Admit(tx, &from, from.Asset, cost, amount)
}

// CountTerm counts the price of a prepaid term, in minor units, against the cap of the purchase's person.
func (p *Purchase) CountTerm(tx *command.Tx, start int64, asset string, price money.Amount) {
	meter.CountTerm(tx, p.internal(), start, asset, price)
}

// ReleaseTerm takes back the part of a counted term that was not spent.
func (p *Purchase) ReleaseTerm(tx *command.Tx, start int64, unspent money.Amount) {
	meter.ReleaseTerm(tx, p.Name, start, unspent)
}

// CheckMemberCap returns an error if the purchase's jobs can cost more than is left of the person's cap. most is their
// maximum cost, in parts of the asset. counted means that this cost was already passed to AddUnfinished.
func (p *Purchase) CheckMemberCap(r kv.Reader, now int64, asset string, most money.Amount, counted bool) error {
	return p.internal().CheckMemberCap(r, now, asset, most, counted)
}

// AddUnfinished changes the most that the unfinished jobs of the purchase can cost, in parts of the
// asset. The changes of a purchase must add up to 0 when its last job has ended.
func (p *Purchase) AddUnfinished(tx *kv.Tx, asset string, change *big.Int) {
	p.internal().AddUnfinished(tx, asset, change)
}

// Fields implements [kv.Layout], without Name.
func (p *Purchase) Fields(f kv.Fields) kv.Fields { return p.internal().Fields(f) }

// RecordPayment records a payment from the hold with the purchase's name, for a purchase without a Reservation. budget
// is normally empty. If format 3 counted the hold against a project's budget, budget is that project, and at is a time
// in the budget's month.
func (p *Purchase) RecordPayment(tx *command.Tx, amount money.Amount, budget path.Path, at int64) {
	p.internal().RecordPayment(tx, amount, budget, at)
}

// Adopt creates the captures of what a purchase paid before format 4, from the ledger. It does nothing
// if the purchase has captures. budget is the project whose funds paid, or zero.
func (p *Purchase) Adopt(tx *command.Tx, budget tree.Ref) { p.internal().Adopt(tx, budget) }

// Reservation is money that is held in a project's Funds, with one ledger hold for each account.
// Its owner stores it after every change.
// Its field Name must contain "#", and must never be used for another reservation.
type Reservation funds.Reservation

func (res *Reservation) internal() *funds.Reservation { return (*funds.Reservation)(res) }

// Fields implements [kv.Layout], except for the fields in ShareFields.
func (res *Reservation) Fields(f kv.Fields) kv.Fields { return res.internal().Fields(f) }

// ShareFields encodes the shares, which format 4 added. It must follow Fields, and is required only if HasShares is
// true.
func (res *Reservation) ShareFields(f kv.Fields) kv.Fields { return res.internal().ShareFields(f) }

// HasShares reports whether accounts share the reserved cost.
func (res *Reservation) HasShares() bool { return res.internal().HasShares() }

// Held returns the reserved amount.
func (res *Reservation) Held() (sum money.Amount) { return res.internal().Held() }

// FirstAccount returns the account that pays first. Something must be reserved.
func (res *Reservation) FirstAccount() path.Path { return res.internal().FirstAccount() }

// Holds lists the reserved amounts, for command.Hooks.Holds.
func (res *Reservation) Holds() (all []command.Hold) { return res.internal().Holds() }

// Reserve adds amount to the reservation, for a project's use of a resource. If it cannot reserve the whole amount, it
// reserves nothing and returns an error. Before reserving, it pays any debts of finished sales from the funds.
func (res *Reservation) Reserve(tx *command.Tx, f *Funds, project, resource path.Path, amount money.Amount, description string) error {
	settle.BeforePurchase(tx, f.internal())
	return res.internal().Reserve(tx, f.internal(), project, resource, amount, description)
}

// Grow reserves up to an amount more, and returns how much that was.
func (res *Reservation) Grow(tx *command.Tx, f *Funds, amount money.Amount, description string) money.Amount {
	return res.internal().Grow(tx, f.internal(), amount, description)
}

// Shrink releases up to an amount, starting with the money that would pay last.
func (res *Reservation) Shrink(tx *command.Tx, amount money.Amount) {
	res.internal().Shrink(tx, amount)
}

// Release releases everything.
func (res *Reservation) Release(tx *command.Tx) { res.internal().Release(tx) }

// Capture is like Pay, for log entries of format 3, which does not record purchases. It calls paid for each account.
func (res *Reservation) Capture(tx *command.Tx, amount money.Amount, paid func(account path.Path, amount money.Amount)) error {
	return res.internal().Capture(tx, amount, paid)
}

// Pay pays an amount for a purchase, releases the rest, and returns what it paid. If a payment is
// refused, the remaining holds stay, and the caller can pay the rest of the amount later.
func (res *Reservation) Pay(tx *command.Tx, purchase *Purchase, amount money.Amount) (paid money.Amount, err error) {
	return res.internal().Pay(tx, purchase.internal(), amount)
}

// PayPart is like Pay, but keeps the rest reserved.
func (res *Reservation) PayPart(tx *command.Tx, purchase *Purchase, amount money.Amount, description string) (paid money.Amount, err error) {
	return res.internal().PayPart(tx, purchase.internal(), amount, description)
}

// HoldsOf returns all holds that were ever placed for the reservation with a name, or the one hold
// of an account that a caller named.
func HoldsOf(r kv.Reader, name string) (all []ledger.DomainHold) {
	return funds.HoldsOf(r, name)
}
