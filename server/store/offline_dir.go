package store

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"acquired/proto/fault"
	"acquired/server/store/datadir"
)

// stoppedDir is the data directory of a stopped node. It may be the only good copy, on a disk that is
// full or read-only, so nothing in it is created or opened for writing.
type stoppedDir struct {
	data       datadir.Dir
	states     *datadir.States
	sharedLock *os.File // nil if the directory has no lock file

	owner      datadir.Owner
	site       siteRecord
	snapshot   datadir.SnapshotRecord
	committed  uint64 // the last index that the node knew to be committed
	quarantine string
	incomplete bool
}

// openStoppedDir locks the directory, and reads everything but the state and the log.
func openStoppedDir(path string) (*stoppedDir, error) {
	d := &stoppedDir{data: datadir.Dir{Path: path}}
	if err := d.checkIsDataDir(); err != nil {
		return nil, err
	}
	if err := d.lock(); err != nil {
		return nil, err
	}
	if err := d.readRecords(); err != nil {
		d.close()
		return nil, fmt.Errorf("data directory %s cannot be saved: %w", path, err)
	}
	return d, nil
}

func (d *stoppedDir) checkIsDataDir() error {
	path := d.data.Path
	entries, err := os.ReadDir(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fault.NotFound.New("data directory %s does not exist", path)
	case err != nil:
		return fmt.Errorf("data directory: %w", err)
	case len(entries) == 0:
		return fault.Invalid.New("data directory %s is empty: is its disk mounted?", path)
	case d.has(datadir.IdentityFile):
		return nil
	case d.has(filepath.Join("data", datadir.IdentityFile)):
		return fault.Invalid.New("%s is not a data directory: did you mean %s?", path, d.data.Join("data"))
	}
	return fault.Invalid.New("%s is not a data directory: it has no %s", path, datadir.IdentityFile)
}

// has reports whether a file exists. If that cannot be determined, it returns true, so that the following
// read reports the error.
func (d *stoppedDir) has(name string) bool {
	_, err := os.Stat(d.data.Join(name))
	return !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, unix.ENOTDIR)
}

// lock prevents an agent from starting on the directory. It takes a shared lock, because NFS grants an
// exclusive lock only on a file that is open for writing.
func (d *stoppedDir) lock() error {
	file, err := os.Open(d.data.Join(datadir.LockFile))
	if errors.Is(err, fs.ErrNotExist) { // an agent would have created it
		return nil
	}
	if err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	err = unix.Flock(int(file.Fd()), unix.LOCK_SH|unix.LOCK_NB)
	if err == nil {
		d.sharedLock = file
		return nil
	}
	file.Close()
	if errors.Is(err, unix.EWOULDBLOCK) {
		return fault.Conflict.New("data directory %s is in use by another process: stop the node first", d.data.Path)
	}
	return fmt.Errorf("lock data directory %s: %w", d.data.Path, err)
}

func (d *stoppedDir) close() {
	if d.sharedLock != nil {
		d.sharedLock.Close()
	}
}

func (d *stoppedDir) readRecords() error {
	var identity datadir.Identity
	if err := d.readJSON(datadir.IdentityFile, &identity); err != nil {
		return err
	}
	d.owner = identity.Owner
	if err := d.readJSON(siteFile, &d.site); err != nil {
		return fmt.Errorf("%w; that file holds no data, so move it away and try again", err)
	}
	reason, err := os.ReadFile(d.data.Join(datadir.QuarantineFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	d.quarantine = strings.TrimSpace(string(reason))
	d.incomplete = d.has(incompleteFile)
	if !d.has(datadir.LogFolder) && !d.has(datadir.OldLogFile) {
		return errors.New("the data directory is damaged: the log is missing")
	}
	if err := d.readCommitMark(); err != nil {
		return err
	}
	return d.readCurrentState()
}

// readJSON decodes a file into value. It does nothing if the file does not exist.
func (d *stoppedDir) readJSON(name string, value any) error {
	if !d.has(name) {
		return nil
	}
	content, err := os.ReadFile(d.data.Join(name))
	if err != nil {
		return err
	}
	if err := json.Unmarshal(content, value); err != nil {
		return fmt.Errorf("%s is damaged: %w", name, err)
	}
	return nil
}

func (d *stoppedDir) readCommitMark() error {
	if !d.has(commitMarkFile) {
		return nil
	}
	file, err := os.Open(d.data.Join(commitMarkFile))
	if err != nil {
		return err
	}
	defer file.Close()
	d.committed, _, err = (&commitMark{file: file}).read()
	return err
}

func (d *stoppedDir) readCurrentState() error {
	current := filepath.Join(datadir.StateFolder, datadir.CurrentFile)
	if !d.has(current) {
		return fmt.Errorf("the data directory is damaged: %s is missing", current)
	}
	content, err := os.ReadFile(d.data.Join(current))
	if err != nil {
		return err
	}
	name := string(content)
	if !filepath.IsLocal(name) || !d.has(filepath.Join(datadir.StateFolder, name, datadir.EngineFolder)) {
		return fmt.Errorf("the data directory is damaged: the state that %s refers to is missing", current)
	}
	d.states = datadir.InspectStates(d.data.Join(datadir.StateFolder), name)
	d.snapshot, _, err = d.states.Record()
	return err
}

// copyTo copies the log, and the engine of the current state.
func (d *stoppedDir) copyTo(ctx context.Context, to *datadir.Dir) error {
	if d.has(datadir.OldLogFile) {
		if err := copyFile(ctx, d.data.Join(datadir.OldLogFile), to.Join(datadir.OldLogFile)); err != nil {
			return err
		}
	}
	if d.has(datadir.LogFolder) {
		if err := copyFiles(ctx, d.data.Join(datadir.LogFolder), to.Join(datadir.LogFolder)); err != nil {
			return err
		}
	}
	return copyFiles(ctx, d.states.EnginePath(d.states.Current()), to.Join(datadir.EngineFolder))
}

// copyFiles copies the files of a directory into a new one. Unlike os.CopyFS, it copies the contents behind
// a symbolic link, because writes through a copied link would change the original.
func copyFiles(ctx context.Context, from, to string) error {
	entries, err := os.ReadDir(from)
	if err != nil {
		return err
	}
	if err := os.Mkdir(to, 0o700); err != nil {
		return err
	}
	for _, entry := range entries {
		if entry.IsDir() { // such as lost+found
			continue
		}
		if err := copyFile(ctx, filepath.Join(from, entry.Name()), filepath.Join(to, entry.Name())); err != nil {
			return err
		}
	}
	return nil
}

func copyFile(ctx context.Context, from, to string) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer source.Close()
	target, err := os.OpenFile(to, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(target, source)
	return errors.Join(err, target.Close())
}
