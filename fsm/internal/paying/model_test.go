package paying

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// cents is an amount of either asset.
type cents int64

const (
	dollar    cents = 100
	unlimited cents = 1 << 50
)

func (c cents) String() string {
	if c < 0 {
		return "-" + (-c).String()
	}
	return fmt.Sprintf("%d.%02d", c/100, c%100)
}

// day counts the days since 1970. Everything in a history happens at midnight.
type day int

const never day = 1 << 20

func dayOf(t time.Time) day { return day(t.Unix() / 86400) }

func (d day) time() time.Time { return time.Unix(int64(d)*86400, 0).UTC() }
func (d day) nanos() int64    { return d.time().UnixNano() }
func (d day) month() day      { return d - day(d.time().Day()-1) }
func (d day) plusMonth() day  { return dayOf(d.time().AddDate(0, 1, 0)) }
func (d day) nextMonth() day  { return d.month().plusMonth() }

func (d day) String() string {
	if d == 0 {
		return "-"
	}
	return d.time().Format("Jan02")
}

// model is what the rules say about a history.
type model struct {
	// contrary makes the other choice wherever the rules leave one.
	contrary bool
	// undecided says why the rules do not determine the result of the last step, and refused that
	// they refuse it. The model is unusable after either.
	undecided string
	refused   bool

	today day
	// sequence orders everything that happens on one day.
	sequence     int
	accounts     []*account
	projects     []*group
	allocations  []*allocation
	charges      []*charge
	reservations []*reservation
	corrected    map[priceKey]cents
	entries      map[entryKey]cents
}

// account is an account of the ledger.
type account struct {
	name, asset   string
	balance, held cents
}

func (a *account) free() cents { return a.balance - a.held }

// group is a project. One that is created again under the same path is another group.
type group struct {
	path    string
	parent  *group
	born    int
	since   day
	removed bool
	payers  []*payer
	// budgets are all payers in the order in which they were set, except those that were replaced before they began.
	budgets []*payer
	classes []classPeriod
	// level is that of its one machine, which was last reported on the day levelSince.
	level      int64
	levelSince day
}

// charge is one record, one day of a gauge, or what a reservation paid at one time.
type charge struct {
	id          string
	project     *group
	resource    string
	first, last day
	// month is that of its bill: the month of its end or, if that was closed when it was counted, the current one.
	month    day
	sequence int
	quantity int64
	class    string
	funds    funds
	// fundsSince and fundsSequence are the first of any usage on its bill that has the same funds and class.
	fundsSince    day
	fundsSequence int

	cost, credited, writtenOff cents
	payments                   []*payment
	// blurred reports that a change to the whole bill left open which of its payments belong to this charge.
	blurred bool
	// repriced reports that its price was corrected together with that of others.
	repriced bool
	// sharedLater reports that a later payer has paid for it in shares.
	sharedLater bool
	// restored reports that its write-off was undone.
	restored bool
	// paidByName is set if payDebts has paid some of it.
	paidByName bool
}

// payment is what an account paid for a charge, less refunds.
type payment struct {
	from     *account
	budget   budgetKey
	amount   cents
	sequence int
}

// budgetKey names a monthly budget. It is zero where none applies.
type budgetKey struct {
	project *group
	month   day
	asset   string
}

type priceKey struct {
	resource, asset, class string
	month                  day
}

// entryKey names a figure of a statement, without those of subprojects.
type entryKey struct {
	project *group
	month   day
	asset   string
	figure  figure
}

type figure int

const (
	charges figure = iota
	corrections
	writtenOff
	payments
)

func newModel(contrary bool) *model {
	m := &model{contrary: contrary, today: firstDay, corrected: make(map[priceKey]cents), entries: make(map[entryKey]cents)}
	for _, a := range openingAccounts {
		m.accounts = append(m.accounts, &a)
	}
	for _, path := range projectPaths {
		m.createProject(path)
	}
	return m
}

func (m *model) leaveOpen(why string) {
	if m.undecided == "" {
		m.undecided = why
	}
}

func (m *model) next() int {
	m.sequence++
	return m.sequence
}

// find returns the first element that matches, or nil.
func find[T any](all []*T, matches func(*T) bool) *T {
	if i := slices.IndexFunc(all, matches); i >= 0 {
		return all[i]
	}
	return nil
}

func filter[T any](all []T, matches func(T) bool) (some []T) {
	for _, one := range all {
		if matches(one) {
			some = append(some, one)
		}
	}
	return some
}

func (m *model) account(name string) *account {
	return find(m.accounts, func(a *account) bool { return a.name == name })
}

// project returns the project that has a path now, or nil.
func (m *model) project(path string) *group {
	return find(m.projects, func(p *group) bool { return p.path == path && !p.removed })
}

func (m *model) createProject(path string) *group {
	p := &group{path: path, born: m.next(), parent: m.project(path[:strings.LastIndex(path, "/")])}
	m.projects = append(m.projects, p)
	return p
}

func isWithin(path, top string) bool {
	rest, ok := strings.CutPrefix(path, top)
	return ok && (rest == "" || rest[0] == '/')
}

// isClosed reports whether a month has closed, which it does two days after its end.
func (m *model) isClosed(month day) bool { return m.today > month.nextMonth()+2 }

// price returns what one unit costs.
func (m *model) price(resource, asset, class string, month day) cents {
	if _, special := listPrices[priceKey{resource, asset, class, 0}]; !special {
		class = ""
	}
	if price, ok := m.corrected[priceKey{resource, asset, class, month}]; ok {
		return price
	}
	return listPrices[priceKey{resource, asset, class, 0}]
}

