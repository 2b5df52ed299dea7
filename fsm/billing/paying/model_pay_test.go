package paying

import (
	"cmp"
	"maps"
	"slices"
)

// This file follows the section "Settlement" of docs/reference/settlement.md, for one bill.

// source is an allocation, a payer, or the account that was named in usage pay.
type source struct {
	allocation *allocation
	payer      *payer
	named      *account
}

func (s source) is(other source) bool {
	return s == other || s.payer != nil && s.payer.isLike(other.payer)
}

func (s source) hasShares() bool { return s.payer != nil && s.payer.shares != nil }

func (s source) accounts() []*account {
	switch {
	case s.allocation != nil:
		return []*account{s.allocation.account}
	case s.payer != nil:
		return s.payer.accounts
	}
	return []*account{s.named}
}

// budgetOwner returns the project against whose budget the source pays, or nil.
func (s source) budgetOwner() *group {
	if s.payer == nil {
		return nil
	}
	return s.payer.owner
}

// cover is what each account of a source has paid for an item. Only accounts with shares owe something.
type cover struct {
	source
	paid, owed []cents
}

func (c *cover) amount() cents { return sum(c.paid) }

func (it *item) findCover(s source) *cover {
	return find(it.covers, func(c *cover) bool { return c.is(s) })
}

func (it *item) coverBy(s source) *cover {
	c := it.findCover(s)
	if c == nil {
		c = &cover{s, make([]cents, len(s.accounts())), make([]cents, len(s.accounts()))}
		it.covers = append(it.covers, c)
	}
	return c
}

func (it *item) copyCovers() (copies []*cover) {
	for _, c := range it.covers {
		copies = append(copies, &cover{c.source, slices.Clone(c.paid), slices.Clone(c.owed)})
	}
	return copies
}

// savePayments returns a function that takes back what trim releases from now on.
func (b *bill) savePayments() (restore func()) {
	released := maps.Clone(b.released)
	covers, costs := make(map[*item][]*cover), make(map[*item]cents)
	for _, it := range b.items {
		covers[it], costs[it] = it.copyCovers(), it.settledCost
	}
	return func() {
		b.released = released
		for _, it := range b.items {
			it.covers, it.settledCost = covers[it], costs[it]
		}
	}
}

// release takes an amount off the payment of a cover's ith account.
func (b *bill) release(c *cover, i int, amount cents) {
	if amount > 0 {
		c.paid[i] -= amount
		b.released[c.accounts()[i]] += amount
	}
}

// reuse takes up to an amount of an account's released money, and returns how much that was.
func (b *bill) reuse(a *account, amount cents) cents {
	released := b.released[a]
	if amount >= released {
		delete(b.released, a)
		return released
	}
	b.released[a] -= amount
	return amount
}

func (m *model) compareAllocations(a, b *allocation) int {
	byAge := cmp.Compare(slices.Index(m.allocations, a), slices.Index(m.allocations, b))
	return cmp.Or(falseFirst(a.cancelled, b.cancelled), cmp.Compare(a.end, b.end), byAge)
}

// sourcesOf returns the funds that are offered an item, in order.
func (m *model) sourcesOf(b *bill, it *item) (all []source) {
	add := func(s source) {
		if s.accounts()[0].asset == it.funds.asset && !slices.ContainsFunc(all, s.is) {
			all = append(all, s)
		}
	}
	for _, a := range sorted(it.funds.allocations, m.compareAllocations) {
		if a.overlaps(it.time) {
			add(source{allocation: a})
		}
	}
	if it.funds.payer != nil {
		add(source{payer: it.funds.payer})
	}
	_, allocations, payers := m.nearestFunds(b.project, b.resource, it.time, m.now)
	for _, a := range allocations {
		add(source{allocation: a})
	}
	for _, p := range payers {
		add(source{payer: p})
	}
	return all
}

