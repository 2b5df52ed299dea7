package report

import (
	"cmp"
	"crypto/sha256"
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/item"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/billing/internal/settle"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/tree"
)

// Why a row has no job.
const (
	whyExpired    = "the records are no longer kept"
	whyAccrued    = "accrued over time"
	whyMaximum    = "peak usage, or rounding"
	whyUndivided  = "counted before the upgrade to format 5"
	whyRefundOwed = "a refund is owed"
	whyPrepaid    = "prepaid storage"
	whyRefund     = "refund"
	whyOtherRuns  = "rounding, and runs that were voided or are older"
)

// dayRange has the starts of two days. It is zero for money that belongs to no day.
type dayRange struct{ firstDay, lastDay int64 }

func daysOf(first, last int64) dayRange {
	return dayRange{first - first%calendar.Day, last - last%calendar.Day}
}

// portion is an amount that was paid or is due for some days. It is either an item (the part of a bill with the same
// days and funds) or a payment without a bill. A list by job divides it among records by their weights, which are
// proportional to their costs.
type portion struct {
	dayRange
	covers []cover
	// person and whyNoJob describe what is left when the jobs have taken their shares.
	person   tree.Ref
	whyNoJob string

	// weight is the total weight of the portion, or nil if it is not divided among records. None of its records ends
	// before recordsFrom.
	weight      *big.Int
	recordsFrom int64
	// unitWeights has the weight of one unit of each line of an item.
	unitWeights map[bill.LineID]*big.Int
	progress
}

// cover is the amount of a portion that one account paid, or that is still due.
type cover struct {
	payer  *payer
	amount *big.Int
}

// progress is the weight of a portion's records that have been listed.
type progress struct {
	id     portionID
	listed *big.Int
}

func (p *progress) fields(f kv.Fields) kv.Fields { return schema.BigField(&p.listed, f.Array(p.id[:])) }

// portionID is a hash, so that a cursor is short and has no names.
type portionID [8]byte

func hashPortion(key []byte) portionID {
	hash := sha256.Sum256(key)
	return portionID(hash[:])
}

// expenseID identifies the portion that an account paid for a person's jobs on the day that contains at.
func expenseID(purpose *ledger.Purpose, account path.Path, asset string, at int64) portionID {
	key := kv.AppendInt(kv.AppendUint(nil, purpose.Person.NodeID), at/calendar.Day)
	for _, name := range []string{string(purpose.Person.Path), string(purpose.Resource), purpose.Plan, string(account), asset} {
		key = kv.AppendString(key, name)
	}
	return hashPortion(key)
}

// listedOf returns how much of a cover the listed records have taken. Rounding this running total, and
// not each share, makes the shares add up.
func (p *portion) listedOf(c cover) *big.Int {
	return schema.MulDiv(c.amount, schema.OrZero(p.listed), schema.OrZero(p.weight))
}

// portions are those of one project and month.
type portions struct {
	list []*portion
	// divided has the portions that have a weight and are not yet fully listed. bills has the bills of their items.
	divided map[portionID]*portion
	bills   map[schema.ProjectPlanKey]*item.Bill
}

// resume returns the portions that are left at a cursor, ordered by their last day.
func (all *portions) resume(cursor *spendingCursor) (left []*portion) {
	for _, p := range all.list {
		if len(p.covers) == 0 || p.lastDay+calendar.Day <= cursor.read.End {
			continue
		}
		left = append(left, p)
		if p.weight != nil {
			all.divided[p.id] = p
		}
	}
	for _, open := range cursor.open {
		if p := all.divided[open.id]; p != nil {
			p.progress = open
		}
	}
	slices.SortStableFunc(left, func(a, b *portion) int {
		return cmp.Or(cmp.Compare(a.lastDay, b.lastDay), cmp.Compare(a.firstDay, b.firstDay))
	})
	return left
}

func progressOf(left []*portion) (open []progress) {
	for _, p := range left {
		if p.listed != nil {
			open = append(open, p.progress)
		}
	}
	return open
}

// readPortions returns the portions of the page's current project. Their total equals that of rechargesOf.
func (page *spendingPage) readPortions() *portions {
	all := &portions{divided: make(map[portionID]*portion), bills: make(map[schema.ProjectPlanKey]*item.Bill)}
	nodeID := page.project.NodeID
	for row := range bill.Table.Between(page.v, schema.FirstBillKey(nodeID, page.month), schema.FirstBillKey(nodeID, page.month+1)) {
		page.addBill(all, &row)
	}
	for e := range ledger.ExpensesOf(page.v, page.project, page.month) {
		if e.Kind != kindStorage {
			all.list = append(all.list, page.portionOfExpense(&e))
		}
	}
	// Finding prepaid storage is expensive, because it also reads the payments for all jobs. Storage has no days, so it
	// is listed first, and later pages need not look for it.
	if page.cursor.read.End == 0 {
		all.list = append(all.list, page.portionOfStorage())
	}
	return all
}

