package blob

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io"

	"acquired/proto/fault"
)

const (
	// copyPartSize is the smallest part that Copy sends.
	copyPartSize = 16 << 20
	// copyAttempts is how often Copy tries each request while a store is unavailable.
	copyAttempts = 5
)

// Copy copies an object to another key or store, with one part in memory at a time. The copy
// appears only if the source has the size and SHA-256 of want, and the target verifies the checksums of each
// part. If it is cancelled or the store fails, it may leave parts: call Abort on the new key.
func Copy(ctx context.Context, from Store, fromKey string, to Store, toKey string, options Options, want Content) (err error) {
	source, err := from.Stat(ctx, fromKey)
	if err != nil {
		return err
	}
	if source.Size != want.Size {
		return damaged("object %s has %d bytes instead of %d", fromKey, source.Size, want.Size)
	}
	// Parts grow beyond copyPartSize if the object would otherwise need more than MaxParts. An object that fits in
	// one part is sent with a plain Put, and the upload id stays empty.
	id := ""
	buffer := make([]byte, min(want.Size, max(copyPartSize, want.Size/MaxParts+1)))
	if int64(len(buffer)) < want.Size {
		if id, err = to.BeginUpload(ctx, toKey, options); err != nil {
			return err
		}
		defer func() {
			if err != nil {
				_ = to.AbortUpload(ctx, toKey, id) // the original error is more useful
			}
		}()
	}
	sum := sha256.New()
	// The loop runs at least once, so that an empty object is copied too.
	for number, offset := 1, int64(0); number == 1 || offset < want.Size; number++ {
		part := buffer[:min(int64(len(buffer)), want.Size-offset)]
		if err := retry(func() error { return ReadAt(ctx, from, fromKey, part, offset) }); err != nil {
			return err
		}
		sum.Write(part)
		if offset += int64(len(part)); offset == want.Size && !bytes.Equal(sum.Sum(nil), want.SHA256) {
			return damaged("object %s does not match its SHA-256", fromKey)
		}
		content := ContentOf(part)
		if id == "" {
			return retry(func() error { return to.Put(ctx, toKey, bytes.NewReader(part), content, options) })
		}
		if err := retry(func() error { return to.PutPart(ctx, toKey, id, number, bytes.NewReader(part), content) }); err != nil {
			return err
		}
	}
	parts, err := to.Parts(ctx, toKey, id)
	if err != nil {
		return err
	}
	if wanted := (want.Size-1)/int64(len(buffer)) + 1; int64(len(parts)) != wanted {
		return fault.Unserved(fault.Definite, "the copy is incomplete: the store has %d of the %d parts of %s", len(parts), wanted, toKey)
	}
	return to.Complete(ctx, toKey, id, parts)
}

// ReadAt fills p from an offset of an object.
func ReadAt(ctx context.Context, s Store, key string, p []byte, offset int64) error {
	body, err := s.Get(ctx, key, offset, int64(len(p)))
	if err != nil {
		return err
	}
	defer body.Close()
	if _, err = io.ReadFull(body, p); err != nil && fault.KindOf(err) == fault.Internal {
		return fault.Unserved(fault.Definite, "reading %s from the store failed: %v", key, err)
	}
	return err
}

func retry(request func() error) (err error) {
	for range copyAttempts {
		if err = request(); !errors.Is(err, fault.Unavailable) {
			break
		}
	}
	return err
}
