package acl

import (
	"math"
	"slices"
	"sort"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	"acquired/fsm/tree/grants"
	"acquired/fsm/tree/policy"
	"acquired/proto/fault"
)

// This file keeps temporary access from being turned into lasting access. For example, a user who administers
// a path through a project membership that expires in June cannot grant access to it beyond June. An "end" is
// an expiry time.
//
// The expiry of the caller's memberships and grants limits the access that it gives to anyone. The expiry of
// a role applied to the caller only counts in some cases: see checkRoleEnd and CheckOwnGrantEnd.

// ownEndFormat is the first format in which a caller with a temporary permission cannot use it to grant
// access that lasts longer.
const ownEndFormat = 5

// EndOfPermission returns the log time at which a caller loses a permission because its project memberships
// or grants expire. Any access that it grants with that permission must expire by then. The result is 0 if
// the permission does not expire, or if the caller is exempt, as operators are.
func EndOfPermission(tx *command.Tx, caller *command.Caller, o command.Operation, p path.Path) int64 {
	if !isLimitedByExpiry(tx, caller) {
		return 0
	}
	return permissionLostAt(tx, tx.Time, caller, membershipEnds(tx, tx.Hooks, caller.Principal), o, p)
}

// CheckGrantEnd refuses to grant access that would outlast the caller's own permission, as computed by
// EndOfPermission. end is the expiry of the new access, or 0 for never.
func CheckGrantEnd(tx *command.Tx, o command.Operation, p path.Path, end int64) error {
	return checkEndsBy(end, EndOfPermission(tx, &tx.Caller, o, p), o, p)
}

// checkEndsBy refuses an expiry time that is later than the limit. For both, 0 means never.
func checkEndsBy(end, limit int64, o command.Operation, p path.Path) error {
	if limit == 0 || end != 0 && end <= limit {
		return nil
	}
	return fault.Conflict.New("your %s permission on %s ends at %s, so you cannot grant access that lasts longer: ask somebody without an end date",
		o, p, calendar.Format(limit)).With("field", "end")
}

// isLimitedByExpiry reports whether the expiry of the caller's permissions limits the access that it may
// grant. Operators and the system are exempt. The dry run of a request for approval is exempt too, because
// the requester only stands in for an approver who is not yet known.
func isLimitedByExpiry(tx *command.Tx, caller *command.Caller) bool {
	return tx.Format >= ownEndFormat && !caller.Operator && caller.Principal != command.System && caller.Supposing == nil
}

// roleEnds maps roles to their expiry times. A project's roles share one entry, under the project's path.
type roleEnds map[path.Path]int64

// endOf returns when a role expires, or math.MaxInt64 if no expiry is recorded.
func (ends roleEnds) endOf(role path.Path) int64 {
	if tree.ProjectRoles.Covers(role) {
		role = tree.ProjectOf(role)
	}
	if end := ends[role]; end != 0 {
		return end
	}
	return math.MaxInt64
}

// membershipEnds returns the expiry times of a principal's project memberships.
func membershipEnds(r kv.Reader, hooks []command.Hooks, principal path.Path) roleEnds {
	ends := make(roleEnds)
	for i := range hooks {
		if list := hooks[i].MembershipEnds; list != nil {
			list(r, principal, func(project path.Path, end int64) { ends[project] = end })
		}
	}
	return ends
}

// permissionLostAt returns the time at which the caller loses a permission as its roles and grants expire one
// after another, or 0 if it never does. Roles without an entry in the ends map count as permanent.
func permissionLostAt(r kv.Reader, now int64, caller *command.Caller, ends roleEnds, o command.Operation, p path.Path) int64 {
	times := grantEnds(r, caller, now, p)
	if len(ends) == 0 && len(times) == 0 {
		return 0
	}
	roles := identity.CallerRoles(r, caller, now)
	for _, role := range roles {
		if end := ends.endOf(role); end != math.MaxInt64 {
			times = append(times, end)
		}
	}
	slices.Sort(times)
	rights := rightsAt(r, p, now)
	// A binary search works because losing a role or a grant never adds access: once the permission is lost,
	// it stays lost.
	first := sort.Search(len(times), func(i int) bool {
		kv.MeterOf(r).Charge(2 * len(roles))
		var remaining []string
		for _, role := range roles {
			if ends.endOf(role) > times[i] {
				remaining = append(remaining, string(role))
			}
		}
		later := subject{r: r, now: now, grantsAt: times[i], principal: caller.Principal, closure: policy.NewClosure(remaining)}
		allowed, _ := later.decide(o, p, rights)
		return !allowed
	})
	if first == len(times) {
		return 0
	}
	return times[first]
}