// coversInOrder returns the payments of an item, starting with those that it keeps longest.
func (m *model) coversInOrder(b *bill, it *item) []*cover {
	valid := m.sourcesOf(b, it)
	rank := func(c *cover) int {
		if i := slices.IndexFunc(valid, c.is); i >= 0 {
			return i
		}
		return len(valid)
	}
	return sorted(it.covers, func(x, y *cover) int {
		return cmp.Or(cmp.Compare(rank(x), rank(y)), falseFirst(x.named != nil, y.named != nil))
	})
}

// keep leaves up to an amount of some covers, in order, and releases their other money. It returns the rest of the amount.
func (b *bill) keep(covers []*cover, amount cents) cents {
	for _, c := range covers {
		if c.hasShares() {
			b.keepShares(c, amount)
			amount -= c.amount()
			continue
		}
		for i := range c.paid {
			b.release(c, i, c.paid[i]-amount)
			amount -= c.paid[i]
		}
	}
	return amount
}

// trim releases what covers more than the items cost.
func (m *model) trim(b *bill) {
	for _, it := range b.items {
		m.limitCreditsOfEverything(b, it)
		cost := max(0, it.cost)
		switch {
		case cost < it.settledCost:
			m.changes++
			if it.credited > cost {
				m.reduceCredits(b, it, it.credited-cost)
			}
			rest := b.keep(m.coversInOrder(b, it), cost-it.credited)
			m.addWriteOff(b, it, min(0, rest-it.writtenOff))
		case it.covered() > cost: // a credit replaces payments
			b.keep(m.coversInOrder(b, it), cost-it.credited-it.writtenOff)
		}
		it.settledCost = cost
		it.limitOwed()
	}
	if len(b.spare) > 0 {
		m.giveSpareCredits(b)
		m.trim(b)
	}
}

func (m *model) addCredit(b *bill, it *item, amount cents) {
	it.credited += amount
	m.enterWaiver(b, it.funds.asset, corrections, -amount)
}

func (m *model) addWriteOff(b *bill, it *item, amount cents) {
	it.writtenOff += amount
	m.enterWaiver(b, it.funds.asset, writtenOff, amount)
	it.limitOwed()
}

// settlement offers the items of one bill to their funds.
type settlement struct {
	*model
	bill *bill
	// reassigning says that released money needs no budget.
	reassigning bool
	// takenBack is what ended allocations have set aside for the bill.
	takenBack map[*account]cents
	// isTrial moves no money, and assumes that allocations can take back all of their remainders.
	isTrial bool
	// named is the account of usage pay, or nil.
	named *account
	// sent is the free money that each account has paid.
	sent    map[*account]cents
	changed bool
}

func (s *settlement) run() {
	s.sent = make(map[*account]cents)
	s.trim(s.bill)
	s.takeBackRemainders()
	s.offerAll()
	s.evenShares()
	for _, it := range s.bill.items {
		it.settledCovers = it.copyCovers()
	}
	for a, amount := range s.takenBack {
		a.held -= amount
	}
	if s.bill.project.removed {
		s.writeOffDebts(s.bill)
	}
	s.payRefunds()
	s.bill.lastCredit = 0
	clear(s.bill.undone)
	for _, a := range s.allocations {
		if s.sent[a.account]+s.takenBack[a.account] > 0 {
			s.passRemainder(a)
		}
	}
	s.schedule(s.bill)
}

func (s *settlement) offerAll() {
	for s.changed = true; s.changed; {
		s.changed = false
		for _, it := range s.bill.items {
			if it.due() > 0 || len(s.bill.released) > 0 && it.cost > 0 {
				s.offer(it)
			}
		}
	}
}

func (s *settlement) payRefunds() {
	b := s.bill
	accounts := slices.SortedFunc(maps.Keys(b.released), func(x, y *account) int { return cmp.Compare(x.path, y.path) })
	for _, a := range accounts { // only the net difference moves
		s.refund(b.subject, a, b.reuse(a, s.sent[a]))
	}
	for _, a := range accounts {
		refunded := b.reuse(a, s.refund(b.subject, a, b.released[a]))
		if refunded > 0 && !a.isOpen() {
			b.diverted = append(b.diverted, &divertedRefund{b.lastCredit, a, s.refundTo, refunded})
		}
	}
	b.owed = maps.Clone(b.released)
	s.leftRefundOwed = s.leftRefundOwed || len(b.released) > 0
}

