package job

import (
	"cmp"
	"errors"

	"acquired/fsm/command"
	"acquired/fsm/internal/admission"
	"acquired/fsm/kv"
	"acquired/fsm/ledger"
	"acquired/fsm/money"
	"acquired/fsm/path"
	"acquired/fsm/system"
	"acquired/fsm/usage"
	"acquired/proto/fault"
)

// tab is what the jobs of a submission set aside with one account, or in one project's funds.
// When one of them ends, what it
// does not need is released. The rest is paid at once when the last has ended.
type tab struct {
	id           command.ID
	payer, payee path.Path
	asset        string
	scale        uint8
	// open jobs have not ended. In parts of the asset, used is what jobs cost, and most what those
	// that are open can still cost.
	open       uint64
	used, most money.Amount
	// held is what the ledger holds, paid what it paid.
	held, paid money.Amount
	// owing: the payment was refused, and is tried again when it is due.
	owing bool
	due   int64
	// project is the one whose funds pay. opened and limit are only for format3.go: a time in the month
	// whose budget counts, and that budget.
	project path.Path
	opened  int64
	limit   money.Amount
	// A tab that a project's funds pay has a plan. Its money is then in reserved, and payer is only the
	// first of its accounts.
	resource path.Path
	plan     string
	reserved usage.Reservation
	// purchase is what the tab pays for, without its name. It is zero in a tab from before format 4.
	purchase usage.Purchase
	// roundsUp is set if the tab also pays the fractions of earlier ones: see remainder.go.
	roundsUp bool
}

func (t *tab) fields(f kv.Fields) kv.Fields {
	f = f.With(t.id.Fields).Path(&t.payer, &t.payee).Text(&t.asset).Uint8(&t.scale).Uint(&t.open)
	f = f.Amount(&t.used, &t.most, &t.held, &t.paid).Bool(&t.owing).Int(&t.due).Path(&t.project).Int(&t.opened)
	if f = f.Amount(&t.limit); f.End(!t.usesFunds() && !t.hasPurchase()) {
		return f
	}
	if f = f.Path(&t.resource).Text(&t.plan).With(t.reserved.Fields); f.End(!t.hasPurchase() && !t.reserved.HasShares()) {
		return f
	}
	f = f.With(t.reserved.ShareFields, t.purchase.Fields)
	if f.End(!t.roundsUp) {
		return f
	}
	return f.Bool(&t.roundsUp)
}

var tabs = kv.NewTable(&Schema, "job/tab", (*tab).fields, func(t tab) command.ID { return t.id }, 0)

// name is that of the money in the ledger.
func (t *tab) name() string { return tabName(t.id) }

func tabName(id command.ID) string { return "tab#" + id.String() }

func mustTab(r kv.Reader, id command.ID) tab {
	t, ok := tabs.Get(r, id)
	if !ok {
		panic("job: a job of a tab that is not there")
	}
	return t
}

// less takes off what must be there.
func less(a, b money.Amount) money.Amount {
	rest, ok := a.Sub(b)
	if !ok {
		panic("job: a tab has less than its jobs")
	}
	return rest
}

// more adds what the ledger could hold: amounts of jobs have room for the parts of that.
func more(a, b money.Amount) (money.Amount, error) {
	sum, ok := a.Add(b)
	if !ok {
		return a, fault.Invalid.New("the jobs cost more together than can be counted")
	}
	return sum, nil
}

// need is what the ledger must hold.
func (t *tab) need() (money.Amount, error) {
	sum, err := more(t.used, t.most)
	return wholes(sum, usage.Up), err
}

// fund sets aside what the tab needs and does not have.
func (t *tab) fund(tx *command.Tx, description string) error {
	need, err := t.need()
	if err != nil || need.Cmp(t.held) <= 0 {
		return err
	}
	wanted := less(need, t.held)
	switch {
	case t.usesFunds():
		return t.reserveFunds(tx, wanted, description)
	case t.countsOwnBudget():
		return t.fundFormat3(tx, wanted, description)
	}
	return t.reserveDirectly(tx, wanted, description)
}

