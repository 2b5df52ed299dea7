package filestore

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io"

	"acquired/proto/fault"
	"acquired/server/files/blob"
)

// Occupant describes the object, if any, that already exists at the key to which a file is being uploaded.
type Occupant int

const (
	// Vacant means that there is no object.
	Vacant Occupant = iota
	// SameContent means that the object equals the file, usually because an earlier attempt stored it.
	SameContent
	// OtherContent means that the object differs, so another copy of the cluster wrote it: a clone or, if this
	// cluster is the clone, the original. A dangling symbolic link also counts.
	OtherContent
)

// maxSmallObject is the size up to which an object is read in one piece.
const maxSmallObject = 16 << 20

// OccupantOf compares the object at a key with the file that is to be stored there. It reads the object
// unless its size or label decides. If it runs out of time for a large one, the next call continues.
func (o *Opened) OccupantOf(ctx context.Context, key, path string, want blob.Content) (Occupant, error) {
	object, err := o.Stat(ctx, key)
	if blob.IsDangling(err) {
		return OtherContent, nil
	}
	if errors.Is(err, fault.NotFound) {
		return Vacant, nil
	}
	if err != nil {
		return Vacant, err
	}
	isSame, err := o.hasContent(ctx, object, path, want)
	switch {
	case err != nil && !blob.IsDamaged(err): // another cluster's key makes an object look damaged
		return Vacant, err
	case isSame:
		return SameContent, nil
	}
	return OtherContent, nil
}

func (o *Opened) hasContent(ctx context.Context, object blob.Object, path string, want blob.Content) (bool, error) {
	label := ParseLabel(object.Label)
	// An object whose label names another path was uploaded as a different file. If the label has no checksum, the
	// path decides for an archived object, and avoids reading a large object that is not ours.
	mayBeOurs := label.Path == "" || label.Path == path
	switch {
	case object.Size != want.Size:
		return false, nil
	case label.SHA256 != nil:
		return bytes.Equal(label.SHA256, want.SHA256), nil
	case object.Archived: // it cannot be read
		return mayBeOurs, nil
	case object.Size > maxSmallObject && !mayBeOurs:
		return false, nil
	case object.Size > maxSmallObject:
		sum, err := o.hashes.compute(ctx, o, object)
		return err == nil && bytes.Equal(sum, want.SHA256), err
	}
	content := make([]byte, object.Size)
	if err := blob.ReadAt(ctx, o, object.Key, content, 0); err != nil {
		return false, err
	}
	sum := sha256.Sum256(content)
	return bytes.Equal(sum[:], want.SHA256), nil
}

// putOnce stores a new object. A retry succeeds without writing it again.
func (t *Tier) putOnce(ctx context.Context, u Upload, body io.Reader) error {
	refusal := t.Put(ctx, u.Key, body, u.Content, blob.Options{Label: u.Label, Class: t.Class, Exclusive: true})
	if !errors.Is(refusal, fault.Exists) {
		return refusal
	}
	occupant, err := t.OccupantOf(ctx, u.Key, ParseLabel(u.Label).Path, u.Content)
	if err != nil || occupant == SameContent {
		return err
	}
	return refusal
}
