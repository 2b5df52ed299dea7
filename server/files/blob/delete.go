package blob

import (
	"context"
	"crypto/rand"
	"errors"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/minio/minio-go/v7"
	"golang.org/x/sync/errgroup"

	"acquired/proto/fault"
)

// This file is how the whole program deletes from a bucket. In a bucket with versioning, a plain DELETE only hides an
// object's bytes behind a delete marker. An object therefore counts as deleted only when no version of it is left.
//
// If the service refuses, the caller gets an error for which IsKept is true, and can try again later:
//
//   - A locked object stays as it is, so that it is still listed.
//   - If the access key may not list or delete versions, the object is hidden, so that a lifecycle rule can expire it.
//
// No retry adds a second delete marker, unless the key may not even ask whether the bucket has versioning.

const parallelDeletes = 16

// detailKept is the detail of a fault that says why a service keeps an object.
const (
	detailKept = "kept"
	// keptLocked means that the key may delete versions, but not this one.
	keptLocked = "locked"
	// keptHidden means that the key could only hide the object.
	keptHidden = "hidden"
	// keptUndeletable means that the key could not even hide it, as in a write-once bucket.
	keptUndeletable = "undeletable"
)

func whyKept(err error) string {
	f, ok := errors.AsType[*fault.Fault](err)
	if !ok {
		return ""
	}
	return f.Details[detailKept]
}

// IsKept reports whether a service works, but has refused to delete an object or one of its versions.
func IsKept(err error) bool { return whyKept(err) != "" }

// IsHidden reports whether an object is kept only as an older version, so that its key is free.
func IsHidden(err error) bool { return whyKept(err) == keptHidden }

// Delete implements Store. It sends one request a key, because stores disagree on the checksum of a bulk delete. A
// bucket without versioning costs one more request for the whole call.
func (s *S3) Delete(ctx context.Context, keys ...string) error {
	state, err := s.readVersioning(ctx)
	if err != nil {
		return err
	}
	var firstKept atomic.Pointer[error]
	err = eachKey(ctx, keys, func(ctx context.Context, key string) error {
		err := s.deleteKey(ctx, key, state)
		if IsKept(err) { // the other keys must still be deleted
			firstKept.CompareAndSwap(nil, &err)
			return nil
		}
		return err
	})
	if kept := firstKept.Load(); err == nil && kept != nil {
		return *kept
	}
	return err
}

// eachKey calls do for the keys in parallel, and stops at the first error.
func eachKey(ctx context.Context, keys []string, do func(ctx context.Context, key string) error) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(parallelDeletes)
	for _, key := range keys {
		group.Go(func() error { return do(ctx, key) })
	}
	return group.Wait()
}

func (s *S3) deleteKey(ctx context.Context, key string, state versioning) error {
	if state != versioningOn {
		if err := s.deleteCurrent(ctx, key); err != nil || state == versioningOff {
			return err
		}
	}
	versions, err := s.listVersions(ctx, key)
	switch {
	case err == nil:
		return s.deleteVersions(ctx, key, versions)
	case !isRefusal(err):
		return s.translate(key, err)
	case state == versioningUnknown:
		// Without versioning, the object is gone, and the key needs no permissions for versions.
		if leaves, err := s.leavesMarkers(ctx); err != nil || !leaves {
			return err
		}
	}
	return s.hide(ctx, key, "s3:ListBucketVersions")
}

// deleteCurrent sends a plain DELETE, and notes whether the service answers with a delete marker.
func (s *S3) deleteCurrent(ctx context.Context, key string) error {
	ctx = context.WithValue(ctx, markerFlag{}, &s.markers.areSeen)
	err := s.core.RemoveObject(ctx, s.config.Bucket, s.config.Prefix+key, minio.RemoveObjectOptions{})
	response := minio.ToErrorResponse(err)
	isRefused := isRefusal(err) && response.StatusCode != http.StatusNotFound
	s.markers.wasRefused.Store(isRefused)
	if isRefused {
		return fault.Conflict.New("store %s refuses to delete %s (%d %.60s): its access key needs s3:DeleteObject",
			s.config.Name, key, response.StatusCode, response.Code).With(detailKept, keptUndeletable)
	}
	return ignoreNotFound(s.translate(key, err))
}

