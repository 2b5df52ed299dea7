package request

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
)

// This file identifies the people behind a request for approval. The asker made the request, and vouchers are the
// principals who obtained the asker's credential on the asker's behalf. People are compared by NodeID, the unique id
// of their node in the tree, because paths can be renamed and reused.

// callerChain returns the caller, then everyone who vouched for it.
func callerChain(tx *command.Tx) []tree.Ref {
	chain := []tree.Ref{tree.RefTo(tx, tx.Caller.Principal)}
	for _, a := range tx.Caller.Actors {
		chain = append(chain, tree.RefTo(tx, a.Principal))
	}
	return chain
}

// askers returns the asker, then everyone who vouched for it.
func (r *request) askers() []tree.Ref { return append([]tree.Ref{r.asker}, r.vouchers...) }

// samePerson compares two people by unique id. An operator without a node has no id, and is compared by path.
func samePerson(a, b tree.Ref) bool {
	return a.NodeID == b.NodeID && (a.NodeID != 0 || a.Path == b.Path)
}

// isOwn reports whether the caller is the asker. Before format 3, a renamed asker counted as a different person.
func (r *request) isOwn(tx *command.Tx) bool {
	caller := tree.RefTo(tx, tx.Caller.Principal)
	return samePerson(r.asker, caller) && (tx.Format >= 3 || r.asker.Path == caller.Path)
}

// isDecider reports whether the caller approved or denied the request, or was the last to try.
func (r *request) isDecider(tx *command.Tx) bool {
	if r.decider.NodeID == 0 { // not recorded before format 3
		return r.decider.Path == tx.Caller.Principal
	}
	return samePerson(r.decider, tree.RefTo(tx, tx.Caller.Principal))
}

// sharedPerson returns someone who took part in asking and is also the caller or vouched for it.
func (r *request) sharedPerson(tx *command.Tx) (shared tree.Ref, ok bool) {
	for _, approver := range callerChain(tx) {
		// An operator can gain a node, and with it an identity, after asking.
		same := func(asker tree.Ref) bool { return samePerson(asker, approver) || asker.Current(tx) == approver.Path }
		if slices.ContainsFunc(r.askers(), same) {
			return approver, true
		}
	}
	return tree.Ref{}, false
}

// current returns the effective state of the request. An open request counts as revoked once its asker or a voucher
// was removed or revoked. This is computed on each read, so that revoking a principal need not update its requests.
func (r *request) current(tx *command.Tx) state {
	if r.state != open || tx.Format < 3 {
		return r.state
	}
	if slices.ContainsFunc(r.askers(), func(who tree.Ref) bool { return r.lostAsker(tx, who) }) {
		return revoked
	}
	return open
}

func (r *request) lostAsker(reader kv.Reader, who tree.Ref) bool {
	return identity.Withdrawn(reader, who, r.asked)
}

// isSuspended reports whether anyone who took part in asking is disabled.
func (r *request) isSuspended(reader kv.Reader) bool {
	return slices.ContainsFunc(r.askers(), func(who tree.Ref) bool { return identity.Disabled(reader, who.Current(reader)) })
}

// numbersOf returns the numbers of the caller's requests that follow after, in ascending order. It reads at most
// limit requests for each path that the caller has had. The result can include requests of other users who had the
// same path.
func numbersOf(tx *command.Tx, after number, limit int) (numbers []number) {
	for _, p := range tree.RefTo(tx, tx.Caller.Principal).Paths(tx) {
		found := 0
		for r := range byAsker.Scan(tx, p, after, false) {
			numbers = append(numbers, number(r.number))
			if found++; found == limit {
				break
			}
		}
	}
	slices.Sort(numbers)
	return numbers
}
