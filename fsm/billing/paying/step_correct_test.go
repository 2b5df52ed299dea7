package paying

import (
	"cmp"
	"slices"

	"acquired/fsm/billing"
	pb "acquired/proto/acquired/v1"
)

// This file follows the section "Corrections" of docs/reference/settlement.md.

// billName is how a command names a bill.
type billName struct {
	Project, Resource string
	Month             hours
}

func (s subject) name() billName { return billName{s.project.path, s.resource, s.month} }

// find returns the bill of the project that has the path now, or nil.
func (n billName) find(m *model) *bill { return m.findBill(n.subject(m)) }

func (n billName) subject(m *model) subject {
	return subject{m.project(n.Project), n.Resource, n.Month}
}

// substitute names the account, if any, that takes this step's refunds for frozen and closed ones. It
// reports whether the account can be named.
func (m *model) substitute(name string) bool {
	m.refundTo = m.account(name)
	return name == "" || !m.refundTo.closed
}

// correct makes a change, and reports whether it leaves no account with a larger refund owed.
// With a substitute account, it must leave none at all.
func (m *model) correct(change func()) bool {
	before, failed := m.refundsOwed(), m.failedRefunds
	change()
	if m.failedRefunds > failed {
		return false
	}
	for key, owed := range m.refundsOwed() {
		if owed > before[key] {
			return false
		}
	}
	return m.refundTo == nil || !m.leftRefundOwed
}

// settleChanged settles bills, and then the current ones that show the corrections of the closed ones.
func (m *model) settleChanged(changed []*bill) { m.settleOnce(changed, m.showingCorrections(changed)) }

// showingCorrections leaves out free bills, whose changes are not billed.
func (m *model) showingCorrections(changed []*bill) (current []*bill) {
	for _, b := range changed {
		isFree := len(b.itemsIn("")) == len(b.items)
		if m.isClosed(b.month) && !isFree {
			current = append(current, m.openBill(subject{b.project, b.resource, m.firstOpenMonth()}))
		}
	}
	return current
}

// settleOnce settles each bill where it is first listed.
func (m *model) settleOnce(lists ...[]*bill) {
	all := slices.Concat(lists...)
	for i, b := range all {
		if !slices.Contains(all[:i], b) {
			m.settle(b)
		}
	}
}

type refundKey struct {
	bill    *bill
	account *account
}

func (m *model) refundsOwed() map[refundKey]cents {
	owed := make(map[refundKey]cents)
	for _, b := range m.bills {
		for a, amount := range b.released {
			owed[refundKey{b, a}] = amount
		}
	}
	return owed
}

// settle is usage settle.
type settle struct{ Project, RefundTo string }

func (s settle) apply(c *centre, _ *model) error {
	return do(c, billing.Settle, &pb.SettleUsageRequest{Project: s.Project, RefundTo: c.pathOf(s.RefundTo)})
}

func (s settle) predict(m *model) bool {
	if !m.substitute(s.RefundTo) {
		return false
	}
	for _, p := range m.projects {
		if p.path == s.Project && (!p.removed || m.refundTo != nil) { // a substitute also takes the refunds of removed projects
			m.settleProject(p)
		}
	}
	return m.refundTo == nil || !m.leftRefundOwed
}

// void takes back a record.
type void struct{ ID, RefundTo string }

func (s void) record(m *model) *record {
	return find(m.records, func(r *record) bool { return r.id == s.ID && !r.voided })
}

func (s void) fits(m *model) bool { return s.record(m) != nil }

func (s void) apply(c *centre, m *model) error {
	source, id := "meter", s.ID
	if sale, isSale := c.sales[s.ID]; isSale {
		source, id = "sale", sale
	}
	return do(c, billing.Void, &pb.VoidUsageRequest{
		Resource: s.record(m).bill.resource, Source: source, Ids: []string{id}, Reason: "wrong", RefundTo: c.pathOf(s.RefundTo),
	})
}

// remove voids a record, and counts the others of that moment again. It returns the bills whose gauges that touches.
func (m *model) remove(r *record) []*bill {
	p := r.bill.project
	others := filter(m.recordsOf(p, r.bill.resource), func(other *record) bool { return other != r && other.last == r.last })
	changed := m.changeLevels(p, r.last, func() {
		for _, one := range append(others, r) {
			one.voided = true
		}
	})
	for _, other := range others {
		changed = append(changed, m.changeLevels(p, r.last, func() { other.voided = false })...)
	}
	return changed
}

