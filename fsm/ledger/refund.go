package ledger

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// refundTotal is the amount of a journal entry that has been refunded so far.
type refundTotal struct {
	entry  command.ID
	amount money.Amount
}

func (t *refundTotal) fields(f kv.Fields) kv.Fields { return f.With(t.entry.Fields).Amount(&t.amount) }

var refunds = kv.NewTable(&Schema, "ledger/refund", (*refundTotal).fields,
	func(t refundTotal) command.ID { return t.entry }, 0)

// checkRefund validates a Refund step without reading the state.
func checkRefund(s *pb.Refund) error {
	if err := CheckID(s.Of); err != nil {
		return fault.In("of", err)
	}
	for _, account := range [...]struct{ field, path string }{{"debit", s.Debit}, {"credit", s.Credit}} {
		if account.path == "" {
			continue
		}
		if err := checkAccountField(account.field, account.path); err != nil {
			return err
		}
	}
	if err := checkPositiveIfGiven("amount", s.Amount); err != nil {
		return err
	}
	return checkEntry(s.EffectiveUnixNanos, s.Description)
}

// refund returns all or part of an earlier payment to its payer, and issues a refund document. The
// refunds of a payment can never add up to more than its amount.
func (o *operation) refund(s *pb.Refund) (stepResult, error) {
	payment, err := o.entryToRefund(s)
	if err != nil {
		return stepResult{}, err
	}
	// The original payee now pays.
	debit, credit := o.accountByID(payment.credit), o.accountByID(payment.debit)
	total, left := o.refundTotalOf(&payment)
	amount := left
	if s.Amount != "" {
		amount, err = parseFor(debit, "amount", s.Amount)
		if err != nil {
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
		return stepResult{}, refundTooLarge(debit, payment.name, left, amount)
	}
	o.current.document = s.Id
	o.current.of = s.Of
	o.current.description = s.Description
	if err := o.pay(refunded, debit, credit, amount); err != nil {
		return stepResult{}, err
	}
	total.amount, _ = total.amount.Add(amount)
	refunds.Put(o.tx.Tx, total)
	o.refundPayment(&payment, amount)
	o.inheritPurpose(s.Of, credit, amount, true, payment.time)
	formatted := amount.Format(debit.bookAsset.scale)
	hash := o.storeDocument(o.refundTerms(s, debit, credit, formatted))
	return stepResult{amount: formatted, hash: hash}, nil
}

// refundTotalOf returns an entry's refunds so far, and the amount that can still be refunded.
func (o *operation) refundTotalOf(e *entry) (total refundTotal, left money.Amount) {
	total, _ = refunds.Get(o.tx, e.id)
	total.entry = e.id
	left, ok := e.amount.Sub(total.amount)
	if !ok {
		panic("ledger: more was refunded of step " + e.name + " than it moved")
	}
	return total, left
}

// refundTooLarge returns the fault for a refund that exceeds the rest of the payment.
func refundTooLarge(acct *bookAccount, name string, left, amount money.Amount) error {
	if left.IsZero() {
		return fault.Insufficient.New("payment %s has already been refunded in full", name).With("of", name)
	}
	scale := acct.bookAsset.scale
	return fault.Insufficient.New("cannot refund %[4]s %[3]s: only %[2]s of payment %[1]s is left to refund", name, left.Format(scale), acct.asset, amount.Format(scale)).
		With("of", name)
}

// entryToRefund returns the payment that a refund reverses. It must be the only entry of step s.Of that
// posted an amount, that the caller may refund, and that matches the refund's optional debit and credit.
// A caller without access to the step's accounts is told that the step does not exist.
func (o *operation) entryToRefund(s *pb.Refund) (entry, error) {
	if s.Debit != "" {
		if err := o.maySpend(s.Debit); err != nil {
			return entry{}, fault.In("debit", err)
		}
	}
	// Without this check, the caller could identify a hidden payer by guessing.
	if s.Credit != "" && o.tx.Format >= 2 {
		payer, err := accountPath(s.Credit)
		if err == nil {
			err = o.may(command.View, payer)
		}
		if err != nil {
			return entry{}, fault.In("credit", err)
		}
	}
	original, _ := steps.Get(o.tx, kv.StringKey(s.Of))
	access := o.accessToStep(s.Of)
	if access == nil || !access.visible {
		return entry{}, noStep(s.Of)
	}
	if len(access.spendable) == 0 {
		return entry{}, fault.Denied.New("%s cannot refund payment %s: that requires Spend on the account that received it", o.tx.Caller.Principal, s.Of).With("of", s.Of)
	}
	reason := stepKinds[original.kind].unrefundable
	isRefundableInvoicePayment := original.kind == "pay_invoice" && o.tx.Format >= 2
	if reason != (fault.Phrase{}) && !isRefundableInvoicePayment {
		return entry{}, fault.Invalid.New("step %s: %s", s.Of, reason).With("of", s.Of)
	}
	var match *entry
	for i := range access.spendable {
		e := &access.spendable[i]
		if !e.kind.posts() || !o.matchesAccount(s.Debit, e.credit) || !o.matchesAccount(s.Credit, e.debit) {
			continue
		}
		if match != nil {
			return entry{}, fault.Invalid.New("step %s made several payments: choose one by setting debit to the account that was paid, and credit to the account that paid", s.Of).With("of", s.Of)
		}
		match = e
	}
	if match == nil {
		return entry{}, fault.Invalid.New("step %s made no matching payment that can be refunded", s.Of).With("of", s.Of)
	}
	return *match, nil
}

// stepAccess describes the caller's access to the journal entries of a step.
type stepAccess struct {
	// visible is set if the caller has access to at least one of the entries.
	visible bool
	// spendable are the entries that pass mayRefund.
	spendable []entry
}

// accessToStep returns the caller's access to a step's entries, or nil if it has none in the journal.
// The result is cached for the rest of the op.
func (o *operation) accessToStep(name string) *stepAccess {
	if access, ok := o.accessByStep[name]; ok {
		return access
	}
	all := entriesOf(o.tx, name)
	if len(all) == 0 {
		return nil // not cached, because a later step of this op may write them
	}
	access := &stepAccess{}
	for i := range all {
		access.visible = access.visible || o.related().toEntry(&all[i])
	}
	if access.visible {
		access.spendable = slices.DeleteFunc(all, func(e entry) bool { return !o.mayRefund(&e) })
	}
	if o.accessByStep == nil {
		o.accessByStep = make(map[string]*stepAccess)
	}
	o.accessByStep[name] = access
	return access
}

// mayRefund reports whether the caller has Spend on the account that an entry paid. If that account was
// removed, access to the entry is enough, so that the refusal can say that the account is gone.
func (o *operation) mayRefund(e *entry) bool {
	if _, ok := accounts.Get(o.tx, e.credit); !ok {
		return o.related().toEntry(e)
	}
	return o.may(command.Spend, accountOf(o.tx, e.credit).path) == nil
}

// matchesAccount reports whether filter is empty, or is the path of the account.
func (o *operation) matchesAccount(filter string, id command.ID) bool {
	if filter == "" {
		return true
	}
	parsed, err := accountPath(filter)
	return err == nil && accountOf(o.tx, id).path == parsed
}

func noStep(name string) error {
	return fault.NotFound.New("step %s not found", fault.Quote(name)).With("of", name)
}
