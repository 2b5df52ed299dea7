package ledger

import (
	"iter"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
)

// DomainHold describes an open or closed hold that another domain, such as jobs, placed with Reserve.
type DomainHold struct {
	Name              string
	Debit, Credit     path.Path
	DebitID, CreditID command.ID
	Asset             string
	Placed            int64
	// Remaining is still reserved, and Captured was paid.
	Remaining, Captured money.Amount
}

func (h *hold) forDomain(r kv.Reader) DomainHold {
	return DomainHold{
		Name: h.name, Debit: accountOf(r, h.debit).path, Credit: accountOf(r, h.credit).path, DebitID: h.debit, CreditID: h.credit,
		Asset: h.asset, Placed: h.placed, Remaining: h.remaining(), Captured: h.captured,
	}
}

// FindDomainHold returns the hold with the given name, or false if there is none.
func FindDomainHold(r kv.Reader, name string) (DomainHold, bool) {
	h, ok := findHold(r, name)
	if !ok {
		return DomainHold{}, false
	}
	return h.forDomain(r), true
}

// OpenDomainHolds iterates over the open holds that other domains placed. Only their names contain "#".
func OpenDomainHolds(r kv.Reader) iter.Seq[DomainHold] {
	return func(yield func(DomainHold) bool) {
		for expiry := range holdExpiries.All(r) {
			if !strings.Contains(expiry.hold, "#") {
				continue
			}
			if h, ok := FindDomainHold(r, expiry.hold); ok && !yield(h) {
				return
			}
		}
	}
}

// CapturesOf returns the payments that were made from a hold.
func CapturesOf(r kv.Reader, name string) (all []Payment) {
	for e := range paymentsByHold.Scan(r, kv.StringKey(name), nil, false) {
		all = append(all, e.payment(r))
	}
	return all
}