func (s void) predict(m *model) bool {
	r := s.record(m)
	accepted := m.keepsRecordsOf(r.last) && m.substitute(s.RefundTo) && m.correct(func() {
		existing := m.billsWithItems()
		var changed []*bill
		if r.amount != 0 {
			changed = append(changed, r.bill)
		}
		if r.bill.lastGaugeItem() != nil {
			m.accrue(r.bill)
			m.recount(r.bill.project, machine)
		}
		changed = append(changed, m.remove(r)...)
		m.separateBefore(r, existing, append(slices.Clone(changed), r.bill))
		recounted := m.recount(r.bill.project, r.bill.resource)
		r.leaveCredits()
		current := m.showingCorrections(slices.Concat(changed, recounted))
		if r.peak != 0 {
			changed = append(changed, r.bill)
		}
		m.settleOnce(changed, recounted, current)
	})
	return accepted && !(r.bill.project.removed && m.levelAt(r.bill.project, m.now) > 0)
}

// stop is usage stop for a project's machine, as of some time ago.
type stop struct {
	Project  string
	Ago      hours
	RefundTo string
}

func (s stop) fits(m *model) bool { return m.now-s.Ago >= m.project(s.Project).since }

func (s stop) apply(c *centre, m *model) error {
	return do(c, billing.Stop, &pb.StopUsageRequest{
		Resource: machine, Project: s.Project, Instance: "one", AtUnixNanos: (m.now - s.Ago).nanos(), Reason: "forgotten", RefundTo: c.pathOf(s.RefundTo),
	})
}

func (s stop) predict(m *model) bool {
	p, at := m.project(s.Project), m.now-s.Ago
	isLater := func(r *record) bool { return r.last > at }
	restarted := m.levelAt(p, m.now) > 0 && slices.ContainsFunc(m.recordsOf(p, machine), isLater)
	if m.levelAt(p, at) == 0 || restarted || !m.keepsRecordsOf(at) {
		return false
	}
	return m.substitute(s.RefundTo) && m.correct(func() {
		existing := m.billsWithItems()
		r := &record{span: span{at, at}}
		changed := m.changeLevels(p, at, func() { m.count(p, machine, r) })
		m.separateBefore(r, existing, append(slices.Clone(changed), r.bill))
		m.recount(p, machine)
		m.settleChanged(changed)
	})
}

// correctPrice replaces a price for one month.
type correctPrice struct {
	Resource, Metric, Asset, Class string
	Month                          hours
	Price                          mills
}

func (s correctPrice) apply(c *centre, _ *model) error {
	return do(c, billing.CorrectPrice, &pb.CorrectPriceRequest{
		Resource: s.Resource, Name: "basic", Metric: s.Metric, Asset: s.Asset, Class: s.Class, Price: s.Price.String(),
		FromUnixNanos: s.Month.nanos(), Reason: "typo",
	})
}

func (s correctPrice) predict(m *model) bool {
	m.corrected[priceKey{s.Resource, s.Metric, s.Asset, s.Class, s.Month}] = s.Price
	hasLine := func(q lineQuantity) bool { return q.line == line{s.Metric, s.Month} }
	bills := filter(m.bills, func(b *bill) bool {
		hasSum := func(it *item) bool { return s.Metric == "amount" && !it.isGauge() && it.time.last.month() == s.Month }
		return b.resource == s.Resource && (slices.ContainsFunc(b.quantities(), hasLine) || slices.ContainsFunc(b.items, hasSum))
	})
	for _, b := range bills {
		m.priceItems(b)
	}
	m.settleChanged(sorted(bills, func(a, b *bill) int {
		return cmp.Or(cmp.Compare(a.project.path, b.project.path), cmp.Compare(a.month, b.month))
	}))
	return s.Month <= m.now
}

// writeOff cancels the debts of a bill, or makes them due again.
type writeOff struct {
	Bill billName
	Undo bool
}

func (s writeOff) apply(c *centre, _ *model) error {
	return do(c, billing.WriteOff, &pb.WriteOffRequest{
		Project: s.Bill.Project, Resource: s.Bill.Resource, MonthUnixNanos: s.Bill.Month.nanos(), Undo: s.Undo, Reason: "hopeless",
	})
}

func (s writeOff) predict(m *model) bool {
	b := s.Bill.find(m)
	if b == nil {
		return false
	}
	var amount cents
	if s.Undo {
		m.update(b)
		m.trim(b)
		for _, it := range b.items {
			amount += it.writtenOff
			m.addWriteOff(b, it, -it.writtenOff)
		}
		b.setCosts()
	} else {
		m.settle(b)
		b.separateRounding()
		amount = b.due()
		m.writeOffDebts(b)
	}
	m.pay(b)
	return amount > 0
}

// credit gives back an amount of a bill in one asset or, without an amount, all of it.
type credit struct {
	Bill     billName
	Asset    string
	Amount   cents
	RefundTo string
	// Day is a time in the only day that is credited, or 0.
	Day hours
}

