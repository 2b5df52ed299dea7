package paying

import (
	"maps"
	"slices"
	"testing"

	"acquired/fsm/system"
)

// TestHistoriesSurviveTheUpgrade runs half of each history at format 4, whose results the model does not predict.
func TestHistoriesSurviveTheUpgrade(t *testing.T) {
	testHistories(t, 4, (*histories+9)/10, func(r *run, d *drawer) {
		r.takeRandom(d, stepsPerHistory*2/3)
		r.take(upgrade{})
		r.takeRandom(d, stepsPerHistory*2/3)
	})
}

// fundedAtClosing sets the first payer at the moment at which March closes, after its last settlement.
var fundedAtClosing = []step{
	wait{31 * day},
	use{ID: "free", Project: lab, Resource: calls, Ago: day, Quantity: 36},
	wait{2 * day},
	setPayer{Project: lab, Accounts: []string{"usd-a"}, Budget: unlimited, Start: march},
}

func TestFundsThatAreSetAsTheMonthCloses(t *testing.T) {
	t.Parallel()
	steps, failure := play(system.Format, func(r *run) { r.takeAll(fundedAtClosing) })
	if failure != "" {
		t.Errorf("\n%s%s", describe(steps), failure)
	}
}

// refundOwedWithinBudget leaves a gauge unpaid at format 4, because a refund that is owed uses up the budget.
var refundOwedWithinBudget = []step{
	setPayer{Project: lab, Accounts: []string{"usd-a", "usd-b"}, Budget: 20 * dollar, Start: march},
	use{ID: "voided", Project: lab, Resource: calls, Quantity: 21},
	setLevel{ID: "due", Project: lab, Ago: day, Level: 5},
	freeze{"usd-a"},
	void{ID: "voided"},
}

func TestAConvertedRefundFreesItsBudgetOncePaid(t *testing.T) {
	t.Parallel()
	steps, failure := play(4, func(r *run) {
		r.takeAll(refundOwedWithinBudget)
		r.take(upgrade{})
		gauge := debtKey{lab, machine, "USD", false}
		before := r.centre.debts(r.model.now)[gauge]
		r.take(unfreeze{"usd-a"})
		after := r.centre.debts(r.model.now)[gauge]
		if before == 0 || after != 0 {
			r.Fatalf("%s is due while the refund is owed, and %s after it is paid", before, after)
		}
	})
	if failure != "" {
		t.Errorf("\n%s%s", describe(steps), failure)
	}
}

func TestOneSettlementPaysTheDebtThatNegativeUsageReopens(t *testing.T) {
	t.Parallel()
	steps, failure := play(4, func(r *run) {
		r.takeAll([]step{
			wait{31 * day},
			wait{12*day + 7},
			drain{Account: "usd-b"},
			setPayer{Project: team, Accounts: []string{"usd-b", "usd-a"}, Shares: []cents{25, 75}, Budget: unlimited, Start: april},
			use{ID: "later", Project: team, Resource: calls, Quantity: 1, Peak: 17},
			use{ID: "earlier", Project: team, Resource: calls, Ago: 9 * day, Quantity: 19},
			writeOff{Bill: billName{team, calls, april}},
			upgrade{},
			wait{20 * day},
			wait{20 * day},
			grant{ID: "backdated", Project: team, Asset: "USD", Amount: 4077, Start: april + 12*day, End: may + 40*day},
			use{ID: "positive", Project: team, Resource: calls, Ago: 7, Quantity: 32},
			use{ID: "negative", Project: team, Resource: calls, Ago: 30 * day, Quantity: -36},
		})
	})
	if failure != "" {
		t.Errorf("\n%s%s", describe(steps), failure)
	}
}

