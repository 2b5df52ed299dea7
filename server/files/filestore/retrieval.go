package filestore

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"sync"
	"time"

	"acquired/fsm/bucket"
	"acquired/proto/fault"
	"acquired/server/files/blob"
)

// A tier stores files in one S3 storage class, which may be an archive such as Glacier. Before a tier accepts
// files, this file proves that objects can be retrieved from its class. It writes a test object, restores it if it
// is archived, reads it back, and records the success in a second object whose key ends in ".ok".

// retrievalDays is how long the test object stays readable once it is back.
const retrievalDays = 7

// retrievals remembers the latest result of CheckRetrieval for each storage class.
type retrievals struct {
	mu      sync.Mutex
	results map[string]retrieval
}

type retrieval struct {
	checked time.Time
	err     error
}

// Accepts is like Writable, but also refuses a tier that has not passed the retrieval test. Call it before storing
// a file.
func (t *Tier) Accepts(ctx context.Context) error {
	if err := t.Writable(ctx); err != nil {
		return err
	}
	return t.CheckRetrieval(ctx, t.Tier)
}

// CheckRetrieval returns nil once a test object has been read back from a tier's storage class. Retrieval from an
// archive takes hours, so each call advances the test, whose progress is kept in the store itself.
func (o *Opened) CheckRetrieval(ctx context.Context, tier bucket.Tier) error {
	if tier.Class == "" {
		return nil
	}
	r := &o.retrievals
	r.mu.Lock()
	last, ok := r.results[tier.Name]
	r.mu.Unlock()
	if ok && (last.err == nil || time.Since(last.checked) < healthLifetime) {
		return last.err
	}
	err := Down(o.Record.Name, o.testRetrieval(ctx, tier))
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.results == nil {
		r.results = make(map[string]retrieval)
	}
	r.results[tier.Name] = retrieval{time.Now(), err}
	return err
}

// IsRetrieving reports whether an error from CheckRetrieval only means that the test object is still being
// restored.
func IsRetrieving(err error) bool {
	f, ok := errors.AsType[*fault.Fault](err)
	return ok && f.Details["retrieving"] != ""
}

func (o *Opened) testRetrieval(ctx context.Context, tier bucket.Tier) error {
	// The key includes the endpoint and bucket, so that a copy of the bucket in another service is tested again.
	id := sha256.Sum256([]byte(o.Record.Endpoint + " " + o.Record.Bucket + " " + tier.Class))
	key := fmt.Sprintf("probe/retrieval-%x", id[:8])
	proof, content := key+".ok", []byte(key)
	object, err := o.Stat(ctx, key)
	if errors.Is(err, fault.NotFound) {
		if err := o.Put(ctx, key, bytes.NewReader(content), blob.ContentOf(content), blob.Options{Class: tier.Class}); err != nil {
			return err
		}
		object, err = o.Stat(ctx, key)
	}
	if err != nil {
		return err
	}
	if object.Archived && tier.Wait == 0 {
		return fault.Conflict.New("tier %s archives its files, so its retrieval time is required, as in --tier %s=%s:12h", tier.Name, tier.Name, tier.Class)
	}
	if _, err := o.Stat(ctx, proof); !errors.Is(err, fault.NotFound) {
		return err
	}
	if object.Archived {
		if err := o.Restore(ctx, key, retrievalDays); err != nil {
			return fault.Conflict.New("tier %s cannot be used, because the store failed to retrieve a test object from storage class %s: %v", tier.Name, tier.Class, err)
		}
		return fault.Conflict.New("tier %s cannot accept files until a test object has been retrieved from it, which takes about %s", tier.Name, time.Duration(tier.Wait)).
			With("retrieving", "true")
	}
	switch got, err := blob.ReadRange(ctx, o, key, 0, -1); {
	case errors.Is(err, fault.Unavailable):
		return err
	case err != nil || !bytes.Equal(got, content):
		return fault.Conflict.New("tier %s cannot be used, because a test object cannot be read back from storage class %s", tier.Name, tier.Class)
	}
	return o.Put(ctx, proof, bytes.NewReader(content), blob.ContentOf(content), blob.Options{})
}
