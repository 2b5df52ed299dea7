package ledger

import (
	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// ownerRoles is the directory of the roles that give owners access to their personal accounts. Each role
// is named after its account's id, so that the name reveals neither a hidden path nor a person.
const ownerRoles path.Path = "/role/account-owner"

// openPersonalNode creates the tree node of a new personal account, and grants Read and Spend on it
// exclusively to the account's owner.
func openPersonalNode(tx *command.Tx, a *account) error {
	if a.owner == "" || a.kind == ephemeral {
		return fault.Invalid.New("a personal account requires an owner, and cannot be ephemeral")
	}
	if _, err := openBook(tx, 0).resolvePrincipal(string(a.owner)); err != nil {
		return fault.In("owner", err)
	}
	if tree.Find(tx, a.path) != nil {
		return fault.Exists.New("%s already exists: a personal account requires a new path", a.path).With("path", string(a.path))
	}
	if err := tree.OpenAccount(tx, a.path); err != nil {
		return err
	}
	role := ownerRoles + "/" + path.Path(a.id.String())
	return acl.GrantExclusively(tx, a.owner, role, a.path, command.Read, command.Spend)
}