// reserveDirectly reserves an amount more in the tab's one account.
func (t *tab) reserveDirectly(tx *command.Tx, amount money.Amount, description string) error {
	if err := ledger.ReserveFor(tx, t.name(), description, t.payer, t.payee, amount); err != nil {
		return err
	}
	t.held, _ = t.held.Add(amount)
	return nil
}

// free notes that the ledger holds less, of which an amount was not paid.
func (t *tab) free(tx *command.Tx, held, unpaid money.Amount) {
	t.held = held
	t.unspendFormat3(tx, unpaid)
}

// settle releases what is not needed any more, or pays when the last job has ended. What is
// refused is tried again later: a job always ends.
func (t *tab) settle(tx *command.Tx) {
	if t.open == 0 {
		t.carryRemainder(tx)
		t.pay(tx)
		return
	}
	need, err := t.need()
	switch {
	case err != nil || need.Cmp(t.held) >= 0:
	case t.usesFunds():
		t.reserved.Shrink(tx, less(t.held, need))
		t.held = need
	case ledger.Release(tx, t.name(), less(t.held, need)) == nil:
		t.free(tx, need, less(t.held, need))
	}
	tabs.Put(tx.Tx, *t)
}

func (t *tab) pay(tx *command.Tx) {
	cost := t.cost()
	if t.usesFunds() {
		t.captureFunds(tx, cost)
		return
	}
	err := ledger.Capture(tx, t.name(), cost)
	if f, ok := errors.AsType[*fault.Fault](err); ok && f.Details["state"] != "" {
		err, cost = nil, money.Amount{} // the money is not held any more: nothing can be paid
	}
	t.setDue(tx, 0)
	if t.owing = err != nil; t.owing {
		t.setDue(tx, tx.Time+owingPause)
	} else {
		t.paid = cost
		t.recordPayment(tx, cost)
		t.free(tx, money.Amount{}, less(t.held, cost))
	}
	tabs.Put(tx.Tx, *t)
}

func (t *tab) setDue(tx *command.Tx, nanos int64) { t.due = moveDue(tx, t.id, t.due, nanos) }

// bill is what jobs of one submission need from one payer.
type bill struct {
	// payers has the account that was named, or the open accounts of funds, which is nil before format 4.
	payers  []path.Path
	funds   *usage.Funds
	tab     tab
	jobs    []*record
	purpose purpose
}

// charge finds who pays for a job, and adds it to the bills.
func charge(r kv.Reader, now int64, q *queue, o *order, j *record, bills []*bill) ([]*bill, error) {
	if q.resource == "" {
		return bills, nil
	}
	plan, err := usage.FindPlan(r, q.resource, q.plan, now)
	if err != nil {
		return nil, err
	}
	b, err := billFor(r, now, q, o)
	if err != nil {
		return nil, err
	}
	to, ok := plan.PaidTo(b.tab.asset)
	if !ok || !plan.HasPrice(b.tab.asset) {
		refusal := fault.Conflict.New("queue %s has no price in %s, which %s holds", q.path, b.tab.asset, cmp.Or(b.firstPayer(), b.tab.project)).With("path", string(q.path))
		if o.payer != "" {
			return nil, refusal
		}
		return nil, admission.Funds.Refuse(r, o.project, refusal)
	}
	b.tab.payee = to.Path
	class := usage.ClassOf(r, o.project, now)
	j.price = price{plan.ID, q.resource, b.tab.asset, class, plan.CorrectionsAt(r, b.tab.asset, class, now)}
	return b.add(r, now, o, j, bills)
}

// firstPayer is empty if the funds have no open account.
func (b *bill) firstPayer() path.Path {
	if len(b.payers) == 0 {
		return ""
	}
	return b.payers[0]
}

// isLike reports whether the jobs of two bills can share a tab.
func (b *bill) isLike(other *bill) bool {
	return other.purpose == b.purpose && other.firstPayer() == b.firstPayer() && other.tab.project == b.tab.project && other.tab.payee == b.tab.payee
}

