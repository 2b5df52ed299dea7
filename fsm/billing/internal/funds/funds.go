package funds

import (
	"slices"

	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	"acquired/fsm/project"
	"acquired/fsm/system"
	"acquired/fsm/tree"
)

// A project has two kinds of funds. An allocation is a grant of money for a period, and a payer is a set of accounts
// that pays up to a monthly budget.

// Funds are the money with which a project can pay for a plan of a resource: first allocations, in
// the order of their ends, and then the accounts of a payer within its budget.
type Funds struct {
	// Project is the project that has the allocations and the payer. It may be an ancestor of the project that uses them.
	Project path.Path
	Asset   string
	Scale   uint8
	// Payee is the plan's revenue account. It is empty if the plan has none in the asset.
	Payee path.Path
	// Class selects the prices: see priceplan.Version.ForClass.
	Class string

	// projectID is the unique id of Project. It is 0 before format 4.
	projectID   uint64
	allocations []Allocation
	// payer has no accounts if there is none.
	payer project.Payer
}

// FundsOf returns the funds that a project can use now. They may be empty, as when its allocations
// have ended. It returns false if nobody pays for the project.
func FundsOf(r kv.Reader, projectPath, resource path.Path, planName string, now int64) (Funds, bool) {
	versions := priceplan.VersionsOf(r, tree.RefTo(r, resource).NodeID, planName)
	if system.CurrentFormat(r) < 4 {
		return fundsOfFormat3(r, projectPath, resource, versions, now)
	}
	f := TimelineOf(r, projectPath, resource, versions).At(now)
	payee, _ := PayeeOf(r, versions, f.Asset, now)
	f.Payee = payee.Path
	return f, f.Asset != ""
}

// AllocationsIn returns a copy of the allocations that hold an asset.
func (f *Funds) AllocationsIn(asset string) []Allocation {
	return slices.DeleteFunc(slices.Clone(f.allocations), func(a Allocation) bool { return a.Asset != asset })
}

// ValidUntil returns the funds without the allocations, and the payer, that end before a time.
func (f Funds) ValidUntil(end int64) (validFunds Funds, lostAny bool) {
	before := len(f.accounts())
	f.allocations = slices.DeleteFunc(slices.Clone(f.allocations), func(a Allocation) bool { return a.End < end })
	if f.payer.Until != 0 && f.payer.Until < end {
		f.payer = project.Payer{}
	}
	return f, len(f.accounts()) < before
}

// PayerOnly reports whether the funds consist of a payer's accounts, without any active allocation.
func (f *Funds) PayerOnly() bool { return len(f.allocations) == 0 && len(f.payer.Accounts) > 0 }

// PayerAccounts returns the accounts of the payer, which other projects may share.
func (f *Funds) PayerAccounts() []project.Paying { return f.payer.Accounts }

func (f *Funds) accounts() (all []project.Paying) {
	for _, a := range f.allocations {
		all = append(all, a.Account)
	}
	return append(all, f.payer.Accounts...)
}

// Accounts returns the open accounts of the funds, in the order in which they pay.
func (f *Funds) Accounts(r kv.Reader) (paths []path.Path) {
	for _, account := range f.accounts() {
		if IsOpen(r, account) {
			paths = append(paths, account.Path)
		}
	}
	return paths
}

// Available returns how much more can be reserved.
func (f *Funds) Available(r kv.Reader, now int64) money.Amount {
	total := schema.AddAmounts(f.availableFromAllocations(r, now), f.availableFromPayer(r, now))
	return schema.MinAmount(total, money.Max)
}

func (f *Funds) availableFromAllocations(r kv.Reader, now int64) (sum money.Amount) {
	for _, a := range f.allocations {
		sum = schema.MinAmount(schema.AddAmounts(sum, AmountsOf(r, a.Account, now).Reservable), money.Max)
	}
	return sum
}

func (f *Funds) availableFromPayer(r kv.Reader, now int64) money.Amount {
	inAccounts, _ := f.inPayerAccounts(r, now)
	return schema.MinAmount(inAccounts, Left(r, f.Project, &f.payer, now))
}

// inPayerAccounts returns how much the payer's accounts could reserve if there were no budget. If the accounts split
// each cost in fixed shares, scarcest is the index of the account that runs out first. Otherwise it is -1.
func (f *Funds) inPayerAccounts(r kv.Reader, now int64) (sum money.Amount, scarcest int) {
	scarcest = -1
	shares := schema.WeightsOf(f.payer.Shares)
	for i, account := range f.payer.Accounts {
		reservable := AmountsOf(r, account, now).Reservable
		if len(f.payer.Shares) == 0 {
			sum = schema.MinAmount(schema.AddAmounts(sum, reservable), money.Max)
			continue
		}
		// Find the largest cost whose share this account can pay.
		covers := schema.ClampToAmount(schema.MulDiv(reservable.Big(), shares.Sum(), shares[i]))
		if i == 0 || covers.Cmp(sum) < 0 {
			sum, scarcest = covers, i
		}
	}
	return sum, scarcest
}

// ClassOf returns the class of customer whose prices a project pays now: see priceplan.Version.ForClass.
func ClassOf(r kv.Reader, projectPath path.Path, now int64) string {
	if projectPath == "" || system.CurrentFormat(r) < 4 {
		return ""
	}
	return ClassAt(r, projectPath, now)
}
