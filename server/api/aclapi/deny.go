package aclapi

import (
	"context"
	"slices"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/transport/call"
)

// refuseSelfLockout refuses a denial of View or Admin to the caller, who would need both to remove it again.
func refuseSelfLockout(ctx context.Context, m proto.Message) error {
	req, caller := m.(*pb.DenyPermissionRequest), call.Of(ctx).Caller
	isCaller := func(subject string) bool {
		p, err := path.Parse(subject)
		return err == nil && p == caller.Principal
	}
	if req.Remove || caller.Operator || !slices.ContainsFunc(req.To, isCaller) {
		return nil
	}
	for _, name := range req.Operations {
		operation, _ := command.ParseOperation(name) // the command refuses an unknown one
		if operation == command.View || operation == command.Admin {
			return fault.Conflict.New("you cannot deny yourself %s, because you could not undo it: ask another administrator to do it", operation).
				With("reason", "self-lockout").
				With("field", "to")
		}
	}
	return nil
}
