package blob

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/xml"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"

	"acquired/proto/fault"
)

// This file reads the versions that a bucket with versioning keeps, and finds out in advance whether the service would
// refuse to delete them.

// maxLockChecks limits the objects whose locks one call reads, because each takes three requests.
const maxLockChecks = 1000

// versioning says whether a bucket can hold older versions of objects.
type versioning int

const (
	versioningOff versioning = iota
	// versioningOn includes a bucket whose versioning is suspended, which keeps the versions that it has.
	versioningOn
	// versioningUnknown means that the access key may not ask.
	versioningUnknown
)

// readVersioning is not cached, because versioning can be enabled at any time.
func (s *S3) readVersioning(ctx context.Context) (versioning, error) {
	config, err := s.core.GetBucketVersioning(ctx, s.config.Bucket)
	// A service without versioning may ignore the query string, and list the bucket.
	_, isOtherDocument := errors.AsType[xml.UnmarshalError](err)
	switch {
	case err == nil && (config.Enabled() || config.Suspended()):
		return versioningOn, nil
	case isForbidden(err) && s.markers.areSeen.Load():
		return versioningOn, nil
	case isForbidden(err):
		return versioningUnknown, nil
	case err == nil, isOtherDocument, isRefusal(err):
		return versioningOff, nil
	}
	return versioningOff, s.translate("", err)
}

func isForbidden(err error) bool {
	return minio.ToErrorResponse(err).StatusCode == http.StatusForbidden
}

// isRefusal reports whether the service will not do something, so that a retry cannot help.
func isRefusal(err error) bool {
	response := minio.ToErrorResponse(err)
	switch response.StatusCode {
	case http.StatusBadRequest, http.StatusForbidden, http.StatusNotFound, http.StatusMethodNotAllowed, http.StatusNotImplemented:
		return response.Code != "RequestTimeout"
	}
	return false
}

// listVersions returns the versions and delete markers of one key, oldest first, or the library's error.
func (s *S3) listVersions(ctx context.Context, key string) (found []minio.ObjectInfo, err error) {
	full := s.config.Prefix + key
	for version := range s.core.ListObjectsIter(ctx, s.config.Bucket, minio.ListObjectsOptions{Prefix: full, Recursive: true, WithVersions: true}) {
		if version.Err != nil {
			return nil, version.Err
		}
		if version.Key == full {
			found = append(found, version)
		}
	}
	slices.Reverse(found)
	return found, ctx.Err() // the library ends a cancelled listing as if it were complete
}

// ListHidden returns the keys with a prefix whose objects seem deleted, but still have a version. If the bucket has
// versioning and the access key may not list versions, IsKept is true for the error.
func (s *S3) ListHidden(ctx context.Context, prefix string) (keys []string, err error) {
	state, err := s.readVersioning(ctx)
	if err != nil || state == versioningOff {
		return nil, err
	}
	isDeleted, isStored := make(map[string]bool), make(map[string]bool)
	options := minio.ListObjectsOptions{Prefix: s.config.Prefix + prefix, Recursive: true, WithVersions: true}
	for version := range s.core.ListObjectsIter(ctx, s.config.Bucket, options) {
		switch {
		case isRefusal(version.Err) && state == versioningUnknown && s.markers.wasRefused.Load():
			return nil, nil // a key that may not delete has hidden nothing
		case isRefusal(version.Err) && state == versioningUnknown:
			if leaves, err := s.leavesMarkers(ctx); err != nil || !leaves {
				return nil, err
			}
			return nil, s.errHidden("s3:ListBucketVersions")
		case isRefusal(version.Err):
			return nil, s.errHidden("s3:ListBucketVersions")
		case version.Err != nil:
			return nil, s.translate(prefix, version.Err)
		case hasBytes(version):
			isStored[version.Key] = true
		case hidesObject(version):
			isDeleted[version.Key] = true
		}
	}
	for key := range isDeleted {
		if isStored[key] {
			keys = append(keys, strings.TrimPrefix(key, s.config.Prefix))
		}
	}
	slices.Sort(keys)
	return keys, s.translate(prefix, ctx.Err()) // the library ends a cancelled listing as if it were complete
}

// GetHidden reads the newest version of an object, even if a delete marker hides it.
func (s *S3) GetHidden(ctx context.Context, key string) (io.ReadCloser, error) {
	versions, err := s.listVersions(ctx, key)
	if err != nil {
		return nil, s.explainRefusal("s3:ListBucketVersions", err)
	}
	for _, version := range slices.Backward(versions) {
		if !hasBytes(version) {
			continue
		}
		options := minio.GetObjectOptions{VersionID: cmp.Or(version.VersionID, nullVersion)}
		body, _, _, err := s.core.GetObject(ctx, s.config.Bucket, version.Key, options)
		return body, s.explainRefusal("s3:GetObjectVersion", err)
	}
	return nil, notFound(s.config.Name, key)
}

// deleteVersion ignores a version that does not exist, and otherwise returns the library's error.
func (s *S3) deleteVersion(ctx context.Context, key, id string) error {
	err := s.core.RemoveObject(ctx, s.config.Bucket, s.config.Prefix+key, minio.RemoveObjectOptions{VersionID: cmp.Or(id, nullVersion)})
	if minio.ToErrorResponse(err).StatusCode == http.StatusNotFound {
		return nil
	}
	return err
}

// nullVersion is the id of a version that was written while versioning was off.
const nullVersion = "null"

