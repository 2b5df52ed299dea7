package blob

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file tests a storage service, because S3 implementations differ in what they support and enforce.

// ProbePrefix is where the tests of a store write.
const ProbePrefix = "probe/"

// ContentOf describes a body that is in memory.
func ContentOf(body []byte) Content {
	sha, md := sha256.Sum256(body), md5.Sum(body)
	return Content{Size: int64(len(body)), SHA256: sha[:], MD5: md[:]}
}

// Probe checks that a store can upload in parts, read a range, list and delete.
func Probe(ctx context.Context, s Store) (err error) {
	key, body := ProbePrefix+rand.Text(), []byte(rand.Text())
	defer func() { err = cmp.Or(err, errors.Join(s.Abort(ctx, key), IgnoreKeptVersions(s.Delete(ctx, key)))) }()
	id, err := s.BeginUpload(ctx, key, Options{})
	if err != nil {
		return err
	}
	if err := s.PutPart(ctx, key, id, 1, bytes.NewReader(body), ContentOf(body)); err != nil {
		return err
	}
	parts, err := s.Parts(ctx, key, id)
	if err != nil {
		return err
	}
	if err := s.Complete(ctx, key, id, parts); err != nil {
		return err
	}
	got, err := ReadRange(ctx, s, key, 3, 5)
	if err != nil {
		return err
	}
	for object, err := range s.List(ctx, key, "") {
		if err != nil || object.Key == key && bytes.Equal(got, body[3:8]) {
			return err
		}
	}
	return fault.Conflict.New("the storage test failed: the store does not list or return an object that was just written")
}

// maxReadRange bounds what ReadRange keeps in memory.
const maxReadRange = 64 << 10

// ReadRange is Get for a small range or object.
func ReadRange(ctx context.Context, s Store, key string, offset, length int64) ([]byte, error) {
	body, err := s.Get(ctx, key, offset, length)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	content, err := io.ReadAll(io.LimitReader(body, maxReadRange))
	if err != nil {
		return nil, fault.Unserved(fault.Definite, "reading %s from the store failed: %v", key, err)
	}
	return content, nil
}

// ProbeService checks that the service accepts the key, and finds out whether it issues temporary keys.
func (s *S3) ProbeService(ctx context.Context, found *pb.StoreFeatures) error {
	_, err := s.core.ListBuckets(ctx)
	switch response := minio.ToErrorResponse(err); {
	case slices.Contains([]string{"InvalidAccessKeyId", "SignatureDoesNotMatch", "RequestTimeTooSkewed", "AuthorizationHeaderMalformed"}, response.Code):
		return fault.Conflict.New("store %s does not accept access key %s in region %s: %s", s.config.Name, s.config.AccessKeyID, s.config.Region, response.Code)
	case response.StatusCode == http.StatusForbidden:
		found.Warnings = append(found.Warnings, "the access key is wrong, or may not list buckets")
	case err != nil:
		return s.translate("", err)
	}
	_, err = s.At("acquired-probe", ProbePrefix).assumeRole(ctx, "acquired-probe", Permissions{Read: true}, MinKeyLifetime)
	if found.LendsKeys = err == nil; !errors.Is(err, fault.Conflict) {
		return err
	}
	if s.config.RoleARN != "" {
		found.Warnings = append(found.Warnings, err.Error())
	}
	return nil
}

// CheckBucket returns a conflict if the bucket does not exist. It accepts a bucket that the store's access key may
// not see, because temporary keys come from a role that may have other permissions.
func (s *S3) CheckBucket(ctx context.Context) error {
	exists, err := s.core.BucketExists(ctx, s.config.Bucket)
	switch {
	case minio.ToErrorResponse(err).StatusCode == http.StatusForbidden:
		return nil
	case err == nil && !exists:
		return s.errNoBucket()
	}
	return s.translate("", err)
}

