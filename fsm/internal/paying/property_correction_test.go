package paying

import (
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
// only for other days must not notice it, even if they are frozen. An allocation that has run out, and a credit
// for the whole month, relate the days to each other, so they appear only in the next test.
func TestPropertyUnrelatedMoneyStays(t *testing.T) {
	testProperty(t, func(s *script) comparison {
		how := pick(s.drawer, byDates, byDates, backdated, withGap, datedAllocation, inTurn)
		f := drawFundedMonth(s, how, drawResource(s, how))
		if how == withGap {
			f.add(pick[step](s.drawer, writeOff{Bill: f.bill()}, payDebts{Project: lab, Account: "usd-b"}))
		}
		for range s.IntN(3) {
			f.add(f.drawForDay().step)
		}
		last := f.drawForDay()
		unrelated := f.unrelatedTo(last)
		var freezes []step
		for _, name := range filter(unrelated, func(string) bool { return s.oneIn(2) }) {
			freezes = append(freezes, freeze{name})
		}
		f.add(either{second: append(freezes, last.step)})

		return func(without, with outcome, counts map[string]int) {
			if len(with.skipped) > len(without.skipped) {
				with.t.Fatalf("the correction is refused: %+v", with.skipped)
			}
			for _, name := range unrelated {
				if got, want := with.paid[accountPath(name)], without.paid[accountPath(name)]; got != want {
					with.t.Fatalf("unrelated money has moved: %s has paid %s, want %s", name, got, want)
				}
			}
			if how != withGap || f.resource != machine { // a higher level in the gap is due
				wantAmounts(with.centre, "the debts with and without the correction", with.owed, without.owed)
			}
			counts[nameOf(last.step)]++
			counts["frozen"] += len(freezes)
		}
	}, "frozen", "void", "credit", "refundSlurmJob")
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
		how := pick(s.drawer, byDates, byDates, backdated, withGap, datedAllocation, inTurn, smallAllocation)
		f := drawFundedMonth(s, how, drawResource(s, how))
		if s.oneIn(2) {
			f.add(f.drawForDay().step)
		}
		one := f.drawForDay()
		other := f.drawIndependentOf(one, how)
		f.add(either{first: []step{one.step, other}, second: []step{other, one.step}})

		return func(first, second outcome, counts map[string]int) {
			if len(first.skipped) != len(second.skipped) {
				second.t.Fatalf("the order decides what is refused: %+v or %+v", first.skipped, second.skipped)
			}
			if len(f.sharing) > 2 || f.resource == cluster {
				counts["odd cents among shares"] += exchangeOddCents(first, second, f.sharing)
			}
			wantSameMoney(first, second)
			counts[nameOf(one.step)]++
			counts[nameOf(other)]++
			counts["refused"] += len(first.skipped)
		}
	}, "void", "credit", "refundSlurmJob")
}

// exchangeOddCents applies a documented limit: in a purchase, or among more than two shares, the order can decide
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

// drawIndependentOf returns a correction of other days, or one of the whole month. It adds the steps that this requires.
func (f *fundedMonth) drawIndependentOf(one dayCorrection, how funding) step {
	// Voiding a level can raise the cost. That competes for money that runs out, and a credit does not move to it.
	_, isVoid := one.step.(void)
	mayRise := isVoid && f.resource == machine
	if mayRise && how.runsOut() {
		return settle{Project: lab}
	}
	for range maxRounds {
		other := f.drawForDay()
		_, isOtherVoid := other.step.(void)
		competes := isOtherVoid && f.resource == machine && how.runsOut()
		switch kind := f.IntN(8); {
		case kind < 3 && !mayRise:
			return f.drawMonthCredit(one)
		case kind == 3 && f.resource != cluster:
			return f.drawPrice(how)
		case kind > 3 && kind != 6 && how == withGap && one.days.last < f.handover:
			return pick[step](f.drawer, writeOff{Bill: f.bill()}, payDebts{Project: lab, Account: "usd-b"})
		case kind == 5 && how == byDates && f.resource != cluster:
			f.add(setPayer{Project: lab, Accounts: []string{"usd-c"}, Budget: unlimited, Start: f.handover})
			return reassign{Bill: f.bill()}
		case kind == 6 && !how.runsOut():
			mistyped := f.drawMonthCredit(one)
			f.add(mistyped)
			return undoCredit{Bill: mistyped.Bill}
		case !competes && (other.days.last < one.days.first || one.days.last < other.days.first):
			return other.step
		}
	}
	return settle{Project: lab}
}

// drawMonthCredit returns a credit that is smaller than what a correction leaves of the month.
func (f *fundedMonth) drawMonthCredit(beside dayCorrection) credit {
	isOtherDay := func(at hours) bool { return at < beside.days.first || at >= beside.days.last+day }
	left := total(filter(f.m.purchases, func(p *purchase) bool { return isOtherDay(p.lastUse) }), (*purchase).paid)
	if b := f.bill().find(f.m); b != nil {
		left += total(filter(b.items, func(it *item) bool { return isOtherDay(it.time.last) }), func(it *item) cents { return it.cost })
	}
	return credit{Bill: f.bill(), Asset: "USD", Amount: max(1, left*cents(f.quantity(60))/100)}
}

// drawPrice raises a price only if the funds cannot run out.
func (f *fundedMonth) drawPrice(how funding) step {
	s := correctPrice{Resource: f.resource, Metric: "amount", Asset: "USD", Month: march}
	if f.resource == machine {
		s.Metric = "level"
	}
	s.Price = listPrices[priceKey{s.Resource, s.Metric, s.Asset, "", 0}] - mills(f.quantity(300))
	if !how.runsOut() && f.oneIn(2) {
		s.Price += 600
	}
	return s
}
