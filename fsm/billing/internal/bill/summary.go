package bill

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/project"
	"acquired/fsm/tree"
)

// Summary is what the readers of a bill need of it, in whichever format it is settled.
type Summary struct {
	// Charges are the bill's lines (its usage of each metric) with all later corrections applied. AsBilled are the
	// lines as statements show them.
	Charges, AsBilled []Charge
	// Balances has one element for each asset in which usage is charged, in the order of the usage.
	Balances []Balance
	Payments []Payment
	// WhyWrittenOff is the reason for the latest write-off.
	WhyWrittenOff string
}

// Balance adds up a bill in one asset: Cost = Paid + WrittenOff + Credited + Due - RefundDue.
type Balance struct {
	Asset string
	// Payer is the project whose funds pay, if any.
	Payer path.Path

	Cost, Paid, WrittenOff, Credited, Due, RefundDue *big.Int
}

// NewBalance returns a balance of zeros.
func NewBalance(asset string) Balance {
	return Balance{
		Asset: asset, Cost: new(big.Int), Paid: new(big.Int), WrittenOff: new(big.Int),
		Credited: new(big.Int), Due: new(big.Int), RefundDue: new(big.Int),
	}
}

// BalanceIn returns the balance in an asset. It adds one if there is none.
func (s *Summary) BalanceIn(asset string) *Balance {
	i := slices.IndexFunc(s.Balances, func(b Balance) bool { return b.Asset == asset })
	if i < 0 {
		i = len(s.Balances)
		s.Balances = append(s.Balances, NewBalance(asset))
	}
	return &s.Balances[i]
}

// Charge is a line as it appears on a bill, in one asset and class.
type Charge struct {
	Item
	// Tariff is the asset and class of the price. It has the asset even if the usage is not charged.
	priceplan.Tariff
	Uncharged bool
}

// IsSameLine reports whether two charges are for the same line in the same tariff.
func (c *Charge) IsSameLine(other Charge) bool {
	return c.LineID == other.LineID && c.Tariff == other.Tariff && c.Uncharged == other.Uncharged
}

// RowKey identifies one of the rows in which a bill is shown.
type RowKey struct {
	Asset     string
	Uncharged bool
}

// Debt is an amount that is due.
type Debt struct {
	Asset  string
	Scale  uint8
	Amount *big.Int
}

// String returns the amount with its asset.
func (d *Debt) String() string { return schema.FormatSigned(d.Amount, d.Scale) + " " + d.Asset }

// AddDebt adds to a list that has one positive amount for each asset.
func AddDebt(all []Debt, more Debt) []Debt {
	if i := slices.IndexFunc(all, func(d Debt) bool { return d.Asset == more.Asset }); i >= 0 {
		all[i].Amount = schema.Add(all[i].Amount, more.Amount)
	} else if more.Amount.Sign() > 0 {
		all = append(all, more)
	}
	return all
}

// Payment is money that an account has paid for a bill, less refunds.
type Payment struct {
	Bill schema.BillKey
	PaidBy
	Asset  string
	Amount *big.Int
}

// PaidBy is the origin of a payment.
type PaidBy struct {
	Account project.Paying
	// Of is the project whose budget the payment counts against, if any.
	Of tree.Ref
}

// Fields implements [kv.Layout].
func (p *PaidBy) Fields(f kv.Fields) kv.Fields { return f.With(p.Account.Fields, p.Of.Fields) }

// DebtIn returns the amount that a list has in an asset.
func DebtIn(all []Debt, asset string) *big.Int {
	for _, d := range all {
		if d.Asset == asset {
			return d.Amount
		}
	}
	return new(big.Int)
}