// ProbeBucket checks that the bucket is private, has the storage classes and encrypts as configured. It
// finds out whether clients can be trusted with presigned uploads.
func (s *S3) ProbeBucket(ctx context.Context, classes []string, found *pb.StoreFeatures) (err error) {
	source, body := ProbePrefix+rand.Text(), []byte("source")
	defer func() { err = cmp.Or(err, IgnoreKeptVersions(s.Delete(ctx, source, source+"-upload"))) }()
	for _, class := range append(classes, "") {
		if err := s.Put(ctx, source, bytes.NewReader(body), ContentOf(body), Options{Class: class}); err != nil {
			return fault.Conflict.New("a test upload with storage class %q and encryption %t failed: %v", class, s.config.Encrypt, err)
		}
	}
	info, err := s.core.StatObject(ctx, s.config.Bucket, s.config.Prefix+source, minio.StatObjectOptions{})
	if err != nil {
		return s.translate(source, err)
	}
	if s.config.Encrypt && info.Metadata.Get("X-Amz-Server-Side-Encryption") == "" {
		return fault.Conflict.New("store %s ignores requests for server-side encryption", s.config.Name)
	}
	warning, err := s.CheckPrivate(ctx, ProbePrefix)
	if err != nil {
		return err
	}
	if warning != "" {
		found.Warnings = append(found.Warnings, warning)
	}
	found.Warnings = append(found.Warnings, s.warnOfKeptVersions(ctx)...)
	// Presigned requests go to the endpoint of the nodes, which may be unable to reach the public one.
	inside := *s
	inside.public = s.core
	// Try each way of signing an upload, and record the first that both works and prevents misuse.
	for _, variant := range []struct{ md5Only, blockCopies bool }{{false, false}, {false, true}, {true, false}, {true, true}} {
		inside.config.MD5Only, inside.config.BlockCopies = variant.md5Only, variant.blockCopies
		if found.DirectUploads, err = inside.confinesUploads(ctx, source); found.DirectUploads || err != nil {
			found.Md5Only, found.BlockCopies = variant.md5Only, variant.blockCopies
			return err
		}
	}
	return nil
}

// confinesUploads reports whether presigned uploads of objects and of parts work, and store nothing but the
// signed content when they are sent with another body or with a copy source.
func (s *S3) confinesUploads(ctx context.Context, source string) (confined bool, err error) {
	key, signed := source+"-upload", []byte(rand.Text())
	id, err := s.BeginUpload(ctx, key, Options{})
	if err != nil {
		return false, err
	}
	defer func() { err = cmp.Or(err, s.Abort(ctx, key)) }()
	for _, u := range []Upload{{Key: key, UploadID: id, Part: 1}, {Key: key}} { // in Garage, a PUT ends uploads to its key
		u.Content = ContentOf(signed)
		upload, err := s.PresignUpload(ctx, u, time.Minute)
		if err != nil {
			return false, err
		}
		if status, err := s.send(ctx, upload, signed); status != http.StatusOK {
			return false, err
		}
		asCopy := s.withCopySource(upload, source)
		for _, misuse := range []struct {
			request Request
			body    []byte
		}{{upload, []byte(rand.Text())}, {asCopy, nil}, {asCopy, signed}} {
			if status, err := s.send(ctx, misuse.request, misuse.body); err != nil || status == http.StatusOK && !bytes.Equal(misuse.body, signed) {
				return false, err
			}
			if intact, err := s.holds(ctx, u, signed); !intact {
				return false, ignoreNotFound(err)
			}
		}
	}
	return true, nil
}

// holds reports whether an upload still has the given content. A part cannot be read back, so holds compares its
// size. That is enough to detect a copy, because the test's source object has a different size.
func (s *S3) holds(ctx context.Context, u Upload, content []byte) (bool, error) {
	if u.UploadID == "" {
		stored, err := ReadRange(ctx, s, u.Key, 0, -1)
		return bytes.Equal(stored, content), err
	}
	parts, err := s.Parts(ctx, u.Key, u.UploadID)
	return len(parts) == 1 && parts[0].Size == u.Content.Size, err
}

func (s *S3) withCopySource(r Request, source string) Request {
	r.Header = r.Header.Clone()
	r.Header.Set(copySource, s3utils.EncodePath("/"+s.config.Bucket+"/"+s.config.Prefix+source))
	return r
}

// RefusesUnsignedCopies reports whether the holder of a PUT from Presign cannot turn it into a copy. It tries
// to copy an object that does not exist.
func (s *S3) RefusesUnsignedCopies(ctx context.Context) (bool, error) {
	inside, key := *s, ProbePrefix+rand.Text()
	inside.public = s.core
	upload, err := inside.Presign(ctx, http.MethodPut, key, time.Minute)
	if err != nil {
		return false, err
	}
	status, err := s.send(ctx, s.withCopySource(upload, key+"-source"), nil)
	if status == http.StatusOK { // the store ignored the header
		return true, IgnoreKeptVersions(s.Delete(ctx, key))
	}
	return status == http.StatusBadRequest || status == http.StatusForbidden, err
}

func (s *S3) send(ctx context.Context, r Request, body []byte) (status int, err error) {
	req, err := http.NewRequestWithContext(ctx, r.Method, r.URL, bytes.NewReader(body))
	if err != nil {
		return 0, s.translate("", err)
	}
	req.Header = r.Header
	res, err := httpClient(s.config.Transport).Do(req)
	if err != nil {
		return 0, s.translate("", err)
	}
	res.Body.Close()
	return res.StatusCode, nil
}
