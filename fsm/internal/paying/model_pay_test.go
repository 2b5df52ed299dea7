package paying

import (
	"cmp"
	"slices"
)

// compareAge orders the charges of one bill, by when they began or, by the contrary choice, with those
// of the same funds together, as they were counted.
func (m *model) compareAge(a, b *charge) int {
	if m.contrary {
		return cmp.Or(cmp.Compare(a.fundsSince, b.fundsSince), cmp.Compare(a.fundsSequence, b.fundsSequence), cmp.Compare(a.sequence, b.sequence))
	}
	return cmp.Or(cmp.Compare(a.first, b.first), cmp.Compare(a.sequence, b.sequence))
}

// debts returns the charges of which something is due, in the order in which they are paid. The test
// settles one project after another, and each pays its oldest month first. If the state machine has
// already settled some bills by itself, their order is not known.
func (m *model) debts(inOrder bool) []*charge {
	all := filter(m.charges, func(c *charge) bool { return c.due() > 0 })
	slices.SortFunc(all, func(a, b *charge) int {
		byProject := cmp.Compare(a.project.path, b.project.path)
		byMonth := cmp.Compare(a.month, b.month)
		byResource := cmp.Compare(a.resource, b.resource)
		if m.contrary {
			byResource = -byResource
		}
		if m.contrary && !inOrder {
			byProject, byMonth = -byProject, -byMonth
		}
		return cmp.Or(byProject, byMonth, byResource, m.compareAge(a, b))
	})
	return all
}

// settle pays all that can be paid.
func (m *model) settle(inOrder bool) {
	m.chargeUncharged()
	if m.contrary {
		m.passRemainders()
	}
	for again := true; again; {
		before := m.sequence
		for _, c := range m.debts(inOrder) {
			m.collect(c)
		}
		// A payment from an allowance may have freed the budget of another month.
		again = m.passRemainders() || m.sequence > before && len(m.running(slurm)) > 0
	}
	m.noteGauges()
}

// noteGauges adds an empty charge for a running gauge whose funds have changed. Funds that are replaced
// on the same day thus keep their place in the order of compareAge.
func (m *model) noteGauges() {
	for _, p := range m.projects {
		if p.level == 0 {
			continue
		}
		f, class := m.fundsDuring(p, machine, m.today, m.today), p.classOn(m.today)
		isAlike := func(c *charge) bool {
			return c.project == p && c.resource == machine && c.month == m.today.month() && c.class == class && c.funds.equal(f)
		}
		if !slices.ContainsFunc(m.charges, isAlike) {
			m.count("", p, machine, m.today, m.today, 0)
		}
	}
}

// chargeUncharged charges the usage of open months for which funds have appeared.
func (m *model) chargeUncharged() {
	for _, c := range m.charges {
		if c.funds.asset != "" || c.project.removed || m.isClosed(c.month) {
			continue
		}
		if m.today == c.month.nextMonth()+2 {
			if f, _ := m.fundsOf(c); f.asset != "" {
				m.leaveOpen("funds appear at the instant at which a month closes")
			}
		}
		var class string
		if c.funds, class = m.fundsOf(c); c.funds.asset != "" && c.class != class {
			m.leaveOpen("uncharged usage is charged after its class has changed")
		}
		if c.funds.asset != "" {
			m.setCost(c, m.costOf(c))
			m.noteFunds(c)
		}
	}
}

// collect pays a debt from its own funds, and then from those that were added later.
func (m *model) collect(c *charge) {
	if slices.ContainsFunc(c.funds.allocations, func(a *allocation) bool { return a.end <= c.first || a.end == a.start }) {
		m.leaveOpen("an allocation was cancelled at the instant of some usage that it has not paid")
	}
	for _, cancelled := range []bool{false, true} {
		m.collectFromAllocations(c, filter(byEnd(c.funds.allocations), func(a *allocation) bool { return a.cancelled == cancelled }))
	}
	if m.contrary {
		m.collectFromPromises(c)
	}
	switch own := c.funds.payer; {
	case own == nil:
	case own.shares == nil:
		m.collectInTurn(c, own)
	default:
		m.collectOwnShares(c, own)
	}
	if c.due() == 0 {
		return
	}
	allocations, payers := m.laterFunds(c)
	if c.repriced && !m.hasLaterFunds(c) && slices.ContainsFunc(m.billOf(c), m.hasLaterFunds) {
		m.leaveOpen("a new price leaves a debt, which could be of the usage that has later funds")
	}
	for _, later := range allocations {
		m.checkTraceable(c, later.owner, later.period, false)
	}
	m.collectFromAllocations(c, allocations)
	for _, later := range payers {
		m.checkTraceable(c, later.owner, later.period, later.sharesAccountWith(c.funds.payer))
		if later.shares == nil {
			m.collectInTurn(c, later)
		} else {
			m.collectLaterShares(c, later)
		}
	}
}

