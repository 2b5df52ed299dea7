package job

import (
	"errors"

	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/ledger"
	"acquired/fsm/money"
	"acquired/fsm/path"
	"acquired/fsm/project"
	"acquired/fsm/usage"
	"acquired/proto/fault"
)

// tab is what the jobs of a submission set aside with one payer. When one of them ends, what it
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
	// project is the one whose payer it is, opened is in the month for which that promised the
	// money, and limit the most that it pays in that month. Without a project there is no limit.
	project path.Path
	opened  int64
	limit   money.Amount
	// A tab that allocations pay has a plan. Its money is then in reserved, and payer is only the
	// first of its accounts.
	resource path.Path
	plan     string
	reserved usage.Reservation
}

func (t *tab) fields(f kv.Fields) kv.Fields {
	f = f.With(t.id.Fields).Path(&t.payer, &t.payee).Text(&t.asset).Uint8(&t.scale).Uint(&t.open)
	f = f.Amount(&t.used, &t.most, &t.held, &t.paid).Bool(&t.owing).Int(&t.due).Path(&t.project).Int(&t.opened)
	if f = f.Amount(&t.limit); f.End(!t.isAllocated()) {
		return f
	}
	return f.Path(&t.resource).Text(&t.plan).With(t.reserved.Fields)
}

var tabs = kv.NewTable(&Schema, "job/tab", (*tab).fields, func(t tab) command.ID { return t.id }, 0)

// name is that of the money in the ledger.
func (t *tab) name() string { return "tab#" + t.id.String() }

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
	if t.isAllocated() {
		return t.reserveFunds(tx, wanted, description)
	}
	if t.project != "" {
		if payer, ok := project.OwnPayer(tx, t.project, tx.Time); ok && payer.Asset == t.asset && tx.Format >= 3 {
			t.limit = payer.Most
		}
		if left := usage.Left(tx, t.project, &project.Payer{Most: t.limit}, t.opened); wanted.Cmp(left) > 0 {
			return fault.Insufficient.New("the payer of %s pays %s %s more in this month, of %s, and %s is asked for",
				t.project, left.Format(t.scale), t.asset, t.limit.Format(t.scale), wanted.Format(t.scale)).With("path", string(t.project))
		}
	}
	if err := ledger.ReserveFor(tx, t.name(), description, t.payer, t.payee, wanted); err != nil {
		return err
	}
	if t.held = need; t.project != "" {
		usage.Spend(tx, t.project, t.opened, wanted)
	}
	return nil
}

// free notes that the ledger holds less, of which an amount was not paid.
func (t *tab) free(tx *command.Tx, held, unpaid money.Amount) {
	if t.held = held; t.project != "" {
		usage.Unspend(tx, t.project, t.opened, unpaid)
	}
}

// settle releases what is not needed any more, or pays when the last job has ended. What is
// refused is tried again later: a job always ends.
func (t *tab) settle(tx *command.Tx) {
	if t.open == 0 {
		t.pay(tx)
		return
	}
	need, err := t.need()
	switch {
	case err != nil || need.Cmp(t.held) >= 0:
	case t.isAllocated():
		t.reserved.Shrink(tx, less(t.held, need))
		t.held = need
	case ledger.Release(tx, t.name(), less(t.held, need)) == nil:
		t.free(tx, need, less(t.held, need))
	}
	tabs.Put(tx.Tx, *t)
}

func (t *tab) pay(tx *command.Tx) {
	cost := wholes(t.used, usage.Down)
	if t.isAllocated() {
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
		t.recordPayment(tx, t.payer, cost)
		t.free(tx, money.Amount{}, less(t.held, cost))
	}
	tabs.Put(tx.Tx, *t)
}

func (t *tab) setDue(tx *command.Tx, nanos int64) { t.due = moveDue(tx, t.id, t.due, nanos) }

// bill is what jobs of one submission need from one payer.
type bill struct {
	payers  []path.Path // that pay in turn, where one must bear all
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
		return nil, fault.Conflict.New("queue %s has no price in %s, which %s holds", q.path, b.tab.asset, b.payers[0]).With("path", string(q.path))
	}
	b.tab.payee = to.Path
	j.price = price{plan.ID, q.resource, b.tab.asset}
	return b.add(r, o, j, bills)
}

// add adds a job, which has its price, to the bill, or to one among the others that is like it.
func (b *bill) add(r kv.Reader, o *order, j *record, bills []*bill) (_ []*bill, err error) {
	if j.most, err = j.price.cost(r, o.size, o.limit, usage.Up); err != nil || j.most.IsZero() {
		return bills, err
	}
	b.purpose = purposeOf(r, o, j)
	for _, other := range bills {
		if other.purpose == b.purpose && other.payers[0] == b.payers[0] && other.tab.project == b.tab.project && other.tab.payee == b.tab.payee {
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
	b.tab.most, err = more(b.tab.most, most)
	return bills, err
}

// billFor gives an empty bill for who pays for an order: the account that it names, or the payer of its
// project.
func billFor(r kv.Reader, now int64, q *queue, o *order) (*bill, error) {
	b := &bill{payers: []path.Path{o.payer}}
	switch {
	case o.payer != "":
		if !o.who.may(r, now, command.Spend, o.payer) {
			return nil, fault.Denied.New("%s may not Spend from %s", o.who.currentPath(r), o.payer).With("path", string(o.payer))
		}
	case o.project == "":
		return nil, fault.Invalid.New("jobs in %s cost money: name an account that pays, or a project", q.path)
	default:
		if f, ok := usage.FundsOf(r, o.project, q.resource, q.plan, now); ok && !f.PayerOnly() {
			return allocatedBill(r, q, &f)
		}
		of, payer, ok := project.PayerOf(r, o.project, q.resource, now)
		if !ok {
			return nil, fault.Conflict.New("nobody pays for what %s uses of %s", o.project, q.resource).With("path", string(o.project))
		}
		b.payers, b.tab.project, b.tab.opened, b.tab.limit = nil, of, now, payer.Most
		for _, a := range payer.Accounts {
			if id, _, _, err := ledger.AccountAt(r, a.Path); err == nil && id == a.ID {
				b.payers = append(b.payers, a.Path)
			}
		}
		if len(b.payers) == 0 {
			return nil, fault.Conflict.New("the accounts that paid for %s are closed", o.project).With("path", string(o.project))
		}
	}
	_, asset, scale, err := ledger.AccountAt(r, b.payers[0])
	b.tab.asset, b.tab.scale = asset, scale
	return b, err
}

// open sets the money aside, with the first account that can bear all of it, and opens the tab.
func (b *bill) open(tx *command.Tx) (err error) {
	b.tab.id = tx.NewID()
	for _, payer := range b.payers {
		b.tab.payer = payer
		if err = b.tab.fund(tx, b.purpose.describe(tx.Time)); err == nil || b.tab.isAllocated() {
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
