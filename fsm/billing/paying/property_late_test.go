package paying

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

// TestPropertyLateEqualsTimely reports the same usage at once, or after its month has closed. The histories
// keep to the limits in docs/reference/settlement.md: in between, nothing else uses up the funds of its day,
// and nobody changes them or corrects its bill.
func TestPropertyLateEqualsTimely(t *testing.T) {
	testProperty(t, drawLateUsage, "retried", "imported", "from the connector", "gauge", "sale",
		"paid by a payer", "paid by an allocation", "left due")
}

// laterAccount is only in the payers that are set while the usage is missing.
const laterAccount = "usd-c"

func drawLateUsage(s *script) comparison {
	isScarce := s.oneIn(2)
	s.favourite = pick(s.drawer, lab, team)
	s.billEveryMonth()
	s.addEarlierSteps(isScarce)
	way, timely := s.usageToDelay(isScarce)
	missing := s.missingUsageOf(timely[0].(unsettled).step)
	if isScarce {
		s.enlargeEarlyRenewals(missing)
		s.cancelBudgetCuts(missing)
	}
	then := s.m.now
	s.add(either{first: timely})
	s.addStepsUntilClosed(then, missing, isScarce)

	before := &moneyBefore{}
	late := []step{before}
	for _, one := range timely {
		late = append(late, unsettled{delayed{then, one.(unsettled).step, way == "imported"}})
	}
	s.add(either{second: late})
	return func(first, second outcome, counts map[string]int) {
		wantSameMoney(first, second)
		effects := before.effectsOn(second)
		if len(effects) > 0 {
			counts[way]++
		}
		for effect := range effects {
			counts[effect]++
		}
	}
}

// billEveryMonth starts a machine in another project, so that no month is history.
func (s *script) billEveryMonth() {
	steps := []step{
		deposit{"eur-b", 100_000 * dollar},
		setPayer{Project: solo, Accounts: []string{"eur-b"}, Budget: unlimited, Start: march},
		setLevel{ID: s.id(), Project: solo, Level: 1},
	}
	s.add(either{first: steps, second: steps}) // which is kept when a history is shortened
}

// addEarlierSteps adds funds, usage and corrections. Unless money is scarce, no funds can run out.
func (s *script) addEarlierSteps(isScarce bool) {
	for range 1 + s.IntN(3) {
		s.addFunds(isScarce)
		s.addRandom(3, func(next step) bool {
			switch next.(type) {
			case wait, use, setClass, correctPrice, credit, writeOff, payDebts, reassign:
				return true
			}
			return false
		})
	}
}

func (s *script) addFunds(isScarce bool) {
	if s.oneIn(2) {
		g := s.grant().(grant)
		if !isScarce {
			g.Amount += 5000 * dollar
		}
		s.add(g)
		return
	}
	p := s.setPayer().(setPayer)
	for p.Project == solo || slices.Contains(p.Accounts, laterAccount) {
		p = s.setPayer().(setPayer)
	}
	if !isScarce {
		p.Budget = unlimited
		for _, name := range p.Accounts {
			s.add(deposit{name, 100_000 * dollar})
		}
	}
	s.add(p)
}

// usageToDelay returns a way in which usage arrives late, and the steps that report it in time.
func (s *script) usageToDelay(isScarce bool) (way string, timely []step) {
	ago := min(s.ago(), s.m.now-s.m.now.month())
	valid := s.m.fundsDuring(s.m.project(s.favourite), ports, span{s.m.now, s.m.now})
	hasShares := valid.payer != nil && len(valid.payer.shares) > 0 // a reservation divides odd cents by lot
	if id := s.id(); !isScarce && !hasShares && s.oneIn(2) {
		s.add(reserveSale{id, s.favourite, ports, s.quantity(30), 7 * day})
		return "sale", []step{unsettled{finishSale{id, s.quantity(30)}}}
	}
	if ago > 0 && s.oneIn(3) {
		start := setLevel{s.id(), s.favourite, ago, s.quantity(5), s.quantity(9)}
		end := setLevel{ID: s.id(), Project: s.favourite}
		return s.pickWay(machine, ago, "gauge", "gauge"), []step{unsettled{start}, unsettled{end}}
	}
	u := use{ID: s.id(), Project: s.favourite, Resource: calls, Ago: ago, Quantity: s.quantity(60)}
	u.Lasted = min(pick(s.drawer, 0, 3*hour, 8*day), s.m.now-ago-march)
	way = s.pickWay(calls, ago, "retried", "from the connector")
	if way == "from the connector" {
		u.Resource = slurm
	} else {
		u.Peak = pick(s.drawer, 0, s.quantity(40))
	}
	return way, []step{unsettled{u}}
}

