package store

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"acquired/proto/fault"
	"acquired/server/store/atrest"
	"acquired/server/store/datadir"
	"acquired/server/store/logstore"
)

// noDiskKey is the key id for unencrypted files, in node.json and in messages.
const noDiskKey = "none"

func diskKeyName(key *atrest.Key) string { return cmp.Or(key.ID(), noDiskKey) }

// diskKeysInUse returns the sorted ids of all keys that might encrypt a file in the data directory,
// including noDiskKey. It inspects the files as well as node.json, which can be lost.
func diskKeysInUse(path string) []string {
	dir := datadir.Dir{Path: path}
	identity, _ := dir.ReadIdentity() // opening the directory reports damage
	ids := identity.DiskKeys
	if len(ids) == 0 {
		ids = []string{noDiskKey}
	}
	for _, folder := range datadir.EnginePaths(dir.Join(datadir.StateFolder)) {
		ids = append(ids, atrest.StateKeyIDs(folder)...)
	}
	ids = append(ids, logstore.KeyIDs(dir.Join(datadir.LogFolder))...)
	slices.Sort(ids)
	return slices.Compact(ids)
}

// NeededDiskKeys returns the ids of the keys that are needed to read a data directory.
func NeededDiskKeys(path string) []string { return withoutID(diskKeysInUse(path), noDiskKey) }

func withoutID(ids []string, unwanted string) []string {
	return slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return id == unwanted })
}

// requireDiskKeys selects the keys that a data directory needs. If one is missing, it returns an error that
// ends with the given advice.
func requireDiskKeys(path string, given []*atrest.Key, advice string) (needed []*atrest.Key, err error) {
	var givenIDs []string
	for _, key := range given {
		if key != nil {
			givenIDs = append(givenIDs, key.ID())
		}
	}
	neededIDs := NeededDiskKeys(path)
	for _, id := range neededIDs {
		key, err := atrest.Find(id, given...)
		if err != nil {
			refusal := fault.Invalid.New("data directory %s is encrypted and needs disk key %s, but was given %s: %s",
				path, strings.Join(neededIDs, " and "), cmp.Or(strings.Join(givenIDs, " and "), noDiskKey), advice)
			return nil, refusal.With("missing_disk_key", id)
		}
		needed = append(needed, key)
	}
	return needed, nil
}

// CheckDiskKeys checks that a node can open its data directory with these keys. It changes nothing.
func CheckDiskKeys(path string, key, oldKey *atrest.Key) error {
	const advice = "set disk_key to the key's file; to change the key or turn encryption off, name the previous one in old_disk_key"
	if _, err := requireDiskKeys(path, []*atrest.Key{key, oldKey}, advice); err != nil {
		return err
	}
	dir := datadir.Dir{Path: path}
	oldLog, err := os.Stat(dir.Join(datadir.OldLogFile))
	if key != nil && err == nil && oldLog.Size() > 0 {
		return fault.Invalid.New("cannot encrypt data directory %s: it has a log of format 1 (%s); upgrade the cluster, and restart the node once without disk_key", path, datadir.OldLogFile)
	}
	return nil
}

// applyDiskKey encrypts, re-encrypts or decrypts the state and the log to match Config.DiskKey. The data
// directory must be locked, and its state and log must not be open yet.
func (s *Store) applyDiskKey(ctx context.Context) error {
	key, oldKey := s.config.DiskKey, s.config.OldDiskKey
	if key == nil && oldKey == nil {
		return nil
	}
	c := &atrest.Conversion{Disk: vfs.Default, From: []*atrest.Key{oldKey}, To: key}
	c.Proceed = func() error {
		if s.config.Converting != nil {
			s.config.Converting()
		}
		return ctx.Err()
	}
	inUse := diskKeysInUse(s.data.Path)
	if slices.Equal(inUse, []string{diskKeyName(key)}) {
		// Nothing needs converting, but the previous run may have been killed before it synced node.json.
		// Sync it now, because the operator may destroy the old key after this start.
		return c.SyncFolder(s.data.Path)
	}
	began := time.Now()
	s.log.LogAttrs(ctx, slog.LevelInfo, "converting the data directory", slog.String("disk_key", diskKeyName(key)))
	if err := convertDataDir(c, s.data, s.states.EnginePath(s.states.Current()), inUse); err != nil {
		return err
	}
	s.log.LogAttrs(ctx, slog.LevelInfo, "data directory converted", slog.String("disk_key", diskKeyName(key)),
		slog.Int64("files", c.Files), slog.Int64("bytes", c.Bytes), slog.Duration("took", time.Since(began)))
	return nil
}

// convertDataDir converts the files to the key c.To. node.json lists both the old and the new keys until it
// is done, so that an interrupted conversion can resume.
func convertDataDir(c *atrest.Conversion, dir *datadir.Dir, engineFolder string, inUse []string) error {
	target := diskKeyName(c.To)
	err := recordDiskKeys(c, dir, append(withoutID(inUse, target), target))
	if err == nil {
		err = convertFiles(c, engineFolder, dir.Join(datadir.LogFolder))
	}
	if err == nil {
		err = recordDiskKeys(c, dir, withoutID([]string{target}, noDiskKey))
	}
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		err = fmt.Errorf("%w; nothing is lost: free some disk space, and start the node with the same keys to resume", err)
	}
	if err != nil {
		return fmt.Errorf("convert the data directory to disk key %s: %w", target, err)
	}
	return nil
}

func convertFiles(c *atrest.Conversion, engineFolder, logFolder string) error {
	if err := c.State(engineFolder); err != nil {
		return err
	}
	return logstore.Convert(logFolder, c)
}

// recordDiskKeys durably lists the ids in node.json.
func recordDiskKeys(c *atrest.Conversion, dir *datadir.Dir, ids []string) error {
	if slices.Equal(dir.Identity.DiskKeys, ids) { // skip the write, so that a conversion can resume on a full disk
		return c.SyncFolder(dir.Path)
	}
	dir.Identity.DiskKeys = ids
	content, err := json.Marshal(dir.Identity)
	if err != nil {
		return err
	}
	return c.Replace(dir.Join(datadir.IdentityFile), bytes.NewReader(content), nil)
}

// useOneKey converts the whole copy to a single key. The source can need two, if a key change was
// interrupted.
func (c *offlineCopy) useOneKey(ctx context.Context, needed []*atrest.Key) error {
	if len(needed) == 0 {
		return nil
	}
	c.key = needed[0]
	conversion := &atrest.Conversion{Disk: vfs.Default, From: needed, To: c.key, Proceed: ctx.Err}
	return convertFiles(conversion, c.dir.Join(datadir.EngineFolder), c.dir.Join(datadir.LogFolder))
}
