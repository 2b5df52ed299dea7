package identity

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// An OpenID client can restrict who logs in to it by listing required roles. A user must hold one of them. A
// project in the list stands for that project's member role.

const maxRequiredRoles = 64

func parseRequiredRoles(names []string) (required []tree.Ref, err error) {
	if len(names) > maxRequiredRoles {
		return nil, fault.Invalid.New("a client may require at most %d roles, not %d", maxRequiredRoles, len(names))
	}
	for _, name := range names {
		p, err := path.Parse(name)
		if err != nil || !p.Under(tree.Roles) && !p.Under(tree.Projects) {
			return nil, fault.Invalid.New("required role %s: name a role, or a project to admit its members", fault.Quote(name))
		}
		required = append(required, tree.Ref{Path: p})
	}
	return required, nil
}

// bindRequiredRoles records the node id of each required role, so that a role that is later created with the same
// name admits nobody.
func (c *Client) bindRequiredRoles(tx *command.Tx) error {
	for i, role := range c.required {
		n := tree.Find(tx, role.Path)
		if n == nil {
			return command.NotFound(role.Path)
		}
		if !tree.IsRole(n) && !tree.IsProject(n.Path) {
			return fault.Invalid.New("%s is a directory: name a role, or a project to admit its members", n.Path)
		}
		c.required[i] = tree.RefTo(tx, role.Path)
	}
	return nil
}

// withCurrentRoles returns the client with the current paths of its required roles. A removed role keeps its stored
// path.
func (c Client) withCurrentRoles(r kv.Reader) Client {
	c.required = slices.Clone(c.required)
	for i, role := range c.required {
		if n := role.Find(r); n != nil {
			c.required[i].Path = n.Path
		}
	}
	return c
}

// Admits reports whether a user holds one of the roles that the client requires, if it requires any.
func (c *Client) Admits(r kv.Reader, user path.Path, now int64) bool {
	if len(c.required) == 0 {
		return true
	}
	held := HeldRoles(r, user, now)
	return slices.ContainsFunc(c.required, func(required tree.Ref) bool {
		n := required.Find(r)
		if n == nil {
			return false
		}
		role := n.Path
		if tree.IsProject(role) {
			role = tree.ProjectRoles + role[len(tree.Projects):] + "/" + tree.MemberRole
		}
		return slices.Contains(held, role)
	})
}
