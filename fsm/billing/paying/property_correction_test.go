package paying

import (
	"cmp"
	"maps"
	"slices"
	"testing"
)

// drawResource returns one of the ways to use a funding. Queued jobs need their funds in advance.
func drawResource(s *script, how funding) string {
	if how == byDates && s.oneIn(2) {
		return cluster
	}
	return pick(s.drawer, calls, slurm, slurm, machine)
}

// TestPropertyUnrelatedMoneyStays compares a history with and without one more correction. The accounts that paid
// only for other days must not notice it, even if they are frozen. If it frees a month's credit, an allocation or a
// budget, they may get that money or pay their debts with it, and nothing else.
func TestPropertyUnrelatedMoneyStays(t *testing.T) {
	testProperty(t, func(s *script) comparison {
		f := drawCorrectedMonth(s)
		if f.how == withGap {
			f.add(f.drawForDebts())
		}
		if s.oneIn(3) {
			f.add(f.drawMonthCredit(f.creditable() / 2))
		}
		last := f.drawForDay()
		unrelated, frees := f.unrelatedTo(last), f.freesMoney(last)
		var freezes []step
		for _, name := range filter(unrelated, func(string) bool { return !frees && s.oneIn(2) }) {
			freezes = append(freezes, freeze{name})
		}
		f.add(either{second: append(freezes, last.step)})

		return func(without, with outcome, counts map[string]int) {
			if len(with.skipped) > len(without.skipped) {
				with.t.Fatalf("the correction is refused: %+v", with.skipped)
			}
			paidOff := sum(slices.Collect(maps.Values(without.owed))) - sum(slices.Collect(maps.Values(with.owed)))
			if paidOff < 0 && !f.mayRaise(last.step) {
				with.t.Fatalf("the debts have risen: %v, want %v", with.owed, without.owed)
			}
			for _, name := range unrelated {
				more := with.paid[accountPath(name)] - without.paid[accountPath(name)]
				if more != 0 && !frees {
					with.t.Fatalf("unrelated money has moved: %s has paid %s more", name, more)
				}
				if more > max(0, paidOff) {
					with.t.Fatalf("a refund has charged another grant: %s has paid %s more", name, more)
				}
			}
			counts[nameOf(last.step)]++
			counts["frozen"] += len(freezes)
		}
	}, "frozen", "void", "credit", "refundSlurmJob")
}

// drawCorrectedMonth returns a month with any funding, and up to two corrections.
func drawCorrectedMonth(s *script) *fundedMonth {
	how := pick(s.drawer, byDates, funding(s.IntN(int(fundings))), funding(s.IntN(int(fundings))))
	f := drawFundedMonth(s, how, drawResource(s, how))
	for range s.IntN(3) {
		f.add(f.drawForDay().step)
	}
	return f
}

// freesMoney reports whether the days of a correction have something that other days can use.
func (f *fundedMonth) freesMoney(c dayCorrection) bool {
	var credits []*creditPart
	for _, p := range filter(f.m.purchases, func(p *purchase) bool { return c.includes(p.lastUse) }) {
		credits = append(credits, p.credits...)
	}
	for _, it := range cmp.Or(f.bill().find(f.m), &bill{}).items {
		if c.includes(it.time.last) {
			credits = append(credits, it.credits...)
		}
	}
	isAllocated := f.how == smallAllocation && slices.Contains(f.payersOf(c.days), f.m.allocations[0].account.name)
	isOverBudget := f.how == smallBudget && slices.ContainsFunc(f.m.bills, func(b *bill) bool { return b.due() > 0 })
	return isAllocated || isOverBudget || slices.ContainsFunc(credits, (*creditPart).yields)
}

func (c dayCorrection) includes(at hours) bool { return c.days.first <= at && at < c.days.last+day }

// mayRaise reports whether a correction can add charges. Voiding a level restores the one before it.
func (f *fundedMonth) mayRaise(s step) bool {
	_, isVoid := s.(void)
	return isVoid && f.resource == machine
}

// unrelatedTo returns the accounts that have paid, but not for the days of a correction.
func (f *fundedMonth) unrelatedTo(c dayCorrection) []string {
	related := f.payersOf(c.days)
	if move, ok := c.step.(moveSlurmJob); ok {
		target := f.m.fundsDuring(f.m.project(move.To), slurm, move.record(f.m).span)
		related = append(related, target.payer.accounts[0].name)
	}
	return filter([]string{"usd-a", "usd-b", "usd-c", "eur-a", "eur-b"}, func(name string) bool {
		return f.m.account(name).used > 0 && !slices.Contains(related, name)
	})
}

