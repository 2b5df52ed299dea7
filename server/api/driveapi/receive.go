package driveapi

import (
	"bytes"
	"context"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"unicode/utf8"

	"acquired/fsm/core/command"
	"acquired/fsm/drive"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/files/blob"
	"acquired/server/files/filestore"
)

// newUpload describes the body of a PUT.
func newUpload(r *http.Request, target string) (*pb.NewUpload, error) {
	switch {
	case !utf8.ValidString(target):
		return nil, fault.Invalid.New("path %s is not valid UTF-8", fault.Quote(target))
	case r.ContentLength < 0:
		return nil, fault.Invalid.New("a PUT requires Content-Length, so that its space can be reserved")
	case r.Header.Get("Content-Range") != "" || r.Header.Get("Content-Encoding") != "":
		return nil, fault.Invalid.New("a PUT must send the whole file unencoded: Content-Range and Content-Encoding are not supported")
	}
	return &pb.NewUpload{Path: target, Size: uint64(r.ContentLength)}, nil
}

// receive writes the body of a PUT to the object of an upload, and reports its hash to the cluster.
// Permissions were checked when the upload began, and are checked again when it is committed.
func (a *API) receive(w http.ResponseWriter, r *http.Request, find func(*command.ReadView) (drive.Upload, bool)) error {
	var u drive.Upload
	var tier *filestore.Tier
	stillOpen := func() error {
		return a.inLatest(r.Context(), func(v *command.ReadView) (err error) {
			found, ok := find(v)
			if !ok {
				return fault.Conflict.New("the upload was abandoned")
			}
			if tier == nil {
				u = found
				tier, err = a.stores.Tier(v, u.Tier)
			}
			return err
		})
	}
	transfer, err := a.stores.BeginTransfer(w, stillOpen)
	if err != nil {
		return err
	}
	defer transfer.End()
	if err := tier.Accepts(r.Context()); err != nil {
		return err
	}
	hash, weakHash := sha256.New(), md5.New()
	body := io.TeeReader(transfer.Reader(r.Body), hash)
	declaredMD5 := r.Header.Get("Content-MD5")
	checksMD5 := declaredMD5 != "" && r.Method == http.MethodPut // a form's MD5 covers more than the file
	if checksMD5 {
		body = io.TeeReader(body, weakHash)
	}
	sent := &countingReader{body: body}
	err = store(r.Context(), tier, &u, sent)
	if errors.Is(err, fault.Exists) && sent.count.Load() == u.Size {
		// An object already exists at the key. It may be this upload's own, if the store's response to a write was
		// lost.
		err = compareStored(r.Context(), transfer, tier, &u, hash.Sum(nil))
	}
	switch {
	case errors.Is(err, fault.Exists): // the caller would read Exists as "this file name is taken"
		return errKeyInUse
	case err != nil:
		return err
	}
	if checksMD5 {
		if err := checkMD5(declaredMD5, weakHash.Sum(nil)); err != nil {
			return err
		}
	}
	sum := hash.Sum(nil)
	for _, name := range []string{"Repr-Digest", "Content-Digest"} {
		if declared := r.Header.Get(name); declared != "" && !strings.Contains(declared, digestOf(sum)) {
			return fault.Invalid.New("checksum mismatch: the body's digest is %s, which differs from its %s header", digestOf(sum), name)
		}
	}
	return a.server.ForwardSystem(r.Context(), drive.Arrived.Name,
		&statev1.UploadsArrivedRequest{Uploads: []*statev1.ArrivedUpload{{Upload: u.ID.String(), Sha256: sum}}})
}

// countingReader can be asked for its count while the request to the store is still reading it.
type countingReader struct {
	body  io.Reader
	count atomic.Uint64
}

func (r *countingReader) Read(p []byte) (int, error) {
	n, err := r.body.Read(p)
	r.count.Add(uint64(n))
	return n, err
}

// compareStored reads the object at the key of an upload, and returns errKeyInUse unless its SHA-256 is want. The
// content must be compared, because an object from a clone of the cluster can have the same size and label.
func compareStored(ctx context.Context, transfer *filestore.Transfer, tier *filestore.Tier, u *drive.Upload, want []byte) error {
	sum := sha256.New()
	object, err := tier.Get(ctx, drive.ObjectKey(u.Object), 0, -1)
	if err == nil {
		defer object.Close()
		// Reading through the transfer extends the request's deadlines.
		_, err = io.Copy(sum, transfer.Reader(io.LimitReader(object, int64(u.Size)+1)))
	}
	switch {
	case blob.IsDamaged(err): // another cluster's key makes an object look damaged
		return errKeyInUse
	case err != nil:
		return fault.Unserved(fault.Definite, "cannot compare the upload with the object already in the store: upload the file again: %v", err)
	case !bytes.Equal(sum.Sum(nil), want):
		return errKeyInUse
	}
	return nil
}

// checkMD5 also accepts the hexadecimal of md5sum, although the standard has base64.
func checkMD5(declared string, sum []byte) error {
	encoded := base64.StdEncoding.EncodeToString(sum)
	if declared != encoded && !strings.EqualFold(declared, hex.EncodeToString(sum)) {
		return fault.Invalid.New("checksum mismatch: the body's MD5 is %s, but its Content-MD5 header says %s", encoded, fault.Quote(declared))
	}
	return nil
}

// store streams the body to the upload's object. After a failure, any stored parts are deleted when the upload ends.
func store(ctx context.Context, tier *filestore.Tier, u *drive.Upload, body io.Reader) error {
	key, options := drive.ObjectKey(u.Object), blob.Options{Label: label(u.Path), Class: tier.Class, Exclusive: true}
	if u.Parts() == 1 {
		return tier.Put(ctx, key, body, blob.Content{Size: int64(u.Size)}, options)
	}
	id, err := tier.BeginUpload(ctx, key, options)
	if err != nil {
		return err
	}
	for number := 1; number <= u.Parts(); number++ {
		size := int64(u.SizeOfPart(number))
		if err := tier.PutPart(ctx, key, id, number, io.LimitReader(body, size), blob.Content{Size: size}); err != nil {
			return err
		}
	}
	parts, err := tier.Parts(ctx, key, id)
	if err != nil {
		return err
	}
	return tier.Complete(ctx, key, id, parts)
}
