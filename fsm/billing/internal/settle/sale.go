package settle

import (
	"iter"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/facts"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	"acquired/fsm/core/worklimit"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// A sale of an outside service is paid from money that was reserved for it. A sale that finishes late or exceeds its
// maximum needs money that is not reserved. If that debt waited for the hourly settlement, another purchase could spend
// the same money. This file collects the debt at once or, failing that, before the next purchase.

// soldMoneyFormat is the first format that collects the debts of sales in this way.
const soldMoneyFormat = 6

// maxStillUnpaid ends a collection after this many bills stay unpaid, so that bad debts do not slow every purchase.
const maxStillUnpaid = 16

// maxCollectionWork is for all purchases of a command together.
const maxCollectionWork = 2 * worklimit.BillingStep

// saleDebt marks a bill that a sale has left unpaid, until a settlement leaves no debt.
type saleDebt struct {
	bill schema.BillKey
	// projects has the ids of the bill's project and its ancestors. accounts has the payer accounts of its unpaid sales.
	projects []uint64
	accounts []command.ID
}

func (d *saleDebt) fields(f kv.Fields) kv.Fields {
	f = f.With(d.bill.Fields)
	f = kv.List(f, &d.projects, schema.MaxStored, func(nodeID *uint64, f kv.Fields) kv.Fields { return f.Uint(nodeID) })
	return kv.List(f, &d.accounts, schema.MaxStored, (*command.ID).Fields)
}

// monthKey orders bills by their month first.
type monthKey schema.BillKey

// AppendKey implements kv.Key.
func (k monthKey) AppendKey(b []byte) []byte {
	return k.ProjectPlanKey.AppendKey(kv.AppendUint64Key(b, uint64(k.Month)))
}

var (
	saleDebts = kv.NewTable(&schema.Tables, "usage/sale_debt", (*saleDebt).fields, func(d saleDebt) monthKey { return monthKey(d.bill) }, kv.Resident)

	saleDebtsByProject = kv.NewIndex(&schema.Tables, saleDebts, "usage/sale_debt_by_project", func(d saleDebt, add func(schema.NodeID)) {
		for _, nodeID := range d.projects {
			add(schema.NodeID(nodeID))
		}
	})
	saleDebtsByAccount = kv.NewIndex(&schema.Tables, saleDebts, "usage/sale_debt_by_account", func(d saleDebt, add func(command.ID)) {
		for _, id := range d.accounts {
			add(id)
		}
	})

	_ = facts.Ignore(facts.Traffic, saleDebts)
)

// AfterSale settles the bill of a sale whose reservation has left an amount due.
func AfterSale(tx *command.Tx, b *bill.Bill, own *funds.Funds, due money.Amount) {
	if tx.Format < soldMoneyFormat {
		afterSaleFormat5(tx, b, own, due)
		return
	}
	if unpaid := One(tx, b); !unpaid {
		return
	}
	earlier, _ := saleDebts.Get(tx, monthKey(b.Key))
	debt := saleDebt{bill: b.Key, accounts: slices.Clone(earlier.accounts)}
	for p := b.ProjectPath; tree.IsProject(p); p = p.Parent() {
		debt.projects = append(debt.projects, tree.RefTo(tx, p).NodeID)
	}
	for _, account := range own.PayerAccounts() {
		if !slices.Contains(debt.accounts, account.ID) {
			debt.accounts = append(debt.accounts, account.ID)
		}
	}
	saleDebts.Put(tx.Tx, debt)
}

// BeforePurchase collects the debts of finished sales from some funds, so that money which was released or added since
// pays those debts before it pays for a new purchase.
func BeforePurchase(tx *command.Tx, from *funds.Funds) {
	if hasSaleDebts(tx) {
		collectSaleDebts(tx, from)
	}
}

// BeforeRecords is BeforePurchase for records that are paid in advance. It skips invalid ones.
func BeforeRecords(tx *command.Tx, records []*pb.UsageRecord) {
	if !hasSaleDebts(tx) {
		return
	}
	type use struct {
		project, resource path.Path
		plan              string
	}
	seen := make(map[use]bool)
	for _, r := range records {
		project, badProject := schema.ParseProject(r.GetProject())
		resource, badResource := schema.ParseResource(r.GetResource())
		key := use{project, resource, r.GetPlan()}
		if badProject != nil || badResource != nil || seen[key] {
			continue
		}
		seen[key] = true
		if from, ok := funds.FundsOf(tx, project, resource, key.plan, tx.Time); ok {
			collectSaleDebts(tx, &from)
		}
	}
}

// hasSaleDebts reports whether any bill is marked. It uses none of the work budget, so it needs no format check.
func hasSaleDebts(r kv.Reader) bool { return !saleDebts.Untyped().IsEmpty(r) }

func deleteSaleDebt(tx *command.Tx, key schema.BillKey) {
	if hasSaleDebts(tx) {
		saleDebts.Delete(tx.Tx, monthKey(key))
	}
}

// debtsOf returns the marked bills of the projects that share some funds, and then of those that only share
// an account. Recent months come first, because today's funds often may not pay for older ones.
func debtsOf(r kv.Reader, f *funds.Funds) (keys []schema.BillKey) {
	seen := make(map[schema.BillKey]bool)
	add := func(debts iter.Seq[saleDebt]) {
		for d := range debts {
			if len(keys) == bill.MaxSettled {
				return
			}
			if !seen[d.bill] {
				seen[d.bill] = true
				keys = append(keys, d.bill)
			}
		}
	}
	if f.Project != "" {
		add(saleDebtsByProject.Scan(r, schema.NodeID(tree.RefTo(r, f.Project).NodeID), nil, true))
	}
	for _, account := range f.PayerAccounts() {
		add(saleDebtsByAccount.Scan(r, account.ID, nil, true))
	}
	return keys
}

// collectionKey is equal for funds that have the same debts.
func collectionKey(f *funds.Funds) string {
	key := kv.AppendString(nil, string(f.Project))
	for _, account := range f.PayerAccounts() {
		key = account.ID.AppendKey(key)
	}
	return string(key)
}

// collectSaleDebts settles the marked bills of some funds, once per command. It does so in the cluster's name,
// since the buyer may have nothing to do with them.
func collectSaleDebts(tx *command.Tx, from *funds.Funds) {
	fundsKey := collectionKey(from)
	if tx.Collected.Work > maxCollectionWork || slices.Contains(tx.Collected.Funds, fundsKey) {
		return
	}
	tx.Collected.Funds = append(tx.Collected.Funds, fundsKey)

	buyer := tx.Caller
	defer func() { tx.Caller = buyer }()
	tx.Caller = command.Caller{Principal: command.System}

	work := kv.MeterOf(tx)
	otherWork := work.Used() - tx.Collected.Work
	stillUnpaid := 0
	for _, key := range debtsOf(tx, from) {
		if b, ok := bill.Table.Get(tx, key); ok && One(tx, &b) {
			stillUnpaid++
		}
		tx.Collected.Work = work.Used() - otherWork
		if stillUnpaid == maxStillUnpaid || tx.Collected.Work > maxCollectionWork {
			return
		}
	}
}
