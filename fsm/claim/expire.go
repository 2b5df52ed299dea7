package claim

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// Due returns the earliest log time at which a claim expires or a rest period ends. A rest period keeps the
// released units of a pool, such as IP addresses, from being handed out again at once.
func Due(r kv.Reader, _ int64) (nanos int64, ok bool) {
	for e := range expiries.All(r) {
		nanos, ok = e.nanos, true
		break
	}
	for u := range restingUnits.All(r) {
		if !ok || u.until < nanos {
			nanos, ok = u.until, true
		}
		break
	}
	return nanos, ok
}

// Pruning is not urgent, so only every 16th log entry does it, for at most 1000 ids.
const (
	pruneInterval = 16
	maxPruned     = 1000
)

// Expire ends expired claims, and frees the units whose rest period is over. It reports whether it has
// finished. If not, the remainder waits for the next log entry.
func Expire(tx *command.Tx) (all bool) {
	all = true
	var expired []string
	for e := range expiries.All(tx) {
		if e.nanos > tx.Time || !all {
			break
		}
		all = tx.Expire()
		if all {
			expired = append(expired, e.id)
		}
	}
	for _, id := range expired {
		if tx.StepDone() {
			return false
		}
		if c, ok := claims.Get(tx, kv.StringKey(id)); ok { // a nested claim may have ended with its outer claim
			endClaim(tx, &c)
		}
	}
	var rested []restingRange
	for u := range restingUnits.All(tx) {
		if u.until > tx.Time || !all {
			break
		}
		all = tx.Expire()
		if all {
			rested = append(rested, u)
		}
	}
	for _, u := range rested {
		if tx.StepDone() {
			return false
		}
		restingUnits.Delete(tx.Tx, restingKey{u.until, freeKey{u.pool, u.last}})
		markFree(tx, u.pool, u.span)
	}
	if tx.Index%pruneInterval == 0 {
		pruneEndedClaims(tx)
	}
	return all
}

// pruneEndedClaims deletes the records of claims that ended at least Remembered ago, so that their ids can
// be reused.
func pruneEndedClaims(tx *command.Tx) {
	var old []endedClaim
	for e := range endedClaims.All(tx) {
		if e.when > tx.Time-Remembered || len(old) == maxPruned {
			break
		}
		old = append(old, e)
	}
	for _, e := range old {
		endedClaims.Delete(tx.Tx, timeKey{e.when, e.id})
	}
}
