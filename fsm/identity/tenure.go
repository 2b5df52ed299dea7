package identity

import (
	"acquired/fsm/command"
	"acquired/fsm/internal/tenure"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
)

// This file tells package tenure when a path or a login changes hands.

func hasTenures(tx *command.Tx, p path.Path) bool {
	return tx.Format >= tenure.Format && IsPrincipalPath(p) && IsPrincipal(tree.Find(tx, p))
}

// takeNames is called after the node at p was created.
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

// releaseNames is called before the node at p is removed.
func releaseNames(tx *command.Tx, p path.Path) {
	if hasTenures(tx, p) {
		tenure.Release(tx, string(p), tree.RefTo(tx, p), false)
		releaseImpliedLogin(tx, p)
	}
}

// moveNames is called before the node at from is renamed.
func moveNames(tx *command.Tx, from, to path.Path) {
	if !hasTenures(tx, from) {
		return
	}
	holder := tree.RefTo(tx, from)
	tenure.Release(tx, string(from), holder, false)
	revokePredecessor(tx, to, holder.Born)
	tenure.Take(tx, string(to))
	if from.Base() != to.Base() && tree.Users.Covers(from) {
		releaseImpliedLogin(tx, from)
		tenure.Take(tx, to.Base())
	}
}

// revokePredecessor keeps the certificates of a path's earlier holders from logging in as the next one.
// It matters only for a path that was vacated below StandingFormat, and that the upgrade spared.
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

// releaseImpliedLogin is for a user without a Unix name, whose jobs run under the last part of her path.
func releaseImpliedLogin(tx *command.Tx, p path.Path) {
	login := p.Base()
	if !tree.Users.Covers(p) || UnixName(tx, p) != "" || ByUnixName(tx, login) != "" {
		return
	}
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