// fraction returns amount × part ÷ whole.
func (m *model) fraction(amount, part, whole cents) cents {
	if amount*part%whole != 0 {
		m.leaveOpen("a cent would be split")
	}
	return amount * part / whole
}

func (c *charge) isLate() bool { return c.month > c.last }

func (c *charge) paid() (sum cents) {
	for _, p := range c.payments {
		sum += p.amount
	}
	return sum
}

func (c *charge) paidBy(a *account) (sum cents) {
	for _, p := range c.payments {
		if p.from == a {
			sum += p.amount
		}
	}
	return sum
}

func (c *charge) due() cents { return c.cost - c.credited - c.writtenOff - c.paid() }

// chargesOf returns what a project was charged for a resource in a month, oldest first.
func (m *model) chargesOf(p *group, resource string, month day) []*charge {
	all := filter(m.charges, func(c *charge) bool { return c.project == p && c.resource == resource && c.month == month })
	slices.SortStableFunc(all, m.compareAge)
	return all
}

func (m *model) billOf(c *charge) []*charge { return m.chargesOf(c.project, c.resource, c.month) }

// enter adds to a figure of the statement of a month.
func (m *model) enter(c *charge, month day, f figure, amount cents) {
	if amount != 0 {
		m.entries[entryKey{c.project, month, c.funds.asset, f}] += amount
	}
}

// setCost changes what a charge costs. The statement of a closed month never changes.
func (m *model) setCost(c *charge, cost cents) {
	switch {
	case m.isClosed(c.month):
		m.enter(c, m.today.month(), corrections, cost-c.cost)
	case c.isLate():
		m.enter(c, c.month, corrections, cost-c.cost)
	default:
		m.enter(c, c.month, charges, cost-c.cost)
	}
	c.cost = cost
}

func (m *model) costOf(c *charge) cents {
	return cents(c.quantity) * m.price(c.resource, c.funds.asset, c.class, c.last.month())
}

// count adds a charge for usage, with the funds and the class of its time.
func (m *model) count(id string, p *group, resource string, first, last day, quantity int64) *charge {
	c := &charge{id: id, project: p, resource: resource, first: first, last: last, quantity: quantity, sequence: m.next()}
	if c.month = last.month(); m.isClosed(c.month) {
		c.month = m.today.month()
	}
	c.funds, c.class = m.fundsOf(c)
	m.setCost(c, m.costOf(c))
	m.charges = append(m.charges, c)
	m.noteFunds(c)
	return c
}

// noteFunds must be called when a charge has received its funds.
func (m *model) noteFunds(c *charge) {
	alike := filter(m.charges, func(other *charge) bool {
		return other.month == c.month && other.project == c.project && other.resource == c.resource && other.class == c.class && other.funds.equal(c.funds)
	})
	since := c.first
	for _, other := range alike {
		since = min(since, other.first)
	}
	for _, other := range alike {
		other.fundsSince, other.fundsSequence = since, alike[0].sequence
	}
}

func (m *model) writeOff(c *charge, amount cents) {
	c.writtenOff += amount
	m.enter(c, m.today.month(), writtenOff, amount)
}

func move(from, to *account, amount cents) {
	from.balance -= amount
	to.balance += amount
}

func (m *model) pay(c *charge, from *account, budget budgetKey, amount cents) {
	if amount <= 0 {
		return
	}
	move(from, m.account(incomeIn(from.asset)), amount)
	c.payments = append(c.payments, &payment{from, budget, amount, m.next()})
	m.enter(c, m.today.month(), payments, amount)
}

func (m *model) refund(c *charge, p *payment, amount cents) {
	move(m.account(incomeIn(p.from.asset)), p.from, amount)
	p.amount -= amount
	m.enter(c, m.today.month(), payments, -amount)
}

// spent returns what counts against a budget: payments and open holds.
func (m *model) spent(budget budgetKey) (sum cents) {
	for _, c := range m.charges {
		for _, p := range c.payments {
			if p.budget == budget {
				sum += p.amount
			}
		}
	}
	for _, r := range m.reservations {
		for _, h := range r.holds {
			if h.budget == budget {
				sum += h.amount
			}
		}
	}
	return sum
}

// agreesWith reports whether two models have the same money in the same places, for the same charges.
func (m *model) agreesWith(other *model) bool {
	sameAccount := func(a, b *account) bool { return *a == *b }
	sameAllocation := func(a, b *allocation) bool {
		return *a.account == *b.account && a.returned == b.returned && a.carriedOut == b.carriedOut
	}
	sameCharge := func(a, b *charge) bool {
		if a.cost != b.cost || a.credited != b.credited || a.writtenOff != b.writtenOff || a.paid() != b.paid() {
			return false
		}
		for _, p := range a.payments {
			if a.paidLike(p) != b.paidLike(p) {
				return false
			}
		}
		return true
	}
	return m.refused == other.refused && slices.EqualFunc(m.accounts, other.accounts, sameAccount) &&
		slices.EqualFunc(m.allocations, other.allocations, sameAllocation) && slices.EqualFunc(m.charges, other.charges, sameCharge)
}

// paidLike returns what the account of a payment paid against its budget. The payment may be of another model.
func (c *charge) paidLike(like *payment) (sum cents) {
	for _, p := range c.payments {
		if p.from.name == like.from.name && p.budget.month == like.budget.month && p.budget.owner() == like.budget.owner() {
			sum += p.amount
		}
	}
	return sum
}

func (b budgetKey) owner() string {
	if b.project == nil {
		return ""
	}
	return b.project.path
}
