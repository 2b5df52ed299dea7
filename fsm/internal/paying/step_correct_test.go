package paying

import (
	"cmp"
	"slices"

	"acquired/fsm/job"
	"acquired/fsm/usage"
	pb "acquired/proto/acquired/v1"
)

// bill names what a project was charged for a resource in a month.
type bill struct {
	Project, Resource string
	Month             day
}

func (b bill) charges(m *model) []*charge {
	return m.chargesOf(m.project(b.Project), b.Resource, b.Month)
}

// void takes back a record.
type void struct{ ID, Resource string }

func (s void) predict(m *model) {
	c := find(m.charges, func(c *charge) bool { return c.id == s.ID && c.quantity > 0 })
	if c == nil {
		m.leaveOpen(nothingToDo)
		return
	}
	m.undo(c)
	m.settle(false)
}

func (s void) apply(c *centre, _ *model) error {
	return do(c, usage.Void, &pb.VoidUsageRequest{Resource: s.Resource, Source: "meter", Ids: []string{s.ID}, Reason: "wrong"})
}

// correctPrice replaces a price for one month.
type correctPrice struct {
	Resource, Asset, Class string
	Month                  day
	Price                  cents
}

func (s correctPrice) predict(m *model) {
	if s.Month > m.today || s.Price == m.price(s.Resource, s.Asset, s.Class, s.Month) {
		m.leaveOpen(nothingToDo)
	}
	m.corrected[priceKey{s.Resource, s.Asset, s.Class, s.Month}] = s.Price
	var changed [][]*charge
	for _, p := range m.projects {
		for month := s.Month; month <= m.today; month = month.nextMonth() {
			all := m.chargesOf(p, s.Resource, month)
			all = filter(all, func(c *charge) bool { return c.funds.asset == s.Asset && c.quantity > 0 })
			if slices.ContainsFunc(all, func(c *charge) bool { return c.cost != m.costOf(c) }) {
				m.repriceBill(all)
				changed = append(changed, all)
			}
		}
	}
	m.settle(false)
	for _, all := range changed {
		blurIfMixed(all)
	}
}

// repriceBill applies a new price to each charge. That is only the same as to apply it to their sum if
// no charge gets a refund while another has something that could be cancelled instead.
func (m *model) repriceBill(all []*charge) {
	paidByOthers := slices.ContainsFunc(all, (*charge).isPaidByOthers)
	due, payers := total(all, (*charge).due), countPayers(all)
	writtenOff := total(all, func(c *charge) cents { return c.writtenOff })
	if total(all, func(c *charge) cents { return c.credited }) > 0 {
		m.leaveOpen("the price of a credited bill is corrected")
		return
	}
	if due > 0 && writtenOff > 0 && total(all, m.costOf) < total(all, func(c *charge) cents { return c.cost }) {
		m.leaveOpen("a lower price could cancel a debt or a write-off")
	}
	blurIfMixed(all)
	if payers > 1 && slices.ContainsFunc(all, func(c *charge) bool { return c.cost == m.costOf(c) }) {
		m.leaveOpen("a price changes for some usage of a bill that several accounts have paid")
	}
	if due > 0 && slices.ContainsFunc(all, m.isOverBudget) {
		m.leaveOpen("the price of an unpaid bill changes under a budget that is exceeded")
	}
	var refunded cents
	for _, c := range all {
		refunded += m.reprice(c)
		c.repriced = len(all) > 1
	}
	if refunded > 0 && len(all) > 1 && (writtenOff > 0 || due > 0 && (payers > 1 || paidByOthers)) {
		m.leaveOpen("a lower price refunds one record of a bill, and another is unpaid")
	}
}

// blurIfMixed marks charges that have changed together, unless one account has paid them in full.
func blurIfMixed(all []*charge) {
	isMixed := countPayers(all) > 1 || total(all, func(c *charge) cents { return c.cost - c.paid() }) > 0 && countPayers(all) > 0
	isPartlyWrittenOff := total(all, (*charge).due) > 0 && total(all, func(c *charge) cents { return c.writtenOff }) > 0
	for _, c := range all {
		c.blurred = c.blurred || (isMixed || isPartlyWrittenOff) && len(all) > 1
	}
}

func (s correctPrice) apply(c *centre, _ *model) error {
	return do(c, usage.CorrectPrice, &pb.CorrectPriceRequest{
		Resource: s.Resource, Name: "basic", Metric: "amount", Asset: s.Asset, Class: s.Class, Price: s.Price.String(),
		FromUnixNanos: s.Month.nanos(), Reason: "typo",
	})
}

// writeOff cancels the debts of a bill, or makes them due again.
type writeOff struct {
	Bill bill
	Undo bool
}

func (s writeOff) predict(m *model) {
	m.refused = true
	for _, c := range s.Bill.charges(m) {
		amount := c.due()
		if s.Undo {
			amount = -c.writtenOff
			c.restored = c.restored || amount != 0
		}
		m.writeOff(c, amount)
		m.refused = m.refused && amount == 0
	}
	m.settle(false)
}