// pickWay returns one of some ways, or an import if the usage has funds. Without any, --charge asks the
// present payer to pay for usage that would have been free.
func (s *script) pickWay(resource string, ago hours, ways ...string) string {
	at := s.m.now - ago
	if s.m.fundsDuring(s.m.project(s.favourite), resource, span{at, at}).asset != "" {
		ways = append(ways, "imported")
	}
	return pick(s.drawer, ways...)
}

// addStepsUntilClosed adds the funds, classes and usage of later days, until the month of a time has closed.
func (s *script) addStepsUntilClosed(then hours, missing missingUsage, isScarce bool) {
	s.add(settle{Project: s.favourite})
	until := closingOf(then.month()) + pick(s.drawer, hour, 10*day, 29*day)
	for s.m.now < until {
		s.add(wait{min(until-s.m.now, pick(s.drawer, 5*day, 20*day))})
		start := max(then+hour, s.m.now.month())
		switch s.IntN(5) {
		case 0:
			p := setPayer{Project: s.favourite, Accounts: []string{laterAccount}, Budget: s.amount(250), Start: start}
			s.addUnlessAssetChanges(p, missing)
		case 1:
			g := grant{ID: s.id(), Project: s.favourite, Asset: s.asset(), Amount: s.amount(300), Start: start, End: start + 70*day}
			s.addUnlessAssetChanges(g, missing)
		case 2:
			s.add(setClass{Project: s.favourite, Class: pick(s.drawer, "external", "standard"), Start: start})
		}
		takesItsCredit := missing.offsetsNegativeBill && missing.resource == calls
		if !isScarce && !takesItsCredit && s.m.now >= then.nextMonth() {
			s.add(importUse{use{ID: s.id(), Project: s.favourite, Resource: calls, Quantity: s.quantity(40)}})
		}
	}
}

// delayed is a step that should have been taken at an earlier time.
type delayed struct {
	Then     hours
	Step     step
	Imported bool
}

func (s delayed) today(m *model) step {
	switch late := s.Step.(type) {
	case use:
		late.Ago += m.now - s.Then
		if s.Imported {
			return importUse{late}
		}
		return late
	case setLevel:
		late.Ago += m.now - s.Then
		if s.Imported {
			return importLevel{late}
		}
		return late
	}
	return s.Step
}

func (s delayed) fits(m *model) bool              { return fits(s.today(m), m) }
func (s delayed) apply(c *centre, m *model) error { return s.today(m).apply(c, m) }
func (s delayed) predict(m *model) bool           { return s.today(m).predict(m) }

// moneyBefore is a step that saves the payments and debts, to show what the following steps change.
type moneyBefore struct {
	paid map[string]cents
	owed map[debtKey]cents
}

func (s *moneyBefore) String() string      { return "" }
func (s *moneyBefore) predict(*model) bool { return true }

func (s *moneyBefore) apply(c *centre, m *model) error {
	s.paid, s.owed = maps.Clone(c.paid), c.debts(m.now)
	return nil
}

func (s *moneyBefore) effectsOn(end outcome) map[string]bool {
	effects := make(map[string]bool)
	for account, paid := range end.paid {
		switch {
		case paid <= s.paid[account]:
		case strings.HasPrefix(account, accountPath(poolIn(""))):
			effects["paid by an allocation"] = true
		default:
			effects["paid by a payer"] = true
		}
	}
	for key, owed := range end.owed {
		if owed > s.owed[key] {
			effects["left due"] = true
		}
	}
	return effects
}