// TestPropertyIndependentCorrectionsCommute makes two corrections in either order.
func TestPropertyIndependentCorrectionsCommute(t *testing.T) {
	testProperty(t, func(s *script) comparison {
		f := drawCorrectedMonth(s)
		var one, other step
		for other == nil {
			one, other = f.drawIndependent()
		}
		f.add(either{first: []step{one, other}, second: []step{other, one}})

		return func(first, second outcome, counts map[string]int) {
			if describe(first.skipped) != describe(second.skipped) {
				second.t.Fatalf("the order decides what is refused: %+v or %+v", first.skipped, second.skipped)
			}
			if f.resource == cluster || f.how == smallBudget {
				counts["odd cents among shares"] += exchangeOddCents(first, second, f.sharing)
			}
			wantSameMoney(first, second)
			counts[nameOf(one)]++
			counts[nameOf(other)]++
			counts["refused"] += len(first.skipped)
		}
	}, "void", "credit", "refundSlurmJob")
}

// exchangeOddCents applies a documented limit: in a purchase, or when shares divide a budget, the order can decide
// who has the odd cent of each correction. It moves those to where the first run has them, and returns their number.
func exchangeOddCents(first, second outcome, sharing []string) (moved int) {
	const corrections = 2
	for i := 1; i < len(sharing); i++ {
		from, to := accountPath(sharing[i]), accountPath(sharing[0])
		odd := max(-corrections, min(second.paid[from]-first.paid[from], corrections))
		second.paid[from] -= odd
		second.balances[from] += odd
		second.paid[to] += odd
		second.balances[to] -= odd
		moved += int(max(odd, -odd))
	}
	return moved
}

// drawIndependent returns two corrections, and adds the steps that they require. The second is nil if the draw has
// to be repeated, because one would add charges that compete for the other's money.
func (f *fundedMonth) drawIndependent() (one, other step) {
	first, second := f.drawForDay(), f.drawForDay()
	one = first.step
	raises := f.mayRaise(one)
	_, dependsOnCredits := one.(undoImport)
	switch kind := f.IntN(10); {
	case (raises || f.mayRaise(second.step)) && f.how.runsOut() && kind > 0:
		return nil, nil
	case kind < 8 && f.how == withGap && first.days.last < f.handover:
		return one, f.drawForDebts()
	case kind == 0 && f.resource != cluster:
		return f.drawMonthCredit(f.creditable() / 2), f.drawForMonth(false)
	case kind < 3 && !raises:
		return one, f.drawMonthCredit(f.creditableBeside(first))
	case kind == 3 && f.resource != cluster:
		return one, f.drawForMonth(!f.how.runsOut())
	case kind < 6 && !raises && !f.how.runsOut() && !dependsOnCredits:
		mistyped := f.drawMonthCredit(f.creditable())
		f.add(mistyped)
		mistyped.Amount = pick(f.drawer, 0, mistyped.Amount, mistyped.Amount*9/10)
		return one, undoCredit(mistyped)
	case second.days.last < first.days.first || first.days.last < second.days.first || areOfTwoJobs(one, second.step):
		return one, second.step
	}
	return nil, nil
}

func areOfTwoJobs(one, other step) bool {
	a, isRefund := one.(refundSlurmJob)
	b, isOtherRefund := other.(refundSlurmJob)
	return isRefund && isOtherRefund && a.ID != b.ID
}

func (f *fundedMonth) drawForDebts() step {
	return pick[step](f.drawer, writeOff{Bill: f.bill()}, payDebts{Project: lab, Account: "usd-b"})
}

// drawForMonth returns a reassignment or a price correction.
func (f *fundedMonth) drawForMonth(mayRaise bool) step {
	if f.how == byDates && f.oneIn(2) {
		f.add(setPayer{Project: lab, Accounts: []string{"usd-c"}, Budget: unlimited, Start: f.handover})
		return reassign{Bill: f.bill()}
	}
	return f.drawPrice(mayRaise)
}

func (f *fundedMonth) creditable() cents { return f.creditableBeside(dayCorrection{}) }

// creditableBeside returns how much can still be credited after a correction. A larger credit is refused.
func (f *fundedMonth) creditableBeside(c dayCorrection) cents {
	purchases := filter(f.m.purchases, func(p *purchase) bool { return !c.includes(p.lastUse) })
	items := filter(cmp.Or(f.bill().find(f.m), &bill{}).items, func(it *item) bool { return !c.includes(it.time.last) })
	left := total(purchases, (*purchase).paid) + total(items, (*item).creditable)
	for _, s := range f.history {
		if refund, ok := s.(refundSlurmJob); ok { // the model has no partial refunds
			left -= refund.Amount
		}
	}
	return left
}

func (f *fundedMonth) drawMonthCredit(most cents) credit {
	percent := pick(f.drawer, 99, f.quantity(99), f.quantity(30))
	return credit{Bill: f.bill(), Asset: "USD", Amount: max(1, most*cents(percent)/100)}
}

func (f *fundedMonth) drawPrice(mayRaise bool) step {
	s := correctPrice{Resource: f.resource, Metric: "amount", Asset: "USD", Month: march}
	if f.resource == machine {
		s.Metric = "level"
	}
	s.Price = listPrices[priceKey{s.Resource, s.Metric, s.Asset, "", 0}] - mills(f.quantity(300))
	if mayRaise && f.oneIn(2) {
		s.Price += 600
	}
	return s
}