// markerEvidence is what a client has learned about versioning from its own deletions.
type markerEvidence struct {
	// areSeen is set once a deletion has only hidden its object.
	areSeen atomic.Bool
	// wasRefused is set if the latest plain deletion was refused. A test object would then stay, and prove nothing.
	wasRefused atomic.Bool

	mu       sync.Mutex
	isTested bool
}

// leavesMarkers reports whether deletions only hide objects, for a key that may neither ask that nor list versions.
// Ceph does not say so for an object that is hidden already, so each client deletes one test object to find out.
func (s *S3) leavesMarkers(ctx context.Context) (bool, error) {
	s.markers.mu.Lock()
	defer s.markers.mu.Unlock()
	if s.markers.isTested || s.markers.areSeen.Load() {
		return s.markers.areSeen.Load(), nil
	}
	key := uploadProbePrefix + rand.Text()
	err := s.putProbe(ctx, key, []byte(key))
	if isRefusal(err) || errors.Is(s.translate(key, err), fault.Exhausted) {
		return false, nil // deleting must work in a bucket that is full
	}
	if err != nil {
		return false, s.translate(key, err)
	}
	if err := s.deleteCurrent(ctx, key); err != nil {
		return false, err
	}
	s.markers.isTested = true
	return s.markers.areSeen.Load(), nil
}

// deleteVersions deletes what listVersions has found.
func (s *S3) deleteVersions(ctx context.Context, key string, versions []minio.ObjectInfo) error {
	if len(versions) == 0 {
		return nil
	}
	var refusal error
	for _, version := range versions {
		if version.IsDeleteMarker {
			continue
		}
		err := s.deleteVersion(ctx, key, version.VersionID)
		if isRefusal(err) {
			refusal = err
		} else if err != nil {
			return s.translate(key, err)
		}
	}
	if refusal != nil {
		return s.handleRefusedVersion(ctx, key, refusal, slices.ContainsFunc(versions, hidesObject))
	}
	// Look again, because a gateway may have answered in place of the service, or a late upload may have arrived.
	left, err := s.listVersions(ctx, key)
	if err != nil {
		return s.translate(key, err)
	}
	if slices.ContainsFunc(left, hasBytes) {
		return unavailable(s.config.Name, errors.New("the storage service still lists a version of "+key+" after deleting it"))
	}
	// Delete markers go last, so that a failure cannot make the object reappear. One that must stay holds no data.
	for _, marker := range left {
		if err := s.deleteVersion(ctx, key, marker.VersionID); err != nil && !isRefusal(err) {
			return s.translate(key, err)
		}
	}
	return nil
}

func hasBytes(version minio.ObjectInfo) bool { return !version.IsDeleteMarker }

func hidesObject(version minio.ObjectInfo) bool { return version.IsDeleteMarker && version.IsLatest }

// handleRefusedVersion tells a lock from a missing permission, for which AWS and Ceph give the same answer. It deletes
// a version of an unused key, which cannot be locked.
func (s *S3) handleRefusedVersion(ctx context.Context, key string, refusal error, isHidden bool) error {
	err := s.deleteVersion(ctx, key+rand.Text(), nullVersion)
	switch {
	case isRefusal(err) && isHidden:
		return s.errHidden("s3:DeleteObjectVersion")
	case isRefusal(err):
		return s.hide(ctx, key, "s3:DeleteObjectVersion")
	case err != nil:
		return s.translate(key, err)
	}
	response := minio.ToErrorResponse(refusal)
	return fault.Conflict.New("store %s has locked a version of %s (%d %.60s): it can be deleted when its retention period or legal hold ends",
		s.config.Name, key, response.StatusCode, response.Code).With(detailKept, keptLocked)
}

// hide puts an object behind a delete marker, unless it is hidden already, and returns the error that it is kept for
// lack of a permission.
func (s *S3) hide(ctx context.Context, key, permission string) error {
	_, err := s.core.StatObject(ctx, s.config.Bucket, s.config.Prefix+key, minio.StatObjectOptions{})
	if minio.ToErrorResponse(err).StatusCode != http.StatusNotFound {
		if err := s.deleteCurrent(ctx, key); err != nil {
			return err
		}
	}
	return s.errHidden(permission)
}

func (s *S3) errHidden(permission string) error {
	return s.errVersionsRefused(permission).With(detailKept, keptHidden)
}

// IgnoreKeptVersions is for deleting test objects, whose versions hold no data and may stay.
func IgnoreKeptVersions(err error) error {
	if whyKept(err) == keptLocked || IsHidden(err) {
		return nil
	}
	return err
}
