package ledger

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
)

// entryKind determines how a journal entry changes the counters of its two accounts. The values are
// stored, so they must not change. posts and reducesPending rely on their order.
type entryKind uint8

const (
	// transferred, refunded and exchanged post an amount directly, without a hold.
	transferred entryKind = iota
	refunded
	exchanged
	// paidOut posts a share of a capture to an account other than the hold's payee.
	paidOut
	// reserved adds to the pending amount when a hold is placed or extended.
	reserved
	// captured moves an amount from pending to posted, which pays the hold's payee.
	captured
	// diverted, released and lapsed (expired) only reduce the pending amount. A diverted entry is
	// followed by the paidOut entry that posts its amount.
	diverted
	released
	lapsed
)

// entryKinds are the names of the kinds in the API.
var entryKinds = [...]string{
	transferred: "transfer", refunded: "refund", exchanged: "exchange", paidOut: "payout", reserved: "hold",
	captured: "capture", diverted: "divert", released: "release", lapsed: "expire",
}

// posts reports whether an entry of this kind adds to the posted counters.
func (k entryKind) posts() bool { return k <= paidOut || k == captured }

// reducesPending reports whether an entry of this kind subtracts from the pending counters.
func (k entryKind) reducesPending() bool { return k >= captured }

// apply updates the debit or credit side of an account's counters, or of an asset's totals, for an entry
// of this kind. It returns false if a counter would exceed the limit, and the caller must then discard
// c. It panics if the entry releases more than is pending.
func (k entryKind) apply(c *counters, amount money.Amount, isDebit bool, limit money.Amount) bool {
	posted, pending := &c.creditsPosted, &c.creditsPending
	if isDebit {
		posted, pending = &c.debitsPosted, &c.debitsPending
	}
	if k.reducesPending() {
		left, ok := pending.Sub(amount)
		if !ok {
			panic("ledger: more is to be freed than is pending")
		}
		*pending = left
	}
	if k == reserved {
		return tryAddUpTo(pending, amount, limit)
	}
	if k.posts() {
		return tryAddUpTo(posted, amount, limit)
	}
	return true
}

// tryAdd adds an amount to a counter. If the sum would exceed money.Max, it changes nothing and returns
// false.
func tryAdd(counter *money.Amount, amount money.Amount) bool {
	return tryAddUpTo(counter, amount, money.Max)
}

func tryAddUpTo(counter *money.Amount, amount, limit money.Amount) bool {
	sum, ok := counter.Add(amount)
	if !ok || sum.Cmp(limit) > 0 {
		return false
	}
	*counter = sum
	return true
}

// accountOf returns an account that a stored record refers to, even if it has been removed.
func accountOf(r kv.Reader, id command.ID) account {
	if a, ok := accounts.Get(r, id); ok {
		return a
	}
	a, ok := goneAccounts.Get(r, id)
	if !ok {
		panic("ledger: an entry of an unknown account")
	}
	return a
}
