package ledger

import (
	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/money"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// hold reserves an amount until it is captured, released or expires.
type hold struct {
	name string
	// id is that of its first entry.
	id            command.ID
	debit, credit command.ID
	asset         string
	// held is all that was ever reserved; the others are what became of it.
	held, captured, released, expired money.Amount
	// Log times in nanoseconds.
	placed, expires int64
	// overdraft is whether it may use that of the payer.
	overdraft bool
	state     holdState
	// delegate may capture and release it, too; none has no path.
	delegate party
	// document is the cheque that it came of.
	document    string
	description string
}

func (h *hold) fields(f kv.Fields) kv.Fields {
	f = f.Text(&h.name).With(h.id.Fields, h.debit.Fields, h.credit.Fields).Text(&h.asset)
	f = f.Amount(&h.held, &h.captured, &h.released, &h.expired).Int(&h.placed, &h.expires).Bool(&h.overdraft)
	return f.Uint8((*uint8)(&h.state)).With(h.delegate.fields).Text(&h.document, &h.description)
}

// holdState: a hold is open while something remains. The numbers are stored.
type holdState uint8

const (
	holdOpen holdState = iota
	// The others say what took the last of it.
	holdCaptured
	holdReleased
	holdExpired
)

var holdStates = [...]string{holdOpen: "open", holdCaptured: "captured", holdReleased: "released", holdExpired: "expired"}

func (s holdState) String() string { return holdStates[s] }

// remaining is what is still reserved.
func (h *hold) remaining() money.Amount {
	left, ok := h.rest()
	if !ok {
		panic("ledger: more became of hold " + h.name + " than was held")
	}
	return left
}

// rest is remaining for what may be wrong: ok is false when more became of the hold
// than was held.
func (h *hold) rest() (left money.Amount, ok bool) {
	left = h.held
	for _, part := range [...]money.Amount{h.captured, h.released, h.expired} {
		if left, ok = left.Sub(part); !ok {
			return money.Amount{}, false
		}
	}
	return left, true
}

// take notes that an amount of the hold went one way. The last of it closes it.
func (h *hold) take(amount money.Amount, into *money.Amount, last holdState) {
	*into, _ = into.Add(amount)
	if h.remaining().IsZero() {
		h.state = last
	}
}

// holdsOf leads to the holds of an account, the open ones by themselves.
type holdsOf struct {
	account command.ID
	open    bool
}

// AppendKey implements kv.Key.
func (k holdsOf) AppendKey(b []byte) []byte { return kv.AppendBool(k.account.AppendKey(b), !k.open) }

// lapse is when an open hold expires.
type lapse struct {
	nanos int64
	hold  string
}

func (l *lapse) fields(f kv.Fields) kv.Fields { return f.Int(&l.nanos).Text(&l.hold) }

// AppendKey implements kv.Key. Times are not negative.
func (l lapse) AppendKey(b []byte) []byte {
	return kv.StringKey(l.hold).AppendKey(kv.AppendUint64Key(b, uint64(l.nanos)))
}

var (
	holds = kv.NewTable(&Schema, "ledger/hold", (*hold).fields,
		func(h hold) kv.StringKey { return kv.StringKey(h.name) }, 0)

	holdsByAccount = kv.NewIndex(&Schema, holds, "ledger/hold_by_account", func(h hold, add func(holdsOf)) {
		add(holdsOf{h.debit, h.state == holdOpen})
		add(holdsOf{h.credit, h.state == holdOpen})
	})

	lapses = kv.NewTable(&Schema, "ledger/lapse", (*lapse).fields, func(l lapse) lapse { return l }, kv.Resident)
)

func findHold(r kv.Reader, name string) (hold, bool) { return holds.Get(r, kv.StringKey(name)) }

// writeHold writes a hold that is new or was changed, when it lapses, and how many
// there are.
func (b *book) writeHold(was, is *hold) {
	if was.expires != 0 && (was.expires != is.expires || is.state != holdOpen) {
		lapses.Delete(b.tx.Tx, lapse{was.expires, is.name})
	}
	if is.state == holdOpen && was.expires != is.expires {
		lapses.Put(b.tx.Tx, lapse{is.expires, is.name})
	}
	payer := b.accountByID(is.debit)
	switch {
	case was.expires == 0:
		payer.openHolds++
	case is.state != holdOpen:
		payer.openHolds--
	}
	holds.Put(b.tx.Tx, *is)
}

func checkPlace(s *pb.PlaceHold) error {
	if err := checkAccounts(s.Debit, s.Credit); err != nil {
		return err
	}
	if err := checkPositive("amount", s.Amount); err != nil {
		return err
	}
	if s.ExpiresUnixNanos != 0 && s.LifetimeSeconds != 0 {
		return fault.Invalid.New("expires_unix_nanos and lifetime_seconds do not go together")
	}
	if err := checkLifetime(s.ExpiresUnixNanos, s.LifetimeSeconds); err != nil {
		return err
	}
	if err := checkPrincipal("delegate", s.Delegate); err != nil {
		return err
	}
	return checkText("description", s.Description, 0, MaxDescription)
}

func checkLifetime(expires int64, seconds uint64) error {
	switch {
	case expires < 0:
		return fault.Invalid.New("the expiry is before 1970")
	case seconds > MaxLifetime/second:
		return fault.Invalid.New("lifetime of %d seconds: it has at most %d, ten years", seconds, MaxLifetime/second)
	}
	return nil
}

// expiry gives the log time at which something lapses that is made now.
func expiry(now, expires int64, seconds uint64) (int64, error) {
	switch {
	case seconds != 0:
		return now + int64(seconds)*second, nil
	case expires == 0:
		return now + DefaultLifetime, nil
	case expires <= now:
		return 0, fault.Conflict.New("the expiry, %s, is not after the log time, %s", calendar.Format(expires), calendar.Format(now))
	case expires-now > MaxLifetime:
		return 0, fault.Conflict.New("the expiry, %s, is more than ten years after the log time, %s", calendar.Format(expires), calendar.Format(now))
	}
	return expires, nil
}

// placeHold reserves an amount.
func (o *operation) placeHold(s *pb.PlaceHold) (stepResult, error) {
	if err := o.maySpend(s.Debit); err != nil {
		return stepResult{}, fault.In("debit", err)
	}
	h := &placing{
		name: s.Id, amount: s.Amount, expires: s.ExpiresUnixNanos, lifetime: s.LifetimeSeconds, description: s.Description,
	}
	var err error
	if s.Delegate != "" {
		if h.delegate, err = o.entrust(s.Delegate); err != nil {
			return stepResult{}, fault.In("delegate", err)
		}
	}
	if h.debit, h.credit, err = o.pair(s.Debit, s.Credit, ""); err != nil {
		return stepResult{}, err
	}
	return o.place(h)
}

// placing is a hold that is to be placed.
type placing struct {
	name, amount  string
	debit, credit *bookAccount // of one asset
	expires       int64
	lifetime      uint64
	// latest is an expiry that it does not outlive; 0 is none.
	latest      int64
	delegate    party
	document    string
	description string
}

func (b *book) place(s *placing) (stepResult, error) {
	debit, credit := s.debit, s.credit
	amount, err := parseFor(debit, "amount", s.amount)
	if err != nil {
		return stepResult{}, err
	}
	if err := mustBeOpen(debit, credit); err != nil {
		return stepResult{}, err
	}
	expires, err := expiry(b.tx.Time, s.expires, s.lifetime)
	if err != nil {
		return stepResult{}, err
	}
	if s.latest != 0 {
		expires = min(expires, s.latest)
	}
	h := hold{
		name: s.name, debit: debit.id, credit: credit.id, asset: debit.asset, placed: b.tx.Time, expires: expires,
		overdraft: debit.holdOverdraft, delegate: s.delegate, document: s.document, description: s.description,
	}
	b.current.hold, b.current.document, b.current.description = h.name, s.document, s.description
	if err := b.reserve(&h, debit, credit, amount); err != nil {
		return stepResult{}, err
	}
	h.id = b.current.first
	b.writeHold(&hold{}, &h)
	return stepResult{amount: amount.Format(debit.bookAsset.scale)}, nil
}

// pair gives two accounts of one asset; if asset is not empty, of that.
func (b *book) pair(debitPath, creditPath, asset string) (debit, credit *bookAccount, err error) {
	if debit, err = b.visibleAccount(debitPath); err != nil {
		return nil, nil, fault.In("debit", err)
	}
	if credit, err = b.visibleAccount(creditPath); err != nil {
		return nil, nil, fault.In("credit", err)
	}
	return debit, credit, checkParties(asset, []*bookAccount{debit}, []*bookAccount{credit})
}

// reserve makes an amount pending for the hold.
func (b *book) reserve(h *hold, debit, credit *bookAccount, amount money.Amount) error {
	if available, bounded := debit.spendableByHold(h.overdraft); bounded && amount.Cmp(available) > 0 {
		return shortForHold(debit, h.overdraft, available, amount)
	}
	if err := b.canReceive(credit, amount); err != nil {
		return err
	}
	if debit.openHolds >= MaxOpenHolds && h.held.IsZero() {
		return fault.Exhausted.New("%d open holds reserve of account %s, which is the most", debit.openHolds, debit.path).
			With("path", string(debit.path))
	}
	if !grow(&h.held, amount) {
		return fault.Exhausted.New("a hold is of at most %s %s: overflow", money.Max.Format(debit.bookAsset.scale), debit.asset)
	}
	return b.addEntry(reserved, debit, credit, amount)
}

// shortForHold is insufficientFunds for what cannot be reserved. That the overdraft does not count
// is said, as a balance counts it.
func shortForHold(acct *bookAccount, overdraft bool, available, amount money.Amount) error {
	if left, limited := acct.leftToday(); overdraft || !acct.unlimited && acct.overdraft.IsZero() || limited && left == available {
		return insufficientFunds(acct, available, amount)
	}
	scale := acct.bookAsset.scale
	return fault.Insufficient.New("account %s has %s %s available without its overdraft, of which holds may use none, %s is asked for",
		acct.path, available.Format(scale), acct.asset, amount.Format(scale)).With("path", string(acct.path))
}

// holdForPayee gives a hold for whose payee the caller acts: it may Spend from that
// account, or is the delegate.
func (o *operation) holdForPayee(name string) (hold, error) {
	h, ok := findHold(o.tx, name)
	if !ok {
		return h, noHold(name)
	}
	payee := accountOf(o.tx, h.credit).path
	if !h.delegate.is(o.tx, &o.tx.Caller) {
		if err := o.may(command.Spend, payee); err != nil {
			return h, o.hide(&h, err)
		}
	}
	return h, nil
}

func mustBeOpenHold(h *hold) error {
	if h.state != holdOpen {
		return fault.Conflict.New("hold %s is closed: %s", h.name, h.state).With("hold", h.name).With("state", h.state.String())
	}
	return nil
}

// hide makes of a refusal what somebody may be told who may not know of the hold.
func (o *operation) hide(h *hold, err error) error {
	if !o.related().toHold(h) || fault.KindOf(err) != fault.Denied {
		return noHold(h.name)
	}
	return err
}

func noHold(name string) error {
	return fault.NotFound.New("no hold %s", fault.Quote(name)).With("hold", name)
}
