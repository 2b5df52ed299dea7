package bucketapi

import (
	"context"
	"strings"

	"acquired/fsm/acl"
	"acquired/fsm/bucket"
	"acquired/fsm/core/command"
	"acquired/fsm/identity"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/files/blob"
	"acquired/server/files/filestore"
	"acquired/server/rpc"
	"acquired/server/transport/call"
)

const maxSecretBytes = 512

// PutStore tests a store (an S3 service or a folder), claims it for this cluster and records it. It contacts the
// store only after the caller is authorized.
func (a *api) PutStore(ctx context.Context, req *pb.PutStoreRequest) (*pb.PutStoreResponse, error) {
	s, err := bucket.ParseStore(req.Store)
	if err != nil {
		return nil, err
	}
	if n := len(req.SecretAccessKey); s.Folder != (n == 0) || n > maxSecretBytes {
		return nil, fault.Invalid.New("store %s: an S3 store requires a secret key of at most %d bytes, and a folder store must not have one", s.Name, maxSecretBytes)
	}
	if err := a.prepareKeys(ctx, req, &s); err != nil {
		return nil, err
	}
	record := &statev1.RecordStoreRequest{Store: req.Store, Features: &pb.StoreFeatures{}, Replace: req.Replace}
	v := a.server.View(command.Caller{})
	old, _ := bucket.StoreNamed(v, s.Name)
	root, _ := identity.CurrentRootKey(v)
	// The root key's id is unique to this cluster, and the same when the call is retried.
	claim := claim{previous: old.Owner, fresh: root.ID + "/" + s.Name, inUse: old.InUse(v, v.Hooks), takeOver: req.TakeOver}
	opened, err := a.stores.Connect(v, s, req.SecretAccessKey)
	if err == nil && !s.Folder {
		record.SealedSecret, err = a.keyring.SealCredential(v, filestore.SecretKeys, filestore.SecretOwner(s.Name), []byte(req.SecretAccessKey))
	}
	v.Close()
	if err != nil {
		return nil, err
	}
	if err := a.probe(ctx, opened, claim, record); err != nil {
		return nil, filestore.Down(s.Name, err)
	}
	return rpc.Propose(ctx, a.server, bucket.RecordStore, record)
}

// prepareKeys authorizes a put, checks it against the state, and creates the keys that it needs.
func (a *api) prepareKeys(ctx context.Context, req *pb.PutStoreRequest, s *bucket.Store) error {
	v, err := a.server.LatestView(ctx, call.Of(ctx).Caller)
	if err != nil {
		return err
	}
	defer v.Close()
	if err := bucket.RequireAdmin(v); err != nil {
		return err
	}
	if err := bucket.CheckStore(v, v.Hooks, s); err != nil {
		return acl.NamesFor(v, &v.Caller, v.Time).Refusal(fault.Reworded(err).(*fault.Fault))
	}
	// The command checks this too, but by then the probe may have taken the location over.
	if old, exists := bucket.StoreNamed(v, s.Name); exists && command.MustRepeatSettings(system.CurrentFormat(v), req.Replace) {
		if err := old.CheckNothingLeftOut(req.Store); err != nil {
			return err
		}
	}
	if err := a.keyring.CreateMissingKeys(); err != nil { // a cluster that has just formed has none
		return err
	}
	if s.Folder && s.Encrypt && len(bucket.FileKeys(v)) == 0 {
		if _, err := a.RotateKey(ctx, nil); err != nil {
			return err
		}
	}
	return a.keyring.EnsureSeed()
}

// claim decides whether the cluster may own a folder or prefix. Each location has a marker, the file acquired.json,
// that names its owner.
type claim struct {
	// previous is the owner in the store's existing record. fresh is the owner to write into a new marker.
	previous, fresh string
	inUse, takeOver bool
}

// owner returns the owner to record for a location that has the marker found. A marker that is already ours is kept.
// Another owner's marker, or a missing marker while the store holds files, requires --take-over.
func (c claim) owner(store string, found filestore.Marker) (string, error) {
	switch {
	case found.Owner != "" && (found.Owner == c.previous || found.Owner == c.fresh && !c.inUse):
		return found.Owner, nil
	case c.takeOver:
	case found.Owner != "":
		return "", fault.Conflict.New("the location of store %s belongs to cluster %.64s, or to another of its stores: choose another location, or use --take-over to make it read-only for its current owner", store, found.Cluster)
	case c.inUse:
		return "", fault.Conflict.New("store %s holds files, and they are not at this location: copy all of the store's objects there first, or use --take-over if only acquired.json is missing", store)
	}
	return c.fresh, nil
}

// probe tests a store and claims it, and adds the results to the record.
func (a *api) probe(ctx context.Context, s *filestore.Opened, c claim, record *statev1.RecordStoreRequest) error {
	if s.S3 != nil {
		if err := s.S3.ProbeService(ctx, record.Features); err != nil {
			return err
		}
		if host, plain := strings.CutPrefix(s.Record.PublicEndpoint, "http://"); plain && !strings.HasPrefix(host, "127.0.0.1") && !strings.HasPrefix(host, "localhost") {
			record.Features.Warnings = append(record.Features.Warnings, "clients reach the store without TLS")
		}
	}
	if len(s.Record.Tiers) == 0 {
		return nil
	}
	found, err := s.ReadMarker(ctx)
	if err != nil {
		return err
	}
	if err := a.checkLocationIsFree(ctx, s, found); err != nil {
		return err
	}
	if record.Owner, err = c.owner(s.Record.Name, found); err != nil {
		return err
	}
	if s.S3 != nil {
		var classes []string
		for _, tier := range s.Record.Tiers {
			classes = append(classes, tier.Class)
		}
		if err := s.S3.ProbeBucket(ctx, classes, record.Features); err != nil {
			return err
		}
	}
	for _, tier := range s.Record.Tiers {
		if err := s.CheckRetrieval(ctx, tier); filestore.IsRetrieving(err) {
			record.Features.Warnings = append(record.Features.Warnings, err.Error())
		} else if err != nil {
			return err
		}
	}
	if err := blob.Probe(ctx, s.Store); err != nil {
		return err
	}
	record.Features.Warnings = append(record.Features.Warnings, testUpload(ctx, s)...)
	if found.Owner == record.Owner {
		return nil
	}
	return s.WriteMarker(ctx, record.Owner)
}

// testUpload tries an upload. A failure is only a warning, because the store may still serve its files and accept
// direct uploads.
func testUpload(ctx context.Context, s *filestore.Opened) (warnings []string) {
	ctx, cancel := context.WithTimeout(ctx, 2*filestore.Timeout)
	defer cancel()
	if err := blob.ProbeUpload(ctx, s.Store, false); err != nil {
		return []string{"a test upload failed, so uploads through the nodes may fail too: " + err.Error()}
	}
	return nil
}

// RotateKey adds a new key for encrypting files. A retry adds yet another key, which is harmless.
func (a *api) RotateKey(ctx context.Context, _ *pb.RotateFileKeyRequest) (res *pb.RotateFileKeyResponse, err error) {
	err = a.keyring.AddFileKey(func(req *statev1.RecordFileKeyRequest) (err error) {
		res, err = rpc.Propose(withOwnRequestID(ctx), a.server, bucket.RecordKey, req)
		return err
	})
	return res, err
}
