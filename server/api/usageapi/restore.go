package usageapi

import (
	"context"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/billing"
	"acquired/fsm/core/command"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/rpc"
)

// holdOlderConnector keeps a format 4 connector (the agent that manages a scheduler) from cancelling jobs after a
// restore. Such a connector saves a block on a user before it cancels the user's jobs, and it spares the jobs only if
// it has read that the block is held. The guard therefore saves new blocks as held and fails the call. In its next
// round, the connector blocks the user but leaves the jobs alone.
func holdOlderConnector(server *rpc.Server) rpc.Guard {
	return func(ctx context.Context, req proto.Message) error {
		v := server.View(command.Caller{})
		held := billing.HoldNewBlocks(v, req.(*pb.SaveAssociationsRequest))
		v.Close()
		if held == nil {
			return nil
		}
		if _, err := rpc.Propose(ctx, server, billing.SaveAssociations, held); err != nil {
			return err
		}
		return fault.Conflict.New("a backup was restored, so waiting jobs are not cancelled until `acquired cluster resume` is run: the connector will start its round again")
	}
}
