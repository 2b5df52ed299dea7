package acl

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/system"
	"acquired/fsm/tree"
)

// Permits reports whether a principal may perform an operation on a path with its own roles, regardless of who the
// caller is. Roles that a token adds for the duration of a call do not count. Use it to check a commitment that the
// principal made earlier, and that is carried out later. A removed or disabled principal may do nothing.
func Permits(r kv.Reader, now int64, principal path.Path, o command.Operation, p path.Path) bool {
	n := tree.Find(r, principal)
	if !identity.IsPrincipal(n) || Barred(r, tree.Ref{Path: principal, NodeID: n.NodeID}, identity.Present) {
		return false
	}
	return PermitsIfEnabled(r, now, n, o, p)
}

// PermitsIfEnabled is like Permits, but ignores whether the principal is disabled.
func PermitsIfEnabled(r kv.Reader, now int64, principal *tree.Node, o command.Operation, p path.Path) bool {
	who := subject{r: r, now: now, principal: principal.Path, closure: identity.Held(r, principal, now)}
	allowed, _ := who.check(o, p)
	return allowed
}

// Barred reports whether something that a person authorized at the log time since must no longer be done in that
// person's name. That is the case if the person has been removed, is disabled, or has had all credentials revoked
// since then.
//
// Barred is the opposite of identity.Backs, for commands that did not make this check below
// identity.StandingFormat. It returns false below that format, and never counts against the command's work budget.
func Barred(r kv.Reader, who tree.Ref, since int64) (isBarred bool) {
	kv.MeterOf(r).Uncounted(func() {
		isBarred = !identity.Backs(r, who, since) && system.CurrentFormat(r) >= identity.StandingFormat
	})
	return isBarred
}

// IsDenied reports whether the caller is denied an operation, or View, on a path. Use it for access that does not
// come from the tree's rules, such as access through a share.
func IsDenied(r kv.Reader, caller *command.Caller, now int64, o command.Operation, p path.Path) bool {
	if caller == nil || caller.Operator {
		return false
	}
	who := subject{r: r, now: now, principal: caller.Principal}
	return who.deniedOn(p)&(setOf(command.View)|setOf(o)) != 0
}
