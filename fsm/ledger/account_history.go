package ledger

import (
	"math"
	"sort"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// An ephemeral account is removed once it is emptied, and its path can be reused, even for another
// asset. A query about the past must therefore find the account that had the path at that time.

// mayReadPastAccount is the rule for queries about an account that may have been removed. It requires
// Read on the path. If the path no longer exists, lastGone checks Read on its nearest ancestor instead.
// A caller without that permission cannot tell a removed account from one that never existed, or is
// hidden.
func mayReadPastAccount(r kv.Reader, account string) ([]command.Need, error) {
	p, err := accountPath(account)
	if err != nil {
		return nil, err
	}
	if tree.Find(r, p) != nil {
		return needs(command.Read, p), nil
	}
	return []command.Need{{Operation: command.View, Path: tree.Nearest(r, p).Path, For: p}}, nil
}

// accountAtTime returns the account that had a path at a log time, or else the current one. Zero or a
// future time means now.
func accountAtTime(v *command.ReadView, p path.Path, nanos int64) (account, error) {
	now := nanos == 0 || nanos >= v.Time
	a, exists := accountsByPath.Find(v, p)
	if exists && (now || a.opened <= nanos) {
		return a, nil
	}
	last, existed := lastGone(v, p)
	if existed && !now {
		if past, ok := goneAccountAtTime(v, &last, nanos); ok && !hiddenAfterReuse(v, &past) {
			return past, nil
		}
	}
	switch {
	case exists:
		return a, nil
	case existed:
		return account{}, fault.NotFound.New("nothing at %s: the account no longer exists", p).With("path", string(p)).With("state", "gone")
	}
	return account{}, command.NotFound(p)
}

// latestAccountAt returns the account at a path, or else the last one that was removed from it.
func latestAccountAt(v *command.ReadView, p path.Path) (account, error) {
	if a, ok := accountsByPath.Find(v, p); ok {
		return a, nil
	}
	if a, ok := lastGone(v, p); ok {
		return a, nil
	}
	return account{}, command.NotFound(p)
}

// lastGone returns the last account that was removed from a path. It requires Read on the nearest
// existing node.
func lastGone(v *command.ReadView, p path.Path) (account, bool) {
	if !mayNow(v, command.Read, tree.Nearest(v, p).Path) {
		return account{}, false
	}
	a, found := first(goneByPath.Scan(v, p, nil, true))
	return a, found && !hiddenAfterReuse(v, &a)
}

// hiddenAfterReuse reports whether a removed account's path, or a parent path, was reused and the caller may not
// see the account. As in the journal, seeing it requires Read on the nearest node that existed when it was opened.
func hiddenAfterReuse(v *command.ReadView, removed *account) bool {
	deciding := tree.NearestAsOf(v, removed.path, removed.id.Index).Path
	reused := deciding != tree.Nearest(v, removed.path).Path
	return reused && !mayNow(v, command.Read, deciding)
}

// goneAccountAtTime returns the removed account that had a path at a log time. The search starts from
// newest, the last account removed from that path. Accounts are sorted by id, and so by opening time,
// which allows a binary search.
func goneAccountAtTime(v *command.ReadView, newest *account, nanos int64) (account, bool) {
	a := *newest
	if a.opened > nanos {
		index := sort.Search(int(min(a.id.Index, math.MaxInt)), func(i int) bool {
			after, ok := first(goneByPath.Scan(v, a.path, endOf(uint64(i)), false))
			return !ok || after.opened > nanos
		})
		var ok bool
		if a, ok = first(goneByPath.Scan(v, a.path, command.ID{Index: uint64(index) + 1}, true)); !ok {
			return account{}, false
		}
	}
	return a, nanos < removalTime(v, a.id)
}

// removalTime returns the log time of an account's removal, which is the time of the entry that emptied it.
func removalTime(r kv.Reader, account command.ID) int64 {
	e, _ := first(entriesByAccount.Scan(r, account, nil, true))
	return e.time
}