func TestUpgradesThatOnceFailed(t *testing.T) {
	t.Parallel()
	for name, history := range map[string][]step{
		"an owed refund replaces no payment": {
			grant{ID: "first", Project: lab, Asset: "USD", Amount: 20 * dollar, End: april},
			grant{ID: "second", Project: lab, Asset: "USD", Amount: 200 * dollar, End: may},
			use{ID: "both", Project: lab, Resource: calls, Quantity: 20},
			freeze{"first/0"},
			correctPrice{Resource: calls, Metric: "amount", Asset: "USD", Month: march, Price: 2000},
		},
		"an owed refund pays no backdated share": {
			freeze{"usd-b"},
			setPayer{Project: lab, Accounts: []string{"usd-c", "usd-b"}, Shares: []cents{56, 44}, Budget: unlimited},
			use{ID: "half-paid", Project: lab, Resource: slurm, Lasted: 2 * day, Quantity: 11},
			freeze{"usd-c"},
			setPayer{Project: lab, Accounts: []string{"usd-c", "usd-a"}, Shares: []cents{25, 75}, Budget: unlimited},
			unsettled{use{ID: "credited", Project: lab, Resource: slurm, Lasted: 2 * day, Quantity: 29}},
			credit{Bill: billName{lab, slurm, march}, Asset: "USD", Amount: 2006},
			use{ID: "more", Project: lab, Resource: slurm, Quantity: 14},
			use{ID: "negative", Project: lab, Resource: slurm, Quantity: -27},
		},
		"an owed refund pays no share that a budget held back": {
			setPayer{Project: lab, Accounts: []string{"usd-c", "usd-a"}, Shares: []cents{56, 44}, Budget: 1782, Start: march},
			use{ID: "voided", Project: lab, Resource: calls, Ago: 7, Quantity: 11, Peak: 24},
			use{ID: "due", Project: lab, Resource: calls, Ago: day, Lasted: 2 * day, Quantity: 22},
			freeze{"usd-a"},
			void{ID: "voided"},
		},
		"an owed refund pays nothing for another payer with the same account": {
			use{ID: "voided", Project: team, Resource: calls, Quantity: 35},
			setPayer{Project: lab, Accounts: []string{"usd-b"}, Budget: unlimited, End: march + 9*day},
			setPayer{Project: team, Accounts: []string{"usd-b"}, Budget: unlimited, Start: march},
			freeze{"usd-b"},
			use{ID: "due", Project: team, Resource: calls, Quantity: 30},
			void{ID: "voided"},
		},
		"an owed refund frees no budget": refundOwedWithinBudget,
		"an unpaid share does not take the days that a backdated grant has paid": {
			grant{ID: "first", Project: lab, Asset: "USD", Amount: 20738, Start: march, End: may},
			setPayer{Project: lab, Accounts: []string{"usd-c", "usd-b"}, Shares: []cents{56, 44}, Budget: 9117, Start: march},
			wait{20 * day},
			use{ID: "long", Project: lab, Resource: calls, Lasted: 8 * day, Quantity: 38},
			use{ID: "before", Project: lab, Resource: calls, Ago: 3 * day, Quantity: 25},
			use{ID: "within", Project: lab, Resource: calls, Ago: 7, Quantity: 35},
			use{ID: "due", Project: lab, Resource: calls, Ago: 3 * day, Quantity: 7, Peak: 11},
			grant{ID: "backdated", Project: lab, Asset: "USD", Amount: 17412, Start: march + 23*day + 16, End: may},
		},
		"the backdated funds of a part come from one project": {
			grant{ID: "own", Project: team, Asset: "USD", Amount: 1433, Start: march + 9*day, End: march + 12*day},
			setLevel{ID: "running", Project: team, Ago: day, Level: 5},
			wait{8 * day},
			grant{ID: "above", Project: lab, Asset: "USD", Amount: 333, End: may},
		},
		"a backdated grant has paid the share of a frozen account for its own days": {
			setPayer{Project: lab, Accounts: []string{"usd-a", "usd-c", "usd-b"}, Shares: []cents{33, 33, 34}, Budget: unlimited},
			freeze{"usd-c"},
			setLevel{ID: "running", Project: lab, Level: 5},
			wait{20 * day},
			grant{ID: "backdated", Project: lab, Asset: "USD", Amount: 200 * dollar, Start: march + 20*day, End: may},
		},
		"a backdated payer has an account in common with the earlier one": {
			setPayer{Project: lab, Accounts: []string{"eur-b", "eur-a"}, Budget: 8375, Start: march},
			use{ID: "before", Project: lab, Resource: calls, Ago: 2, Quantity: 40},
			use{ID: "within", Project: lab, Resource: calls, Lasted: 2 * day, Quantity: 9, Peak: 30},
			setPayer{Project: lab, Accounts: []string{"eur-b"}, Budget: unlimited},
		},
		"a repriced line whose quantities add up to 0 has an equal debt and refund": {
			unsettled{use{ID: "before", Project: team, Resource: calls, Ago: 3 * day, Quantity: 4}},
			setPayer{Project: lab, Accounts: []string{"usd-c", "usd-b"}, Budget: unlimited, Start: march + 4*day},
			use{ID: "within", Project: team, Resource: calls, Quantity: 31},
			use{ID: "negative", Project: team, Resource: calls, Ago: 3 * day, Lasted: 3, Quantity: -35},
			correctPrice{Resource: calls, Metric: "amount", Asset: "USD", Month: march, Price: 7832},
		},
		"a free bill that has closed stays free": fundedAtClosing,
		"rounding by days reopens no period that backdated funds have paid": {
			setPayer{Project: solo, Accounts: []string{"usd-a"}, End: march + 7*day, Budget: unlimited},
			wait{5 * day},
			use{ID: "first", Project: solo, Resource: slurm, Lasted: 2 * day, Quantity: 25},
			use{ID: "before-the-grant", Project: solo, Resource: slurm, Ago: day, Quantity: 39},
			use{ID: "last", Project: solo, Resource: slurm, Quantity: 22},
			grant{ID: "late", Project: solo, Asset: "USD", Amount: 100 * dollar, Start: march + 9*day, End: april},
		},
	} {
		steps, failure := play(4, func(r *run) { r.takeAll(append(history, upgrade{})) })
		if failure != "" {
			t.Errorf("%s:\n%s%s", name, describe(steps), failure)
		}
	}
}

