// Package blob keeps immutable objects in a folder or in an S3-compatible bucket.
//
// Errors are faults: not_found for a missing object or upload, invalid for content that does not
// match its size or checksum, conflict for an archived object or one that may not be deleted, exists for one that
// may not be replaced, exhausted for a full disk, and unavailable for everything else. They never contain a secret.
package blob

import (
	"context"
	"errors"
	"io"
	"iter"
	"time"

	"acquired/proto/fault"
)

// MaxParts is the limit on the parts of one upload. All but the last must have at least 5 MiB.
const MaxParts = 10_000

// Store is a set of objects. Keys are relative, slash-separated paths.
type Store interface {
	// Put stores a whole object, or nothing.
	Put(ctx context.Context, key string, body io.Reader, content Content, options Options) error
	// Get reads length bytes from offset. A negative length reads to the end.
	Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error)
	Stat(ctx context.Context, key string) (Object, error)
	// List returns the objects whose keys start with prefix and sort after the key after, in byte
	// order if all keys have their slashes in the same places. It fills only Key, Size and Modified.
	// The size of an object that cannot be examined is -1.
	List(ctx context.Context, prefix, after string) iter.Seq2[Object, error]
	// Delete ignores keys that do not exist. It succeeds only if no version of the objects is left: see IsKept.
	Delete(ctx context.Context, keys ...string) error

	// BeginUpload starts a multipart upload. The object does not exist until Complete.
	BeginUpload(ctx context.Context, key string, options Options) (uploadID string, err error)
	// PutPart stores or replaces one part. Parts are numbered from 1.
	PutPart(ctx context.Context, key, uploadID string, number int, body io.Reader, content Content) error
	// Parts lists the parts that have arrived, in order. For an upload that has ended, some stores list
	// none instead of returning not_found.
	Parts(ctx context.Context, key, uploadID string) ([]Part, error)
	// Complete joins parts that Parts returned. It never replaces an object.
	Complete(ctx context.Context, key, uploadID string, parts []Part) error
	// Abort discards all unfinished uploads to the key, including those whose id was lost.
	Abort(ctx context.Context, key string) error
	// AbortUpload discards one unfinished upload, if it exists.
	AbortUpload(ctx context.Context, key, uploadID string) error

	// Restore asks for an archived object to be readable for some days. It does nothing if the
	// object is readable or is being restored.
	Restore(ctx context.Context, key string, days int) error
}

// Content describes the body of one PUT. The store verifies the checksums that are set.
type Content struct {
	Size        int64
	SHA256, MD5 []byte
}

// Options say how to store an object.
type Options struct {
	// Label is free text of up to 1400 bytes, such as the path of the file.
	Label string
	// Class is an S3 storage class. Empty is the default.
	Class string
	// Exclusive makes a Put fail if the object exists.
	Exclusive bool
}

// Object describes a stored object.
type Object struct {
	Key          string
	Size         int64
	Modified     time.Time
	Label, Class string
	// Archived is set if the object cannot be read until it has been restored.
	Archived bool
}

// Part is one part of an unfinished upload.
type Part struct {
	Number int
	Size   int64
	ETag   string
}

// IsDamaged reports whether an error says that an object does not have the content that was stored.
func IsDamaged(err error) bool {
	f, ok := errors.AsType[*fault.Fault](err)
	return ok && f.Details["damaged"] != ""
}

const detailDangling = "dangling"

// IsDangling reports whether Stat found a dangling symbolic link. The object is missing, but its key is not free.
func IsDangling(err error) bool {
	f, ok := errors.AsType[*fault.Fault](err)
	return ok && f.Details[detailDangling] != ""
}

func damaged(format string, args ...any) error {
	return fault.Conflict.New(format, args...).With("damaged", "true")
}

func unavailable(store string, reason error) error {
	return fault.Unserved(fault.Definite, "store %s is unavailable: %v", store, reason)
}

func notFound(store, key string) *fault.Fault {
	return fault.NotFound.New("store %s has no object or upload %s", store, fault.Quote(key))
}
