package blob

import (
	"context"
	"io"
	"iter"
)

// Guarded returns a Store that calls mayChange before every change, and fails with its error.
func Guarded(store Store, mayChange func() error) Store { return guarded{store, mayChange} }

// guarded does not embed its store, so that no new method can bypass mayChange unnoticed.
type guarded struct {
	store     Store
	mayChange func() error
}

func (g guarded) Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error) {
	return g.store.Get(ctx, key, offset, length)
}

func (g guarded) Stat(ctx context.Context, key string) (Object, error) { return g.store.Stat(ctx, key) }

func (g guarded) List(ctx context.Context, prefix, after string) iter.Seq2[Object, error] {
	return g.store.List(ctx, prefix, after)
}

func (g guarded) Parts(ctx context.Context, key, uploadID string) ([]Part, error) {
	return g.store.Parts(ctx, key, uploadID)
}

func (g guarded) Put(ctx context.Context, key string, body io.Reader, content Content, options Options) error {
	if err := g.mayChange(); err != nil {
		return err
	}
	return g.store.Put(ctx, key, body, content, options)
}

func (g guarded) Delete(ctx context.Context, keys ...string) error {
	if err := g.mayChange(); err != nil {
		return err
	}
	return g.store.Delete(ctx, keys...)
}

func (g guarded) BeginUpload(ctx context.Context, key string, options Options) (string, error) {
	if err := g.mayChange(); err != nil {
		return "", err
	}
	return g.store.BeginUpload(ctx, key, options)
}

func (g guarded) PutPart(ctx context.Context, key, uploadID string, number int, body io.Reader, content Content) error {
	if err := g.mayChange(); err != nil {
		return err
	}
	return g.store.PutPart(ctx, key, uploadID, number, body, content)
}

func (g guarded) Complete(ctx context.Context, key, uploadID string, parts []Part) error {
	if err := g.mayChange(); err != nil {
		return err
	}
	return g.store.Complete(ctx, key, uploadID, parts)
}

func (g guarded) Abort(ctx context.Context, key string) error {
	if err := g.mayChange(); err != nil {
		return err
	}
	return g.store.Abort(ctx, key)
}

func (g guarded) AbortUpload(ctx context.Context, key, uploadID string) error {
	if err := g.mayChange(); err != nil {
		return err
	}
	return g.store.AbortUpload(ctx, key, uploadID)
}

func (g guarded) Restore(ctx context.Context, key string, days int) error {
	if err := g.mayChange(); err != nil {
		return err
	}
	return g.store.Restore(ctx, key, days)
}
