package bucket

import (
	"fmt"
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
)

// outlastingLoans implements command.Hooks.AfterAccessLoss. A store accepts a temporary key until it expires, so
// this warns about borrowers who would lose a permission on a dataset but still hold a key with it.
func outlastingLoans(v *command.ReadView, after kv.Reader, p path.Path) (sentences []string) {
	if !tree.Data.Covers(p) {
		return nil
	}
	before := tree.Find(v, p)
	dataset := tree.RefTo(v, p).Find(after)
	if before.Kind != tree.Leaf || dataset == nil {
		return nil
	}
	var borrowers []path.Path
	until := make(map[path.Path]int64)
	for l := range loans.Between(v, loanKey{dataset: dataset.NodeID, expires: v.Time + 1}, loanKey{dataset: dataset.NodeID + 1}) {
		borrower := l.borrower.Current(v)
		operations, _ := ParseOperations(l.operations)
		isLost := func(o command.Operation) bool {
			return acl.Permits(v, v.Time, borrower, o, p) && !acl.Permits(after, v.Time, borrower, o, dataset.Path)
		}
		if !slices.ContainsFunc(operations, isLost) {
			continue
		}
		if until[borrower] == 0 {
			borrowers = append(borrowers, borrower)
		}
		until[borrower] = l.expires
	}
	if len(borrowers) == 0 || !acl.MayOne(v, &v.Caller, v.Time, command.Admin)(p) {
		return nil
	}
	names := acl.NamesFor(v, &v.Caller, v.Time)
	for _, borrower := range borrowers {
		sentences = append(sentences, fmt.Sprintf("%s has temporary S3 keys or URLs for %s, which work until %s", names.Of(borrower), p, calendar.Format(until[borrower])))
	}
	return sentences
}
