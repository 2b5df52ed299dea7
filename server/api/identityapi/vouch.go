package identityapi

import (
	"context"

	"acquired/fsm/identity"
	pb "acquired/proto/acquired/v1"
	"acquired/server/transport/call"
)

// Vouch issues a credential for another principal, after the audit log has recorded who asked for it. The credential
// itself is a secret and stays out of the log.
func (a *API) Vouch(ctx context.Context, req *pb.VouchRequest) (*pb.Credential, error) {
	v, err := a.server.LatestView(ctx, call.Of(ctx).Caller)
	if err != nil {
		return nil, err
	}
	defer v.Close()
	if err := a.server.SubmitAnywhere(ctx, identity.RecordVouch.Definition, req); err != nil {
		return nil, err
	}
	return a.vouch(ctx, v, req)
}