func (s *settlement) offer(it *item) {
	for _, from := range s.sourcesOf(s.bill, it) {
		switch {
		case from.allocation != nil:
			s.takeOver(it, from)
			s.payInTurn(it, from)
		case from.hasShares():
			s.payShares(it, from)
		default:
			s.payInTurn(it, from)
		}
	}
	if s.named != nil && s.named.asset == it.funds.asset {
		s.payInTurn(it, source{named: s.named})
	}
	it.limitOwed()
}

// takeOver uses an allocation's released money for what is due, and for what later funds have paid.
func (s *settlement) takeOver(it *item, from source) {
	account := from.allocation.account
	if s.bill.released[account] <= s.bill.owed[account] {
		return
	}
	own := it.coverBy(from)
	covers := s.coversInOrder(s.bill, it)
	later := filter(covers[slices.Index(covers, own)+1:], func(c *cover) bool {
		return c.payer != nil || c.allocation != nil && s.compareAllocations(from.allocation, c.allocation) < 0
	})
	room := it.due() + total(later, (*cover).amount)
	taken := s.bill.reuse(account, room)
	if taken > 0 {
		s.bill.keep(later, room-taken)
	}
	s.cover(it, from, 0, taken)
}

func (s *settlement) cover(it *item, from source, i int, amount cents) cents {
	if amount > 0 {
		it.coverBy(from).paid[i] += amount
		s.changed = true
	}
	return amount
}

func (s *settlement) payInTurn(it *item, from source) {
	for i := range from.accounts() {
		if !s.reassigning {
			s.payCommitted(it, from, i, it.due())
		}
	}
	for i, a := range from.accounts() {
		s.payCommitted(it, from, i, it.due())
		hasMoney := a.free() > 0 || s.bill.released[a] > 0 || from.allocation != nil || s.isTrial || len(s.bill.divertedFrom(a)) > 0
		if it.due() > 0 && hasMoney {
			s.payFree(it, from, i, min(it.due(), s.budgetLeft(from.payer, s.bill)))
		}
	}
}

// payCommitted pays up to an amount with the money of a source's ith account that needs no budget.
func (s *settlement) payCommitted(it *item, from source, i int, amount cents) (paid cents) {
	account, owner := from.accounts()[i], from.budgetOwner()
	if s.reassigning {
		paid = s.bill.reuse(account, amount)
	}
	if s.bill.resource != slurm || s.bill.project.removed {
		return s.cover(it, from, i, paid)
	}
	if a := s.allocationOf(account); a != nil {
		owner = a.owner
	}
	if allowance := s.allowanceOf(owner); allowance != nil && s.revenue(account.asset).isOpen() {
		for _, h := range allowance.holds {
			if h.account == account {
				part := min(amount-paid, h.amount)
				if s.isTrial {
					h.amount -= part
				} else {
					s.capture(s.bill.subject, h, part)
				}
				paid += part
			}
		}
	}
	return s.cover(it, from, i, paid)
}

// payFree pays up to an amount with the released and the free money of a source's ith account.
func (s *settlement) payFree(it *item, from source, i int, amount cents) (paid cents) {
	account := from.accounts()[i]
	revenue := s.revenue(account.asset)
	reused := s.bill.reuse(account, amount)
	if s.bill.project.removed || !revenue.isOpen() || reused == amount {
		return s.cover(it, from, i, reused)
	}
	if s.isTrial {
		more := min(amount-reused, s.mostFrom(account)-s.sent[account])
		s.sent[account] += more
		return s.cover(it, from, i, reused+more)
	}
	if part := min(amount-reused, s.takenBack[account]); part > 0 {
		s.takenBack[account] -= part
		account.held -= part
	}
	if from.allocation != nil {
		s.takeBack(from.allocation, amount-reused)
	}
	sent := s.collect(account, amount-reused)
	if sent > 0 {
		s.sent[account] += sent
	}
	return s.cover(it, from, i, reused+sent)
}
