package ledger

import (
	"iter"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
)

// maxSubtreeScan limits the tree nodes scanned to find the accounts below a path.
const maxSubtreeScan = 10 * MaxStatementAccounts

// entriesUnder iterates over the entries after an id that may involve a subtree. For a small subtree, it
// merges the indexes of its accounts, which avoids scanning the journal. For a large one, it returns all
// entries, so the caller must still filter them.
func entriesUnder(v *command.ReadView, under path.Path, after command.ID) iter.Seq[entry] {
	ids, ok := accountsUnder(v, under)
	if !ok {
		return entriesAfter(v, after)
	}
	streams := make([]stream, len(ids))
	for i, id := range ids {
		streams[i] = func(resumeAfter *item) iter.Seq[item] {
			from := after
			if resumeAfter != nil {
				from = resumeAfter.position.id
			}
			return func(yield func(item) bool) {
				for e := range entriesByAccount.Scan(v, id, from, false) {
					if !yield(item{position: position{id: e.id}, entry: e}) {
						return
					}
				}
			}
		}
	}
	return func(yield func(entry) bool) {
		last := after
		for it := range merge(streams, func(p, q position) bool { return p.compare(q) < 0 }) {
			if it.entry.id == last {
				continue // both of its accounts are below the path
			}
			last = it.entry.id
			if !yield(it.entry) {
				return
			}
		}
	}
}

// accountsUnder returns the accounts at and below a path, including removed ones. ok is false if there
// are too many to read one by one.
func accountsUnder(v *command.ReadView, under path.Path) (ids []command.ID, ok bool) {
	if under == Accounts {
		return nil, false
	}
	scanned := 0
	for n := range tree.Subtree(v, under, "") { // includes hidden nodes, so that the response can report omitted entries
		scanned++
		if scanned > maxSubtreeScan || len(ids) > MaxStatementAccounts {
			return nil, false
		}
		if n.Kind != tree.Account {
			continue
		}
		if a, _, err := findAccount(v, n.Path); err == nil {
			ids = append(ids, a.id)
		}
	}
	for d := range departuresBelow.Scan(v, under, nil, false) {
		ids = append(ids, d.key.account)
		if len(ids) > MaxStatementAccounts {
			return nil, false
		}
	}
	return ids, len(ids) <= MaxStatementAccounts
}
