package ledger

import (
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/money"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file has the steps that change an existing hold: capture, release and extend. The check functions
// validate a step without reading the state.

func checkCapture(s *pb.CaptureHold) error {
	if err := CheckID(s.Hold); err != nil {
		return fault.In("hold", err)
	}
	if err := checkAmountIfGiven("amount", s.Amount); err != nil {
		return err
	}
	if err := checkEntry(s.EffectiveUnixNanos, s.Description); err != nil {
		return err
	}
	for _, share := range s.Shares {
		if s.Amount == "" && share.Amount != "" {
			return fault.Invalid.New("shares: without an amount, all shares must have weights")
		}
	}
	return checkShares(s.Shares)
}

func checkRelease(s *pb.ReleaseHold) error {
	if err := CheckID(s.Hold); err != nil {
		return fault.In("hold", err)
	}
	return checkAmountIfGiven("amount", s.Amount)
}

func checkExtend(s *pb.ExtendHold) error {
	if err := CheckID(s.Hold); err != nil {
		return fault.In("hold", err)
	}
	if s.Amount == "" && s.ExpiresUnixNanos == 0 {
		return fault.Invalid.New("an amount or an expiry is required")
	}
	if err := checkPositiveIfGiven("amount", s.Amount); err != nil {
		return err
	}
	return checkLifetime(s.ExpiresUnixNanos, 0)
}

// captureHold pays all or part of a hold to its payee, or divides the amount among the step's shares. A
// final capture also releases the rest.
func (o *operation) captureHold(s *pb.CaptureHold) (stepResult, error) {
	h, err := o.holdForPayee(s.Hold)
	if err != nil {
		return stepResult{}, err
	}
	debit, credit := o.accountByID(h.debit), o.accountByID(h.credit)
	recipients, err := o.capturePayees(s, debit, credit)
	if err != nil {
		return stepResult{}, err
	}
	amount, err := amountOrRemaining(&h, debit, s.Amount)
	if err != nil {
		return stepResult{}, err
	}
	if _, err := recipients.split(amount); err != nil { // only validates the shares
		return stepResult{}, err
	}
	if err := mustBeOpenHold(&h); err != nil {
		return stepResult{}, err
	}
	if err := o.mustBeOpenToCapture(debit, append([]*bookAccount{credit}, recipients.accounts...)...); err != nil {
		return stepResult{}, err
	}
	if err := o.setEffectiveTime(s.EffectiveUnixNanos); err != nil {
		return stepResult{}, err
	}
	if err := checkRemaining(&h, debit, amount); err != nil {
		return stepResult{}, err
	}
	before := h
	o.current.hold = h.name
	o.current.document = h.document
	o.current.description = s.Description
	if err := o.addCaptureEntries(debit, credit, recipients, amount); err != nil {
		return stepResult{}, err
	}
	o.inheritPurpose(h.name, debit, amount, false, o.tx.Time)
	h.consume(amount, &h.captured, holdCaptured)
	if s.Final {
		if err := o.releaseRest(&h, debit, credit); err != nil {
			return stepResult{}, err
		}
	}
	o.writeHold(&before, &h)
	return stepResult{amount: amount.Format(debit.bookAsset.scale)}, nil
}

// linkEntriesToHold makes the entries of a release or extension refer to the hold. These steps have no
// description of their own. If another domain applies the step, its entries get the hold's description,
// which is empty before format 3.
func (o *operation) linkEntriesToHold(h *hold) {
	o.current.hold = h.name
	o.current.document = h.document
	if o.trusted {
		o.current.description = h.description
	}
}

// releaseRest releases the remainder after a final capture. The hold is closed as captured if any amount
// was ever captured, and otherwise as released.
func (o *operation) releaseRest(h *hold, debit, credit *bookAccount) error {
	rest := h.remaining()
	if rest.IsZero() {
		return nil
	}
	if err := o.addEntry(released, debit, credit, rest); err != nil {
		return err
	}
	closedState := holdCaptured
	if h.captured.IsZero() {
		closedState = holdReleased
	}
	h.consume(rest, &h.released, closedState)
	return nil
}

// capturePayees returns the accounts that a capture pays. Shares redirect the payee's money, so they
// require Spend on the payee's account, even from a delegate.
func (o *operation) capturePayees(s *pb.CaptureHold, debit, credit *bookAccount) (payees, error) {
	if len(s.Shares) == 0 {
		return payees{accounts: []*bookAccount{credit}}, nil
	}
	if !credit.gone {
		if err := o.may(command.Spend, credit.path); err != nil {
			return payees{}, err
		}
	}
	recipients, err := o.payees("", s.Shares)
	if err != nil {
		return payees{}, err
	}
	return recipients, checkParties("", []*bookAccount{debit}, recipients.accounts)
}

// amountOrRemaining parses a step's amount. An empty string means all that remains of the hold.
func amountOrRemaining(h *hold, debit *bookAccount, s string) (money.Amount, error) {
	if s == "" {
		return h.remaining(), nil
	}
	return parseFor(debit, "amount", s)
}

// checkRemaining returns fault.Insufficient if the amount exceeds the remainder of the hold.
func checkRemaining(h *hold, debit *bookAccount, amount money.Amount) error {
	if rest := h.remaining(); amount.Cmp(rest) > 0 {
		scale := debit.bookAsset.scale
		return fault.Insufficient.New("hold %s has only %s %s left, but %s is needed: use a smaller amount", h.name, rest.Format(scale), h.asset, amount.Format(scale)).
			With("hold", h.name)
	}
	return nil
}

// addCaptureEntries writes the journal entries of a capture: one for the hold's payee, and two for each
// other recipient (see divert).
func (b *book) addCaptureEntries(debit, credit *bookAccount, recipients payees, amount money.Amount) error {
	parts, err := recipients.split(amount)
	if err != nil || amount.IsZero() {
		return err
	}
	for i, recipient := range recipients.accounts {
		if recipient == credit { // its ceiling was checked when the money was reserved
			continue
		}
		if err := b.canReceive(recipient, parts[i]); err != nil {
			return err
		}
	}
	for i, recipient := range recipients.accounts {
		switch {
		case parts[i].IsZero():
		case recipient == credit:
			err = b.addEntry(captured, debit, credit, parts[i])
		default:
			err = b.divert(debit, credit, recipient, parts[i])
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// divert pays reserved money to an account other than the hold's payee. The amount is pending for the
// payee, so one entry cancels that, and a second pays the recipient.
func (b *book) divert(debit, credit, recipient *bookAccount, amount money.Amount) error {
	if err := b.addEntry(diverted, debit, credit, amount); err != nil {
		return err
	}
	return b.addEntry(paidOut, debit, recipient, amount)
}

// releaseHold makes all or part of a hold available to the payer again. The caller must act for the
// payee.
func (o *operation) releaseHold(s *pb.ReleaseHold) (stepResult, error) {
	h, err := o.holdForPayee(s.Hold)
	if err != nil {
		return stepResult{}, err
	}
	debit, credit := o.accountByID(h.debit), o.accountByID(h.credit)
	amount, err := amountOrRemaining(&h, debit, s.Amount)
	if err != nil {
		return stepResult{}, err
	}
	if err := mustBeOpenHold(&h); err != nil {
		return stepResult{}, err
	}
	if err := checkRemaining(&h, debit, amount); err != nil {
		return stepResult{}, err
	}
	before := h
	o.linkEntriesToHold(&h)
	if !amount.IsZero() {
		if err := o.addEntry(released, debit, credit, amount); err != nil {
			return stepResult{}, err
		}
	}
	h.consume(amount, &h.released, holdReleased)
	o.writeHold(&before, &h)
	return stepResult{amount: amount.Format(debit.bookAsset.scale)}, nil
}

// extendHold increases a hold's amount, postpones its expiry, or both. It requires Spend on the payer's
// account.
func (o *operation) extendHold(s *pb.ExtendHold) (stepResult, error) {
	h, ok := findHold(o.tx, s.Hold)
	if !ok {
		return stepResult{}, noHold(s.Hold)
	}
	payer := accountOf(o.tx, h.debit).path
	if err := o.may(command.Spend, payer); err != nil {
		return stepResult{}, o.concealHold(&h, err)
	}
	debit, credit := o.accountByID(h.debit), o.accountByID(h.credit)
	before := h
	var increase money.Amount
	if s.Amount != "" {
		var err error
		increase, err = parseFor(debit, "amount", s.Amount)
		if err != nil {
			return stepResult{}, err
		}
	}
	if err := mustBeOpenHold(&h); err != nil {
		return stepResult{}, err
	}
	if err := mustBeOpen(debit, credit); err != nil {
		return stepResult{}, err
	}
	if h.document != "" {
		return stepResult{}, fault.Conflict.New("cannot extend hold %s: it was created by cashing cheque %s, which fixes its amount and expiry", h.name, h.document).With("hold", h.name)
	}
	if err := o.extendExpiry(&h, s.ExpiresUnixNanos); err != nil {
		return stepResult{}, err
	}
	o.linkEntriesToHold(&h)
	if !increase.IsZero() {
		if err := o.reserve(&h, debit, credit, increase); err != nil {
			return stepResult{}, err
		}
	}
	o.writeHold(&before, &h)
	return stepResult{amount: increase.Format(debit.bookAsset.scale)}, nil
}

// extendExpiry moves the hold's expiry to a later time. Zero leaves it unchanged.
func (o *operation) extendExpiry(h *hold, expires int64) error {
	if expires == 0 {
		return nil
	}
	if expires <= h.expires {
		return fault.Conflict.New("the new expiry (%s) must be later than the current expiry of hold %s (%s)", calendar.Format(expires), h.name, calendar.Format(h.expires)).With("hold", h.name)
	}
	expires, err := resolveExpiry(o.tx.Time, expires, 0)
	if err != nil {
		return err
	}
	h.expires = expires
	return nil
}
