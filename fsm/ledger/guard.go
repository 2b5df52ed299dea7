package ledger

import (
	"slices"
	"strings"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/money"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A guard is a step that changes nothing, but fails the whole op unless a condition holds. It can require
// a minimum balance, an account version, a state of a document or hold, or that a deadline has not
// passed.

// checkGuard validates a guard without reading the state.
func checkGuard(g *pb.Guard) error {
	if g.Guard == nil {
		return fault.Invalid.New("a guard must check a balance, a version, a document or a time")
	}
	switch g := g.Guard.(type) {
	case *pb.Guard_Document:
		if err := CheckID(g.Document.GetDocument()); err != nil {
			return fault.In("document", err)
		}
		return checkState(g.Document.GetState())
	case *pb.Guard_Version:
		if err := checkAccounts(g.Version.GetAccount()); err != nil {
			return fault.In("account", err)
		}
		if g.Version.GetVersion() == 0 {
			return fault.Invalid.New("invalid version 0: account versions start at 1")
		}
	case *pb.Guard_Balance:
		if err := checkAccounts(g.Balance.GetAccount()); err != nil {
			return fault.In("account", err)
		}
		return checkAmount("at_least", strings.TrimPrefix(g.Balance.GetAtLeast(), "-"))
	}
	return nil
}

// states lists the possible states of documents and holds.
var states = slices.Concat(holdStates[:], []string{
	spentState, cancelledState, overdueState, paidState, creditedState, voidState, finalState,
})

func checkState(s string) error {
	if !slices.Contains(states, s) {
		return fault.Invalid.New("unknown state %s: use one of %s", fault.Quote(s), strings.Join(states, ", "))
	}
	return nil
}

// guard checks a precondition of the op, and returns a fault if it does not hold.
func (o *operation) guard(g *pb.Guard) error {
	switch g := g.Guard.(type) {
	case *pb.Guard_Balance:
		return o.guardBalance(g.Balance)
	case *pb.Guard_Version:
		return o.guardVersion(g.Version)
	case *pb.Guard_Document:
		return o.guardDocument(g.Document)
	case *pb.Guard_NotAfterUnixNanos:
		if o.tx.Time > g.NotAfterUnixNanos {
			return fault.Conflict.New("the deadline has passed: the cluster's time is %s, and the deadline was %s", calendar.Format(o.tx.Time), calendar.Format(g.NotAfterUnixNanos))
		}
	}
	return nil
}

// readableAccount returns the account at a path from a request. It requires Read on the account.
func (o *operation) readableAccount(s string) (*bookAccount, error) {
	at, err := accountPath(s)
	if err != nil {
		return nil, err
	}
	if err := o.may(command.Read, at); err != nil {
		return nil, err
	}
	return o.visibleAccount(s)
}

func (o *operation) guardBalance(g *pb.BalanceGuard) error {
	acct, err := o.readableAccount(g.Account)
	if err != nil {
		return err
	}
	digits, negative := strings.CutPrefix(g.AtLeast, "-")
	amount, err := parseFor(acct, "at_least", digits)
	if err != nil {
		return err
	}
	if minimum := (money.Signed{Negative: negative, Amount: amount}); acct.balance().Cmp(minimum) < 0 {
		return fault.Conflict.New("account %s has a balance of %s %s, but at least %s is required",
			acct.path, acct.balance().Format(acct.bookAsset.scale), acct.asset, minimum.Format(acct.bookAsset.scale)).With("path", string(acct.path))
	}
	return nil
}

func (o *operation) guardVersion(g *pb.VersionGuard) error {
	acct, err := o.readableAccount(g.Account)
	if err != nil {
		return err
	}
	if acct.before.version != g.Version {
		return fault.Conflict.New("version mismatch: account %s is at version %d, but the request expects %d", acct.path, acct.before.version, g.Version).With("path", string(acct.path))
	}
	return nil
}

func (o *operation) guardDocument(g *pb.DocumentGuard) error {
	state, err := o.stateOf(g.Document)
	if err != nil {
		return err
	}
	if state != g.State {
		return fault.Conflict.New("document %s is in the state %s, not %s", g.Document, state, fault.Quote(g.State)).With("document", g.Document)
	}
	return nil
}

// stateOf returns the state of a hold or document that the caller has access to.
func (o *operation) stateOf(name string) (string, error) {
	if h, ok := findHold(o.tx, name); ok && o.related().toHold(&h) {
		return h.state.String(), nil
	}
	d, err := o.visibleDocument(name)
	if err != nil {
		return "", err
	}
	return d.state(o.tx, o.tx.Time), nil
}

func noDocument(name string) error {
	return fault.NotFound.New("document %s not found", fault.Quote(name)).With("document", name)
}