func (s writeOff) apply(c *centre, _ *model) error {
	return do(c, usage.WriteOff, &pb.WriteOffRequest{
		Project: s.Bill.Project, Resource: s.Bill.Resource, MonthUnixNanos: s.Bill.Month.nanos(), Undo: s.Undo, Reason: "hopeless",
	})
}

// credit gives back an amount of a bill in one asset or, without an amount, all of it.
type credit struct {
	Bill   bill
	Asset  string
	Amount cents
}

func (s credit) predict(m *model) {
	all := filter(s.Bill.charges(m), func(c *charge) bool { return c.cost > 0 && (s.Amount == 0 || c.funds.asset == s.Asset) })
	creditable := total(all, (*charge).due) + total(all, (*charge).paid)
	if creditable == 0 {
		m.leaveOpen(nothingToDo)
	}
	if m.refused = s.Amount > creditable; m.refused {
		return
	}
	rest := cmp.Or(s.Amount, creditable)
	if !m.contrary { // which debt is cancelled first
		slices.Reverse(all)
	}
	for _, c := range all {
		cancelled := min(rest, c.due())
		m.credit(c, cancelled)
		rest -= cancelled
		c.blurred = true
	}
	isShared := func(c *charge) bool { return c.sharedLater || c.funds.payer != nil && c.funds.payer.shares != nil }
	onlySharedLater := len(all) == 1 && all[0].sharedLater && len(all[0].payments) == 2 && all[0].funds.payer == nil
	if rest > 0 && rest < total(all, (*charge).paid) && slices.ContainsFunc(all, isShared) && !onlySharedLater {
		m.leaveOpen("a credit refunds a part of a shared cost")
	}
	severalPaid := countPayers(all) > 1 || slices.ContainsFunc(all, (*charge).isPaidByOthers)
	hasOtherFunds := func(c *charge) bool { return !c.funds.equal(all[0].funds) || c.class != all[0].class }
	if rest > 0 && rest < total(all, (*charge).paid) && severalPaid && slices.ContainsFunc(all, hasOtherFunds) {
		m.leaveOpen("a credit refunds a part of a bill with several funds")
	}
	isRestored := func(c *charge) bool { return c.restored }
	isOutOfOrder := slices.ContainsFunc(all, isRestored) || wereCountedOutOfOrder(all)
	if rest > 0 && rest < total(all, (*charge).paid) && severalPaid && isOutOfOrder {
		m.leaveOpen("a credit refunds a part of a bill whose latest payment is not for its latest usage")
	}
	ofCaptures := s.Bill.Resource == cluster || s.Bill.Resource == storage
	paid := make(map[*charge]cents)
	for _, c := range all {
		paid[c] = c.paid()
	}
	if onlySharedLater || ofCaptures && (len(all) == 1 || m.contrary) {
		m.refundInProportion(all, rest)
	} else {
		m.refundLatest(all, rest)
	}
	for _, c := range all {
		m.credit(c, paid[c]-c.paid())
	}
	m.settle(false)
}

// wereCountedOutOfOrder reports whether some usage was counted after newer usage.
func wereCountedOutOfOrder(all []*charge) bool {
	asCounted := slices.SortedFunc(slices.Values(all), func(a, b *charge) int { return cmp.Compare(a.sequence, b.sequence) })
	return !slices.IsSortedFunc(asCounted, func(a, b *charge) int { return cmp.Compare(a.first, b.first) })
}

func (m *model) credit(c *charge, amount cents) {
	c.credited += amount
	m.enter(c, m.today.month(), corrections, -amount)
}

// optional formats an amount that is left out if it is 0.
func optional(amount cents) string {
	if amount == 0 {
		return ""
	}
	return amount.String()
}

func (s credit) apply(c *centre, _ *model) error {
	req := &pb.CreditRequest{Project: s.Bill.Project, Resource: s.Bill.Resource, MonthUnixNanos: s.Bill.Month.nanos(), Reason: "outage"}
	if s.Amount > 0 {
		req.Amount, req.Asset = s.Amount.String(), s.Asset
	}
	return do(c, usage.Credit, req)
}

// refundJob gives back an amount of what a job cost or, without an amount, the rest.
type refundJob struct {
	ID     string
	Amount cents
}

func (s refundJob) predict(m *model) {
	c := find(m.charges, func(c *charge) bool { return c.id == s.ID })
	if c == nil || c.paid() == 0 {
		m.leaveOpen(nothingToDo)
		return
	}
	if m.refused = s.Amount > c.paid(); m.refused {
		return
	}
	m.refundInProportion([]*charge{c}, cmp.Or(s.Amount, c.paid()))
	m.credit(c, c.due())
	m.settle(true)
}

