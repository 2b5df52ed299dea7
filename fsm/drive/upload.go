package drive

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"iter"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Upload is an object that is being written: by a user, or by the cluster to move a version to
// another tier. A user's upload becomes the version with the same id.
type Upload struct {
	ID     command.ID
	Object uint64
	Tier   string
	Size   uint64
	// SHA256 is the hash of the content. If the uploader gave none, it is nil until the node that receives the
	// bytes reports it.
	SHA256 []byte
	// Target is the path as the uploader specified it, which may be in a share. Path is the same path below /drive,
	// and must not be shown to the recipient of a share.
	Target, Path string
	// Multipart is the store's id of a multipart upload, once it has been opened.
	Multipart string
	// Arrived is set when the store has the whole object.
	Arrived bool
	// Source and SourceTier are the object that a move copies.
	Source     uint64
	SourceTier string

	drive command.ID
	// key is a hash that identifies the request, so that a retry resumes this upload.
	key               string
	by                tree.Ref
	modified, expires int64
	// moves is the id of the version that is being moved, or none for a user's upload.
	moves command.ID
	mode  fileMode
	// Problem is the reason why a move is stalled.
	Problem string
}

func (u *Upload) fields(f kv.Fields) kv.Fields {
	f = f.With(u.ID.Fields).Uint(&u.Object, &u.Size, &u.Source).Text(&u.Tier, &u.Path, &u.Multipart, &u.SourceTier, &u.Target, &u.key)
	f = f.Bytes(&u.SHA256).Bool(&u.Arrived).With(u.drive.Fields, u.by.Fields, u.moves.Fields).Int(&u.modified, &u.expires)
	if f.End(u.mode == modeUnset && u.Problem == "") {
		return f
	}
	f = f.With(u.mode.fields)
	if f.End(u.Problem == "") {
		return f
	}
	return f.Text(&u.Problem)
}

var (
	uploads        = kv.NewTable(&Schema, "drive/upload", (*Upload).fields, func(upload Upload) command.ID { return upload.ID }, 0)
	uploadsByKey   = kv.NewUnique(&Schema, uploads, "drive/upload_by_key", func(upload Upload) kv.StringKey { return kv.StringKey(upload.key) })
	uploadsByDrive = kv.NewIndex(&Schema, uploads, "drive/upload_by_drive", func(upload Upload, add func(command.ID)) {
		add(upload.drive)
		if upload.moves != none {
			add(none) // Moves scans this key
		}
	})
)

// Moves returns the pending moves between tiers, oldest first. For each, the caller copies Source to Object,
// verifies the size and hash, and reports it with Arrived.
func Moves(r kv.Reader) iter.Seq[Upload] { return uploadsByDrive.Scan(r, none, nil, false) }

// FindUpload returns an upload without checking permissions.
func FindUpload(r kv.Reader, id string) (Upload, bool) {
	key, _ := command.ParseID(id)
	return uploads.Get(r, key)
}

// UploadTier returns the tier that an upload to a path would go to, if the caller may Write there.
func (a *Access) UploadTier(path string) (tier string, ok bool) {
	p, err := a.locate(path, command.Write)
	return p.drive.tier, err == nil
}

const (
	minPartSize = 16 << 20
	maxParts    = 10_000
)

// PartSize returns the size of each part but the last.
func (u *Upload) PartSize() uint64 {
	const mebibyte = 1 << 20
	return max(minPartSize, (u.Size/maxParts/mebibyte+1)*mebibyte)
}

// Parts returns the number of parts. An upload of one part is a plain PUT.
func (u *Upload) Parts() int { return int(max(1, (u.Size+u.PartSize()-1)/u.PartSize())) }

// SizeOfPart returns the size of one part. Parts are numbered from 1.
func (u *Upload) SizeOfPart(number int) uint64 {
	return min(u.PartSize(), u.Size-uint64(number-1)*u.PartSize())
}

func uploadKey(parts ...string) string {
	var b []byte
	for _, part := range parts {
		b = kv.AppendString(b, part)
	}
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:16])
}

// The commands that manage uploads.
var (
	// Begin starts or resumes uploads.
	Begin = command.Since(3, command.Routine(command.Define(&Commands, "drive.begin", mayBegin, begin)))
	// Abandon cancels uploads.
	Abandon = command.Since(3, command.Essential(command.Routine(command.Define(&Commands, "drive.abandon", mayAbandon, abandon))))
	// Opened records the store's ids of multipart uploads. If two nodes open the same upload, the first wins.
	Opened = command.Since(3, command.Routine(command.Define(&Commands, "drive.opened", command.Internal, recordOpened)))
	// Arrived records that objects are complete, which also finishes moves between tiers.
	Arrived = command.Since(3, command.Routine(command.Define(&Commands, "drive.arrived", command.Internal, recordArrived)))
)

func mayBegin(_ kv.Reader, req *pb.BeginUploadsRequest) ([]command.Need, error) {
	if err := CheckBatch("uploads", len(req.Uploads)); err != nil {
		return nil, err
	}
	for _, u := range req.Uploads {
		if err := checkNewUpload(u); err != nil {
			return nil, err
		}
	}
	return command.Public(nil, req)
}