// upgrade raises the format to the newest. That moves no money, and neither does the next settlement, with one exception:
// an account with a share may pay a debt. Format 4 made backdated shares wait until all accounts could pay.
type upgrade struct{}

func (upgrade) apply(c *centre, m *model) error {
	c.settle(projectPaths)
	balances, held, debtsBefore := maps.Clone(c.balances), maps.Clone(c.held), c.debts(m.now)
	c.closed = nil // format 4 may have changed them
	c.saveClosedMonths(m.firstOpenMonth())

	c.Upgrade()
	c.goTo(m.now)
	c.readJournal()
	wantAmounts(c, "the balances after and before the upgrade", c.balances, balances)
	wantAmounts(c, "the holds after and before the upgrade", c.held, held)
	debts := c.debts(m.now)
	compareConvertedDebts(c, debts, debtsBefore)
	c.saveClosedMonths(m.firstOpenMonth())

	for _, p := range c.settle(projectPaths) {
		key, amount := debtKey{p.Project, p.Resource, p.Asset, false}, c.parse(p.Amount)
		if amount < 0 || amount > debts[key] || !slices.Contains(c.sharingAccounts, p.Account) {
			c.t.Fatalf("the first settlement after the upgrade posts %v, and %s was due", p, debts[key])
		}
		debts[key] -= amount
	}
	wantAmounts(c, "the debts after the first settlement", c.debts(m.now), debts)
	c.checkBooks(m.now)
	return nil
}

// compareConvertedDebts lets a debt and a refund fall by the same amount, and allows no other change. Format 4 never
// settles a repriced line whose quantities add up to 0, so it shows both, and the conversion offsets them.
func compareConvertedDebts(c *centre, after, before map[debtKey]cents) {
	wantAmounts(c, "the debts less refunds after and before the upgrade", netDebts(after), netDebts(before))
	for key, amount := range after {
		if amount > before[key] {
			c.t.Fatalf("%v: got %s after the upgrade, want at most %s", key, amount, before[key])
		}
	}
}

// netDebts subtracts each refund from the debt of the same project, resource and asset.
func netDebts(debts map[debtKey]cents) map[debtKey]cents {
	net := make(map[debtKey]cents)
	for key, amount := range debts {
		if key.Refund {
			key.Refund, amount = false, -amount
		}
		net[key] += amount
	}
	return net
}

// predict moves all earlier payments to the files of their usage months.
func (upgrade) predict(m *model) bool {
	opening := make(map[fileKey]cents)
	for key, amount := range m.files {
		key.File = key.UsageMonth
		opening[key] += amount
	}
	m.files = opening
	return true
}
