package paying

import (
	"cmp"
	"slices"
)

// This file follows the sections "Items" and "Costs" of docs/reference/settlement.md.

// record is a usage record. The model keeps it for ever.
type record struct {
	id string
	span
	// amount is a sum, peak a maximum, and level the size of a machine from now on.
	amount, peak, level int64
	voided              bool
	bill                *bill
	item                *item
	// creditsBefore is how many credits had been given when it was counted.
	creditsBefore int
}

type bill struct {
	subject
	// items are in the order in which they are paid.
	items []*item
	// charged is what the statements show of it, by asset.
	charged map[string]cents
	// saved is what tiers have taken off.
	saved map[savingKey]int64
	// released is money that the bill has collected, and that covers nothing. owed is what the last settlement left of it.
	released, owed map[*account]cents
	// next is when the cluster settles it, or 0.
	next hours
	// firstReport is when the gauge was first reported for this month, or 0 if it ran into it.
	firstReport hours
	// unpaidSales has the funds of each sale that left a debt.
	unpaidSales []funds
	// isCorrected says that the days of each grant are rounded by themselves.
	isCorrected bool
	// spare has the credits that have left their items.
	spare    []creditPart
	diverted []*divertedRefund
	// lastCredit was given, and undone were taken back, since the last settlement.
	lastCredit int
	undone     map[creditInAsset]cents
}

type item struct {
	number int
	time   span
	// until is how far a gauge's item has been counted, and 0 for an item of records.
	until hours
	funds funds
	class string

	quantities []lineQuantity
	// price is what its lines come to. Its cost also reflects negative items and rounding.
	price, cost cents
	// settledCost is its cost at the last settlement.
	settledCost cents
	// lines is how many metrics it has.
	lines cents
	// carried is what negative bills have taken off its price, or what it has passed on to other bills if it is negative.
	carried cents

	// starts has the running totals that it is rounded from, and fixedStarts those that no longer change.
	starts, fixedStarts map[line]int64

	credited, writtenOff cents
	credits              []*creditPart
	// covers are in the order in which they first paid.
	covers []*cover
	// settledCovers is a copy of them from the last settlement or sale.
	settledCovers []*cover
}

// line is a metric in the month of its usage.
type line struct {
	metric string
	month  hours
}

type lineQuantity struct {
	line
	quantity int64
}

func (it *item) isGauge() bool { return it.until != 0 }
func (it *item) paid() cents   { return total(it.covers, (*cover).amount) }
func (it *item) covered() cents {
	return it.credited + it.paid() + it.writtenOff
}
func (it *item) due() cents { return max(0, it.cost-it.covered()) }

func (it *item) add(l line, quantity int64) {
	i := slices.IndexFunc(it.quantities, func(q lineQuantity) bool { return q.line == l })
	if i >= 0 {
		it.quantities[i].quantity += quantity
	} else if quantity != 0 {
		it.quantities = append(it.quantities, lineQuantity{l, quantity})
	}
}

func (b *bill) due() cents { return total(b.items, (*item).due) }

func (b *bill) itemsIn(asset string) []*item {
	return filter(b.items, func(it *item) bool { return it.funds.asset == asset })
}

func (b *bill) addItem(it *item) *item {
	it.number, it.lines = len(b.items), 1
	it.starts, it.fixedStarts = make(map[line]int64), make(map[line]int64)
	if b.resource == calls {
		it.lines = 2
	}
	b.items = append(b.items, it)
	return it
}

func compareItems(a, b *item) int {
	return cmp.Or(
		falseFirst(a.lines > 0, b.lines > 0),
		cmp.Compare(a.time.last.midnight(), b.time.last.midnight()),
		cmp.Compare(a.time.first, b.time.first),
		cmp.Compare(a.time.last, b.time.last),
		falseFirst(!a.isGauge(), !b.isGauge()),
		cmp.Compare(a.number, b.number),
	)
}

// findBill returns nil if there is none.
func (m *model) findBill(of subject) *bill {
	return find(m.bills, func(b *bill) bool { return b.subject == of })
}

func (m *model) openBill(of subject) *bill {
	if b := m.findBill(of); b != nil {
		return b
	}
	b := &bill{subject: of, released: make(map[*account]cents), undone: make(map[creditInAsset]cents)}
	m.bills = sorted(append(m.bills, b), func(a, b *bill) int {
		byResource := cmp.Compare(slices.Index(resources, a.resource), slices.Index(resources, b.resource))
		return cmp.Or(cmp.Compare(a.project.nodeID, b.project.nodeID), cmp.Compare(a.month, b.month), byResource)
	})
	return b
}

