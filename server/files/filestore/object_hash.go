package filestore

import (
	"context"
	"crypto/sha256"
	"hash"
	"io"
	"sync"

	"acquired/proto/fault"
	"acquired/server/files/blob"
)

// maxKeptHashes bounds the objects of one store whose progress a node remembers.
const maxKeptHashes = 1000

// objectVersion identifies the content of an object, because objects are never changed in place.
type objectVersion struct {
	key            string
	size, modified int64
}

// partialHash covers the first bytes of an object.
type partialHash struct {
	sum    hash.Hash
	hashed int64
}

// objectHashes computes the SHA-256 of stored objects. Reading a large object can take longer than a call's
// timeout, so the progress is kept, and each retry continues where the last one stopped.
type objectHashes struct {
	mu   sync.Mutex
	kept map[objectVersion]partialHash
}

// compute returns the SHA-256 of an object.
func (h *objectHashes) compute(ctx context.Context, store blob.Store, object blob.Object) ([]byte, error) {
	version := objectVersion{object.Key, object.Size, object.Modified.UnixNano()}
	progress := h.take(version)
	err := progress.readRest(ctx, store, object)
	sum := progress.sum.Sum(nil)
	h.keep(version, progress)
	return sum, err
}

// take removes and returns the saved progress for an object, so that concurrent calls never share a hash.
func (h *objectHashes) take(version objectVersion) partialHash {
	h.mu.Lock()
	defer h.mu.Unlock()
	progress, ok := h.kept[version]
	if !ok {
		return partialHash{sum: sha256.New()}
	}
	delete(h.kept, version)
	return progress
}

func (h *objectHashes) keep(version objectVersion, progress partialHash) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.kept == nil || len(h.kept) >= maxKeptHashes {
		h.kept = make(map[objectVersion]partialHash)
	}
	if progress.hashed > h.kept[version].hashed {
		h.kept[version] = progress
	}
}

func (p *partialHash) readRest(ctx context.Context, store blob.Store, object blob.Object) error {
	if p.hashed == object.Size {
		return nil
	}
	body, err := store.Get(ctx, object.Key, p.hashed, object.Size-p.hashed)
	if err != nil {
		return err
	}
	defer body.Close()
	const step = 1 << 20 // a folder does not watch the context
	for err == nil && p.hashed < object.Size {
		var n int64
		n, err = io.CopyN(p.sum, body, min(step, object.Size-p.hashed))
		p.hashed += n
		if err == nil {
			err = ctx.Err()
		}
	}
	if p.hashed == object.Size {
		return nil
	}
	if blob.IsDamaged(err) {
		return err
	}
	return fault.Unserved(fault.Definite, "comparing the upload with object %s stopped after %d of %d bytes, and continues when you retry: %v",
		object.Key, p.hashed, object.Size, err)
}
