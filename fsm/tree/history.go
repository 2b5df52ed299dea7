package tree

import (
	"iter"

	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
)

// The tables that decide permissions keep their old rows, so that queries can ask who had access in the past.
var (
	_ = nodes.KeepHistory(kv.History[Node]{})
	_ = renames.KeepHistory(kv.History[renamed]{})
	_ = clauseTable.KeepHistory(kv.History[nodeClauses]{Boundary: func(c *nodeClauses, now int64) (int64, bool) {
		return NextBoundary(c.all, clauseHeader, now)
	}})
)

// NextBoundary returns the first log time after now at which one of the annotations starts or expires.
func NextBoundary[A any](all []A, header func(*A) *Header, now int64) (next int64, found bool) {
	for i := range all {
		if at, ok := header(&all[i]).Boundary(now); ok && (!found || at < next) {
			next, found = at, true
		}
	}
	return next, found
}

// EarlierClauses yields the changes to a path's clauses, newest first: when each change happened, and the
// clauses that the path had before it.
func EarlierClauses(v *kv.PastView, p path.Path) iter.Seq2[kv.Moment, []Clause] {
	return func(yield func(kv.Moment, []Clause) bool) {
		for moment, before := range clauseTable.Earlier(v, HasClausesOf(p)) {
			if before == nil {
				before = new(nodeClauses)
			}
			if !yield(moment, before.all) {
				return
			}
		}
	}
}

// ArrivedAt returns when the node at p got that path, by being created or renamed. That is the last change before
// which the path was unused, or had a node with another id (NodeID). ok is false if the history does not reach back
// that far.
func ArrivedAt(v *kv.PastView, p path.Path) (m kv.Moment, ok bool) {
	nodeID := RefTo(v, p).NodeID
	for moment, before := range nodes.Earlier(v, p) {
		if before == nil || before.NodeID != nodeID {
			return moment, true
		}
	}
	return m, false
}

// FormerNodes yields the past versions of the nodes whose paths have the prefix, each with its history row.
func FormerNodes(tx *kv.Tx, prefix string) iter.Seq2[*Node, kv.PastRow] {
	return func(yield func(*Node, kv.PastRow) bool) {
		for version := range nodes.Untyped().PastRows(tx, kv.RawKey(prefix)) {
			if version.Record != nil && !yield(version.Record.(*Node), version) {
				return
			}
		}
	}
}

// LastChange returns when the node at a path last changed, for example by being created or removed. It
// returns zero if the history does not reach back that far.
func LastChange(tx *kv.Tx, p path.Path) (last kv.Moment) {
	for version := range nodes.Untyped().PastRows(tx, kv.RawKey(p.AppendKey(nil))) {
		last = version.Until
	}
	return last
}
