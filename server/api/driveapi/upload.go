package driveapi

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"slices"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/drive"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/files/blob"
	"acquired/server/files/filestore"
	"acquired/server/rpc"
	"acquired/server/transport/call"
)

// This file handles uploads that clients send with signed URLs: Begin reserves space, SignUpload signs each part, and
// Op commits the files. An upload is written as one object to a tier, a class of storage within a store. It has
// "arrived" once the store has the whole object. A label is metadata on the object from which a lost file can be
// recovered.

// Begin starts or resumes uploads. Its response also says which parts of each upload the store already has.
func (a *API) Begin(ctx context.Context, req *pb.BeginUploadsRequest) (*pb.BeginUploadsResponse, error) {
	if err := a.checkWritable(ctx, req); err != nil {
		return nil, err
	}
	return a.begin(ctx, req, 0)
}

func (a *API) begin(ctx context.Context, req *pb.BeginUploadsRequest, restarts int) (*pb.BeginUploadsResponse, error) {
	res, err := rpc.Propose(ctx, a.server, drive.Begin, req)
	if err != nil {
		return nil, err
	}
	res = proto.CloneOf(res)
	if err := a.prepareOrRestart(ctx, req, res, restarts); err != nil {
		if f, ok := errors.AsType[*fault.Fault](err); ok && f.Kind == fault.Unavailable {
			err = f.With("outcome", string(fault.Unknown)) // the uploads exist, and a retry resumes them
		}
		return nil, err
	}
	return res, nil
}

// checkWritable fails if a target store is down, so that no space is reserved there. All other checks are left to the
// command.
func (a *API) checkWritable(ctx context.Context, req *pb.BeginUploadsRequest) error {
	v := a.server.View(call.Of(ctx).Caller)
	defer v.Close()
	access, open := drive.AccessOf(v), a.tiers(v)
	for _, u := range req.Uploads[:min(len(req.Uploads), drive.MaxBatch)] {
		if name, ok := access.UploadTier(u.GetPath()); ok {
			if _, err := open.writable(ctx, name); err != nil {
				return err
			}
		}
	}
	return nil
}

// prepareUploads opens multipart uploads in the store, and finds out what the store already has of resumed uploads,
// or with checkAll of every upload. It returns the indexes of the uploads whose object key is taken by another file.
func (a *API) prepareUploads(ctx context.Context, res *pb.BeginUploadsResponse, checkAll bool) (collided []int, err error) {
	v := a.server.View(call.Of(ctx).Caller)
	defer v.Close()
	open, opened := a.tiers(v), make([]*statev1.OpenedUpload, len(res.Uploads))
	isKeyInUse := make([]bool, len(res.Uploads))
	isPresent := make(map[*filestore.Tier]bool)
	var tasks []func() error
	for i, begun := range res.Uploads {
		u, ok := drive.FindUpload(v, begun.Id)
		isNew := u.ID.Index == res.Index
		if !ok || u.Arrived || u.SHA256 == nil || isNew && u.Parts() == 1 && !checkAll {
			continue
		}
		tier, err := open.get(u.Tier)
		if err != nil {
			return nil, err
		}
		// Before resuming an upload, check that the store is really there, because during an outage every key can
		// look free. A client that gets the same upload back drops its condition that the key must be unused.
		if !isNew && u.Parts() == 1 && tier.S3 != nil && !isPresent[tier] {
			if err := tier.CheckPresent(ctx); err != nil {
				return nil, err
			}
			isPresent[tier] = true
		}
		options := blob.Options{Label: labelWithHash(u.Path, u.SHA256), Class: tier.Class}
		tasks = append(tasks, func() (err error) {
			opened[i], err = prepareUpload(ctx, tier, &u, options, begun)
			if err == errKeyInUse {
				isKeyInUse[i] = true
				return nil
			}
			return err
		})
	}
	err = inParallel(tasks)
	if opened = slices.DeleteFunc(opened, func(o *statev1.OpenedUpload) bool { return o == nil }); len(opened) > 0 {
		err = cmp.Or(err, a.server.ProposeSystem(drive.Opened.Name, &statev1.UploadsOpenedRequest{Uploads: opened}))
	}
	for i, inUse := range isKeyInUse {
		if inUse {
			collided = append(collided, i)
		}
	}
	return collided, err
}

