package filestore

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"hash"
	"io"

	"acquired/proto/fault"
	"acquired/server/files/blob"
)

// These texts describe the kinds of damage to an object. The replicated state stores them.
const (
	Missing       = "missing from the store"
	WrongSize     = "the size in the store is wrong"
	WrongChecksum = "the content in the store does not match its checksum"
)

// maxCheckedFirst is the size up to which a node verifies a whole object before it serves a range of it, or
// redirects to it. The checksum covers only the whole object, so in those cases a larger object has only its size
// checked.
const maxCheckedFirst = 4 << 20

// A Reader reads an object, and checks it against the size and SHA-256 of its Download. If it is read from
// its start to its end, it withholds the last bytes unless the checksum matches. It reports damage to
// Registry.Damaged, and returns an error for which DamageOf is not empty.
type Reader struct {
	ctx    context.Context
	tier   *Tier
	key    string
	size   int64
	sha256 []byte

	offset int64
	// body is opened at the first read after a seek.
	body io.ReadCloser
	// sum covers the first hashed bytes.
	sum    hash.Hash
	hashed int64
	damage error
}

// Read opens an object for reading. It refuses one that is missing, archived or of the wrong size. All
// bytes that a node serves pass through it.
func (t *Tier) Read(ctx context.Context, d Download) (*Reader, error) {
	if err := t.Ready(ctx); err != nil {
		return nil, err
	}
	r := &Reader{ctx: ctx, tier: t, key: d.Key, size: d.Size, sha256: d.SHA256, sum: sha256.New()}
	object, err := t.Stat(ctx, d.Key)
	switch {
	case err != nil:
		return nil, r.explain(err)
	case object.Size != r.size:
		return nil, r.fail(WrongSize)
	case object.Archived:
		return nil, fault.Conflict.New("the file is archived, and must be restored first")
	}
	return r, nil
}

// Check is for an object that the client will read from the store itself. It checks the size, and the
// checksum of a small object.
func (t *Tier) Check(ctx context.Context, d Download) error {
	r, err := t.Read(ctx, d)
	if err != nil {
		return err
	}
	defer r.Close()
	return r.checkIfSmall()
}

func (r *Reader) checkIfSmall() error {
	if r.size > maxCheckedFirst {
		return nil
	}
	return r.Verify()
}

// Verify reads an object that was just opened to its end, and rewinds it.
func (r *Reader) Verify() error {
	if _, err := io.Copy(io.Discard, r); err != nil {
		return err
	}
	_, err := r.Seek(0, io.SeekStart)
	return err
}

// Read implements io.Reader.
func (r *Reader) Read(p []byte) (n int, err error) {
	if err := cmp.Or(r.damage, r.ctx.Err()); err != nil {
		return 0, err
	}
	if r.offset >= r.size {
		return 0, io.EOF
	}
	if r.body == nil {
		body, err := r.tier.Get(r.ctx, r.key, r.offset, r.size-r.offset)
		if err != nil {
			return 0, r.explain(err)
		}
		r.body = body
	}
	if r.offset == 0 {
		r.sum.Reset()
		r.hashed = 0
	}
	n, err = r.body.Read(p)
	if r.hashed == r.offset {
		r.sum.Write(p[:n])
		r.hashed += int64(n)
	}
	r.offset += int64(n)
	switch {
	case r.hashed == r.size && !bytes.Equal(r.sum.Sum(nil), r.sha256):
		return 0, r.fail(WrongChecksum)
	case err == io.EOF && r.offset < r.size:
		return 0, io.ErrUnexpectedEOF
	case err != nil && err != io.EOF:
		return 0, r.explain(err)
	}
	return n, err
}

// Seek implements io.Seeker.
func (r *Reader) Seek(offset int64, whence int) (int64, error) {
	switch whence {
	case io.SeekCurrent:
		offset += r.offset
	case io.SeekEnd:
		offset += r.size
	}
	if offset < 0 {
		return 0, errors.New("cannot seek before the start of an object")
	}
	if offset != r.offset {
		r.Close()
	}
	r.offset = offset
	return offset, nil
}

// Close implements io.Closer.
func (r *Reader) Close() error {
	if r.body != nil {
		r.body.Close()
		r.body = nil
	}
	return nil
}

// explain classifies an error from the store. It reports damage if the object is corrupt, or is missing although
// the store is available. Otherwise it returns the error that shows the store to be failing.
func (r *Reader) explain(err error) error {
	switch {
	case blob.IsDamaged(err):
		return r.fail(WrongChecksum)
	case !errors.Is(err, fault.NotFound):
		return err
	}
	if err := r.tier.CheckPresent(r.ctx); err != nil {
		return err
	}
	return r.fail(Missing)
}

func (r *Reader) fail(damage string) error {
	r.tier.registry.Damaged(r.ctx, r.tier, r.key, damage)
	r.damage = fault.Conflict.New("the file is damaged (%s): restore it from a backup of the store, or upload it again", damage).With("damaged", damage)
	return r.damage
}

// DamageOf returns what a Reader found wrong with an object, or "" for any other error.
func DamageOf(err error) string {
	if f, ok := errors.AsType[*fault.Fault](err); ok {
		return f.Details["damaged"]
	}
	return ""
}