func (m *model) hasLaterFunds(c *charge) bool {
	allocations, payers := m.laterFunds(c)
	isNew := func(a *allocation) bool { return !slices.Contains(c.funds.allocations, a) }
	return len(payers) > 0 || slices.ContainsFunc(allocations, isNew)
}

// checkTraceable leaves open what later funds pay in the cases in which a bill does not tell which of
// its usage is due and theirs. They then pay less than the model would, and the rest stays due.
func (m *model) checkTraceable(c *charge, owner *group, later period, sharesAccount bool) {
	for nearer := c.project; nearer != owner; nearer = nearer.parent {
		if allocations, payers := m.ownFunds(nearer, c.resource, c.month-lateDays, c.month.nextMonth()); len(allocations)+len(payers) > 0 {
			m.leaveOpen("a parent's later funds could pay a bill of a project that has had its own")
		}
	}
	isOutside := func(other *charge) bool {
		return other.quantity > 0 && !later.overlaps(other.first, max(other.last, other.month))
	}
	if (c.blurred || c.repriced || sharesAccount) && slices.ContainsFunc(m.billOf(c), isOutside) {
		m.leaveOpen("later funds cover a part of a bill that was changed as a whole, or that one of their accounts pays")
	}
}

func (m *model) collectFromAllocations(c *charge, all []*allocation) {
	for _, a := range all {
		m.collectFromAllowance(c, a.owner, a.account, budgetKey{}, c.due())
		m.takeBack(a, c.due())
		m.pay(c, a.account, budgetKey{}, min(c.due(), a.account.free()))
	}
}

// collectFromAccount pays up to an amount from one of a payer's accounts.
func (m *model) collectFromAccount(c *charge, p *payer, from *account, amount cents) {
	budget := p.budgetIn(c.month)
	amount -= m.collectFromAllowance(c, p.owner, from, budget, amount)
	if amount = min(amount, from.free()); amount > 0 {
		m.pay(c, from, budget, min(amount, m.budgetLeft(p, c.month)))
	}
}

// collectInTurn uses what an allowance holds of any account before the free money of the first.
func (m *model) collectInTurn(c *charge, p *payer) {
	for _, from := range p.accounts {
		m.collectFromAllowance(c, p.owner, from, p.budgetIn(c.month), c.due())
	}
	for _, from := range p.accounts {
		m.collectFromAccount(c, p, from, c.due())
	}
}

// collectOwnShares lets each account pay its own share of what others have not paid.
func (m *model) collectOwnShares(c *charge, p *payer) {
	shared := c.due() + c.writtenOff + c.paidByOwnPayer()
	var owed []cents
	for i, from := range p.accounts {
		owed = append(owed, max(0, m.fraction(shared, p.shares[i], 100)-c.paidAsPayer(from)))
	}
	if left := m.budgetLeft(p, c.month); left > 0 && left < unlimited && left < total(m.billOf(c), (*charge).due) && c.due() > 0 {
		isOnlyDebt := c.due() == c.cost && c.due() == total(m.billOf(c), (*charge).due)
		for i, from := range p.accounts {
			owed[i] = m.fraction(left, p.shares[i], 100)
			if !isOnlyDebt || c.resource == slurm || owed[i] > from.free() {
				m.leaveOpen("a budget pays a part of a shared cost")
			}
		}
	}
	for i, from := range p.accounts {
		m.collectFromAccount(c, p, from, min(owed[i], c.due()))
	}
}

