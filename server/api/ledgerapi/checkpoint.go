package ledgerapi

import (
	"context"

	"acquired/fsm/ledger"
	pb "acquired/proto/acquired/v1"
	"acquired/server/transport/call"
)

// CheckpointAudit signs a checkpoint of the audit log, after the request itself has been audited.
func (a *API) CheckpointAudit(ctx context.Context, req *pb.CheckpointAuditRequest) (*pb.CheckpointAuditResponse, error) {
	result, err := a.server.Submit(ctx, ledger.CheckpointAudit.Definition, req)
	if err != nil {
		return nil, err
	}
	call.SetIndex(ctx, result.Index)
	if result.Err != nil {
		return nil, result.Err
	}
	signed, err := a.signDocument(ledger.CheckpointText(req.Through))
	if err != nil {
		return nil, err
	}
	return &pb.CheckpointAuditResponse{Index: result.Index, Note: signed}, nil
}
