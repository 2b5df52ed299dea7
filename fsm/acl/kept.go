package acl

import (
	"slices"

	"acquired/fsm/command"
	"acquired/fsm/identity"
	"acquired/fsm/internal/permission"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// This file is for domains that keep nodes of the tree. They make them with tree.Create, of the
// kind tree.Kept, and say in their rules who may: Write on the node above.

// Any returns nil when the caller has one of the needs, at the log time. Otherwise it returns
// fault.Denied when the caller may View one of the paths, and else fault.NotFound.
func Any(r kv.Reader, caller *command.Caller, now int64, needs ...command.Need) error {
	refusal := Allow(r, caller, now, nil)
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

func isKept(r kv.Reader, p path.Path) bool {
	n := tree.Find(r, p)
	return n != nil && n.Kind == tree.Kept
}

// RemoveKept removes a kept node that has no children, unless a domain refuses.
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

// A RoleChange gives a principal a kept role, or takes it.
type RoleChange struct {
	Principal, Role path.Path
	Take            bool
}

// ChangeRoles gives and takes kept roles. It returns fault.Exists for a role that the principal
// has, fault.NotFound for one that it has not, and fault.Conflict when nobody would administer
// a part of the tree any more.
func ChangeRoles(tx *command.Tx, changes ...RoleChange) error {
	return keepAdministrators(tx, false, func(lost *losses) error {
		for _, c := range changes {
			if err := c.do(tx, lost); err != nil {
				return err
			}
		}
		return nil
	})
}

// TakeRoles takes kept roles that the principals have, even if that leaves a part of the tree without an
// administrator. It is for what expires.
func TakeRoles(tx *command.Tx, changes ...RoleChange) {
	for _, c := range changes {
		c.Take = true
		if err := c.do(tx, nil); err != nil {
			panic("take a role: " + err.Error())
		}
	}
}

func (c *RoleChange) do(tx *command.Tx, lost *losses) error {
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
		lost.role(tx, c.Principal)
	}
	if err := identity.Drop(tx, c.Principal, unique, tree.AnyVersion); err != nil {
		return err
	}
	tree.NoteAnnotation(tx, tree.Unannotated, c.Principal, tagRole, unique)
	return nil
}

func isNamedByRules(tx *command.Tx, role path.Path) bool {
	for range tree.ClausesNaming(tx, role) {
		return true
	}
	return !permission.Grants.Empty(tx) && permission.Grants.Names(tx, tree.RefTo(tx, role).Born)
}
