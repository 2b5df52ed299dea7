package acl

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	"acquired/fsm/tree/grants"
	"acquired/proto/fault"
)

// This file has helpers for the domains that manage their own nodes, such as projects and their roles. These
// "kept" nodes have the kind tree.Kept, and clients cannot move or remove them with Change. A domain creates
// them with tree.Create, in a command that requires Write on the parent.

// Any checks that the caller has at least one of the permissions at the given log time. If not, it returns
// fault.Denied, or fault.NotFound if the caller may View none of the paths.
func Any(r kv.Reader, caller *command.Caller, now int64, needs ...command.Need) error {
	refusal := Allow(r, caller, now, nil) // an empty list of permissions is always refused
	for i := range needs {
		err := Allow(r, caller, now, needs[i:i+1])
		if err == nil {
			return nil
		}
		if i == 0 || fault.KindOf(refusal) == fault.NotFound {
			refusal = err
		}
	}
	return refusal
}

// isManagedNode reports whether p is a kept node, which another domain manages.
func isManagedNode(r kv.Reader, p path.Path) bool {
	n := tree.Find(r, p)
	return n != nil && n.Kind == tree.Kept
}

// RemoveKept removes a kept node. It fails if the node has children, or if a domain's hook vetoes the
// removal.
func RemoveKept(tx *command.Tx, p path.Path) error {
	if tree.HasChildren(tx, p) {
		return fault.Conflict.New("%s is not empty", p).With("path", string(p))
	}
	if err := tree.CheckRemove(tx, p); err != nil {
		return err
	}
	tree.Delete(tx, p)
	return nil
}

// A RoleChange applies a kept role, such as a project's member role, to a principal. If Take is set, it
// revokes the role instead.
type RoleChange struct {
	Principal, Role path.Path
	Take            bool
}

// ChangeRoles applies and revokes kept roles. It returns fault.Exists if a principal already has a role to
// apply, fault.NotFound if it lacks a role to revoke, and fault.Conflict if a node would lose its last
// administrator.
func ChangeRoles(tx *command.Tx, changes ...RoleChange) error {
	return keepAdministrators(tx, false, func(guard *lockoutGuard) error {
		for _, c := range changes {
			if err := c.apply(tx, guard); err != nil {
				return err
			}
		}
		return nil
	})
}

// TakeRoles revokes kept roles without the lockout guard, for changes that must not fail, such as the expiry
// of a membership. It panics if a principal does not have the role.
func TakeRoles(tx *command.Tx, changes ...RoleChange) {
	for _, c := range changes {
		c.Take = true
		if err := c.apply(tx, nil); err != nil {
			panic("take a role: " + err.Error())
		}
	}
}

// apply makes the change, and records an event for watchers. The guard can be nil.
func (c *RoleChange) apply(tx *command.Tx, guard *lockoutGuard) error {
	if !c.Take {
		written, err := identity.Apply(tx, c.Principal, identity.AppliedRole{Role: c.Role}, tree.AnyVersion)
		if err == nil {
			tree.NoteAnnotation(tx, tree.Annotated, c.Principal, tagRole, written.Unique)
		}
		return err
	}
	all := identity.Applied(tx, c.Principal)
	i := slices.IndexFunc(all, func(a identity.AppliedRole) bool { return a.Role == c.Role })
	if i < 0 {
		return fault.NotFound.New("%s does not have the role %s", c.Principal, c.Role).With("path", string(c.Principal))
	}
	unique := all[i].Unique
	if isNamedByRules(tx, c.Role) {
		guard.noteRoleLoss(tx, c.Principal)
	}
	if err := identity.Drop(tx, c.Principal, unique, tree.AnyVersion); err != nil {
		return err
	}
	tree.NoteAnnotation(tx, tree.Unannotated, c.Principal, tagRole, unique)
	return nil
}

// isNamedByRules reports whether any clause or grant names the role. If not, revoking it cannot cause a
// lockout.
func isNamedByRules(tx *command.Tx, role path.Path) bool {
	for range tree.ClausesNaming(tx, role) {
		return true
	}
	return !grants.Grants.Empty(tx) && grants.Grants.Names(tx, tree.RefTo(tx, role).NodeID)
}
