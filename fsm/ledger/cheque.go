package ledger

import (
	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/identity"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Limits of cheques.
const (
	// MaxUses is the maximum number of times that a cheque can be cashed.
	MaxUses = 1_000_000
	// MaxResource is the maximum length of a cheque's resource, in bytes.
	MaxResource = 256
)

// cheque authorizes a recipient to draw up to a ceiling from an account, in payment for a resource. The
// record holds the terms and the amount cashed so far. The text is in the document with the same name.
type cheque struct {
	name    string
	account command.ID
	asset   string
	// writer.nodeID is 0 for an operator, who needs no Spend permission.
	writer, recipient party
	resource          string
	ceiling           money.Amount
	uses              uint32
	// expires is the log time of the cheque's expiry, in nanoseconds.
	expires int64
	// used counts the times that the cheque was cashed, and cashed is their total.
	used      uint32
	cashed    money.Amount
	cancelled bool
	// version starts at 1, and increases with each step that changes the cheque.
	version uint64
	// written is the log time at which it was written, or 0 below identity.StandingFormat.
	written int64
}

func (c *cheque) fields(f kv.Fields) kv.Fields {
	f = f.Text(&c.name).With(c.account.Fields).Text(&c.asset).With(c.writer.fields, c.recipient.fields)
	f = f.Text(&c.resource).Amount(&c.ceiling).Uint32(&c.uses).Int(&c.expires).Uint32(&c.used).Amount(&c.cashed)
	f = f.Bool(&c.cancelled).Uint(&c.version)
	if f.End(c.written == 0) {
		return f
	}
	return f.Int(&c.written)
}

var cheques = kv.NewTable(&Schema, "ledger/cheque", (*cheque).fields,
	func(c cheque) kv.StringKey { return kv.StringKey(c.name) }, 0)

func mustCheque(r kv.Reader, name string) cheque {
	c, ok := cheques.Get(r, kv.StringKey(name))
	if !ok {
		panic("ledger: a document without its cheque: " + name)
	}
	return c
}

const (
	openState      = "open"
	spentState     = "spent"
	cancelledState = "cancelled"
	expiredState   = "expired"
	finalState     = "final" // for documents that never change state
)

// state returns the cheque's state at a log time. A cancelled or spent cheque keeps that state after its
// expiry.
func (c *cheque) state(now int64) string {
	switch {
	case c.cancelled:
		return cancelledState
	case c.used >= c.uses, c.left().IsZero():
		return spentState
	case c.expires <= now:
		return expiredState
	}
	return openState
}

// left returns the amount that can still be cashed.
func (c *cheque) left() money.Amount {
	left, ok := c.ceiling.Sub(c.cashed)
	if !ok {
		panic("ledger: more was cashed of cheque " + c.name + " than it promises")
	}
	return left
}

func checkWriteCheque(s *pb.WriteCheque) error {
	if err := checkAccountField("account", s.Account); err != nil {
		return err
	}
	if _, err := identity.ParsePrincipal(s.Recipient); err != nil {
		return fault.In("recipient", err)
	}
	if err := checkText("resource", s.Resource, 1, MaxResource); err != nil {
		return err
	}
	if err := checkPositive("ceiling", s.Ceiling); err != nil {
		return err
	}
	switch {
	case s.Uses > MaxUses:
		return fault.Invalid.New("too many uses: %d given, and the limit is %d per cheque", s.Uses, MaxUses)
	case s.ExpiresUnixNanos != 0 && s.LifetimeSeconds != 0:
		return fault.Invalid.New("expires_unix_nanos cannot be combined with lifetime_seconds")
	}
	if err := checkLifetime(s.ExpiresUnixNanos, s.LifetimeSeconds); err != nil {
		return err
	}
	return checkText("description", s.Description, 0, MaxDescription)
}

// writeCheque stores a cheque and its document. It reserves no money.
func (o *operation) writeCheque(s *pb.WriteCheque) (stepResult, error) {
	writer, err := o.mayWriteCheque(s.Account)
	if err != nil {
		return stepResult{}, err
	}
	acct, err := o.visibleAccount(s.Account)
	if err != nil {
		return stepResult{}, fault.In("account", err)
	}
	recipient, err := o.resolvePrincipal(s.Recipient)
	if err != nil {
		return stepResult{}, fault.In("recipient", err)
	}
	ceiling, err := parseFor(acct, "ceiling", s.Ceiling)
	if err != nil {
		return stepResult{}, err
	}
	if err := mustBeOpen(acct); err != nil {
		return stepResult{}, err
	}
	expires, err := resolveExpiry(o.tx.Time, s.ExpiresUnixNanos, s.LifetimeSeconds)
	if err != nil {
		return stepResult{}, err
	}
	c := cheque{
		name: s.Id, account: acct.id, asset: acct.asset, writer: writer, recipient: recipient, resource: s.Resource,
		ceiling: ceiling, uses: max(s.Uses, 1), expires: expires, version: 1,
	}
	if o.tx.Format >= identity.StandingFormat {
		c.written = o.tx.Time
	}
	cheques.Insert(o.tx.Tx, c)
	at, ok := c.deadline()
	updateDeadline(o.tx, at, ok)
	return stepResult{hash: o.storeDocument(o.chequeTerms(&c, acct, s.Description))}, nil
}

// mayWriteCheque checks that the caller may write a cheque on the account, and returns the writer. The
// caller must have Spend even without the permissions from its token, because that token is not
// available when the cheque is cashed.
func (o *operation) mayWriteCheque(account string) (party, error) {
	if err := o.maySpend(account); err != nil {
		return party{}, fault.In("account", err)
	}
	caller := &o.tx.Caller
	if caller.Operator || caller.Principal == command.System {
		return party{path: caller.Principal}, nil
	}
	at, err := accountPath(account)
	if err != nil {
		return party{}, fault.In("account", err)
	}
	if !acl.Permits(o.tx, o.tx.Time, caller.Principal, command.Spend, at) {
		return party{}, fault.Denied.New("cannot write the cheque: %s has Spend on %s only through a token, and a cheque requires the writer's own permission",
			caller.Principal, at).With("operation", command.Spend.String()).With("path", string(at))
	}
	return partyOf(o.tx, caller.Principal), nil
}
