package blob

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"slices"
	"time"

	"acquired/proto/fault"
)

const (
	uploadProbePrefix = ProbePrefix + "acquired-upload-"
	// uploadProbeLifetime is the age at which a test object counts as left behind by an interrupted test.
	uploadProbeLifetime = 10 * time.Minute
	// maxListedProbes bounds the leftovers that one test removes.
	maxListedProbes = 100
	cleanupTimeout  = 5 * time.Second
)

// ProbeUpload writes a small object in the way that uploads do, reads it back and deletes it. Uploads
// over WebDAV and links have no checksums, which some stores require.
func ProbeUpload(ctx context.Context, s Store, withChecksums bool) (err error) {
	key := uploadProbePrefix + rand.Text()
	body := []byte("acquired wrote this object to test uploads. You can delete it.\n")
	defer func() { err = cmp.Or(err, deleteProbe(ctx, s, key)) }()
	content := Content{Size: int64(len(body))}
	if withChecksums {
		content = ContentOf(body)
	}
	options := Options{Label: key, Exclusive: true}
	err = s.Put(ctx, key, bytes.NewReader(body), content, options)
	if errors.Is(err, fault.Unavailable) {
		err = s.Put(ctx, key, bytes.NewReader(body), content, options)
	}
	if err != nil && !errors.Is(err, fault.Exists) { // the object exists if only the response was lost
		return err
	}
	stored, err := ReadRange(ctx, s, key, 0, -1)
	if err != nil {
		return err
	}
	if !bytes.Equal(stored, body) {
		return fault.Conflict.New("the data read back from %s differs from what was written to the store", key)
	}
	deleteOldProbes(ctx, s, uploadProbePrefix, key, func(o Object) bool { return o.Size >= 0 })
	return nil
}

// putProbe writes a test object, and returns the library's error. Unlike Put, it retries.
func (s *S3) putProbe(ctx context.Context, key string, body []byte) error {
	md5 := base64.StdEncoding.EncodeToString(ContentOf(body).MD5) // a bucket with object lock requires it
	_, err := s.core.PutObject(ctx, s.config.Bucket, s.config.Prefix+key, bytes.NewReader(body), int64(len(body)), md5, "", s.putOptions(Options{}))
	return err
}

// deleteProbe deletes a test object, even if the test has run out of time.
func deleteProbe(ctx context.Context, s Store, key string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	return fault.In("the test object "+key+" could not be deleted", IgnoreKeptVersions(s.Delete(ctx, key)))
}

// deleteOldProbes deletes the test objects with a prefix that earlier tests have left, or that were locked then. It
// measures ages against a new object, because the store's clock may differ from the node's. It ignores errors: other
// nodes are removing the same objects, and the next test tries again.
func deleteOldProbes(ctx context.Context, s Store, prefix, newKey string, isProbe func(Object) bool) {
	var listed []Object
	for object, err := range s.List(ctx, prefix, "") {
		if err != nil || len(listed) == maxListedProbes {
			break
		}
		listed = append(listed, object)
	}
	listed = slices.DeleteFunc(listed, func(o Object) bool { return o.Key == newKey || !isProbe(o) })
	if len(listed) == 0 {
		return
	}
	newest, err := s.Stat(ctx, newKey)
	if err != nil {
		return
	}
	slices.SortFunc(listed, func(a, b Object) int { return a.Modified.Compare(b.Modified) })
	for _, object := range listed {
		if newest.Modified.Sub(object.Modified) <= uploadProbeLifetime {
			return
		}
		if IsKept(s.Delete(ctx, object.Key)) { // so are the newer ones, most likely
			return
		}
	}
}