// addBill adds the items of a bill, and a portion without days for the money that is in none of them.
func (page *spendingPage) addBill(all *portions, row *bill.Bill) {
	reading := settle.Read(page.v, row)
	summary := reading.Summary()
	rest := &portion{whyNoJob: whyUndivided}
	for _, payment := range summary.Payments {
		page.addCover(rest, rechargeKey{payment.Account, row.ResourcePath, payment.Asset}, payment.Amount)
	}
	for _, balance := range summary.Balances {
		page.addCover(rest, rechargeKey{resource: row.ResourcePath, asset: balance.Asset}, balance.Due)
	}
	all.list = append(all.list, rest)
	b, hasItems := reading.(*item.Bill)
	if !hasItems {
		return
	}
	if b.HasOnlyTotals {
		b = item.Load(page.v, row, priceplan.VersionsOf(page.v, row.Key.Resource, row.Key.Plan), page.v.Time)
	}
	rest.whyNoJob = whyRefundOwed
	all.bills[row.Key.ProjectPlanKey] = b
	for _, it := range b.Items {
		p := page.portionOfItem(b, it)
		all.list = append(all.list, p)
		for _, c := range p.covers {
			rest.add(c.payer, schema.Sub(nil, c.amount))
		}
	}
}

// addCover leaves out the accounts that the request does not ask for.
func (page *spendingPage) addCover(p *portion, key rechargeKey, amount *big.Int) {
	if schema.OrZero(amount).Sign() == 0 {
		return
	}
	if paidBy := page.describePayer(key); paidBy != nil {
		p.add(paidBy, amount)
	}
}

func (p *portion) add(paidBy *payer, amount *big.Int) {
	i := slices.IndexFunc(p.covers, func(c cover) bool { return c.payer == paidBy })
	if i < 0 {
		p.covers = append(p.covers, cover{paidBy, amount})
		return
	}
	p.covers[i].amount = schema.Add(p.covers[i].amount, amount)
}

func (page *spendingPage) portionOfItem(b *item.Bill, it *item.Item) *portion {
	p := &portion{dayRange: dayRange{int64(it.Key.FirstDay) * calendar.Day, int64(it.Key.LastDay) * calendar.Day}}
	for _, payment := range it.Payments {
		source := &b.Sources[payment.Source]
		for i, amount := range payment.Paid {
			page.addCover(p, rechargeKey{source.Accounts[i], b.Row.ResourcePath, source.Asset}, amount)
		}
	}
	page.addCover(p, rechargeKey{resource: b.Row.ResourcePath, asset: b.FundsOf(it).Asset}, it.Due())
	switch {
	case it.Key.Kind == item.Undivided:
		p.dayRange = daysOf(it.Time.First, it.Time.Last)
		p.whyNoJob = whyUndivided
	case it.Key.Kind == item.Accrued:
		p.whyNoJob = whyAccrued
	case page.v.Time >= bill.RecordKeptUntil(page.v, b.Key.Resource, p.lastDay):
		p.whyNoJob = whyExpired
	case page.req.By == byJob:
		p.whyNoJob = whyMaximum
		p.id = hashPortion(it.Key.AppendKey(nil))
		p.recordsFrom = p.lastDay
		p.weight, p.unitWeights = weighItem(b, it)
	}
	return p
}

func (page *spendingPage) portionOfStorage() *portion {
	p := &portion{whyNoJob: whyPrepaid}
	for c := range funds.CapturesIn(page.v, page.project.NodeID, page.month) {
		if c.Purpose.Kind != kindStorage {
			continue
		}
		for _, payment := range c.Payments {
			page.addCover(p, rechargeKey{payment.Account, c.Purpose.Resource, c.Asset}, payment.Amount.Big())
		}
	}
	return p
}

// portionOfExpense has the day of the payment. The jobs of a submission are paid when the last has ended, so their
// records are looked for from the month before. An expense is a payment without a bill.
func (page *spendingPage) portionOfExpense(e *ledger.Expense) *portion {
	p := &portion{dayRange: dayRange{e.Day, e.Day}, person: e.Person}
	amount := e.Amount.Big()
	switch {
	case e.Refund:
		p.whyNoJob = whyRefund
		amount.Neg(amount)
	case e.Kind != kindJobs:
		p.whyNoJob = e.Kind
	case !schema.IsKept(page.v, e.Day, page.v.Time):
		p.whyNoJob = whyExpired
	default:
		p.whyNoJob = whyOtherRuns
		p.id = expenseID(&e.Purpose, e.Account, e.Asset, e.Day)
		p.weight = amount
		p.recordsFrom, _ = calendar.Month(page.month - 1)
	}
	account := project.Paying{Path: e.Account}
	account.ID, _, _, _ = ledger.AccountAt(page.v, e.Account)
	page.addCover(p, rechargeKey{account, e.Resource, e.Asset}, amount)
	return p
}
