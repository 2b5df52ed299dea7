package paying

import "slices"

// reservation is the money of a job, a prepaid drive or an allowance.
type reservation struct {
	id       string
	project  *group
	resource string
	asset    string
	// price is that of an hour of a job, or of a day of a drive.
	price cents
	// term is what a drive has not paid for yet, and hours the time limit of a job.
	term  period
	hours int64
	ended bool
	holds []*hold
}

type hold struct {
	account *account
	budget  budgetKey
	amount  cents
	// share is the account's percentage, if its payer has shares.
	share cents
}

func (h *hold) release(amount cents) {
	h.amount -= amount
	h.account.held -= amount
}

func (r *reservation) held() (sum cents) {
	for _, h := range r.holds {
		sum += h.amount
	}
	return sum
}

// isInShares reports whether a payer's two accounts hold in proportion to their shares.
func (r *reservation) isInShares(p *payer) bool {
	var held [2]cents
	for _, h := range r.holds {
		if i := slices.Index(p.accounts, h.account); i >= 0 {
			held[i] += h.amount
		}
	}
	return held[0]*p.shares[1] == held[1]*p.shares[0]
}

func (r *reservation) add(h hold) cents {
	if h.amount > 0 {
		h.account.held += h.amount
		r.holds = append(r.holds, &h)
	}
	return h.amount
}

// shrink releases an amount, starting with what was reserved last.
func (r *reservation) shrink(amount cents) {
	for _, h := range slices.Backward(r.holds) {
		part := min(amount, h.amount)
		h.release(part)
		amount -= part
	}
}

func (r *reservation) end() {
	r.shrink(r.held())
	r.ended = true
}

func (m *model) reservation(id string) *reservation {
	return find(m.reservations, func(r *reservation) bool { return r.id == id })
}

func (m *model) running(resource string) []*reservation {
	return filter(m.reservations, func(r *reservation) bool { return r.resource == resource && !r.ended })
}

func (m *model) allowanceOf(p *group) *reservation {
	return find(m.reservations, func(r *reservation) bool { return r.project == p && r.resource == slurm })
}

// reserve holds up to an amount of some funds, and returns how much is missing.
func (m *model) reserve(r *reservation, f funds, amount cents) (missing cents) {
	for _, a := range f.allocations {
		amount -= r.add(hold{account: a.account, amount: min(amount, a.account.free())})
	}
	if f.payer == nil {
		return amount
	}
	budget, shared := f.payer.budgetIn(m.today.month()), amount
	for i, from := range f.payer.accounts {
		h := hold{account: from, budget: budget, amount: amount}
		if f.payer.shares != nil {
			h.share = f.payer.shares[i]
			h.amount = m.fraction(shared, h.share, 100)
		}
		h.amount = min(h.amount, from.free(), m.budgetLeft(f.payer, budget.month))
		amount -= r.add(h)
	}
	return amount
}

// reserveAll starts a job or a prepaid term, which is refused unless today's funds cover all its units.
func (m *model) reserveAll(r *reservation, units int64) {
	f := m.fundsDuring(r.project, r.resource, m.today, m.today)
	if r.resource == storage { // only funds that last to the end of a term prepay it
		f.allocations = filter(f.allocations, func(a *allocation) bool { return a.end >= r.term.end })
		if f.payer != nil && f.payer.end < r.term.end {
			f.payer = nil
		}
	}
	r.asset, r.price = f.asset, m.price(r.resource, f.asset, r.project.classOn(m.today), 0)
	m.reservations = append(m.reservations, r)
	m.refused = f.asset == "" || m.reserve(r, f, cents(units)*r.price) > 0
}

// capture pays for some units from a reservation: first its allocations, and then its payer.
func (m *model) capture(r *reservation, units int64) {
	c := &charge{id: r.id, project: r.project, resource: r.resource, first: m.today, last: m.today, month: m.today.month(), funds: funds{asset: r.asset}}
	m.setCost(c, cents(units)*r.price)
	if r.resource == storage { // it is on today's statement, and is credited by the month of its use
		c.month = r.term.start.month()
	}
	m.charges = append(m.charges, c)
	var shared cents
	for _, h := range r.holds {
		part := min(c.due(), h.amount)
		if h.share > 0 {
			shared = max(shared, c.due())
			part = m.fraction(shared, h.share, 100)
		}
		h.release(part)
		m.pay(c, h.account, h.budget, part)
	}
}

// payTerm pays for a prepaid drive until today.
func (m *model) payTerm(r *reservation) {
	m.capture(r, int64(m.today-r.term.start))
	r.term.start = m.today
}

// resize makes an allowance as large as its connector wants, as far as the funds go after the debts.
func (m *model) resize(r *reservation, units int64) {
	f := m.fundsDuring(r.project, slurm, m.today, m.today)
	if f.owner != r.project {
		f = funds{}
	}
	exceedsBudget := func() bool { return f.payer != nil && m.spent(f.payer.budgetIn(m.today.month())) > f.payer.budget }
	exceeded := exceedsBudget()
	room := unlimited // an allowance grows before it releases stale holds, which until then count against the budget
	if f.payer != nil {
		room = m.budgetLeft(f.payer, m.today.month())
	}
	hadStale := m.releaseStale(r, f)
	r.asset = f.asset
	want := cents(units) * m.price(slurm, f.asset, "", 0)
	isShared := f.payer != nil && f.payer.shares != nil
	if (exceeded || exceedsBudget()) && want > 0 {
		m.leaveOpen("an allowance is resized under a budget that is exceeded")
	}
	hasOtherShare := func(h *hold) bool {
		i := slices.Index(f.payer.accounts, h.account)
		return h.amount > 0 && i >= 0 && h.share != f.payer.shares[i]
	}
	if isShared && want > 0 && slices.ContainsFunc(r.holds, hasOtherShare) {
		m.leaveOpen("the shares of an allowance change")
	}
	if want <= r.held() {
		holdsShares := slices.ContainsFunc(r.holds, func(h *hold) bool { return h.amount > 0 && h.share > 0 })
		if (isShared || holdsShares) && want > 0 && want < r.held() {
			m.leaveOpen("an allowance in shares shrinks")
		}
		r.shrink(r.held() - want)
		return
	}
	owes := func(c *charge) bool {
		return c.due() > 0 && c.funds.asset == f.asset && isWithin(c.project.path, r.project.path)
	}
	if slices.ContainsFunc(m.charges, owes) {
		m.leaveOpen("an allowance grows while its project has debts")
	}
	if isShared && !r.isInShares(f.payer) {
		m.leaveOpen("an allowance grows that has paid one share more than the other")
	}
	more := want - r.held()
	if missing := m.reserve(r, f, more); missing > 0 && (isShared || hadStale) || hadStale && more > room {
		m.leaveOpen("an allowance in shares, or of changed funds, cannot grow as far as it should")
	}
}

// releaseStale releases the holds of funds that are no longer valid, and moves the others to this month's budget.
func (m *model) releaseStale(r *reservation, f funds) (released bool) {
	if r.held() > 0 && r.asset != f.asset && f.asset != "" {
		m.leaveOpen("the asset of an allowance changes")
	}
	for _, h := range r.holds {
		switch {
		case h.amount == 0:
		case slices.ContainsFunc(f.allocations, func(a *allocation) bool { return a.account == h.account }):
		case f.payer != nil && slices.Contains(f.payer.accounts, h.account):
			h.budget = f.payer.budgetIn(m.today.month())
		default:
			h.release(h.amount)
			released = true
		}
	}
	return released
}
