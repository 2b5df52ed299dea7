package engine

import (
	"context"
	"errors"
	"log/slog"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"acquired/server/store/atrest"
)

// RewriteWithKey copies the live keys and values of a checkpoint into the new folder to, with the same disk key, which
// may be nil. The checkpoint's own files also hold overwritten and deleted values, until a compaction happens to reach
// them, but the copy does not. It calls proceed between tables, and stops if that fails. After an error, the caller
// must remove both folders.
func RewriteWithKey(ctx context.Context, from, to string, key *atrest.Key, proceed func() error) (err error) {
	reading := copyOptions(key)
	reading.ReadOnly = true
	source, err := pebble.Open(from, reading)
	if err != nil {
		return describe("open checkpoint", err)
	}
	defer func() { err = errors.Join(err, source.Close()) }()

	writing := copyOptions(key)
	target, err := pebble.Open(to, writing)
	if err != nil {
		return describe("create copy", err)
	}
	defer func() { err = errors.Join(err, target.Close()) }()

	pairs, err := source.NewIter(nil)
	if err != nil {
		return describe("read checkpoint", err)
	}
	defer func() { err = errors.Join(err, pairs.Close()) }()

	// Write the tables directly and ingest them. A flush could not return a full disk as an error.
	table := writing.FS.PathJoin(from, "rewritten")
	for pairs.First(); pairs.Valid() && ctx.Err() == nil; {
		if err := writeTable(pairs, table, writing); err != nil {
			return describe("write copy", err)
		}
		if err := target.Ingest(ctx, []string{table}); err != nil {
			return describe("write copy", err)
		}
		if !pairs.Valid() {
			break
		}
		if err := proceed(); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// copyOptions are for a database that is read or written once, and whose errors are returned.
func copyOptions(key *atrest.Key) *pebble.Options {
	const memoryBytes = 1 << 20
	unopened := &Pebble{disk: private{atrest.NewFS(vfs.Default, key)}, handles: new(handles)}
	o := pebbleOptions(unopened, Config{CacheBytes: memoryBytes, MemTableBytes: memoryBytes, Log: slog.New(slog.DiscardHandler)})
	o.EventListener = &pebble.EventListener{DataCorruption: func(pebble.DataCorruptionInfo) {}}
	o.DisableAutomaticCompactions = true
	return o
}

// writeTable writes the next pairs as one table of the lowest level.
func writeTable(pairs *pebble.Iterator, name string, o *pebble.Options) error {
	file, err := o.FS.Create(name, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	const level = len(tableBytes) - 1
	w := sstable.NewWriter(objstorageprovider.NewFileWritable(file), o.MakeWriterOptions(level, format.MaxTableFormat()))
	for ; pairs.Valid() && int64(w.Raw().EstimatedSize()) < tableBytes[level]; pairs.Next() {
		if err := w.Set(pairs.Key(), pairs.Value()); err != nil {
			return errors.Join(err, w.Close())
		}
	}
	return w.Close()
}
