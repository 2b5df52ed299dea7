package acl

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	"acquired/fsm/tree/grants"
	pb "acquired/proto/acquired/v1"
)

// Changing a node's annotations requires Admin on the node. This file checks that, with two exceptions: users
// may add and remove their own SSH keys, and a grant of ApplyRole suffices to change a principal's roles.

// authorizeAnnotate looks up the request's node, and checks that the caller may write the annotation there.
func (c *changer) authorizeAnnotate(req *pb.Annotate) (*tree.Node, error) {
	n, err := c.findVisible(req.Path)
	if err != nil {
		return nil, err
	}
	// The exception only covers new keys, which have no number yet. Overwriting a key requires Admin, because
	// the old key might come from an identity source or have an expiry.
	if a := req.GetAnnotation(); a.GetUnique() == 0 && c.isOwnSSHKey(n, a.GetTag()) {
		return n, identity.MayAddOwnSSHKey(c.tx, a.GetText(), a.GetEndUnixNanos())
	}
	return n, c.caller().require(c.operationToAnnotate(n.Path, req.GetAnnotation().GetTag()), n.Path)
}

// authorizeUnannotate looks up the request's node, and checks that the caller may remove the annotation.
func (c *changer) authorizeUnannotate(req *pb.Unannotate) (*tree.Node, error) {
	n, err := c.findVisible(req.Path)
	if err != nil {
		return nil, err
	}
	if c.isOwnSSHKey(n, req.Tag) {
		return n, identity.MayRemoveOwnSSHKey(c.tx, req.Unique)
	}
	return n, c.caller().require(c.operationToAnnotate(n.Path, req.Tag), n.Path)
}

// operationToAnnotate returns the operation that changing an annotation requires on its node, normally Admin.
// For an applied role, a grant of ApplyRole suffices, so that a caller can manage a user's roles without
// being able to take over the account. A clause for ApplyRole does not suffice, because trees that predate
// grants have such clauses on the root.
func (c *changer) operationToAnnotate(p path.Path, tag string) command.Operation {
	if tag != tagRole || !canHoldRoles(p) || grants.Grants.Empty(c.tx) {
		return command.Admin
	}
	who := c.caller()
	if who.grantedOn(p).has(command.ApplyRole) && !who.wouldAllow(command.Admin, p) {
		return command.ApplyRole
	}
	return command.Admin
}

// isOwnSSHKey reports whether a user without Admin is changing their own SSH keys. It is false under a
// two-person rule. It is also false when the user approves another's request, or anybody could ask users to
// accept a stranger's key.
func (c *changer) isOwnSSHKey(n *tree.Node, tag string) bool {
	tx := c.tx
	if tx.Format < 4 || tag != tree.TagSSHKey || n.Path != tx.Caller.Principal || tx.Caller.Second != "" {
		return false
	}
	if !identity.IsPrincipal(n) || !tree.Users.Covers(n.Path) || tree.TwoPeople(tx, n.Path, tx.Time) != "" {
		return false
	}
	administers, _ := c.caller().checkNode(command.Admin, n)
	return !administers
}
