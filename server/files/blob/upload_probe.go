package blob

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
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
	deleteProbesOlderThan(ctx, s, key)
	return nil
}

// deleteProbe deletes a test object, even if the test has run out of time.
func deleteProbe(ctx context.Context, s Store, key string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	return fault.In("the test object "+key+" could not be deleted", s.Delete(ctx, key))
}

// deleteProbesOlderThan measures ages against a new object, because the store's clock may differ from the
// node's. It ignores errors: other nodes are removing the same objects, and the next test tries again.
func deleteProbesOlderThan(ctx context.Context, s Store, newKey string) {
	var listed []Object
	for object, err := range s.List(ctx, uploadProbePrefix, "") {
		if err != nil || len(listed) == maxListedProbes {
			break
		}
		listed = append(listed, object)
	}
	listed = slices.DeleteFunc(listed, func(o Object) bool { return o.Key == newKey || o.Size < 0 })
	if len(listed) == 0 {
		return
	}
	newest, err := s.Stat(ctx, newKey)
	if err != nil {
		return
	}
	for _, object := range listed {
		if newest.Modified.Sub(object.Modified) > uploadProbeLifetime {
			_ = s.Delete(ctx, object.Key)
		}
	}
}
