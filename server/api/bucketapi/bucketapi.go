// Package bucketapi tests and registers stores, and obtains credentials for datasets from them.
package bucketapi

import (
	"context"
	"crypto/rand"
	"log/slog"

	"google.golang.org/grpc"

	"acquired/fsm/bucket"
	"acquired/fsm/core/command"
	pb "acquired/proto/acquired/v1"
	"acquired/server/auth/secrets"
	"acquired/server/files/filestore"
	"acquired/server/files/upkeep"
	"acquired/server/rpc"
	"acquired/server/transport/call"
)

type api struct {
	pb.UnimplementedBucketServer
	server  *rpc.Server
	keyring *secrets.Keyring
	stores  *filestore.Registry
	upkeep  *upkeep.Keeper
}

// New returns the service of stores and datasets.
func New(server *rpc.Server, keyring *secrets.Keyring, registry *filestore.Registry, keeper *upkeep.Keeper) rpc.Service {
	a := &api{server: server, keyring: keyring, stores: registry, upkeep: keeper}
	return rpc.Service{
		Register:    func(to grpc.ServiceRegistrar) { pb.RegisterBucketServer(to, a) },
		InsideCalls: []string{pb.Bucket_RotateKey_FullMethodName, pb.Bucket_Scrub_FullMethodName, pb.Bucket_Objects_FullMethodName},
		Paused:      a.paused,
		TakeOver:    a.takeOver,
		Guards:      map[string]rpc.Guard{bucket.Place.Name: a.checkPlacement},
		Lead:        func() func(context.Context) { return a.keepSeed },
		LeadsInside: true,
	}
}

// keepSeed creates a new seed (the cluster's master secret) if the old one was discarded, because the URLs of folder
// stores are signed with it.
func (a *api) keepSeed(ctx context.Context) {
	v := a.server.View(command.Caller{})
	_, needed := bucket.DefaultTier(v)
	v.Close()
	if !needed {
		return
	}
	if err := a.keyring.EnsureSeed(); err != nil && ctx.Err() == nil {
		a.server.Log.LogAttrs(ctx, slog.LevelWarn, "cannot create the key for file URLs", slog.Any("error", err))
	}
}

// withOwnRequestID gives the call a new request id, so that a command runs again when the call is retried. A command
// that names a newly created key needs this.
func withOwnRequestID(ctx context.Context) context.Context {
	info := *call.Of(ctx)
	info.RequestID = rand.Text()
	return call.With(ctx, &info)
}