// add adds a job, which has its price, to the bill, or to one among the others that is like it.
func (b *bill) add(r kv.Reader, now int64, o *order, j *record, bills []*bill) (_ []*bill, err error) {
	if j.most, err = j.price.cost(r, o.size, o.limit, usage.Up); err != nil || j.most.IsZero() {
		return bills, err
	}
	b.purpose = purposeOf(r, o, j)
	if system.CurrentFormat(r) >= 4 {
		b.tab.purchase = purchaseOf(r, o, j)
	}
	for _, other := range bills {
		if b.isLike(other) {
			b = other
		}
	}
	if len(b.jobs) == 0 {
		bills = append(bills, b)
	}
	b.jobs = append(b.jobs, j)
	b.tab.open++
	most, ok := times(j.most, o.count())
	if !ok {
		return nil, fault.Invalid.New("the tasks cost more together than can be counted")
	}
	if b.tab.most, err = more(b.tab.most, most); err == nil && len(b.payers) == 0 {
		err = b.funds.Refusal(r, o.project, j.price.resource, wholes(b.tab.most, usage.Up), now)
	}
	return bills, err
}

// billFor gives an empty bill for who pays for an order: the account that it names, or the funds of its
// project.
func billFor(r kv.Reader, now int64, q *queue, o *order) (*bill, error) {
	switch {
	case o.payer != "":
		if !o.who.may(r, now, command.Spend, o.payer) {
			return nil, fault.Denied.New("%s may not Spend from %s", o.who.currentPath(r), o.payer).With("path", string(o.payer))
		}
		_, asset, scale, err := ledger.AccountAt(r, o.payer)
		return &bill{payers: []path.Path{o.payer}, tab: tab{asset: asset, scale: scale}}, err
	case o.project == "":
		return nil, fault.Invalid.New("jobs in %s cost money: name an account that pays, or a project", q.path)
	case system.CurrentFormat(r) < 4:
		return projectBillFormat3(r, now, q, o)
	}
	return fundedBill(r, now, q, o)
}

// open sets the money aside, and opens the tab.
func (b *bill) open(tx *command.Tx) (err error) {
	if err := b.admit(tx); err != nil {
		return err
	}
	b.tab.id = tx.NewID()
	for _, payer := range b.payers { // only a tab that counts its own budget tries more than one
		b.tab.payer = payer
		if err = b.tab.fund(tx, b.purpose.describe(tx.Time)); err == nil || b.tab.usesFunds() {
			break
		}
	}
	if f, ok := errors.AsType[*fault.Fault](err); ok && f.Kind == fault.Exhausted {
		return &fault.Fault{Kind: f.Kind, Message: f.Message + ": submit more jobs in a call, they have one together", Details: f.Details}
	}
	if err != nil {
		return err
	}
	for _, j := range b.jobs {
		j.tab, j.payer = b.tab.id, b.tab.payer
	}
	tabs.Insert(tx.Tx, b.tab)
	return nil
}

// join adds the jobs of the bill to the open tab of one that is like it. The caller must fund the tab.
func (b *bill) join(tx *command.Tx, id command.ID) (err error) {
	if err := b.checkCap(tx); err != nil {
		return err
	}
	t := mustTab(tx, id)
	if t.most, err = more(t.most, b.tab.most); err != nil {
		return err
	}
	t.open += b.tab.open
	for _, j := range b.jobs {
		j.tab, j.payer = t.id, t.payer
	}
	tabs.Put(tx.Tx, t)
	return nil
}

// arrayTabs are the tabs that one call opens for the retried tasks of arrays. The tasks of an array
// share one, so that their cost is rounded once.
type arrayTabs struct {
	opened []*bill
	latest map[command.ID]*bill
}

// add puts the task of a bill on the tab of its array.
func (a *arrayTabs) add(tx *command.Tx, array command.ID, b *bill) error {
	if first := a.latest[array]; first != nil && b.isLike(first) {
		return b.join(tx, first.tab.id)
	}
	a.opened, a.latest[array] = append(a.opened, b), b
	return b.open(tx)
}

// fund reserves the money for the tasks that joined a tab.
func (a *arrayTabs) fund(tx *command.Tx) error {
	for _, b := range a.opened {
		t := mustTab(tx, b.tab.id)
		if err := t.fund(tx, b.purpose.describe(tx.Time)); err != nil {
			return err
		}
		tabs.Put(tx.Tx, t)
	}
	return nil
}
