package ledger

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	pb "acquired/proto/acquired/v1"
)

// OpenFor opens an account with default settings on behalf of another domain, and returns its id. The
// calling domain must check permissions.
func OpenFor(tx *command.Tx, p path.Path, asset string) (command.ID, error) {
	if _, err := openAccount(tx, &pb.OpenAccountRequest{Path: string(p), Asset: asset}); err != nil {
		return command.ID{}, err
	}
	id, _, _, err := AccountAt(tx, p)
	return id, err
}

// Amounts describes the money in an account.
type Amounts struct {
	// Free and Reserved add up to the balance, unless the account is overdrawn.
	Free, Reserved money.Amount
	// Reservable is the largest amount that a new hold could reserve. It is 0 for a frozen or closed
	// account, and money.Max if there is no limit.
	Reservable money.Amount
	// Frozen reports whether the account is frozen, which blocks payments except for CaptureDelivered.
	Frozen bool
}

// AmountsOf returns the amounts in the account at p. It returns zeros if there is no such account, or if
// the path now belongs to an account with a different id.
func AmountsOf(r kv.Reader, p path.Path, id command.ID, now int64) (amounts Amounts) {
	a, ok := accountsByPath.Find(r, p)
	if !ok || a.id != id {
		return amounts
	}
	amounts.Frozen = a.state == frozen
	amounts.Free, _ = a.availableForHold(false)
	if amounts.Reserved = a.debitsPending; a.state != open {
		return amounts
	}
	a.resetIfNewDay(now)
	if amounts.Reservable, ok = a.spendableByHold(holdMayOverdraw(r, a.holdOverdraft)); !ok {
		amounts.Reservable = money.Max
	}
	return amounts
}
