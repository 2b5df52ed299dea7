package ledger

import (
	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/money"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func checkCapture(s *pb.CaptureHold) error {
	if err := CheckID(s.Hold); err != nil {
		return fault.In("hold", err)
	}
	if err := checkSome("amount", s.Amount); err != nil {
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
	return checkSome("amount", s.Amount)
}

func checkExtend(s *pb.ExtendHold) error {
	if err := CheckID(s.Hold); err != nil {
		return fault.In("hold", err)
	}
	if s.Amount == "" && s.ExpiresUnixNanos == 0 {
		return fault.Invalid.New("an amount or an expiry is missing")
	}
	if err := checkPositiveIfGiven("amount", s.Amount); err != nil {
		return err
	}
	return checkLifetime(s.ExpiresUnixNanos, 0)
}

// captureHold moves of what is held to the payee, or to those that the shares name.
func (o *operation) captureHold(s *pb.CaptureHold) (stepResult, error) {
	h, err := o.holdForPayee(s.Hold)
	if err != nil {
		return stepResult{}, err
	}
	debit, credit := o.accountByID(h.debit), o.accountByID(h.credit)
	paid, err := o.capturedFor(s, debit, credit)
	if err != nil {
		return stepResult{}, err
	}
	amount, err := partOf(&h, debit, s.Amount)
	if err != nil {
		return stepResult{}, err
	}
	if _, err := paid.split(amount); err != nil {
		return stepResult{}, err
	}
	if err := mustBeOpenHold(&h); err != nil {
		return stepResult{}, err
	}
	if err := o.mustBeOpenToCapture(debit, append([]*bookAccount{credit}, paid.accounts...)...); err != nil {
		return stepResult{}, err
	}
	if err := o.setEffectiveTime(s.EffectiveUnixNanos); err != nil {
		return stepResult{}, err
	}
	if err := mustRemain(&h, debit, amount); err != nil {
		return stepResult{}, err
	}
	was := h
	o.current.hold, o.current.document, o.current.description = h.name, h.document, s.Description
	if err := o.capture(debit, credit, paid, amount); err != nil {
		return stepResult{}, err
	}
	o.inheritPurpose(h.name, debit, amount, false, o.tx.Time)
	h.take(amount, &h.captured, holdCaptured)
	if s.Final {
		if err := o.releaseRest(&h, debit, credit); err != nil {
			return stepResult{}, err
		}
	}
	o.writeHold(&was, &h)
	return stepResult{amount: amount.Format(debit.bookAsset.scale)}, nil
}

// belongTo marks the entries of a step that has no description as part of a hold. Those that a
// domain makes repeat the hold's description, which is empty before format 3.
func (o *operation) belongTo(h *hold) {
	o.current.hold, o.current.document = h.name, h.document
	if o.trusted {
		o.current.description = h.description
	}
}

// releaseRest gives back what a final capture leaves. The hold ends as captured, if
// anything was.
func (o *operation) releaseRest(h *hold, debit, credit *bookAccount) error {
	rest := h.remaining()
	if rest.IsZero() {
		return nil
	}
	if err := o.addEntry(released, debit, credit, rest); err != nil {
		return err
	}
	last := holdCaptured
	if h.captured.IsZero() {
		last = holdReleased
	}
	h.take(rest, &h.released, last)
	return nil
}

// capturedFor gives who is paid by a capture. A delegate pays the payee; who pays
// others spends what is the payee's.
func (o *operation) capturedFor(s *pb.CaptureHold, debit, credit *bookAccount) (payees, error) {
	if len(s.Shares) == 0 {
		return payees{accounts: []*bookAccount{credit}}, nil
	}
	if !credit.gone {
		if err := o.may(command.Spend, credit.path); err != nil {
			return payees{}, err
		}
	}
	paid, err := o.payees("", s.Shares)
	if err != nil {
		return payees{}, err
	}
	return paid, checkParties("", []*bookAccount{debit}, paid.accounts)
}

// partOf reads an amount of a hold; empty is all that remains.
func partOf(h *hold, debit *bookAccount, s string) (money.Amount, error) {
	if s == "" {
		return h.remaining(), nil
	}
	return parseFor(debit, "amount", s)
}

func mustRemain(h *hold, debit *bookAccount, amount money.Amount) error {
	if rest := h.remaining(); amount.Cmp(rest) > 0 {
		scale := debit.bookAsset.scale
		return fault.Insufficient.New("of hold %s %s %s remain, %s is asked for", h.name, rest.Format(scale), h.asset, amount.Format(scale)).
			With("hold", h.name)
	}
	return nil
}

// capture makes the entries of a capture: one for the payee of the hold, and two
// for each other, as what is pending is pending for the payee.
func (b *book) capture(debit, credit *bookAccount, paid payees, amount money.Amount) error {
	parts, err := paid.split(amount)
	if err != nil || amount.IsZero() {
		return err
	}
	for i, to := range paid.accounts {
		if to == credit { // which has the room reserved
			continue
		}
		if err := b.canReceive(to, parts[i]); err != nil {
			return err
		}
	}
	for i, to := range paid.accounts {
		switch {
		case parts[i].IsZero():
		case to == credit:
			err = b.addEntry(captured, debit, credit, parts[i])
		default:
			err = b.divert(debit, credit, to, parts[i])
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (b *book) divert(debit, credit, to *bookAccount, amount money.Amount) error {
	if err := b.addEntry(diverted, debit, credit, amount); err != nil {
		return err
	}
	return b.addEntry(paidOut, debit, to, amount)
}

// releaseHold gives back of what is held.
func (o *operation) releaseHold(s *pb.ReleaseHold) (stepResult, error) {
	h, err := o.holdForPayee(s.Hold)
	if err != nil {
		return stepResult{}, err
	}
	debit, credit := o.accountByID(h.debit), o.accountByID(h.credit)
	amount, err := partOf(&h, debit, s.Amount)
	if err != nil {
		return stepResult{}, err
	}
	if err := mustBeOpenHold(&h); err != nil {
		return stepResult{}, err
	}
	if err := mustRemain(&h, debit, amount); err != nil {
		return stepResult{}, err
	}
	was := h
	o.belongTo(&h)
	if !amount.IsZero() {
		if err := o.addEntry(released, debit, credit, amount); err != nil {
			return stepResult{}, err
		}
	}
	h.take(amount, &h.released, holdReleased)
	o.writeHold(&was, &h)
	return stepResult{amount: amount.Format(debit.bookAsset.scale)}, nil
}

// extendHold reserves more, or for longer.
func (o *operation) extendHold(s *pb.ExtendHold) (stepResult, error) {
	h, ok := findHold(o.tx, s.Hold)
	if !ok {
		return stepResult{}, noHold(s.Hold)
	}
	payer := accountOf(o.tx, h.debit).path
	if err := o.may(command.Spend, payer); err != nil {
		return stepResult{}, o.hide(&h, err)
	}
	debit, credit := o.accountByID(h.debit), o.accountByID(h.credit)
	was, more := h, money.Amount{}
	if s.Amount != "" {
		var err error
		if more, err = parseFor(debit, "amount", s.Amount); err != nil {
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
		return stepResult{}, fault.Conflict.New("hold %s came of document %s: it is of what was cashed, and ends with it", h.name, h.document).With("hold", h.name)
	}
	if err := o.prolong(&h, s.ExpiresUnixNanos); err != nil {
		return stepResult{}, err
	}
	o.belongTo(&h)
	if !more.IsZero() {
		if err := o.reserve(&h, debit, credit, more); err != nil {
			return stepResult{}, err
		}
	}
	o.writeHold(&was, &h)
	return stepResult{amount: more.Format(debit.bookAsset.scale)}, nil
}

// prolong gives the hold a later expiry.
func (o *operation) prolong(h *hold, expires int64) error {
	if expires == 0 {
		return nil
	}
	if expires <= h.expires {
		return fault.Conflict.New("the expiry, %s, is not after the one that hold %s has, %s", calendar.Format(expires), h.name, calendar.Format(h.expires)).With("hold", h.name)
	}
	expires, err := expiry(o.tx.Time, expires, 0)
	if err != nil {
		return err
	}
	h.expires = expires
	return nil
}
