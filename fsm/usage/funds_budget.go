package usage

import (
	"slices"

	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/money"
	"acquired/fsm/path"
	"acquired/fsm/project"
	"acquired/fsm/system"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/schema"
)

// monthlyBudget counts what the payers of a project have paid or reserved in one month and asset.
type monthlyBudget struct {
	spentKey
	// asset is empty for the first asset of the month.
	asset string
}

func budgetAt(of path.Path, at int64, asset string) monthlyBudget {
	month, _ := calendar.Month(at)
	return monthlyBudget{spentKey{month, of}, asset}
}

// Left gives what a payer may still pay, or promise, in the month of a time. The payer is that of
// a project: see project.PayerOf.
func Left(r kv.Reader, of path.Path, payer *project.Payer, at int64) money.Amount {
	return schema.SubOrZero(payer.Most, budgetAt(of, at, payer.Asset).used(r))
}

// Spend counts what a payer pays or promises towards its budget for the month of a time. It is for
// records from before format 4: use a Reservation instead.
func Spend(tx *command.Tx, of path.Path, at int64, amount money.Amount) {
	budgetAt(of, at, "").spend(tx, amount)
}

// Unspend takes back what Spend counted and was not paid, or paid back.
func Unspend(tx *command.Tx, of path.Path, at int64, amount money.Amount) {
	budgetAt(of, at, "").unspend(tx, amount)
}

func (b monthlyBudget) spend(tx *command.Tx, amount money.Amount) {
	if amount.IsZero() {
		return
	}
	sum, _ := b.used(tx).Add(amount)
	b.set(tx, sum)
	warnOfBudget(tx, b.payer)
}

func (b monthlyBudget) unspend(tx *command.Tx, amount money.Amount) {
	rest, ok := b.used(tx).Sub(amount)
	if !ok && tx.Format >= 3 {
		rest = money.Amount{}
	}
	b.set(tx, rest)
}

func (b monthlyBudget) used(r kv.Reader) money.Amount {
	row, _ := allSpent.Get(r, b.spentKey)
	if row.countsFirst(r, b.asset) {
		return row.amount
	}
	if i := row.otherIn(b.asset); i >= 0 {
		return row.others[i].amount
	}
	return money.Amount{}
}

func (b monthlyBudget) set(tx *command.Tx, amount money.Amount) {
	if b.used(tx) == amount {
		return
	}
	row, exists := allSpent.Get(tx, b.spentKey)
	row.key = b.spentKey
	if !exists && tx.Format >= 4 && b.asset != "" {
		row.born, row.asset = tree.RefTo(tx, b.payer).Born, b.asset
	}
	switch i := row.otherIn(b.asset); {
	case row.countsFirst(tx, b.asset):
		row.amount = amount
	case i >= 0:
		row.others = slices.Clone(row.others)
		row.others[i].amount = amount
	default:
		row.others = append(slices.Clone(row.others), assetAmount{b.asset, amount})
	}
	allSpent.Put(tx.Tx, row)
}

// countsFirst reports whether an asset is counted in amount, and not in others. Before format 4,
// a month had one payer, and its row does not name the asset.
func (s *spent) countsFirst(r kv.Reader, asset string) bool {
	if asset == "" || system.CurrentFormat(r) < 4 {
		return true
	}
	if s.asset != "" {
		return asset == s.asset
	}
	for _, payer := range slices.Backward(project.OwnPayers(r, s.key.payer)) {
		if payer.Created == 0 && payer.From <= s.key.month {
			return payer.Asset == asset
		}
	}
	return true
}

func (s *spent) otherIn(asset string) int {
	return slices.IndexFunc(s.others, func(other assetAmount) bool { return other.asset == asset })
}
