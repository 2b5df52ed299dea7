package funds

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

// Spending is what a payer paid in a month, or promised.
type Spending struct {
	Key    BudgetKey
	Amount money.Amount
	// Born is that of the project, and Asset that of the amount. A row from before format 4 has neither.
	Born  uint64
	Asset string
	// Others count the other assets, if the payer changed.
	Others []AssetAmount
	// Accounts says which accounts paid the amounts. It lacks what was counted before format 5.
	Accounts []AccountSpending
}

// AssetAmount is an amount with its asset.
type AssetAmount struct {
	Asset  string
	Amount money.Amount
}

func (s *Spending) fields(f kv.Fields) kv.Fields {
	f = f.Int(&s.Key.Month).Path(&s.Key.Payer).Amount(&s.Amount)
	if f.End(s.Asset == "" && len(s.Others) == 0 && len(s.Accounts) == 0) {
		return f
	}
	f = kv.List(f.Uint(&s.Born).Text(&s.Asset), &s.Others, schema.MaxPayments, func(other *AssetAmount, f kv.Fields) kv.Fields {
		return f.Text(&other.Asset).Amount(&other.Amount)
	})
	if f.End(len(s.Accounts) == 0) {
		return f
	}
	return kv.List(f, &s.Accounts, maxSpendingAccounts, (*AccountSpending).fields)
}

// BudgetKey names a month, and the project that has the payer.
type BudgetKey struct {
	Month int64
	Payer path.Path
}

// AppendKey implements kv.Key.
func (k BudgetKey) AppendKey(b []byte) []byte {
	return k.Payer.AppendKey(kv.AppendUint64Key(b, uint64(k.Month)))
}

// Spendings has what was counted against each monthly budget.
var Spendings = kv.NewTable(&schema.Tables, "usage/spent", (*Spending).fields, func(s Spending) BudgetKey { return s.Key }, 0)

// MonthlyBudget counts what the payers of a project have paid or reserved in one month and asset.
type MonthlyBudget struct {
	BudgetKey
	// Asset is empty for the first asset of the month.
	Asset string
}

// BudgetAt returns a project's budget for the month of a time.
func BudgetAt(of path.Path, at int64, asset string) MonthlyBudget {
	month, _ := calendar.Month(at)
	return MonthlyBudget{BudgetKey{month, of}, asset}
}

// Left returns what a payer may still pay, or promise, in the month of a time. The payer is that of
// a project: see project.PayerOf.
func Left(r kv.Reader, of path.Path, payer *project.Payer, at int64) money.Amount {
	return schema.SubOrZero(payer.Most, BudgetAt(of, at, payer.Asset).UsedBy(r, payer.Accounts))
}

// Spend counts what a payer pays or promises towards its budget for the month of a time. It is for
// records from before format 4: use a Reservation instead.
func Spend(tx *command.Tx, of path.Path, at int64, amount money.Amount) {
	BudgetAt(of, at, "").Spend(tx, amount)
}

// Unspend takes back what Spend counted and was not paid, or paid back.
func Unspend(tx *command.Tx, of path.Path, at int64, amount money.Amount) {
	BudgetAt(of, at, "").Unspend(tx, amount)
}

// Spend counts an amount against the budget, and warns the manager when it runs low.
func (b MonthlyBudget) Spend(tx *command.Tx, amount money.Amount) {
	if amount.IsZero() {
		return
	}
	sum, _ := b.Used(tx).Add(amount)
	b.set(tx, sum)
	warnOfBudget(tx, b.Payer)
}

// Unspend takes back an amount that was released or refunded.
func (b MonthlyBudget) Unspend(tx *command.Tx, amount money.Amount) {
	rest, ok := b.Used(tx).Sub(amount)
	if !ok && tx.Format >= 3 {
		rest = money.Amount{}
	}
	b.set(tx, rest)
}

// Used returns what has been paid or reserved.
func (b MonthlyBudget) Used(r kv.Reader) money.Amount {
	row, _ := Spendings.Get(r, b.BudgetKey)
	return row.total(r, b.Asset)
}

func (s *Spending) total(r kv.Reader, asset string) money.Amount {
	if s.countsFirst(r, asset) {
		return s.Amount
	}
	if i := s.otherIn(asset); i >= 0 {
		return s.Others[i].Amount
	}
	return money.Amount{}
}

func (b MonthlyBudget) set(tx *command.Tx, amount money.Amount) {
	if b.Used(tx) == amount {
		return
	}
	Spendings.Put(tx.Tx, b.rowWith(tx, amount))
}

// rowWith returns the budget's row with another total.
func (b MonthlyBudget) rowWith(tx *command.Tx, amount money.Amount) Spending {
	row, exists := Spendings.Get(tx, b.BudgetKey)
	row.Key = b.BudgetKey
	if !exists && tx.Format >= 4 && b.Asset != "" {
		row.Born, row.Asset = tree.RefTo(tx, b.Payer).Born, b.Asset
	}
	switch i := row.otherIn(b.Asset); {
	case row.countsFirst(tx, b.Asset):
		row.Amount = amount
	case i >= 0:
		row.Others = slices.Clone(row.Others)
		row.Others[i].Amount = amount
	default:
		row.Others = append(slices.Clone(row.Others), AssetAmount{b.Asset, amount})
	}
	return row
}

// countsFirst reports whether an asset is counted in Amount, and not in Others. Before format 4,
// a month had one payer, and its row does not name the asset.
func (s *Spending) countsFirst(r kv.Reader, asset string) bool {
	if asset == "" || system.CurrentFormat(r) < 4 {
		return true
	}
	if s.Asset != "" {
		return asset == s.Asset
	}
	for _, payer := range slices.Backward(project.OwnPayers(r, s.Key.Payer)) {
		if payer.Created == 0 && payer.From <= s.Key.Month {
			return payer.Asset == asset
		}
	}
	return true
}

func (s *Spending) otherIn(asset string) int {
	return slices.IndexFunc(s.Others, func(other AssetAmount) bool { return other.Asset == asset })
}
