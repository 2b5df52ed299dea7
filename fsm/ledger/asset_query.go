package ledger

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	pb "acquired/proto/acquired/v1"
)

// showAsset answers every caller: the code and the scale are part of each amount that it is shown.
func showAsset(v *command.ReadView, req *pb.AssetRequest) (*pb.AssetResponse, error) {
	if err := checkAsset(req.Code, 0); err != nil {
		return nil, err
	}
	found := assets.Ref(v, kv.StringKey(req.Code))
	if found == nil {
		return nil, noAsset(req.Code)
	}
	return &pb.AssetResponse{Code: found.code, Scale: uint32(found.scale)}, nil
}
