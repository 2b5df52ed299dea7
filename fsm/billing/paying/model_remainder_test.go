package paying

import (
	"maps"
)

// An ended allocation and its renewal draw on the same money. The one that ends first takes what it
// needs for the whole bill, even if the other could pay for an earlier item.

// takeBackRemainders holds that money in the accounts of the ended allocations.
func (s *settlement) takeBackRemainders() {
	s.takenBack = make(map[*account]cents)
	sharing := filter(s.allocations, func(a *allocation) bool {
		isLinked := a.carriedOut+a.carriedIn > 0 || a.lostSuccessor != 0 || len(a.gaveBack) > 0
		return isLinked && a.end <= s.now && isWithin(s.bill.project.path, a.owner.path)
	})
	if len(sharing) == 0 || s.bill.due() == 0 {
		return
	}
	for _, a := range byEnd(sharing) {
		needed := s.neededFrom(a.account)
		s.takeBack(a, needed)
		if needed > 0 {
			s.takenBack[a.account] = min(needed, a.account.free())
			a.account.held += s.takenBack[a.account]
		}
	}
}

// neededFrom tries the settlement on a copy of the items, and returns what an account pays in it.
func (s *settlement) neededFrom(a *account) cents {
	original := *s.bill
	held := make(map[*hold]cents)
	for _, r := range s.reservations {
		for _, h := range r.holds {
			held[h] = h.amount
		}
	}
	s.bill.items, s.bill.released = nil, maps.Clone(original.released)
	for _, it := range original.items {
		s.bill.items = append(s.bill.items, it.clone())
	}
	trial := *s
	trial.isTrial, trial.sent = true, make(map[*account]cents)
	trial.offerAll()
	*s.bill = original
	for h, amount := range held {
		h.amount = amount
	}
	return trial.sent[a]
}

func (it *item) clone() *item {
	clone := *it
	clone.covers = it.copyCovers()
	return &clone
}

// mostFrom returns what an account can pay in a trial, which assumes that payers have the money.
func (s *settlement) mostFrom(from *account) cents {
	a := s.allocationOf(from)
	if a == nil {
		return unlimited
	}
	if amount, ok := s.takenBack[from]; ok || !from.isOpen() {
		return amount
	}
	if s.now < a.end || s.now >= a.waitsUntil() {
		return from.free()
	}
	return from.free() + a.returned + a.carriedOut + total(a.gaveBack, func(g *gift) cents { return g.amount })
}