func (s refundJob) apply(c *centre, _ *model) error {
	return do(c, job.Refund, &pb.RefundJobRequest{Id: c.jobs[s.ID].Id, Amount: optional(s.Amount), Reason: "a faulty node"})
}

// payDebts pays what a project and its subprojects owe, oldest first, from an allocation or an account.
type payDebts struct{ Project, Allocation, Account string }

func (s payDebts) predict(m *model) {
	from, resources := m.account(s.Account), scope(nil)
	owner := m.project(s.Project)
	if s.Allocation != "" {
		a := m.unended(s.Allocation)
		if a == nil || a.owner.path != s.Project || a.start > m.today {
			m.leaveOpen(nothingToDo)
			return
		}
		from, resources = a.account, a.resources
	}
	debts := filter(m.debts(false), func(c *charge) bool {
		return isWithin(c.project.path, s.Project) && c.funds.asset == from.asset && resources.covers(c.resource)
	})
	if len(debts) == 0 || from.free() == 0 {
		m.leaveOpen(nothingToDo)
	}
	slices.SortStableFunc(debts, func(a, b *charge) int { return cmp.Compare(a.month, b.month) })
	for _, c := range debts {
		c.paidByName = c.paidByName || from.free() > 0
		if s.Allocation != "" {
			m.collectFromAllowance(c, owner, from, budgetKey{}, c.due())
		}
		m.pay(c, from, budgetKey{}, min(c.due(), from.free()))
	}
	m.settle(false)
}

func (s payDebts) apply(c *centre, _ *model) error {
	req := &pb.PayDebtsRequest{Project: s.Project, Allocation: c.allocations()[s.Allocation].GetId()}
	if s.Account != "" {
		req.Account = accountPath(s.Account)
	}
	return do(c, usage.PayDebts, req)
}

// reassign charges a bill to the funds that the present dates give it.
type reassign struct{ Bill bill }

func (s reassign) predict(m *model) {
	changes := false
	var keepPayer []*charge
	var left, joined []funds
	severalPaid := countPayers(s.Bill.charges(m)) > 1
	for _, c := range s.Bill.charges(m) {
		f, class := m.fundsOf(c)
		if c.quantity == 0 {
			continue
		}
		if c.credited > 0 || c.writtenOff > 0 || f.asset == "" || c.funds.asset == "" {
			m.leaveOpen("a bill is reassigned that is credited, written off or uncharged")
		}
		moves := !f.equal(c.funds) || class != c.class
		if moves {
			left, joined = append(left, c.funds), append(joined, f)
		}
		if changes = changes || moves; !moves && m.contrary { // whether the other charges are paid again too
			continue
		}
		stays := func(other *charge) bool {
			now, _ := m.fundsOf(other)
			return other.funds.equal(c.funds) && now.equal(c.funds)
		}
		if moves && c.repriced && severalPaid && slices.ContainsFunc(s.Bill.charges(m), stays) {
			m.leaveOpen("some usage is reassigned after several accounts have paid a new price for its whole bill")
		}
		staysDue := func(other *charge) bool { return other.due() > 0 && stays(other) }
		if moves && c.paidByName && slices.ContainsFunc(s.Bill.charges(m), staysDue) {
			m.leaveOpen("a payment of debts could be refunded, or pay the debt that a reassignment leaves behind")
		}
		if c.paid() > 0 && c.resource == slurm && m.allowanceOf(f.owner) != nil {
			m.leaveOpen("reassigned usage could be paid again from its refund or from an allowance")
		}
		if slices.ContainsFunc(f.allocations, func(a *allocation) bool { return a.carriedOut > 0 }) {
			m.leaveOpen("reassigned usage needs what was carried over")
		}
		if f.payer != nil && slices.ContainsFunc(f.payer.accounts, func(a *account) bool { return c.paidBy(a) > 0 }) {
			keepPayer = append(keepPayer, c)
		}
		for _, p := range c.payments {
			m.refund(c, p, p.amount)
		}
		m.setCost(c, 0)
		c.funds, c.class, c.sequence = f, class, m.next()
		m.noteFunds(c)
		m.setCost(c, m.costOf(c))
	}
	if slices.ContainsFunc(joined, func(f funds) bool { return slices.ContainsFunc(left, f.equal) }) {
		m.leaveOpen("some usage leaves funds that other usage joins")
	}
	if !changes {
		m.leaveOpen(nothingToDo)
	}
	m.settle(false)
	blurIfMixed(s.Bill.charges(m))
	if len(keepPayer) > 0 && total(s.Bill.charges(m), (*charge).due) > 0 {
		m.leaveOpen("an account cannot pay again for reassigned usage that it had paid")
	}
}

func (s reassign) apply(c *centre, _ *model) error {
	return do(c, usage.Reassign, &pb.ReassignRequest{
		Project: s.Bill.Project, Resource: s.Bill.Resource, MonthUnixNanos: s.Bill.Month.nanos(), Reason: "the dates were wrong",
	})
}
