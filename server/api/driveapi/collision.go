package driveapi

import (
	"context"
	"crypto/rand"
	"slices"

	"acquired/fsm/drive"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/rpc"
	"acquired/server/transport/call"
)

// This file handles key collisions. Every upload gets a new object key in the store, but a clone of the cluster may
// already have written to that key. The upload is then abandoned and begun again, which gives it another key.

// errKeyInUse means that the store has another file at the key of an upload.
var errKeyInUse error = fault.Conflict.New("cannot finish the upload: the store already has a different file at this upload's location, possibly written by a clone of the cluster: upload the file again")

// maxRestarts is how often one call gives an upload a new key.
const maxRestarts = 3

// prepareOrRestart prepares the uploads, and replaces those whose key is in use with new ones.
func (a *API) prepareOrRestart(ctx context.Context, req *pb.BeginUploadsRequest, res *pb.BeginUploadsResponse, restarts int) error {
	collided, err := a.prepareUploads(ctx, res, restarts > 0 || a.stores.DeletionsPaused())
	if err != nil || len(collided) == 0 {
		return err
	}
	if restarts == maxRestarts {
		return errKeyInUse
	}
	abandon, again := &pb.AbandonUploadsRequest{}, &pb.BeginUploadsRequest{}
	for _, i := range collided {
		if id := res.Uploads[i].Id; !slices.Contains(abandon.Ids, id) {
			abandon.Ids = append(abandon.Ids, id)
		}
		again.Uploads = append(again.Uploads, req.Uploads[i])
	}
	if _, err := rpc.Propose(withOwnRequestID(ctx), a.server, drive.Abandon, abandon); err != nil {
		return err
	}
	restarted, err := a.begin(withOwnRequestID(ctx), again, restarts+1)
	if err != nil {
		return err
	}
	res.Index = restarted.Index
	for n, i := range collided {
		res.Uploads[i] = restarted.Uploads[n]
	}
	return nil
}

// withOwnRequestID gives the call a new request id, so that its next command does not count as a retry of the first.
func withOwnRequestID(ctx context.Context) context.Context {
	info := *call.Of(ctx)
	info.RequestID = rand.Text()
	return call.With(ctx, &info)
}
