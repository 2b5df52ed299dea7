package filestore

import (
	"context"
	"strings"

	"acquired/proto/fault"
	"acquired/server/files/blob"
)

// A cluster whose voters all have new addresses may be a clone. A clone shares its file stores with the original
// cluster, so it must not delete objects until an operator resumes deletions. This file enforces that pause.

// DeletionsPaused reports whether the cluster may be a clone, whose original still needs the objects.
func (r *Registry) DeletionsPaused() bool { return r.config.DeletionsPaused() }

// CheckMayDelete returns a conflict while deletions are paused.
func (o *Opened) CheckMayDelete() error {
	if !o.registry.DeletionsPaused() {
		return nil
	}
	return fault.Conflict.New("deletions from store %s are paused because all voters have new addresses: see `acquired cluster resume --dry-run`", o.Record.Name)
}

// Delete refuses all but test objects while deletions are paused.
func (o *Opened) Delete(ctx context.Context, keys ...string) error {
	for _, key := range keys {
		if err := o.checkMayDeleteKey(key); err != nil {
			return err
		}
	}
	return o.Store.Delete(ctx, keys...)
}

// Abort refuses all but test objects while deletions are paused.
func (o *Opened) Abort(ctx context.Context, key string) error {
	if err := o.checkMayDeleteKey(key); err != nil {
		return err
	}
	return o.Store.Abort(ctx, key)
}

// checkMayDeleteKey lets a cluster remove the objects with which it tests a store.
func (o *Opened) checkMayDeleteKey(key string) error {
	if strings.HasPrefix(key, blob.ProbePrefix) {
		return nil
	}
	return o.CheckMayDelete()
}