func (m *model) billsOf(p *group, resource string) []*bill {
	return filter(m.bills, func(b *bill) bool { return b.project == p && b.resource == resource })
}

// recordsOf returns those that are not voided, in the order of their ends.
func (m *model) recordsOf(p *group, resource string) []*record {
	all := filter(m.records, func(r *record) bool { return r.bill.project == p && r.bill.resource == resource && !r.voided })
	return sorted(all, func(a, b *record) int { return cmp.Compare(a.last, b.last) })
}

// days returns what the records of one item have in common.
func (s span) days() span {
	return span{max(s.first.midnight(), s.last.midnight()-62*day), s.last.midnight()}
}

// count adds a record to the bill of its end.
func (m *model) count(p *group, resource string, r *record) {
	r.bill = m.openBill(subject{p, resource, r.last.month()})
	r.creditsBefore = len(m.credits)
	m.records = append(m.records, r)
	if resource == machine && r.id == "" && m.isClosed(r.bill.month) {
		return // a late stop only changes the gauge
	}
	m.beforeLateUsage(r.bill)
	time := r.span
	f, class := m.fundsOn(r.bill, time)
	oldestFirst := sorted(r.bill.items, func(a, b *item) int { return cmp.Compare(a.number, b.number) })
	r.item = find(oldestFirst, func(it *item) bool {
		return !it.isGauge() && it.lines > 0 && it.time.days() == time.days() && it.funds.equal(f) && it.class == class
	})
	if r.item == nil {
		r.item = r.bill.addItem(&item{time: time, funds: f, class: class})
	}
	if cmp.Or(cmp.Compare(time.first, r.item.time.first), cmp.Compare(time.last, r.item.time.last)) < 0 {
		r.item.time = time
	}
	first := find(m.records, func(other *record) bool { return other.bill == r.bill && other.item != nil })
	if r.amount != 0 || r == first {
		m.scheduleSoon(r.bill)
	}
}

// levelHours returns the usage of a gauge during a period.
func levelHours(records []*record, during period) (used int64) {
	for i, r := range records {
		end := during.end
		if i+1 < len(records) {
			end = min(end, records[i+1].last)
		}
		used += r.level * int64(max(0, end-max(during.start, r.last)))
	}
	return used
}

func (m *model) levelAt(p *group, when hours) int64 {
	return levelHours(m.recordsOf(p, machine), period{when, when + hour})
}

func (b *bill) lastGaugeItem() *item {
	for _, it := range slices.Backward(b.items) {
		if it.isGauge() {
			return it
		}
	}
	return nil
}

// changeLevels calls a function that adds or voids a record of a gauge at a time. It returns the bills that change.
func (m *model) changeLevels(p *group, at hours, change func()) (changed []*bill) {
	before := m.levelAt(p, at)
	change()
	until := m.now + hour
	if next := find(m.recordsOf(p, machine), func(r *record) bool { return r.last > at }); next != nil {
		until = next.last
	}
	for month := at.month(); month < until && m.levelAt(p, at) != before; month = month.nextMonth() {
		b := m.openBill(subject{p, machine, month})
		m.beforeLateUsage(b)
		if b.lastGaugeItem() == nil {
			b.firstReport = m.now
		}
		m.accrue(b)
		m.scheduleSoon(b)
		changed = append(changed, b)
	}
	return changed
}

// accrue creates a bill's items for its gauge up to now.
func (m *model) accrue(b *bill) {
	at, last := b.month, b.lastGaugeItem()
	if last != nil {
		at = last.until
	}
	for at <= m.now && at < b.month.nextMonth() {
		known := max(at, b.firstReport)
		f, class := m.fundsKnownAt(b.project, machine, span{at, at}, known), b.project.classKnownAt(at, known)
		continues := last != nil && (b.project.removed || at < last.time.first.midnight()+day && last.funds.equal(f) && last.class == class)
		if !continues {
			last = b.addItem(&item{time: span{at, at}, funds: f, class: class})
		}
		at = min(at.midnight()+day, m.nextChange(at))
		last.until = min(at, m.now)
	}
}