// optional formats an amount that is left out if it is 0.
func optional(amount cents) string {
	if amount == 0 {
		return ""
	}
	return amount.String()
}

func (s credit) apply(c *centre, _ *model) error { return do(c, billing.Credit, s.request(c)) }

func (s credit) request(c *centre) *pb.CreditRequest {
	return &pb.CreditRequest{
		Project: s.Bill.Project, Resource: s.Bill.Resource, MonthUnixNanos: s.Bill.Month.nanos(), DayUnixNanos: s.Day.nanos(),
		Asset: s.Asset, Amount: optional(s.Amount), Reason: "outage", RefundTo: c.pathOf(s.RefundTo),
	}
}

func (s credit) predict(m *model) bool {
	if !m.substitute(s.RefundTo) {
		return false
	}
	b, given, refunded := s.Bill.find(m), cents(0), true
	m.credits = append(m.credits, s)
	owesNoMore := m.correct(func() {
		if b != nil {
			m.update(b)
			m.trim(b)
			b.separateRounding()
		}
		for _, asset := range assets {
			if s.Asset != "" && asset != s.Asset {
				continue
			}
			part := creditPart{number: len(m.credits), day: s.Day.midnight(), moves: s.Amount > 0, amount: cmp.Or(s.Amount, unlimited)}
			if b != nil {
				given += m.creditItems(b, asset, part)
			}
			purchases := s.purchases(m, asset)
			part.amount = min(part.amount-given, total(purchases, (*purchase).paid))
			refunded = refunded && m.creditPurchases(purchases, part)
			given += part.amount
		}
		if b != nil {
			m.giveSpareCredits(b)
			m.pay(b)
		}
	})
	return owesNoMore && refunded && given > 0 && given >= s.Amount
}

// purchases returns the jobs or prepaid terms that the credit can refund.
func (s credit) purchases(m *model, asset string) []*purchase {
	if s.Day != 0 {
		return nil
	}
	return m.purchasesIn(s.Bill.subject(m), asset)
}

// undoCredit takes back an amount of the credits for a month or a day or, without an amount, all of them.
type undoCredit credit

func (s undoCredit) apply(c *centre, _ *model) error {
	req := credit(s).request(c)
	req.Undo = true
	return do(c, billing.Credit, req)
}

func (s undoCredit) predict(m *model) bool {
	b, undone, charged := s.Bill.find(m), cents(0), true
	if b != nil {
		m.update(b)
		m.trim(b)
	}
	for _, asset := range filter(assets, func(asset string) bool { return s.Asset == "" || asset == s.Asset }) {
		isNamed := func(g givenPart) bool { return g.day == s.Day.midnight() }
		amount, ok := m.undoCredits(b, m.givenCredits(s.Bill.subject(m), asset), isNamed, cmp.Or(s.Amount, unlimited))
		undone, charged = undone+amount, charged && ok
	}
	if b != nil {
		b.setCosts()
		m.pay(b)
	}
	return charged && undone > 0 && undone >= s.Amount
}

// payDebts pays what a project and its subprojects owe, oldest first, from an allocation or an account.
type payDebts struct{ Project, Allocation, Account string }

func (s payDebts) fits(m *model) bool { return s.Allocation == "" || m.unended(s.Allocation) != nil }

func (s payDebts) apply(c *centre, _ *model) error {
	return do(c, billing.PayDebts, &pb.PayDebtsRequest{Project: s.Project, Allocation: c.allocation(s.Allocation).GetId(), Account: c.pathOf(s.Account)})
}

func (s payDebts) predict(m *model) bool {
	from, covered := m.account(cmp.Or(s.Account, s.Allocation)), scope(nil)
	if a := m.allocationOf(from); a != nil {
		covered = a.resources
	}
	due := func(b *bill) cents { return total(b.itemsIn(from.asset), (*item).due) }
	bills := filter(m.bills, func(b *bill) bool {
		if !isWithin(b.project.path, s.Project) || !covered.covers(b.resource) {
			return false
		}
		restorePayments := b.savePayments()
		m.trim(b) // after a lower cost, one share can be due while the others have paid too much
		if due(b) == 0 {
			restorePayments() // the bill is not settled, so its payments still count against budgets
			return false
		}
		return true
	})
	bills = sorted(bills, func(a, b *bill) int { return cmp.Compare(a.month, b.month) })
	m.settle(bills...)
	before := total(bills, due)
	unpaid := filter(bills, func(b *bill) bool { return b.due() > 0 })
	for _, b := range bills {
		m.update(b)
		m.trim(b)
		if slices.Contains(unpaid, b) {
			b.separateRounding()
		}
		(&settlement{model: m, bill: b, named: from}).run()
	}
	return len(bills) > 0 && !from.closed && (before == 0 || total(bills, due) < before)
}
