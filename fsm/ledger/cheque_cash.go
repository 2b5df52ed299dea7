package ledger

import (
	"errors"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func checkCashCheque(s *pb.CashCheque) error {
	if err := CheckID(s.Cheque); err != nil {
		return fault.In("cheque", err)
	}
	if err := checkHash(s.Hash); err != nil {
		return err
	}
	if err := checkText("resource", s.Resource, 1, MaxResource); err != nil {
		return err
	}
	if err := checkAccountField("credit", s.Credit); err != nil {
		return err
	}
	if err := checkPositive("amount", s.Amount); err != nil {
		return err
	}
	if s.LifetimeSeconds != 0 && !s.Hold {
		return fault.Invalid.New("lifetime_seconds can only be used together with hold")
	}
	if err := checkLifetime(0, s.LifetimeSeconds); err != nil {
		return err
	}
	return checkText("description", s.Description, 0, MaxDescription)
}

// cashCheque draws an amount on a cheque, as a payment or a hold. It checks the cheque's terms before
// any money moves.
func (o *operation) cashCheque(s *pb.CashCheque) (stepResult, error) {
	d, err := o.visibleDocument(s.Cheque)
	if err != nil {
		return stepResult{}, err
	}
	if err := d.mustHaveKind(chequeDocument); err != nil {
		return stepResult{}, err
	}
	c := mustCheque(o.tx, d.name)
	if err := c.checkRecipient(o.tx); err != nil {
		return stepResult{}, err
	}
	credit, err := o.visibleAccount(s.Credit)
	if err != nil {
		return stepResult{}, fault.In("credit", err)
	}
	debit := o.accountByID(c.account)
	if err := checkParties("", []*bookAccount{debit}, []*bookAccount{credit}); err != nil {
		return stepResult{}, err
	}
	amount, err := parseFor(debit, "amount", s.Amount)
	if err != nil {
		return stepResult{}, err
	}
	if err := mustBeOpen(debit, credit); err != nil {
		return stepResult{}, err
	}
	if err := o.mustBeCashable(&d, &c, s, amount); err != nil {
		return stepResult{}, err
	}
	result, err := o.cash(&c, s, debit, credit, amount)
	if err != nil {
		return stepResult{}, err
	}
	c.used++
	c.cashed, _ = c.cashed.Add(amount)
	o.updateCheque(&c)
	return result, nil
}

// checkRecipient returns fault.Denied unless the caller is the cheque's recipient.
func (c *cheque) checkRecipient(tx *command.Tx) error {
	switch recipient := c.recipient; {
	case recipient.isCaller(tx, &tx.Caller):
		return nil
	case recipient.path == tx.Caller.Principal:
		return fault.Denied.New("cheque %s was written for a different principal, which had the name %s at the time", c.name, recipient.path).With("document", c.name)
	default:
		return fault.Denied.New("cheque %s can only be cashed by %s", c.name, recipient.path).With("document", c.name)
	}
}

// mustBeCashable checks a step against the cheque's terms and state.
func (o *operation) mustBeCashable(d *document, c *cheque, s *pb.CashCheque, amount money.Amount) error {
	if err := d.mustHaveHash(s.Hash); err != nil {
		return err
	}
	if s.Resource != c.resource {
		return fault.Conflict.New("cheque %s is for %s, not %s", c.name, fault.Quote(c.resource), fault.Quote(s.Resource)).With("document", c.name)
	}
	if err := d.mustHaveState(c.state(o.tx.Time), openState); err != nil {
		return err
	}
	if reason, bounces := c.bounceReason(o.tx, o.tx.Time); bounces {
		return fault.Conflict.New("cheque %s bounced: its writer %s %s", c.name, c.writer.path, reason).With("document", c.name)
	}
	if left := c.left(); amount.Cmp(left) > 0 {
		scale := mustAsset(o.tx, c.asset).scale
		return fault.Insufficient.New("cheque %s has only %s %s left, but %s is needed", c.name, left.Format(scale), c.asset, amount.Format(scale)).
			With("document", c.name)
	}
	return nil
}

// cash pays the amount, or places a hold that expires no later than the cheque. The recipient could have
// taken the money directly, and so becomes the hold's delegate.
func (o *operation) cash(c *cheque, s *pb.CashCheque, debit, credit *bookAccount, amount money.Amount) (result stepResult, err error) {
	if s.Hold {
		result, err = o.createHold(&holdParams{
			name: s.Id, debit: debit, credit: credit, amount: s.Amount, lifetime: s.LifetimeSeconds,
			maxExpires: c.expires, delegate: c.recipient, document: c.name, description: s.Description,
		})
	} else {
		o.current.document, o.current.description = c.name, s.Description
		result.amount = amount.Format(debit.bookAsset.scale)
		err = o.pay(transferred, debit, credit, amount)
	}
	f, ok := errors.AsType[*fault.Fault](err)
	if ok && f.Kind == fault.Insufficient && f.Details["path"] == string(debit.path) {
		// The recipient must not learn the payer's balance.
		err = fault.Insufficient.New("cheque %s bounced: account %s does not have %s %s available", c.name, debit.path, amount.Format(debit.bookAsset.scale), c.asset).
			With("document", c.name)
	}
	return result, err
}

func checkCancelCheque(s *pb.CancelCheque) error {
	if err := CheckID(s.Cheque); err != nil {
		return fault.In("cheque", err)
	}
	return nil
}

// cancelCheque prevents further use of a cheque. Its existing holds remain.
func (o *operation) cancelCheque(s *pb.CancelCheque) (stepResult, error) {
	d, err := o.visibleDocument(s.Cheque)
	if err != nil {
		return stepResult{}, err
	}
	if err := d.mustHaveKind(chequeDocument); err != nil {
		return stepResult{}, err
	}
	c := mustCheque(o.tx, d.name)
	if !c.writer.isCaller(o.tx, &o.tx.Caller) {
		if err := o.mayOnDocumentAccount(&d, command.Spend, accountOf(o.tx, c.account).path); err != nil {
			return stepResult{}, err
		}
	}
	if err := d.mustHaveState(c.state(o.tx.Time), openState); err != nil {
		return stepResult{}, err
	}
	c.cancelled = true
	o.updateCheque(&c)
	return stepResult{}, nil
}

// updateCheque writes a cheque that was changed.
func (o *operation) updateCheque(c *cheque) {
	c.version++
	cheques.Put(o.tx.Tx, *c)
	at, ok := c.deadline()
	updateDeadline(o.tx, at, ok)
}

// bounceReason returns why the cheque's writer can no longer authorize payments, if that is so.
func (c *cheque) bounceReason(r kv.Reader, now int64) (reason fault.Phrase, bounces bool) {
	switch {
	case c.writer.nodeID != 0 && c.writer != partyOf(r, c.writer.path):
		return fault.Phrasef("was removed or renamed"), true
	case acl.Barred(r, tree.Ref{Path: c.writer.path, NodeID: c.writer.nodeID}, c.written):
		return fault.Phrasef("is disabled, or the credentials that wrote it were revoked"), true
	case c.writer.nodeID == 0:
		return fault.Phrase{}, false
	case !acl.Permits(r, now, c.writer.path, command.Spend, accountOf(r, c.account).path):
		return fault.Phrasef("no longer has Spend on the account"), true
	}
	return fault.Phrase{}, false
}
