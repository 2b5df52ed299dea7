package acl

import (
	"acquired/fsm/command"
	"acquired/fsm/identity"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/system"
	"acquired/fsm/tree"
)

// Permits says whether a principal may do an operation at a path by the roles that
// it holds itself, whoever is the caller: what a token gives for the time of a call
// does not count. It is for what a principal promised once and is asked to keep
// later. A removed or disabled principal may do nothing.
func Permits(r kv.Reader, now int64, principal path.Path, o command.Operation, p path.Path) bool {
	n := tree.Find(r, principal)
	if !identity.IsPrincipal(n) || Barred(r, tree.Ref{Path: principal, Born: n.Born}, identity.Present) {
		return false
	}
	who := subject{r: r, now: now, principal: principal, closure: identity.Held(r, n, now)}
	allowed, _ := who.check(o, p)
	return allowed
}

// Barred reports whether nothing may be done in a person's name, on the strength of what she did at the log
// time since. It is the opposite of identity.Backs, for commands that did not ask that below
// identity.StandingFormat. There it is false, and it is never charged work.
func Barred(r kv.Reader, who tree.Ref, since int64) (isBarred bool) {
	kv.MeterOf(r).Uncounted(func() {
		isBarred = !identity.Backs(r, who, since) && system.CurrentFormat(r) >= identity.StandingFormat
	})
	return isBarred
}

// IsDenied reports whether a denial refuses the caller an operation, or View, at a path. It is for access
// that does not come from the tree, such as through a share.
func IsDenied(r kv.Reader, caller *command.Caller, now int64, o command.Operation, p path.Path) bool {
	if caller == nil || caller.Operator {
		return false
	}
	who := subject{r: r, now: now, principal: caller.Principal}
	return who.deniedOn(p)&(setOf(command.View)|setOf(o)) != 0
}
