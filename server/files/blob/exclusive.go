package blob

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/minio/minio-go/v7"

	"acquired/proto/fault"
	"acquired/proto/s3error"
	"acquired/server/shared/durable"
)

// This file implements exclusive writes, which fail if the object already exists. A cluster and its clone can
// share a store, and choose the same key for different files. The first write must then win. A Folder relies on
// links and renames for that. S3 uses the condition "If-None-Match: *" if the service enforces it.

func exists(store, key string) error {
	return fault.Exists.New("store %s already has an object %s, which a clone of this cluster may have written: upload the file again", store, key)
}

var errOccupied = errors.New("the object already exists")

// checkAbsent returns errOccupied if one of the files exists.
func checkAbsent(files ...string) error {
	for _, file := range files {
		_, err := os.Lstat(file)
		if err == nil {
			return errOccupied
		}
		if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// claimLabel writes an object's label file before the object itself, so that a crash cannot leave the object
// without a label. It returns false if another upload to the same key has already written a label.
func (f *Folder) claimLabel(key, file, label string) (claimed bool, err error) {
	if err := checkAbsent(file, file+partsSuffix); err != nil {
		return false, err
	}
	err = f.writeLabelTo(file+labelSuffix, os.O_EXCL, key, label)
	if errors.Is(err, fs.ErrExist) {
		return false, nil
	}
	return err == nil, err
}

// publishFile gives an uploaded temporary file the object's name. It fails if the object already exists.
func (f *Folder) publishFile(key, temporary, file, label string) error {
	hasLabel, err := f.claimLabel(key, file, label)
	if err != nil {
		return err
	}
	if err := linkNew(temporary, file); err != nil {
		return err
	}
	if err := checkAbsent(file + partsSuffix); err != nil { // the file would hide those parts
		return errors.Join(err, os.Remove(file))
	}
	if !hasLabel {
		// The other upload may still be writing to its label, so this one must be a new file.
		if err := os.Remove(file + labelSuffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if err := f.writeLabel(key, label); err != nil {
			return err
		}
	}
	return durable.SyncFolder(filepath.Dir(file))
}

// linkNew gives a file a name that is not in use. That is atomic unless the file system lacks hard links.
func linkNew(from, to string) error {
	if durable.LinkNew(from, to) == nil {
		return nil
	}
	if err := checkAbsent(to); err != nil {
		return err
	}
	return os.Rename(from, to)
}

// publishParts gives the directory of a multipart upload the object's name. It fails if the object already exists.
func publishParts(upload, file string) error {
	parts := file + partsSuffix
	if err := os.Rename(upload, parts); err != nil { // it never replaces a directory with files
		return cmp.Or(checkAbsent(parts), err)
	}
	if err := checkAbsent(file); err != nil {
		return errors.Join(err, os.Rename(parts, upload))
	}
	if err := os.Rename(filepath.Join(parts, pendingLabel), file+labelSuffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return durable.SyncFolder(filepath.Dir(file))
}

// conditionSupport remembers whether a service enforces If-None-Match. It is nil until that is known.
type conditionSupport = atomic.Pointer[bool]

// enforcesConditions reports whether the service enforces If-None-Match, and caches the result. It writes a test
// object twice, and expects the second write to fail. The test must come before a real upload, because some
// services ignore the condition and others reject it, and a streamed body cannot be sent a second time.
func (s *S3) enforcesConditions(ctx context.Context) (bool, error) {
	if known := s.conditions.Load(); known != nil {
		return *known, nil
	}
	key := uploadProbePrefix + rand.Text()
	options := s.putOptions(Options{})
	options.SetMatchETagExcept("*")
	put := func() error {
		_, err := s.core.PutObject(ctx, s.config.Bucket, s.config.Prefix+key, bytes.NewReader([]byte(key)), int64(len(key)), "", "", options)
		return err
	}
	defer func() { _ = deleteProbe(ctx, s, key) }() // a leftover test object does no harm
	err := put()
	if mayMeanOccupied(err) {
		if err := s.checkAcceptsWrites(ctx); err != nil {
			return false, err
		}
		err = put() // an outage may have ended just now
	}
	// The key was free, so either the service rejects the condition, or the library retried a write that had
	// succeeded. The object exists only in the second case.
	if mayMeanOccupied(err) {
		found := s.checkAbsent(ctx, key)
		if found == nil {
			s.conditions.Store(new(false))
			return false, nil
		}
		if !errors.Is(found, fault.Exists) {
			return false, found
		}
		err = nil
	}
	if err == nil {
		err = put()
	}
	enforces := minio.ToErrorResponse(err).StatusCode == http.StatusPreconditionFailed
	if err != nil && !enforces && !refusesCondition(err) {
		return false, s.translate(key, err)
	}
	s.conditions.Store(&enforces)
	return enforces, nil
}

// checkAcceptsWrites writes a test object without a condition. This distinguishes a service that rejects the
// condition from an outage in which a gateway answers every request with 404, so that every key looks free.
func (s *S3) checkAcceptsWrites(ctx context.Context) error {
	key := uploadProbePrefix + rand.Text()
	defer func() { _ = deleteProbe(ctx, s, key) }() // a leftover test object does no harm
	err := s.Put(ctx, key, bytes.NewReader([]byte(key)), ContentOf([]byte(key)), Options{})
	if errors.Is(err, fault.NotFound) || errors.Is(err, fault.Exists) {
		return unavailable(s.config.Name, errors.New("the storage service returned 404 or 412 for an unconditional write"))
	}
	return err
}

// mayMeanOccupied reports whether a conditional write got 412 or 404. Some services give either answer for a
// key that is free, so only looking for the object can tell.
func mayMeanOccupied(err error) bool {
	response := minio.ToErrorResponse(err)
	if response.Code == "NoSuchBucket" {
		return false
	}
	return response.StatusCode == http.StatusPreconditionFailed || response.StatusCode == http.StatusNotFound
}

func refusesCondition(err error) bool {
	response := minio.ToErrorResponse(err)
	return s3error.RefusesCondition(response.StatusCode, response.Code)
}

// putExclusive writes an object unless it exists. If the service does not enforce If-None-Match, putExclusive
// looks for the object first instead.
func (s *S3) putExclusive(ctx context.Context, key string, body io.Reader, content Content, options Options) error {
	enforces, err := s.enforcesConditions(ctx)
	if err != nil {
		return err
	}
	put := s.putOptions(options)
	if enforces {
		put.SetMatchETagExcept("*")
	} else if err := s.checkAbsent(ctx, key); err != nil {
		return err
	}
	checked := newHeldBackReader(body, content)
	err = s.putObject(ctx, key, checked, content, put)
	isRefused := enforces && mayMeanOccupied(err)
	// A store that refuses a long body may close the connection before its response is read.
	isUnanswered := err != nil && minio.ToErrorResponse(err).StatusCode == 0
	isBodyWrong := checked.failure.Load() != nil
	if isBodyWrong || !isRefused && !isUnanswered {
		return checked.explain(s.translate(key, err))
	}
	found := s.checkAbsent(ctx, key)
	if found != nil {
		return checked.explain(found)
	}
	s.conditions.Store(nil) // the key is free, so the service may have changed since it was tested
	if isUnanswered {
		return checked.explain(s.translate(key, err))
	}
	return checked.explain(unavailable(s.config.Name, errors.New("the storage service refused a conditional write to an unused key: try again")))
}

func (s *S3) checkAbsent(ctx context.Context, key string) error {
	if _, err := s.Stat(ctx, key); err != nil {
		return ignoreNotFound(err)
	}
	return exists(s.config.Name, key)
}
