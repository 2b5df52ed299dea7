package grants

import (
	"fmt"
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// byEnd indexes grants by the earliest expiry among their entries. Fixed-width hex makes the keys sort by time.
var byEnd = kv.NewIndex(&Schema, Grants.rules, "permission/grant_by_end", func(x Rule, add func(kv.StringKey)) {
	if end, ok := x.nextEnd(0); ok {
		add(kv.StringKey(fmt.Sprintf("%016x", end)))
	}
})

// NextToExpire returns the rule with the earliest end, and that end.
func NextToExpire(r kv.Reader) (rule Rule, end int64, ok bool) {
	if byEnd.Empty(r) {
		return rule, 0, false
	}
	for rule = range byEnd.WithTextPrefix(r, partialKey("")) {
		end, _ = rule.nextEnd(0)
		return rule, end, true
	}
	return rule, 0, false
}

// Due returns the log time at which there are rules to delete: now if rules of removed subjects (orphans) remain,
// and otherwise the next expiry.
func Due(r kv.Reader, now int64) (nanos int64, ok bool) {
	if HasOrphans(r) {
		return now, true
	}
	_, end, ok := NextToExpire(r)
	return end, ok
}

// DropExpired removes the entries of a grant that have expired.
func DropExpired(tx *command.Tx, rule Rule) {
	hasExpired := func(e Entry) bool { return !e.HoldsAt(tx.Time) }
	Grants.keepOnly(tx, rule, slices.DeleteFunc(slices.Clone(rule.Entries), hasExpired))
}
