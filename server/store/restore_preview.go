package store

import (
	"context"
	"io"

	"acquired/proto/fault"
)

// PreviewRestore takes the steps of Restore up to the installation, and then deletes the adapted state.
// It pauses no writes. Unlike a restore, it is refused rather than leave the disk low on space.
func (s *Store) PreviewRestore(ctx context.Context, receive func(io.Writer) error, adapt AdaptFunc) error {
	upload := &reservingWriter{store: s}
	b, err := s.receiveBackup(func(file io.Writer) error {
		upload.file = file
		return receive(upload)
	}, adapt)
	if err != nil {
		upload.release()
		return err
	}
	done := b.start(ctx, func(ctx context.Context) error {
		defer upload.release()
		return b.preview(ctx)
	})
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return fault.Unserved(fault.Definite, "the call timed out or was cancelled before the preview finished")
	}
}

func (b *backup) preview(ctx context.Context) error {
	if err := b.open(ctx); err != nil {
		return err
	}
	if err := b.store.checkTimeForRestore(); err != nil {
		return err
	}
	return b.adaptToCluster(ctx)
}

// reservingWriter stores an archive, and reserves as much space again for its extraction. It fails before
// the previews in progress could make the disk low, which would stop the cluster's writes.
type reservingWriter struct {
	store    *Store
	file     io.Writer
	reserved int64
}

func (w *reservingWriter) Write(chunk []byte) (int, error) {
	s := w.store
	size := int64(len(chunk))
	w.reserved += size
	reservedByAll := s.space.reserved.Add(size)
	if !s.hasRoomFor(uint64(reservedByAll + size)) {
		minFree := s.diskRoom().minFree(s.config.Limits.MinFreeBytes)
		return 0, fault.Exhausted.New("%s has too little disk space for a preview, which needs twice the snapshot's size and must leave %d MiB free",
			s.config.Node, minFree>>20)
	}
	return w.file.Write(chunk)
}

func (w *reservingWriter) release() { w.store.space.reserved.Add(-w.reserved) }