// grantEnds returns the future expiry times of the caller's grants that apply to a path.
func grantEnds(r kv.Reader, caller *command.Caller, now int64, p path.Path) (times []int64) {
	if grants.Grants.Empty(r) {
		return nil
	}
	who := subjectOf(r, now, caller)
	who.eachRule(grants.Grants, p, func(grant *grants.Rule) {
		for _, entry := range grant.Entries {
			if entry.End > now {
				times = append(times, entry.End)
			}
		}
	})
	return times
}

// checkRoleEnd is like CheckGrantEnd, for applying a role to a holder (a principal or a directory). The
// expiry of the caller's own applied roles also counts if the caller assigns the role to itself or a
// directory above it, or passes on a role that it holds temporarily. Otherwise, a caller whose permission
// comes from a temporary role is allowed to assign permanent roles.
func (c *changer) checkRoleEnd(holder, role path.Path, end int64) error {
	tx := c.tx
	if !isLimitedByExpiry(tx, &tx.Caller) {
		return nil
	}
	ends := membershipEnds(tx, tx.Hooks, tx.Caller.Principal)
	if holder.Covers(tx.Caller.Principal) || slices.Contains(temporaryRoles(tx), role) {
		ends.addApplied(tx, tx.Time, tx.Caller.Principal)
	}
	for _, need := range []command.Need{{Operation: command.ApplyRole, Path: role}, {Operation: c.operationToAnnotate(holder, tagRole), Path: holder}} {
		limit := permissionLostAt(tx, tx.Time, &tx.Caller, ends, need.Operation, need.Path)
		if err := checkEndsBy(end, limit, need.Operation, need.Path); err != nil {
			return err
		}
	}
	return nil
}

// CheckOwnGrantEnd keeps a caller from using a temporary role to grant itself access that outlasts the role.
// end is the expiry of the new access, or 0 for never. Grants to other principals always pass.
func CheckOwnGrantEnd(tx *command.Tx, grantee path.Path, o command.Operation, p path.Path, end int64) error {
	if grantee != tx.Caller.Principal || !isLimitedByExpiry(tx, &tx.Caller) {
		return nil
	}
	if len(temporaryRoles(tx)) == 0 {
		return nil
	}
	ends := membershipEnds(tx, tx.Hooks, grantee)
	ends.addApplied(tx, tx.Time, grantee)
	return checkEndsBy(end, permissionLostAt(tx, tx.Time, &tx.Caller, ends, o, p), o, p)
}

// temporaryRoles returns the caller's applied roles that have an expiry. The reads are not metered, because
// authorization has already been charged for them.
func temporaryRoles(tx *command.Tx) (roles []path.Path) {
	kv.MeterOf(tx).Uncounted(func() {
		for holder := range tx.Caller.Principal.Ancestors() {
			for _, applied := range identity.Applied(tx, holder) {
				if applied.End != 0 && applied.InForce(tx.Time) {
					roles = append(roles, applied.Role)
				}
			}
		}
	})
	return roles
}

// addApplied adds the expiry times of a principal's applied roles. If a role is applied more than once, the
// latest expiry counts.
func (ends roleEnds) addApplied(r kv.Reader, now int64, principal path.Path) {
	for holder := range principal.Ancestors() {
		for _, applied := range identity.Applied(r, holder) {
			switch {
			case holder == path.Root || !applied.InForce(now):
			case applied.End == 0:
				ends[applied.Role] = math.MaxInt64
			default:
				ends[applied.Role] = max(ends[applied.Role], applied.End)
			}
		}
	}
}