func checkNewUpload(u *pb.NewUpload) error {
	if err := checkAddresses(u.GetPath()); err != nil {
		return err
	}
	if u.Size > maxFileSize {
		return fault.Invalid.New("%s has %d bytes, and the limit for a file is 5 TiB", u.Path, u.Size)
	}
	if sum, err := hex.DecodeString(u.Sha256); u.Sha256 != "" && (err != nil || len(sum) != sha256.Size) {
		return fault.Invalid.New("%s: SHA-256 %s is not 64 hexadecimal digits", u.Path, fault.Quote(u.Sha256))
	}
	return checkMode(u)
}

func begin(tx *command.Tx, req *pb.BeginUploadsRequest) (*pb.BeginUploadsResponse, error) {
	e := newEdit(tx)
	res := &pb.BeginUploadsResponse{Index: tx.Index}
	for _, newUpload := range req.Uploads {
		begun, err := e.begin(newUpload, "")
		if err != nil {
			return nil, err
		}
		res.Uploads = append(res.Uploads, begun)
	}
	return res, e.finish()
}

// begin starts or resumes one upload. If key is empty, it is derived from the request. With SkipUnchanged, begin
// returns an empty result if the file already has this content.
func (e *edit) begin(req *pb.NewUpload, key string) (*pb.BegunUpload, error) {
	to, err := e.locate(req.Path, command.Write)
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(to.checkFileName(), to.checkCanCreate(e.tx, pathSize{})); err != nil {
		return nil, err
	}
	sum, _ := hex.DecodeString(req.Sha256)
	replacementErr := e.checkMayReplace(&to)
	isProtected := replacementErr != nil
	// Skipping confirms what the file contains, so it is only for callers who may know that.
	maySkip := req.SkipUnchanged &&
		(e.hasStoredResult(&to) || e.require(&to, command.Read) == nil || isProtected && e.predatesJob(&to))
	if maySkip {
		chain, ok := to.findFile(e.tx)
		hasSameContent := ok && chain.last().current.hasContent(e.tx, req.Size, sum)
		if hasSameContent && chain.last().current.mode.canBecome(modeOf(req)) {
			if !isProtected {
				updateAttributes(e.tx, chain.last(), req)
			}
			return &pb.BegunUpload{}, nil
		}
	}
	if isProtected {
		return nil, replacementErr
	}
	if err := cmp.Or(to.checkNotArchived(e.tx), e.checkPaid(&to.drive), to.drive.checkTier(e.tx, e.now, to.drive.tier)); err != nil {
		return nil, err
	}
	upload := Upload{ID: e.tx.NewID(), Tier: to.drive.tier, Size: req.Size, drive: to.drive.root, Target: req.Path, by: e.author()}
	identity := upload.ID.String() // without a hash, an upload cannot be matched to an earlier one
	if len(sum) > 0 {
		upload.SHA256, identity = sum, string(sum)
	}
	authorAndSize := kv.AppendUint(kv.AppendUint(nil, upload.by.NodeID), upload.Size)
	upload.key = cmp.Or(key, uploadKey(upload.drive.String(), string(upload.by.Path), string(authorAndSize), req.Path, identity))
	if earlier, ok := uploadsByKey.Find(e.tx, kv.StringKey(upload.key)); ok {
		upload = earlier
	} else {
		if to.drive.uploads >= maxUploads {
			return nil, fault.Exhausted.New("cannot start an upload: the drive has reached the limit of %d unfinished uploads; finish or abandon some", maxUploads)
		}
		upload.Path = to.fullPath()
		e.reserve(&upload)
	}
	upload.modified = cmp.Or(req.ModifiedUnixNanos, e.now)
	upload.mode = modeOf(req)
	upload.extendAndStore(e.tx)
	return &pb.BegunUpload{Id: upload.ID.String(), PartBytes: upload.PartSize(), Complete: upload.Arrived}, nil
}

// hasContent reports whether the version has the given size and hash, and is not known to be damaged.
func (v *version) hasContent(r kv.Reader, size uint64, sum []byte) bool {
	return v.size == size && string(v.sha256[:]) == string(sum) && mustObject(r, v.object).Damage == ""
}

// fullPath returns the path below /drive, even if the caller named it through a share.
func (p *resolvedPath) fullPath() string {
	return p.drive.pathOf(p.base) + strings.Join(p.names, "/")
}

// reserve allocates an object for a new upload, and reserves its space in the drive.
func (e *edit) reserve(upload *Upload) {
	upload.Object = newObject(e.tx, upload.Tier, upload.Size)
	e.update(upload.drive, func(d *drive) {
		d.incoming = d.incoming.plus(storageTally(upload.Tier, upload.Size))
		if upload.moves == none {
			d.uploads++
		}
	})
}

