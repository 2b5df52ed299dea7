package ledger

import (
	"slices"

	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/money"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// givenBack is how much was refunded of what an entry moved.
type givenBack struct {
	entry  command.ID
	amount money.Amount
}

func (g *givenBack) fields(f kv.Fields) kv.Fields { return f.With(g.entry.Fields).Amount(&g.amount) }

var refunds = kv.NewTable(&Schema, "ledger/refund", (*givenBack).fields,
	func(g givenBack) command.ID { return g.entry }, 0)

func checkRefund(s *pb.Refund) error {
	if err := CheckID(s.Of); err != nil {
		return fault.In("of", err)
	}
	for _, account := range [...]struct{ field, path string }{{"debit", s.Debit}, {"credit", s.Credit}} {
		if account.path == "" {
			continue
		}
		if err := namedAccount(account.field, account.path); err != nil {
			return err
		}
	}
	if err := checkPositiveIfGiven("amount", s.Amount); err != nil {
		return err
	}
	return checkEntry(s.EffectiveUnixNanos, s.Description)
}

// refund moves back what an entry of a step moved.
func (o *operation) refund(s *pb.Refund) (stepResult, error) {
	e, err := o.refundable(s)
	if err != nil {
		return stepResult{}, err
	}
	debit, credit := o.accountByID(e.credit), o.accountByID(e.debit)
	back, left := o.givenBackOf(&e)
	amount := left
	if s.Amount != "" {
		if amount, err = parseFor(debit, "amount", s.Amount); err != nil {
			return stepResult{}, err
		}
	}
	if err := mustBeOpen(debit, credit); err != nil {
		return stepResult{}, err
	}
	if err := o.setEffectiveTime(s.EffectiveUnixNanos); err != nil {
		return stepResult{}, err
	}
	if amount.IsZero() || amount.Cmp(left) > 0 {
		return stepResult{}, refundedBefore(debit, e.name, left, amount)
	}
	o.current.document, o.current.of, o.current.description = s.Id, s.Of, s.Description
	if err := o.pay(refunded, debit, credit, amount); err != nil {
		return stepResult{}, err
	}
	back.amount, _ = back.amount.Add(amount)
	refunds.Put(o.tx.Tx, back)
	o.refundPayment(&e, amount)
	o.inheritPurpose(s.Of, credit, amount, true, e.time)
	text := amount.Format(debit.bookAsset.scale)
	return stepResult{amount: text, hash: o.file(o.refundTerms(s, debit, credit, text))}, nil
}

// givenBackOf gives what was refunded of an entry and what was not.
func (o *operation) givenBackOf(e *entry) (back givenBack, left money.Amount) {
	back, _ = refunds.Get(o.tx, e.id)
	back.entry = e.id
	left, ok := e.amount.Sub(back.amount)
	if !ok {
		panic("ledger: more was refunded of step " + e.name + " than it moved")
	}
	return back, left
}

// refundedBefore refuses to give back more than is left.
func refundedBefore(acct *bookAccount, name string, left, amount money.Amount) error {
	if left.IsZero() {
		return fault.Insufficient.New("all that step %s moved was refunded", name).With("of", name)
	}
	scale := acct.bookAsset.scale
	return fault.Insufficient.New("of step %s %s %s were not refunded yet, %s is asked for", name, left.Format(scale), acct.asset, amount.Format(scale)).
		With("of", name)
}

// refundable gives the entry that is meant: the one that fits of those that the
// step posted to accounts from which the caller may Spend. Who has nothing to do
// with the accounts of the step is told of none.
func (o *operation) refundable(s *pb.Refund) (entry, error) {
	if s.Debit != "" {
		if err := o.maySpend(s.Debit); err != nil {
			return entry{}, fault.In("debit", err)
		}
	}
	if s.Credit != "" && o.tx.Format >= 2 { // else who paid could be found out by guessing
		at, err := accountPath(s.Credit)
		if err == nil {
			err = o.may(command.View, at)
		}
		if err != nil {
			return entry{}, fault.In("credit", err)
		}
	}
	was, _ := steps.Get(o.tx, kv.StringKey(s.Of))
	of := o.movedBy(s.Of)
	if of == nil || !of.known {
		return entry{}, noStep(s.Of)
	}
	if len(of.mine) == 0 {
		return entry{}, fault.Denied.New("%s may not Spend what step %s paid", o.tx.Caller.Principal, s.Of).With("of", s.Of)
	}
	if why := stepKinds[was.kind].unrefundable; why != "" && (was.kind != "pay_invoice" || o.tx.Format < 2) {
		return entry{}, fault.Invalid.New("step %s: %s", s.Of, why).With("of", s.Of)
	}
	var meant *entry
	for i := range of.mine {
		e := &of.mine[i]
		switch {
		case !e.kind.posts(), !o.fits(s.Debit, e.credit), !o.fits(s.Credit, e.debit):
		case meant != nil:
			return entry{}, fault.Invalid.New("step %s moved more than one amount: say which by debit, who was paid, and credit, who paid", s.Of).With("of", s.Of)
		default:
			meant = e
		}
	}
	if meant == nil {
		return entry{}, fault.Invalid.New("step %s moved nothing of the kind that could be refunded", s.Of).With("of", s.Of)
	}
	return *meant, nil
}

// moved are the entries of a step, and what they are to the caller.
type moved struct {
	// known: the caller may know of one of them.
	known bool
	// mine are those of which the caller may Spend what was paid.
	mine []entry
}

// movedBy gives what the step moved, which is looked at once; nil if there are no entries.
func (o *operation) movedBy(name string) *moved {
	if m, ok := o.moved[name]; ok {
		return m
	}
	all := entriesOf(o.tx, name)
	if len(all) == 0 {
		return nil // the op may make them yet
	}
	m := &moved{}
	for i := range all {
		m.known = m.known || o.related().toEntry(&all[i])
	}
	if m.known {
		m.mine = slices.DeleteFunc(all, func(e entry) bool { return !o.mayGiveBack(&e) })
	}
	if o.moved == nil {
		o.moved = make(map[string]*moved)
	}
	o.moved[name] = m
	return m
}

// mayGiveBack says whether the caller may Spend what was paid. Of an account that
// is gone everybody is told so who may know of the entry.
func (o *operation) mayGiveBack(e *entry) bool {
	if _, ok := accounts.Get(o.tx, e.credit); !ok {
		return o.related().toEntry(e)
	}
	return o.may(command.Spend, accountOf(o.tx, e.credit).path) == nil
}

// fits says whether a path that may be empty is that of the account.
func (o *operation) fits(s string, id command.ID) bool {
	if s == "" {
		return true
	}
	at, err := accountPath(s)
	return err == nil && accountOf(o.tx, id).path == at
}

func noStep(name string) error {
	return fault.NotFound.New("no step %s", fault.Quote(name)).With("of", name)
}