// collectLaterShares pays a debt only if all accounts can pay their shares of it.
func (m *model) collectLaterShares(c *charge, p *payer) {
	due, left := c.due(), m.budgetLeft(p, c.month)
	if due == 0 || left == 0 || slices.ContainsFunc(p.accounts, func(a *account) bool { return a.balance == 0 }) {
		return
	}
	if allowance := m.allowanceFor(c, p.owner); allowance != nil && allowance.held() > 0 {
		m.leaveOpen("a later payer in shares could pay from an allowance")
	}
	c.blurred = c.blurred || p.sharesAccountWith(c.funds.payer)
	c.sharedLater = true
	moreIsDue := total(m.billOf(c), (*charge).due) > due
	for i, from := range p.accounts {
		share := m.fraction(due, p.shares[i], 100)
		if share > from.free() || share == from.free() && moreIsDue || due > left {
			m.leaveOpen("a later payer in shares can pay a part of a debt")
		}
		m.collectFromAccount(c, p, from, share)
	}
}

// allowanceFor returns the allowance from which a project pays a charge, or nil.
func (m *model) allowanceFor(c *charge, owner *group) *reservation {
	if c.resource != slurm {
		return nil
	}
	return m.allowanceOf(owner)
}

// collectFromAllowance pays up to an amount from what an allowance holds of an account, and returns how much that was.
func (m *model) collectFromAllowance(c *charge, owner *group, from *account, budget budgetKey, amount cents) (paid cents) {
	allowance := m.allowanceFor(c, owner)
	if allowance == nil {
		return 0
	}
	for _, h := range allowance.holds {
		if h.account == from {
			part := min(amount-paid, h.amount)
			if part > 0 && h.budget != budget && m.haveSeveralProjectsDebts(h.budget) {
				m.leaveOpen("an allowance frees the budget of a month in which several projects have debts")
			}
			h.release(part)
			m.pay(c, from, budget, part)
			paid += part
		}
	}
	return paid
}

func (m *model) haveSeveralProjectsDebts(budget budgetKey) bool {
	debts := filter(m.charges, func(c *charge) bool {
		return c.due() > 0 && c.month == budget.month && c.funds.owner == budget.project
	})
	return slices.ContainsFunc(debts, func(c *charge) bool { return c.project != debts[0].project })
}

// collectFromPromises pays from whatever the allowance holds of payers, even of those that are not
// the charge's: the scheduler started jobs on their promise. The rules neither demand nor forbid that.
func (m *model) collectFromPromises(c *charge) {
	allowance := m.allowanceFor(c, c.funds.owner)
	if allowance == nil {
		return
	}
	for _, h := range allowance.holds {
		if h.budget.asset == c.funds.asset && h.share == 0 {
			m.collectFromAllowance(c, allowance.project, h.account, budgetKey{allowance.project, c.month, c.funds.asset}, c.due())
		}
	}
}

// undo takes back a charge, and refunds the accounts that paid it.
func (m *model) undo(c *charge) {
	if c.blurred {
		m.leaveOpen("a record is taken back after a change to its whole bill")
	}
	if c.paid() > 0 && slices.ContainsFunc(m.billOf(c), func(other *charge) bool { return other != c && other.writtenOff > 0 }) {
		m.leaveOpen("a paid record is taken back, and another of its bill is written off")
	}
	debts := filter(m.billOf(c), func(other *charge) bool { return other != c && other.due() > 0 })
	if c.paid() > 0 && slices.ContainsFunc(debts, func(debt *charge) bool { return !debt.funds.equal(debts[0].funds) }) {
		m.leaveOpen("a refund could pay debts that have different funds")
	}
	refundsSuccessor := func(a *allocation) bool { return a.successor != nil && c.paidBy(a.successor.account) > 0 }
	if len(debts) > 0 && slices.ContainsFunc(debts[0].funds.allocations, refundsSuccessor) {
		m.leaveOpen("a refund of what was carried over could pay a debt through either allocation")
	}
	isContested := func(a *allocation) bool { return c.paidBy(a.account) > 0 && m.hasDebts(a) && m.hasDebts(a.successor) }
	if slices.ContainsFunc(m.allocations, isContested) {
		m.leaveOpen("a refund could pay a debt of its allocation, or be carried over and pay one of the successor")
	}
	m.writeOff(c, -c.writtenOff)
	for _, p := range c.payments {
		m.refund(c, p, p.amount)
	}
	m.setCost(c, 0)
	c.quantity = 0
}

// hasDebts reports whether usage is due that has an allocation, which may be nil, among its funds.
func (m *model) hasDebts(a *allocation) bool {
	return slices.ContainsFunc(m.charges, func(c *charge) bool { return c.due() > 0 && slices.Contains(c.funds.allocations, a) })
}

