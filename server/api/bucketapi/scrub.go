package bucketapi

import (
	"context"
	"math"
	"time"

	"acquired/fsm/bucket"
	"acquired/fsm/drive"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/rpc"
	"acquired/server/transport/call"
)

// Scrub compares a store's objects with the cluster's records. It runs on the leader, because only the leader deletes
// objects.
func (a *api) Scrub(ctx context.Context, req *pb.ScrubStoreRequest) (*pb.ScrubStoreResponse, error) {
	caller := call.Of(ctx).Caller
	switch age := req.DeleteUnknownSeconds; {
	case age < 0 || age > math.MaxInt64/int64(time.Second):
		return nil, fault.Invalid.New("the minimum age for deleting unknown objects, %d seconds, is out of range", age)
	case req.Salvage && age != 0, !req.Salvage && req.SalvageTo != "":
		return nil, fault.Invalid.New("conflicting options: a scrub cannot both salvage and delete unknown objects, and a destination is allowed only when salvaging")
	case req.SalvageTo != "" && !caller.Operator:
		return nil, fault.Denied.New("only operators may salvage into another folder, because that reveals the files")
	}
	v, err := a.server.LatestView(ctx, caller)
	if err != nil {
		return nil, err
	}
	err = bucket.RequireAdmin(v)
	if err == nil && req.SalvageTo != "" {
		err = drive.AccessOf(v).CheckFolderName(req.SalvageTo)
	}
	v.Close()
	// A scrub that recovers (salvages) or deletes unknown objects is first recorded in the audit log.
	if err == nil && (req.Salvage || req.DeleteUnknownSeconds != 0) {
		audited := &pb.ScrubStoreRequest{Store: req.Store, Salvage: req.Salvage, DeleteUnknownSeconds: req.DeleteUnknownSeconds}
		_, err = rpc.Propose(withOwnRequestID(ctx), a.server, bucket.Scrub, audited)
	}
	if err != nil {
		return nil, err
	}
	return a.upkeep.Scrub(ctx, caller, req)
}