// prepareUpload records in begun what the store already has. It returns the multipart upload that it opened, if any.
func prepareUpload(ctx context.Context, tier *filestore.Tier, u *drive.Upload, options blob.Options, begun *pb.BegunUpload) (*statev1.OpenedUpload, error) {
	var err error
	if begun.Complete, err = isStored(ctx, tier, u); err != nil || begun.Complete || u.Parts() == 1 {
		return nil, err
	}
	if u.Multipart != "" {
		parts, err := storedParts(ctx, tier, u)
		for _, part := range parts {
			begun.StoredParts = append(begun.StoredParts, uint32(part.Number))
		}
		if !errors.Is(err, fault.NotFound) {
			return nil, err
		}
	}
	id, err := tier.BeginUpload(ctx, drive.ObjectKey(u.Object), options)
	if errors.Is(err, fault.Exists) { // it was completed just now
		begun.Complete, err = isStored(ctx, tier, u)
		return nil, err
	}
	if err != nil {
		return nil, err
	}
	return &statev1.OpenedUpload{Upload: begun.Id, Multipart: id, Replaces: u.Multipart}, nil
}

// label returns what is stored with an object whose hash is not known yet.
func label(path string) string { return filestore.Label{Path: path}.String() }

// labelWithHash returns a label that includes the hash, so that a salvage can recognize a damaged object.
func labelWithHash(path string, sha256 []byte) string {
	return filestore.Label{Path: path, SHA256: sha256}.String()
}

// storedParts returns the parts that the store has with the right size.
func storedParts(ctx context.Context, tier *filestore.Tier, u *drive.Upload) ([]blob.Part, error) {
	parts, err := tier.Parts(ctx, drive.ObjectKey(u.Object), u.Multipart)
	return slices.DeleteFunc(parts, func(p blob.Part) bool { return p.Number > u.Parts() || uint64(p.Size) != u.SizeOfPart(p.Number) }), err
}

// isStored reports whether the store has the upload's object. It returns errKeyInUse if another file is at that key.
func isStored(ctx context.Context, tier *filestore.Tier, u *drive.Upload) (bool, error) {
	labelled := u.Path
	if u.Parts() == 1 {
		labelled = u.Target
	}
	occupant, err := tier.OccupantOf(ctx, drive.ObjectKey(u.Object), labelled, blob.Content{Size: int64(u.Size), SHA256: u.SHA256})
	if occupant == filestore.OtherContent {
		return false, errKeyInUse
	}
	return occupant == filestore.SameContent, err
}

// SignUpload signs a PUT for exactly the bytes of each part.
func (a *API) SignUpload(ctx context.Context, req *pb.SignUploadRequest) (*pb.SignUploadResponse, error) {
	if err := drive.CheckBatch("parts", len(req.Parts)); err != nil {
		return nil, err
	}
	v, err := a.latest(ctx, call.Of(ctx).Caller)
	if err != nil {
		return nil, err
	}
	defer v.Close()
	call.SetIndex(ctx, v.Index)
	access, open, res := drive.AccessOf(v), a.tiers(v), &pb.SignUploadResponse{}
	for _, part := range req.Parts {
		u, relay, err := access.Upload(part.GetUpload(), "")
		if err != nil {
			return nil, err
		}
		content, err := contentOf(&u, part)
		if err != nil {
			return nil, err
		}
		tier, err := open.writable(ctx, u.Tier)
		if err != nil {
			return nil, err
		}
		put := filestore.Upload{
			Key: drive.ObjectKey(u.Object), Content: content, Label: labelWithHash(u.Target, u.SHA256), Relay: relay,
			Grant: encodeGrant(v, &statev1.DriveGrant{Upload: part.Upload}),
		}
		if u.Parts() > 1 {
			put.UploadID, put.Part = u.Multipart, int(part.Number)
		}
		signed, err := tier.SignPut(ctx, put)
		if err != nil {
			return nil, err
		}
		res.Requests = append(res.Requests, transferOf(signed))
	}
	return res, nil
}

// contentOf checks a part against its upload. A single part must have the hash that the upload began
// with, so that no signed request can change an object.
func contentOf(u *drive.Upload, part *pb.UploadPart) (blob.Content, error) {
	strong, errStrong := hex.DecodeString(part.Sha256)
	weak, errWeak := hex.DecodeString(part.Md5)
	switch {
	case errStrong != nil || errWeak != nil:
		return blob.Content{}, fault.Invalid.New("upload %s: checksums must be hexadecimal", u.ID)
	case part.Number < 1 || int(part.Number) > u.Parts():
		return blob.Content{}, fault.Invalid.New("upload %s has parts 1 to %d, so part %d is out of range", u.ID, u.Parts(), part.Number)
	case u.SHA256 == nil || u.Parts() == 1 && !bytes.Equal(strong, u.SHA256):
		return blob.Content{}, fault.Conflict.New("checksum mismatch: upload %s was started without a SHA-256, or with a different one from this part's", u.ID)
	case u.Parts() > 1 && u.Multipart == "":
		return blob.Content{}, fault.Conflict.New("upload %s is not open in its store: start the upload again", u.ID)
	}
	return blob.Content{Size: int64(u.SizeOfPart(int(part.Number))), SHA256: strong, MD5: weak}, nil
}