// CheckErasable returns a conflict if Delete would leave the bytes of one of the objects in the bucket. There must be
// at least one key.
func (s *S3) CheckErasable(ctx context.Context, keys []string) error {
	hasLocks, err := s.checkMayDeleteVersions(ctx, keys[0])
	if err != nil || !hasLocks {
		return err
	}
	if len(keys) > maxLockChecks {
		return fault.Exhausted.New("store %s has object lock, and the locks of at most %d objects can be checked at once: destroy smaller parts", s.config.Name, maxLockChecks)
	}
	return eachKey(ctx, keys, s.checkUnlocked)
}

// checkMayDeleteVersions returns a conflict if the bucket has versions that the access key may not delete. It tries
// that with an unused key that starts with prefix. hasLocks reports whether single objects may still be locked.
func (s *S3) checkMayDeleteVersions(ctx context.Context, prefix string) (hasLocks bool, err error) {
	state, err := s.readVersioning(ctx)
	if err != nil || state == versioningOff {
		return false, err
	}
	hasLocks, refusal := s.tryVersionRequests(ctx, prefix+rand.Text())
	if state == versioningOn || !errors.Is(refusal, fault.Conflict) {
		return hasLocks, refusal
	}
	// A key with few permissions is usual for a bucket without versioning, where it needs no more.
	if isVersioned, err := s.givesVersionIDs(ctx); err != nil || !isVersioned {
		return false, err
	}
	return false, refusal
}

func (s *S3) tryVersionRequests(ctx context.Context, unusedKey string) (hasLocks bool, err error) {
	if _, err := s.listVersions(ctx, unusedKey); err != nil {
		return false, s.explainRefusal("s3:ListBucketVersions", err)
	}
	if err := s.deleteVersion(ctx, unusedKey, nullVersion); err != nil {
		return false, s.explainRefusal("s3:DeleteObjectVersion", err)
	}
	lock, _, _, _, err := s.core.GetObjectLockConfig(ctx, s.config.Bucket)
	if err != nil && !meansNoLock(err) {
		return false, s.explainRefusal("s3:GetBucketObjectLockConfiguration", err)
	}
	return lock == "Enabled", nil
}

// meansNoLock reports whether the error of a question about object lock says that none is set, or is supported.
func meansNoLock(err error) bool { return isRefusal(err) && !isForbidden(err) }

// givesVersionIDs writes a test object, and reports whether it got a version id.
func (s *S3) givesVersionIDs(ctx context.Context) (bool, error) {
	key := uploadProbePrefix + rand.Text()
	defer func() { _ = deleteProbe(ctx, s, key) }() // a leftover test object does no harm
	if err := s.Put(ctx, key, bytes.NewReader([]byte(key)), ContentOf([]byte(key)), Options{}); err != nil {
		return false, err
	}
	info, err := s.core.StatObject(ctx, s.config.Bucket, s.config.Prefix+key, minio.StatObjectOptions{})
	return info.VersionID != "", s.translate(key, err)
}

// checkUnlocked returns a conflict if a version of an object has a retention period or a legal hold.
func (s *S3) checkUnlocked(ctx context.Context, key string) error {
	versions, err := s.listVersions(ctx, key)
	if err != nil {
		return s.explainRefusal("s3:ListBucketVersions", err)
	}
	for _, version := range versions {
		if version.IsDeleteMarker {
			continue
		}
		_, until, err := s.core.GetObjectRetention(ctx, s.config.Bucket, version.Key, version.VersionID)
		if err != nil && !meansNoLock(err) {
			return s.explainRefusal("s3:GetObjectRetention", err)
		}
		if until != nil && until.After(time.Now()) {
			return fault.Conflict.New("store %s has locked object %s until %s: try again then, or ask a storage admin to lift the lock",
				s.config.Name, key, until.UTC().Format(time.RFC3339))
		}
		hold, err := s.core.GetObjectLegalHold(ctx, s.config.Bucket, version.Key, minio.GetObjectLegalHoldOptions{VersionID: version.VersionID})
		if err != nil && !meansNoLock(err) {
			return s.explainRefusal("s3:GetObjectLegalHold", err)
		}
		if hold != nil && *hold == minio.LegalHoldEnabled {
			return fault.Conflict.New("store %s has a legal hold on object %s: ask a storage admin to lift it", s.config.Name, key)
		}
	}
	return nil
}

// explainRefusal translates the error of a request that requires a permission.
func (s *S3) explainRefusal(permission string, err error) error {
	if !isRefusal(err) {
		return s.translate("", err)
	}
	return s.errVersionsRefused(permission)
}

func (s *S3) errVersionsRefused(permission string) *fault.Fault {
	return fault.Conflict.New("store %s keeps versions of deleted objects, and refuses %s: ask a storage admin to allow that for the store's access key",
		s.config.Name, permission)
}

// warnOfKeptVersions returns a warning if deleting objects may free no space.
func (s *S3) warnOfKeptVersions(ctx context.Context) (warnings []string) {
	const consequence = "deleted files stay listed as garbage, and drive destroy is refused"
	hasLocks, err := s.checkMayDeleteVersions(ctx, ProbePrefix)
	if errors.Is(err, fault.Conflict) {
		return []string{err.Error() + "; until then, " + consequence}
	}
	if hasLocks {
		return []string{"the bucket has object lock: while objects are locked, " + consequence}
	}
	return nil
}
