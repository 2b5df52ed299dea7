package paying

import (
	"slices"

	"acquired/fsm/billing"
	pb "acquired/proto/acquired/v1"
)

// reassign charges a bill to the funds that the present dates give it.
type reassign struct {
	Bill     billName
	RefundTo string
}

func (s reassign) apply(c *centre, _ *model) error {
	return do(c, billing.Reassign, &pb.ReassignRequest{
		Project: s.Bill.Project, Resource: s.Bill.Resource, MonthUnixNanos: s.Bill.Month.nanos(),
		Reason: "the dates were wrong", RefundTo: c.pathOf(s.RefundTo),
	})
}

func (s reassign) predict(m *model) bool {
	b := s.Bill.find(m)
	if b == nil || !m.substitute(s.RefundTo) {
		return false
	}
	m.settle(b)
	m.update(b)
	m.leftRefundOwed = false
	debts, dues := make(map[string]cents), make(map[*item]cents)
	owesNoMore := m.correct(func() {
		for _, it := range b.items {
			debts[it.funds.asset] += it.due()
			f, class := m.fundsOn(b, it.time)
			switch {
			case f.asset == it.funds.asset:
				dues[it] = it.due()
			case f.asset == "":
				dues[it] = it.due()
				continue
			case it.lines == 0:
				continue
			default:
				m.leaveAsset(b, it)
			}
			if (f.payer != nil || len(f.allocations) > 0) && (!f.equal(it.funds) || class != it.class) {
				b.keep(filter(it.covers, func(c *cover) bool { return c.named != nil }), 0)
			}
			it.funds, it.class = f, class
		}
		if b.isCorrected {
			b.cutRounding(func(*item) bool { return false })
		}
		m.recount(b.project, b.resource)
		m.trim(b)
		for _, it := range b.items {
			b.keep(filter(it.covers, func(c *cover) bool { return c.named == nil }), 0)
		}
		(&settlement{model: m, bill: b, reassigning: true}).run()
	})
	return owesNoMore && !slices.ContainsFunc(b.items, func(it *item) bool {
		asset := it.funds.asset
		return it.due() > dues[it] && total(b.itemsIn(asset), (*item).due) > debts[asset] && m.lacksMoney(it)
	})
}

// leaveAsset uncovers an item. What it has exchanged with negative bills stays behind, in an item without lines.
func (m *model) leaveAsset(b *bill, it *item) {
	if it.carried != 0 {
		b.addItem(&item{time: it.time, funds: it.funds, class: it.class, carried: it.carried}).lines = 0
	}
	b.keep(it.covers, 0)
	m.reduceCredits(b, it, it.credited)
	m.addWriteOff(b, it, -it.writtenOff)
	it.carried, it.settledCost = 0, 0
}

// lacksMoney reports whether an item is due because of its accounts, and not because of a budget or for lack of funds.
func (m *model) lacksMoney(it *item) bool {
	if it.funds.payer == nil {
		return len(it.funds.allocations) > 0
	}
	own := source{payer: it.funds.payer}
	canPay := func(a *account) bool { return a.canSend(m.revenue(a.asset)) > 0 }
	if !own.hasShares() {
		return !slices.ContainsFunc(own.accounts(), canPay)
	}
	for i, owed := range it.findCover(own).owed {
		if owed > 0 && !canPay(own.accounts()[i]) {
			return true
		}
	}
	return false
}