// Op applies file operations. It first asks the stores which uploads are complete, and records the answer in a
// separate command, so that a retried request is identical whatever the stores answer.
func (a *API) Op(ctx context.Context, req *pb.DriveOpRequest) (*pb.DriveOpResponse, error) {
	if len(req.Steps) <= drive.MaxBatch && slices.ContainsFunc(req.Steps, func(s *pb.FileStep) bool { return s.GetPut() != nil }) {
		if err := a.completeUploads(ctx, req.Steps); err != nil {
			return nil, err
		}
	}
	return rpc.Propose(ctx, a.server, drive.Op, req)
}

func (a *API) completeUploads(ctx context.Context, steps []*pb.FileStep) error {
	v, err := a.latest(ctx, call.Of(ctx).Caller)
	if err != nil {
		return err
	}
	defer v.Close()
	access, open := drive.AccessOf(v), a.tiers(v)
	pending := make(map[*filestore.Tier][]*drive.Upload)
	for _, step := range steps {
		u, _, err := access.Upload(step.GetPut().GetUpload(), step.GetPut().GetPath())
		if err != nil || u.Arrived || u.SHA256 == nil {
			continue // the command refuses it, or has stored its response
		}
		tier, err := open.writable(ctx, u.Tier)
		if err != nil {
			return err
		}
		pending[tier] = append(pending[tier], &u)
	}
	var tasks []func() error
	for tier, uploads := range pending {
		findByListing(ctx, tier, uploads)
		for _, u := range uploads {
			if !u.Arrived {
				tasks = append(tasks, func() (err error) {
					u.Arrived, err = completeUpload(ctx, tier, u)
					return err
				})
			}
		}
	}
	err = inParallel(tasks)
	arrived := &statev1.UploadsArrivedRequest{}
	for _, uploads := range pending {
		for _, u := range uploads {
			if u.Arrived {
				arrived.Uploads = append(arrived.Uploads, &statev1.ArrivedUpload{Upload: u.ID.String()})
			}
		}
	}
	if len(arrived.Uploads) > 0 {
		err = cmp.Or(err, a.server.ProposeSystem(drive.Arrived.Name, arrived))
	}
	return err
}

// minListed is the number of uploads from which listing a bucket is faster than asking for each object.
const minListed = 100

// findByListing sets Arrived for the uploads that it finds in one page of a bucket listing. The objects of a batch
// have consecutive numbers, so that is usually all of them. Errors are ignored, because the caller checks each
// remaining upload individually.
func findByListing(ctx context.Context, tier *filestore.Tier, uploads []*drive.Upload) {
	if tier.S3 == nil || len(uploads) < minListed {
		return
	}
	byKey, first := make(map[string]*drive.Upload), uploads[0].Object
	for _, u := range uploads {
		byKey[drive.ObjectKey(u.Object)], first = u, min(first, u.Object)
	}
	left := len(uploads)
	for object, err := range tier.List(ctx, drive.ObjectPrefix, drive.ObjectKey(first-1)) {
		if u := byKey[object.Key]; u != nil {
			u.Arrived = u.Parts() == 1 && uint64(object.Size) == u.Size
		}
		if left--; left == 0 || err != nil {
			return
		}
	}
}

// completeUpload joins the parts if they are all there, and reports whether the store has the object.
func completeUpload(ctx context.Context, tier *filestore.Tier, u *drive.Upload) (bool, error) {
	if u.Multipart != "" {
		parts, err := storedParts(ctx, tier, u)
		if err == nil && len(parts) == u.Parts() {
			err = tier.Complete(ctx, drive.ObjectKey(u.Object), u.Multipart, parts)
			if err == nil {
				return hasJoinedObject(ctx, tier, u)
			}
		}
		if err != nil && !errors.Is(err, fault.NotFound) && !errors.Is(err, fault.Exists) { // an earlier attempt may have joined them
			return false, err
		}
	}
	return isStored(ctx, tier, u)
}

// hasJoinedObject checks only the size, because the store has just created the object from the upload's own parts.
func hasJoinedObject(ctx context.Context, tier *filestore.Tier, u *drive.Upload) (bool, error) {
	object, err := tier.Stat(ctx, drive.ObjectKey(u.Object))
	switch {
	case errors.Is(err, fault.NotFound):
		return false, nil
	case err != nil:
		return false, err
	case uint64(object.Size) != u.Size:
		return false, errKeyInUse
	}
	return true, nil
}