// recount works out the quantities and costs of a project's bills of a resource from all their records.
// It returns the bills whose quantities have changed.
func (m *model) recount(p *group, resource string) (changed []*bill) {
	records, peaks := m.recordsOf(p, resource), make(map[hours]int64)
	for _, b := range m.billsOf(p, resource) {
		slices.SortFunc(b.items, compareItems)
		before := b.quantities()
		for _, it := range b.items {
			it.quantities = it.quantities[:0]
			if it.isGauge() {
				it.add(line{"level", b.month}, levelHours(records, period{it.time.first, it.until}))
			}
		}
		for _, r := range filter(records, func(r *record) bool { return r.bill == b && r.item != nil }) {
			month := r.last.month()
			r.item.add(line{"amount", month}, r.amount)
			r.item.add(line{"peak", month}, max(0, r.peak-peaks[month]))
			peaks[month] = max(peaks[month], r.peak)
		}
		m.priceItems(b)
		if !slices.Equal(before, b.quantities()) {
			changed = append(changed, b)
		}
	}
	return changed
}

func (b *bill) quantities() (all []lineQuantity) {
	for _, it := range b.items {
		all = append(all, it.quantities...)
	}
	return all
}

// priceItems gives each item what it adds to the rounded totals of its lines.
func (m *model) priceItems(b *bill) {
	totals, charged := make(map[roundingKey]int64), make(map[string]cents)
	walk := newTierWalk()
	for _, it := range b.items {
		it.price = 0
		b.restartRounding(it, totals)
		for _, q := range it.quantities {
			key := b.roundingKey(it, q.line)
			price, per, before := m.price(key.priceKey), unitOf(b.resource, q.metric), totals[key]
			added := price.times(before+q.quantity, per) - price.times(before, per)
			if tiers := m.tiersFor(b, it, q.metric); tiers != nil {
				added = walk.cost(tiers, q, it.funds.asset, price, per, before)
			}
			if it.funds.asset != "" {
				it.starts[q.line] = before
			}
			totals[key] += q.quantity
			it.price += added
			charged[it.funds.asset] += added
		}
	}
	m.showCharges(b, b.charged, -1)
	m.showCharges(b, charged, +1)
	b.charged, b.saved = charged, walk.saved
	b.setCosts()
}

// showCharges adds to the statements, of which a closed one never changes.
func (m *model) showCharges(b *bill, all map[string]cents, sign cents) {
	for asset, amount := range all {
		entry := entryKey{b.project, b.month, asset, charges}
		if m.isClosed(b.month) {
			entry.month, entry.figure = m.firstOpenMonth(), corrections
		}
		m.entries[entry] += sign * amount
	}
}

func (b *bill) setCosts() {
	for _, it := range b.items {
		it.cost = it.price - it.carried
	}
	for _, asset := range assets {
		items := b.itemsIn(asset)
		for i, it := range items {
			if it.cost < 0 {
				it.cost = -reduceCosts(neighbours(items, i), -it.cost)
			}
		}
		groups := make(map[*item][]*item)
		for _, it := range items {
			first := b.firstWithFundsOf(it)
			groups[first] = append(groups[first], it)
		}
		for _, together := range groups {
			absorbRounding(together)
		}
	}
}

// neighbours returns the items before one, latest first, and then those after it.
func neighbours(items []*item, i int) []*item { return append(reversed(items[:i]), items[i+1:]...) }

// reduceCosts takes an amount off items in turn, and returns the rest.
func reduceCosts(items []*item, amount cents) cents {
	for _, it := range items {
		part := max(0, min(amount, it.cost))
		it.cost -= part
		amount -= part
	}
	return amount
}

// keepsItsCost reports whether rounding alone could explain why a corrected item differs from what covers it.
func (it *item) keepsItsCost() bool {
	cancelsDebt := slices.ContainsFunc(it.credits, func(p *creditPart) bool { return p.ofDebt && p.amount > 0 })
	isAllCredited := it.credited > 0 && it.credited == it.covered()
	isCorrected := cancelsDebt || isAllCredited || it.writtenOff > 0 || slices.ContainsFunc(it.covers, func(c *cover) bool { return c.named != nil && c.amount() > 0 })
	if !isCorrected || it.covered() != it.settledCost || it.cost < 0 {
		return false
	}
	difference := it.cost - it.covered()
	return max(difference, -difference) <= it.lines
}

func absorbRounding(items []*item) {
	first := slices.IndexFunc(items, func(it *item) bool { return it.keepsItsCost() && it.cost != it.covered() })
	if first < 0 {
		return
	}
	kept := append([]*item{items[first]}, filter(neighbours(items, first), (*item).keepsItsCost)...)
	others := filter(neighbours(items, first), func(it *item) bool { return !it.keepsItsCost() && (it.cost > 0 || it.cost == 0 && it.covered() > 0) })
	difference := total(kept, func(it *item) cents { return it.cost - it.covered() })
	for _, it := range kept {
		it.cost = it.covered()
	}
	others = append(others, kept...)
	if difference > 0 {
		others[0].cost += difference
	} else {
		reduceCosts(others, -difference)
	}
}