// extendAndStore resets the upload's expiry, and stores the upload.
func (u *Upload) extendAndStore(tx *command.Tx) {
	u.expires = reschedule(tx, uploadTimer, u.ID, u.expires, tx.Time+uploadLifetime)
	uploads.Put(tx.Tx, *u)
}

// endUpload deletes an upload and releases its reserved space. The caller must use or condemn its object.
func (e *edit) endUpload(upload *Upload) {
	reschedule(e.tx, uploadTimer, upload.ID, upload.expires, 0)
	uploads.Delete(e.tx.Tx, upload.ID)
	e.update(upload.drive, func(d *drive) {
		d.incoming = d.incoming.minus(storageTally(upload.Tier, upload.Size))
		if upload.moves == none {
			d.uploads--
		}
	})
}

func (e *edit) discardUpload(upload *Upload) {
	refundLink(e.tx, upload)
	e.endUpload(upload)
	discardIncoming(e.tx, upload.Object, upload.Parts() > 1)
}

func errNoUpload(id string) error {
	return fault.NotFound.New("upload %s not found: it may have finished or expired", id).With("upload", id)
}

// Upload returns one of the caller's uploads. The caller must still have Write on its target, or on the path
// instead if that is not empty. relay reports whether the bytes must pass through a node.
func (a *Access) Upload(id, instead string) (upload Upload, relay bool, err error) {
	upload, to, err := a.findOwnUpload(id, instead)
	return upload, err == nil && to.drive.requiresRelay(a.r), err
}

// findOwnUpload is like Upload, but returns the resolved destination.
func (a *Access) findOwnUpload(id, instead string) (upload Upload, to resolvedPath, err error) {
	key, err := parseID("upload", id)
	if err != nil {
		return upload, to, err
	}
	upload, ok := uploads.Get(a.r, key)
	if !ok || upload.moves != none || !a.isCaller(upload.by) || drives.Ref(a.r, upload.drive) == nil || !a.isUploadWithinKeyLimits(&upload) {
		return Upload{}, to, errNoUpload(id)
	}
	to, err = a.locate(cmp.Or(instead, upload.Target), command.Write)
	return upload, to, err
}

// requiresRelay reports whether the drive's data must pass through a node, instead of going directly to the store.
func (d *drive) requiresRelay(r kv.Reader) bool {
	return d.relay || d.confidentiality(r) == highConfidentiality
}

func mayAbandon(_ kv.Reader, req *pb.AbandonUploadsRequest) ([]command.Need, error) {
	err := CheckBatch("uploads", len(req.Ids))
	for _, id := range req.Ids {
		_, malformed := parseID("upload", id)
		err = cmp.Or(err, malformed)
	}
	needs, _ := command.Public(nil, req)
	return needs, err
}

// abandon is the body of the Abandon command. It cancels the caller's own uploads, or others' with Admin on the drive.
func abandon(tx *command.Tx, req *pb.AbandonUploadsRequest) (*pb.DriveWriteResponse, error) {
	e := newEdit(tx)
	for _, text := range req.Ids {
		id, _ := command.ParseID(text)
		upload, ok := uploads.Get(tx, id)
		d, _ := drives.Get(tx, upload.drive)
		if !ok || !e.isUploadWithinKeyLimits(&upload) {
			return nil, errNoUpload(text)
		}
		if !e.isCaller(upload.by) && (d.path == "" || e.checkPermission(command.Admin, d.path) != nil) {
			return nil, errNoUpload(text)
		}
		e.discardUpload(&upload)
	}
	return &pb.DriveWriteResponse{Index: tx.Index}, e.finish()
}

func recordOpened(tx *command.Tx, req *statev1.UploadsOpenedRequest) (*statev1.DriveDone, error) {
	for _, entry := range req.Uploads {
		id, _ := command.ParseID(entry.Upload)
		if upload, ok := uploads.Get(tx, id); ok && upload.Multipart == entry.Replaces {
			upload.Multipart = entry.Multipart
			uploads.Put(tx.Tx, upload)
		}
	}
	return &statev1.DriveDone{}, nil
}

func recordArrived(tx *command.Tx, req *statev1.UploadsArrivedRequest) (*statev1.DriveDone, error) {
	e := newEdit(tx)
	for _, entry := range req.Uploads {
		id, _ := command.ParseID(entry.Upload)
		upload, ok := uploads.Get(tx, id)
		if ok && upload.SHA256 == nil {
			upload.SHA256 = entry.Sha256
		}
		switch {
		case !ok || len(upload.SHA256) != sha256.Size:
		case upload.moves != none:
			e.finishMove(&upload)
		default:
			upload.Arrived = true
			uploads.Put(tx.Tx, upload)
		}
	}
	for _, entry := range req.Stalled {
		if upload, ok := FindUpload(tx, entry.Upload); ok && upload.moves != none {
			if _, _, _, exists := findVersion(tx, upload.moves); !exists {
				e.discardUpload(&upload)
				continue
			}
			upload.Problem = entry.Problem
			uploads.Put(tx.Tx, upload)
		}
	}
	return &statev1.DriveDone{}, e.finish()
}