func (m *model) isOverBudget(c *charge) bool {
	return c.funds.payer != nil && m.spent(c.funds.payer.budgetIn(c.month)) > m.budgetOf(c.funds.payer)
}

// reprice gives a charge its present price. A reduction cancels write-offs, then debts, and then refunds in proportion.
func (m *model) reprice(c *charge) (refunded cents) {
	reduction, inShares := c.cost-m.costOf(c), c.isBehindInShares()
	if inShares && c.paid()+c.writtenOff > c.paidByOwnPayer() {
		m.leaveOpen("the price changes after others have covered the share of one account")
	}
	if c.paid() == c.cost { // nobody is behind: one of the accounts has paid more as a later payer
		inShares = false
	}
	m.setCost(c, m.costOf(c))
	if reduction < 0 {
		if c.project.removed {
			m.writeOff(c, c.due())
		}
		return 0
	}
	if inShares {
		return m.refundBeyondShares(c)
	}
	m.writeOff(c, -min(reduction, c.writtenOff))
	refunded = max(0, -c.due())
	m.refundInProportion([]*charge{c}, refunded)
	return refunded
}

// paidAsPayer returns what an account has paid as a payer, and not because somebody named it.
func (c *charge) paidAsPayer(a *account) (sum cents) {
	for _, p := range c.payments {
		if p.from == a && p.budget.project == c.funds.owner {
			sum += p.amount
		}
	}
	return sum
}

func (c *charge) paidByOwnPayer() (sum cents) {
	for _, a := range c.funds.payer.accounts {
		sum += c.paidAsPayer(a)
	}
	return sum
}

// isPaidByOthers reports whether funds have paid that are not the charge's own.
func (c *charge) isPaidByOthers() bool {
	var own cents
	for _, a := range c.funds.allocations {
		own += c.paidBy(a.account)
	}
	if c.funds.payer != nil {
		own += c.paidByOwnPayer()
	}
	return c.paid() > own
}

// isBehindInShares reports whether one account of the charge's payer has paid less of its share than another.
func (c *charge) isBehindInShares() bool {
	p := c.funds.payer
	return p != nil && p.shares != nil && 100*c.paidAsPayer(p.accounts[0]) != p.shares[0]*c.paidByOwnPayer()
}

// refundBeyondShares refunds what each account has paid beyond its share of the cost.
func (m *model) refundBeyondShares(c *charge) (refunded cents) {
	for i, a := range c.funds.payer.accounts {
		excess := c.paidBy(a) - m.fraction(c.cost, c.funds.payer.shares[i], 100)
		for _, p := range c.payments {
			if part := min(excess, p.amount); p.from == a && part > 0 {
				m.refund(c, p, part)
				excess, refunded = excess-part, refunded+part
			}
		}
	}
	return refunded
}

func (m *model) refundInProportion(all []*charge, amount cents) {
	if amount == 0 {
		return
	}
	paid := total(all, (*charge).paid)
	for _, c := range all {
		for _, p := range c.payments {
			part := m.fraction(amount, p.amount, paid)
			if own := c.funds.payer; own != nil && own.shares != nil && p.budget.project == nil {
				m.fraction(part, own.shares[0], 100) // what an allocation pays is divided by the payer's shares too
			}
			m.refund(c, p, part)
		}
	}
}

// refundLatest refunds an amount, starting with the latest payment.
func (m *model) refundLatest(all []*charge, amount cents) {
	for amount > 0 {
		var of *charge
		latest := &payment{}
		for _, c := range all {
			for _, p := range c.payments {
				if p.amount > 0 && p.sequence > latest.sequence {
					of, latest = c, p
				}
			}
		}
		part := min(amount, latest.amount)
		m.refund(of, latest, part)
		amount -= part
	}
}

func total(all []*charge, of func(*charge) cents) (sum cents) {
	for _, c := range all {
		sum += of(c)
	}
	return sum
}

// countPayers returns how many accounts have paid for some charges.
func countPayers(all []*charge) int {
	var accounts []*account
	for _, c := range all {
		for _, p := range c.payments {
			if p.amount > 0 && !slices.Contains(accounts, p.from) {
				accounts = append(accounts, p.from)
			}
		}
	}
	return len(accounts)
}
