package driveapi

import (
	"context"
	"slices"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/bucket"
	"acquired/fsm/core/command"
	"acquired/fsm/drive"
	"acquired/fsm/request"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/files/filestore"
	"acquired/server/rpc"
	"acquired/server/transport/call"
)

// Destroy only schedules the deletion of objects, and then forgets which file they belonged to. So the leader asks
// the buckets first, and refuses the command if one of them would keep the bytes as a version.

func (a *API) guardDestroy(ctx context.Context, req proto.Message) error {
	return a.checkErasable(ctx, call.Of(ctx).Caller, req.(*pb.DestroyFileRequest))
}

// guardApproval is guardDestroy for a request for approval, whose command runs inside the state machine.
func (a *API) guardApproval(ctx context.Context, approval proto.Message) error {
	caller, req := call.Of(ctx).Caller, &pb.DestroyFileRequest{}
	v := a.server.View(command.Caller{})
	asker, isDestroy := request.Pending(v, approval.(*pb.ApproveRequestRequest).Id, req)
	v.Close()
	if !isDestroy {
		return nil
	}
	caller.Second = asker
	return a.checkErasable(ctx, caller, req)
}

// objectsInBucket are the keys of some objects in one S3 store.
type objectsInBucket struct {
	store *filestore.Opened
	keys  []string
}

func (a *API) checkErasable(ctx context.Context, caller command.Caller, req *pb.DestroyFileRequest) error {
	if rpc.InDrill(a.server) {
		return nil // a rehearsal deletes nothing from the stores
	}
	buckets, err := a.findBucketsToErase(ctx, caller, req)
	if err != nil {
		return err
	}
	for _, b := range buckets {
		err := b.store.Writable(ctx)
		if err == nil {
			err = filestore.Down(b.store.Record.Name, b.store.S3.CheckErasable(ctx, b.keys))
		}
		if err != nil {
			return fault.In("nothing was destroyed", err)
		}
	}
	return nil
}

// findBucketsToErase returns nothing for a request that the command will refuse, so that the refusal is audited, and
// so that a retry gets its stored response.
func (a *API) findBucketsToErase(ctx context.Context, caller command.Caller, req *pb.DestroyFileRequest) (buckets []objectsInBucket, err error) {
	v, err := a.latest(ctx, caller)
	if err != nil {
		return nil, err
	}
	defer v.Close()
	objects, isComplete, refusal := drive.AccessOf(v).ObjectsToDestroy(req)
	if refusal != nil {
		return nil, nil
	}
	for _, record := range bucket.Stores(v) {
		tiers := record.TierNames()
		if record.Folder || len(tiers) == 0 {
			continue
		}
		var keys []string
		for _, o := range objects {
			// If the list is incomplete, any store may have more. Each is then asked about the whole list.
			if !isComplete || slices.Contains(tiers, o.Tier) {
				keys = append(keys, drive.ObjectKey(o.Number))
			}
		}
		if len(keys) == 0 {
			continue
		}
		store, err := a.stores.Open(v, record)
		if err != nil {
			return nil, err
		}
		buckets = append(buckets, objectsInBucket{store, keys})
	}
	return buckets, nil
}
