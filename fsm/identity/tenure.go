package identity

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/fsm/tree/tenure"
)

// A tenure is a period during which one principal holds a name: a path, or a Unix login. Names can be reused, so
// package tenure records who held each name in the past. This file tells that package when a name changes hands.

// hasTenures reports whether p is a principal, and the cluster's format records tenures.
func hasTenures(tx *command.Tx, p path.Path) bool {
	return tx.Format >= tenure.Format && IsPrincipalPath(p) && IsPrincipal(tree.Find(tx, p))
}

// takeNames records that a new principal holds its path. A user also takes the last segment of the path as a login.
func takeNames(tx *command.Tx, p path.Path) {
	if !hasTenures(tx, p) {
		return
	}
	revokePredecessor(tx, p, 0)
	tenure.Take(tx, string(p))
	if tree.Users.Covers(p) {
		tenure.Take(tx, p.Base())
	}
}

// releaseNames records that a principal gives up its names. It is called before the node at p is removed.
func releaseNames(tx *command.Tx, p path.Path) {
	if hasTenures(tx, p) {
		tenure.Release(tx, string(p), tree.RefTo(tx, p), false)
		releaseImpliedLogin(tx, p)
	}
}

// moveNames releases a principal's old names and takes its new names. It is called before the node at from is
// renamed.
func moveNames(tx *command.Tx, from, to path.Path) {
	if !hasTenures(tx, from) {
		return
	}
	holder := tree.RefTo(tx, from)
	tenure.Release(tx, string(from), holder, false)
	revokePredecessor(tx, to, holder.NodeID)
	tenure.Take(tx, string(to))
	if from.Base() != to.Base() && tree.Users.Covers(from) {
		releaseImpliedLogin(tx, from)
		tenure.Take(tx, to.Base())
	}
}

// revokePredecessor keeps the certificates of a path's earlier holders from authenticating as the next holder. From
// StandingFormat on, removing or renaming a principal already revokes its certificates. So this only matters if the
// earlier holder left before that format, and the upgrade did not revoke the certificates.
func revokePredecessor(tx *command.Tx, p path.Path, successor uint64) {
	if tx.Format < StandingFormat {
		revokePredecessorFormat5(tx, p, successor)
		return
	}
	kv.MeterOf(tx).Uncounted(func() {
		if v, ok := vacatedPaths.Get(tx, p); ok && keepOperator(tx, p) == nil {
			endCredentialsOfPath(tx, p, v.at)
		}
	})
}

// releaseImpliedLogin releases the login of a user without a Unix name, whose jobs run under the last segment of
// the user's path. It does nothing if another principal has that login as its Unix name.
func releaseImpliedLogin(tx *command.Tx, p path.Path) {
	login := p.Base()
	if !tree.Users.Covers(p) || UnixName(tx, p) != "" || ByUnixName(tx, login) != "" {
		return
	}
	// If both /user/ada and /user/guests/ada exist, the login "ada" belongs to /user/ada.
	preferred := tree.Users + "/" + path.Path(login)
	if p == preferred || !IsPrincipal(tree.Find(tx, preferred)) {
		tenure.Release(tx, login, tree.RefTo(tx, p), true)
	}
}

func releaseUnixName(tx *command.Tx, p path.Path, name string) {
	if tx.Format >= tenure.Format && name != "" {
		tenure.Release(tx, name, tree.RefTo(tx, p), false)
	}
}

// holderOf returns the principal that has a path or a Unix name, or a zero Ref.
func holderOf(r kv.Reader, name string) tree.Ref {
	p := path.Path(name)
	if !tenure.IsPath(name) {
		p = ByUnixName(r, name)
	}
	if p == "" || !IsPrincipal(tree.Find(r, p)) {
		return tree.Ref{}
	}
	return tree.RefTo(r, p)
}
