package paying

import (
	"maps"
	"testing"
)

func TestHistoriesSurviveTheUpgradeFromFormat5(t *testing.T) {
	testHistories(t, itemsFormat, (*histories+4)/5, func(r *run, d *drawer) {
		r.takeRandom(d, stepsPerHistory)
		r.take(upgradeItems{})
		r.takeRandom(d, stepsPerHistory/2)
	})
}

// upgradeItems raises format 5 to the newest. Neither that nor the next settlement moves money, or changes a debt,
// a closed statement or a closed file.
type upgradeItems struct{}

func (upgradeItems) apply(c *centre, m *model) error {
	c.goTo(m.now)
	c.readJournal()
	c.settle(projectPaths)
	balances, held, debts := maps.Clone(c.balances), maps.Clone(c.held), c.debts(m.now)
	c.saveClosedMonths(m.firstOpenMonth())

	c.Upgrade()
	c.goTo(m.now)
	c.readJournal()
	c.settle(projectPaths)
	wantAmounts(c, "the balances after and before the upgrade", c.balances, balances)
	wantAmounts(c, "the holds after and before the upgrade", c.held, held)
	wantAmounts(c, "the debts after and before the upgrade", c.debts(m.now), debts)
	c.checkBooks(m.now)
	return nil
}

func (upgradeItems) predict(*model) bool { return true }
