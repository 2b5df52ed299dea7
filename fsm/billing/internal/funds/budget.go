package funds

import (
	"slices"

	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	"acquired/fsm/project"
	"acquired/fsm/system"
	"acquired/fsm/tree"
)

// This file counts spending against monthly budgets. A payer is a set of accounts that pays for a project, up to a
// budget for each month. Both payments and reservations count against that budget.

// Spending is the amount that a project's payers have paid or reserved in one month.
type Spending struct {
	Key    BudgetKey
	Amount money.Amount
	// NodeID is the project's unique id, and Asset is the asset of Amount. A row from before format 4 has neither.
	NodeID uint64
	Asset  string
	// Others has the totals in other assets, if the payer changed during the month.
	Others []AssetAmount
	// Accounts breaks the totals down by paying account. It excludes amounts counted before format 5.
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
	f = f.Uint(&s.NodeID).Text(&s.Asset)
	f = kv.List(f, &s.Others, schema.MaxPayments, func(other *AssetAmount, f kv.Fields) kv.Fields {
		return f.Text(&other.Asset).Amount(&other.Amount)
	})
	if f.End(len(s.Accounts) == 0) {
		return f
	}
	f = kv.List(f, &s.Accounts, maxSpendingAccounts, (*AccountSpending).fields)
	hasReserved := slices.ContainsFunc(s.Accounts, func(account AccountSpending) bool { return !account.Reserved.IsZero() })
	if f.End(!hasReserved) {
		return f
	}
	for i := range s.Accounts {
		f = f.Amount(&s.Accounts[i].Reserved)
	}
	return f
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

// Spendings stores the amounts that were counted against each monthly budget.
var Spendings = kv.NewTable(&schema.Tables, "usage/spent", (*Spending).fields, func(s Spending) BudgetKey { return s.Key }, 0)

// MonthlyBudget counts what the payers of a project have paid or reserved in one month and asset.
type MonthlyBudget struct {
	BudgetKey
	// Asset is empty for the first asset of the month.
	Asset string
}

// BudgetAt returns a project's budget for the month of a time.
func BudgetAt(projectPath path.Path, at int64, asset string) MonthlyBudget {
	month, _ := calendar.Month(at)
	return MonthlyBudget{BudgetKey: BudgetKey{Month: month, Payer: projectPath}, Asset: asset}
}

// Left returns the amount that a payer may still pay or reserve in the month of a time. The path is
// that of the project that has the payer: see project.PayerOf.
func Left(r kv.Reader, projectPath path.Path, payer *project.Payer, at int64) money.Amount {
	used := BudgetAt(projectPath, at, payer.Asset).UsedBy(r, payer.Accounts)
	return schema.SubOrZero(payer.MonthlyBudget, used)
}

// Spend counts a payment or reservation against a project's budget for the month of a time. It is for
// records from before format 4: use a Reservation instead.
func Spend(tx *command.Tx, projectPath path.Path, at int64, amount money.Amount) {
	BudgetAt(projectPath, at, "").Spend(tx, amount)
}

// Unspend reverses Spend for an amount that was released or refunded.
func Unspend(tx *command.Tx, projectPath path.Path, at int64, amount money.Amount) {
	BudgetAt(projectPath, at, "").Unspend(tx, amount)
}

// Spend counts an amount against the budget, and warns the manager when it runs low.
func (b MonthlyBudget) Spend(tx *command.Tx, amount money.Amount) {
	if amount.IsZero() {
		return
	}
	sum, _ := b.Used(tx).Add(amount)
	b.setUsed(tx, sum)
	warnOfBudget(tx, b.Payer)
}

// Unspend takes back an amount that was released or refunded.
func (b MonthlyBudget) Unspend(tx *command.Tx, amount money.Amount) {
	rest, ok := b.Used(tx).Sub(amount)
	if !ok && tx.Format >= 3 {
		rest = money.Amount{}
	}
	b.setUsed(tx, rest)
}

// Used returns the amount that has been paid or reserved.
func (b MonthlyBudget) Used(r kv.Reader) money.Amount {
	row, _ := Spendings.Get(r, b.BudgetKey)
	return row.totalIn(r, b.Asset)
}

func (s *Spending) totalIn(r kv.Reader, asset string) money.Amount {
	if s.isFirstAsset(r, asset) {
		return s.Amount
	}
	if i := s.indexOfOtherAsset(asset); i >= 0 {
		return s.Others[i].Amount
	}
	return money.Amount{}
}

func (b MonthlyBudget) setUsed(tx *command.Tx, amount money.Amount) {
	if b.Used(tx) == amount {
		return
	}
	Spendings.Put(tx.Tx, b.rowWithTotal(tx, amount))
}

// rowWithTotal returns a copy of the budget's row in which the total for its asset is amount.
func (b MonthlyBudget) rowWithTotal(tx *command.Tx, amount money.Amount) Spending {
	row, exists := Spendings.Get(tx, b.BudgetKey)
	row.Key = b.BudgetKey
	if !exists && tx.Format >= 4 && b.Asset != "" {
		row.NodeID = tree.RefTo(tx, b.Payer).NodeID
		row.Asset = b.Asset
	}
	switch i := row.indexOfOtherAsset(b.Asset); {
	case row.isFirstAsset(tx, b.Asset):
		row.Amount = amount
	case i >= 0:
		row.Others = slices.Clone(row.Others)
		row.Others[i].Amount = amount
	default:
		row.Others = append(slices.Clone(row.Others), AssetAmount{b.Asset, amount})
	}
	return row
}

// isFirstAsset reports whether an asset is counted in Amount, and not in Others. Before format 4,
// a month had one payer, and its row does not name the asset.
func (s *Spending) isFirstAsset(r kv.Reader, asset string) bool {
	if asset == "" || system.CurrentFormat(r) < 4 {
		return true
	}
	if s.Asset != "" {
		return asset == s.Asset
	}
	// The row predates format 4, so its asset is that of the month's payer from that time, which has no Created.
	for _, payer := range slices.Backward(project.OwnPayers(r, s.Key.Payer)) {
		if payer.Created == 0 && payer.From <= s.Key.Month {
			return payer.Asset == asset
		}
	}
	return true
}

// indexOfOtherAsset returns the position of an asset in Others, or -1.
func (s *Spending) indexOfOtherAsset(asset string) int {
	return slices.IndexFunc(s.Others, func(other AssetAmount) bool { return other.Asset == asset })
}
