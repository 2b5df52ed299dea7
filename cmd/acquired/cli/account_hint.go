package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const adminRole = "/role/admin"

// hintAccountAdmin tells an account's admin how to get Read or Spend on it, which Admin does not include.
// It returns other errors unchanged.
func (g *Globals) hintAccountAdmin(ctx context.Context, err error) error {
	refusal, ok := errors.AsType[*fault.Fault](err)
	if !ok {
		return err
	}
	account, operation := refusal.Details["path"], refusal.Details["operation"]
	if !strings.HasPrefix(account, "/account/") || operation != "Read" && operation != "Spend" {
		return err
	}
	role := g.roleToAllow(ctx, account, operation)
	if role == "" {
		return err
	}
	hint := fmt.Sprintf("as the account's admin, you can give a role %[2]s: acquired acl allow %[1]s --op %[2]s --to %[3]s", account, operation, role)
	if earlier := HintOf(err); earlier != "" {
		hint = earlier + "; or, " + hint
	}
	return &hintedError{err, hint}
}

// roleToAllow returns the role to suggest to a caller who has Admin on the account but lacks the operation, or "".
func (g *Globals) roleToAllow(ctx context.Context, account, operation string) string {
	c, err := g.Connect(ctx)
	if err != nil {
		return ""
	}
	defer c.Close()
	may := func(operation string) bool {
		answer, err := c.Acl.Check(ctx, &pb.CheckRequest{Operation: operation, Path: account})
		return err == nil && answer.Allowed
	}
	if !may("Admin") || may(operation) {
		return ""
	}
	me, err := c.Identity.Whoami(ctx, &pb.WhoamiRequest{})
	if err == nil && slices.ContainsFunc(me.Roles, func(role *pb.RoleName) bool { return role.Path == adminRole }) {
		return adminRole
	}
	return "ROLE"
}
