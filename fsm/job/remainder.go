package job

import (
	"slices"

	"acquired/fsm/billing"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	"acquired/fsm/ledger"
	"acquired/fsm/tree"
)

// A reservation pays in whole minor units, such as cents. The remaining fraction is carried to the next
// reservation with the same payer and resource, because short jobs would otherwise be free. For example,
// if two reservations cost 0.6 cents each, the first pays nothing, and the second pays 1 cent and carries
// 0.2 forward.
//
// The carried fraction is below one unit, so at most it makes a reservation round up instead of down. A
// reservation holds its cost rounded up, which covers that payment.

// remainderFormat is the first format that carries fractions.
const remainderFormat = 7

type remainderKey struct {
	// payer is the id of the jobs' project, or of the account that they named.
	payer, resource uint64
	asset           string
}

// AppendKey implements kv.Key.
func (k remainderKey) AppendKey(b []byte) []byte {
	return kv.AppendString(kv.AppendUint64Key(kv.AppendUint64Key(b, k.payer), k.resource), k.asset)
}

// remainder is a payer's unpaid fraction of a minor unit, in parts: see partsPerMinorUnit.
type remainder struct {
	remainderKey
	unpaid uint64
}

func (r *remainder) fields(f kv.Fields) kv.Fields {
	return f.Uint(&r.payer, &r.resource).Text(&r.asset).Uint(&r.unpaid)
}

var remainders = kv.NewTable(&Schema, "job/remainder", (*remainder).fields,
	func(r remainder) remainderKey { return r.remainderKey }, 0).Since(remainderFormat)

// carryRemainder decides how the reservation's cost is rounded. It must be called once, when the last job
// has ended.
func (rsv *reservation) carryRemainder(tx *command.Tx) {
	if tx.Format < remainderFormat || !rsv.hasPurchase() {
		return
	}
	whole, _ := multiply(toMinorUnits(rsv.accrued, billing.Down), partsPerMinorUnit)
	fraction := mustSubtract(rsv.accrued, whole).Lo
	key := remainderKey{rsv.purchase.Purpose.Project.NodeID, rsv.purchase.Resource, rsv.asset}
	if !rsv.usesFunds() {
		key.payer = tree.RefTo(tx, rsv.payer).NodeID
	}
	// The fraction is carried only if the payer still exists, and the held money would cover rounding up.
	isCovered := toMinorUnits(rsv.accrued, billing.Up).Cmp(rsv.held) <= 0
	if fraction == 0 || key.payer == 0 || !isCovered {
		return
	}
	carried, _ := remainders.Get(tx, key)
	unpaid := carried.unpaid + fraction
	rsv.roundsUp = unpaid >= partsPerMinorUnit
	remainders.Put(tx.Tx, remainder{key, unpaid % partsPerMinorUnit})
}

// cost returns what the reservation pays, in minor units.
func (rsv *reservation) cost() money.Amount {
	if rsv.roundsUp {
		return toMinorUnits(rsv.accrued, billing.Up)
	}
	return toMinorUnits(rsv.accrued, billing.Down)
}

// dropRemainders forgives the fractions of a project or an account that is removed.
func dropRemainders(tx *command.Tx, p path.Path) {
	if tx.Format < remainderFormat || !tree.IsProject(p) && !ledger.Accounts.Covers(p) {
		return
	}
	payer := tree.RefTo(tx, p).NodeID
	for _, r := range slices.Collect(remainders.Between(tx, remainderKey{payer: payer}, remainderKey{payer: payer + 1})) {
		remainders.Delete(tx.Tx, r.remainderKey)
	}
}
