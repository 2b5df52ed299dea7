package job

import (
	"slices"

	"acquired/fsm/billing"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// Until format 3, a project without an allocation paid from one account of its payer, and the reservation
// counted the budget itself. This file has that code, for old logs and for the reservations that they stored.
// Do not change what it does.

// countsOwnBudget reports whether the reservation is such a one.
func (rsv *reservation) countsOwnBudget() bool { return rsv.project != "" && !rsv.usesFunds() }

// fundFormat3 reserves an amount more for a reservation that counts its own budget.
func (rsv *reservation) fundFormat3(tx *command.Tx, amount money.Amount, description string) error {
	if payer, ok := project.OwnPayer(tx, rsv.project, tx.Time); ok && payer.Asset == rsv.asset && tx.Format >= 3 {
		rsv.limit = payer.MonthlyBudget
	}
	if left := billing.Left(tx, rsv.project, &project.Payer{MonthlyBudget: rsv.limit}, rsv.opened); amount.Cmp(left) > 0 {
		return fault.Insufficient.New("the payer of %s pays %s %s more in this month, of %s, and %s is asked for",
			rsv.project, left.Format(rsv.scale), rsv.asset, rsv.limit.Format(rsv.scale), amount.Format(rsv.scale)).With("path", string(rsv.project))
	}
	if err := rsv.reserveDirectly(tx, amount, description); err != nil {
		return err
	}
	billing.Spend(tx, rsv.project, rsv.opened, amount)
	return nil
}

// unspendFormat3 takes an amount that was not paid out of the budget, if the reservation counts one.
func (rsv *reservation) unspendFormat3(tx *command.Tx, amount money.Amount) {
	if rsv.countsOwnBudget() {
		billing.Unspend(tx, rsv.project, rsv.opened, amount)
	}
}

// projectBillFormat3 returns an empty bill for the project of an order.
func projectBillFormat3(r kv.Reader, now int64, q *queue, o *order) (*bill, error) {
	if f, ok := billing.FundsOf(r, o.project, q.resource, q.plan, now); ok && !f.PayerOnly() {
		accounts := f.Accounts(r)
		if len(accounts) == 0 {
			return nil, fault.Insufficient.New("%s has no active allocation for %s: see acquired allocation list", f.Project, q.resource).With("path", string(f.Project))
		}
		return &bill{payers: accounts, reservation: reservation{project: f.Project, asset: f.Asset, scale: f.Scale, resource: q.resource, plan: q.plan}}, nil
	}
	of, payer, ok := project.PayerOf(r, o.project, q.resource, now)
	if !ok {
		return nil, fault.Conflict.New("nobody pays for what %s uses of %s", o.project, q.resource).With("path", string(o.project))
	}
	b := &bill{reservation: reservation{project: of, opened: now, limit: payer.MonthlyBudget}}
	for _, a := range payer.Accounts {
		if id, _, _, err := ledger.AccountAt(r, a.Path); err == nil && id == a.ID {
			b.payers = append(b.payers, a.Path)
		}
	}
	if len(b.payers) == 0 {
		return nil, fault.Conflict.New("the accounts that paid for %s are closed", o.project).With("path", string(o.project))
	}
	_, asset, scale, err := ledger.AccountAt(r, b.payers[0])
	b.reservation.asset, b.reservation.scale = asset, scale
	return b, err
}

func (rsv *reservation) reserveFundsFormat3(tx *command.Tx, amount money.Amount, description string) error {
	var available money.Amount
	f, ok := billing.FundsOf(tx, rsv.project, rsv.resource, rsv.plan, tx.Time)
	if ok && f.Project == rsv.project && f.Asset == rsv.asset {
		available = f.Available(tx, tx.Time)
	}
	if available.Cmp(amount) < 0 {
		return fault.Insufficient.New("%s has insufficient funds: the jobs need %s %s, and %s is available; see acquired allocation list",
			rsv.project, amount.Format(rsv.scale), rsv.asset, available.Format(rsv.scale)).With("path", string(rsv.project))
	}
	rsv.fundHolds.Name, f.Payee = rsv.holdName(), rsv.payee
	if got := rsv.fundHolds.Grow(tx, &f, amount, description); got != amount {
		rsv.fundHolds.Shrink(tx, got)
		return fault.Conflict.New("the funds of %s cannot be reserved: %s is frozen or full, or an account has too many holds", rsv.project, rsv.payee).With("path", string(rsv.project))
	}
	if rsv.held.IsZero() {
		rsv.payer = rsv.fundHolds.FirstAccount()
	}
	rsv.held = rsv.fundHolds.Held()
	return nil
}

func (rsv *reservation) captureFundsFormat3(tx *command.Tx, cost money.Amount) error {
	return rsv.fundHolds.Capture(tx, mustSubtract(cost, rsv.paid), func(account path.Path, amount money.Amount) {
		rsv.paid, _ = rsv.paid.Add(amount)
		rsv.recordExpenseFormat3(tx, account, amount)
	})
}

// recordExpenseFormat3 puts what an account paid on the statement of the jobs' project.
func (rsv *reservation) recordExpenseFormat3(tx *command.Tx, account path.Path, amount money.Amount) {
	if tx.Format < 3 || amount.IsZero() {
		return
	}
	if p := rsv.purchaseFormat3(tx).Purpose; p.Project.Path != "" {
		ledger.Expense{Purpose: p, Account: account, Asset: rsv.asset, Amount: amount}.Record(tx)
	}
}

// purchaseFormat3 returns what a reservation without a stored purchase pays for: that of its first job with a
// project or, failing that, of any of its jobs.
func (rsv *reservation) purchaseFormat3(r kv.Reader) billing.Purchase {
	p := billing.Purchase{Purpose: ledger.Purpose{Kind: "jobs", Resource: rsv.resource}}
	for j := range jobsByReservation.Scan(r, rsv.id, nil, false) {
		o := mustOrder(r, j.id)
		if p = purchaseOf(r, &o, &j); p.Purpose.Project.Path != "" {
			break
		}
	}
	return p
}

// adoptPayments makes what a reservation paid before format 4 refundable.
func (rsv *reservation) adoptPayments(tx *command.Tx) {
	if !rsv.hasPurchase() && !rsv.paid.IsZero() {
		var budget tree.Ref
		if rsv.project != "" {
			budget = tree.RefAsOf(tx, rsv.project, rsv.id.Index)
		}
		rsv.findPurchase(tx).Adopt(tx, budget)
	}
}

// mayAddToFormat3 reports whether the payer of a bill is still that of a job's reservation from before format 4.
func (b *bill) mayAddToFormat3(rsv *reservation, j *record) bool {
	if rsv.usesFunds() {
		return b.reservation.project == rsv.project
	}
	return slices.Contains(b.payers, j.payer)
}
