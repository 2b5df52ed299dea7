package backup

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"acquired/server/shared/durable"
)

// A Destination stores backup files by name, in a local directory or an S3 bucket.
type Destination interface {
	// put stores all of the content, or nothing if reading it fails.
	put(ctx context.Context, name string, content io.Reader) error
	open(ctx context.Context, name string) (io.ReadCloser, error)
	// list returns the names that start with a prefix.
	list(ctx context.Context, prefix string) ([]string, error)
	// remove succeeds only if no version of the file is left. If a bucket refuses, blob.IsKept is true for the error.
	remove(ctx context.Context, name string) error

	// listHidden is list for the files that seem deleted, but of which a bucket still has a version. If a bucket has
	// versions and refuses to list them, blob.IsKept is true for the error.
	listHidden(ctx context.Context, prefix string) ([]string, error)
	// openHidden opens a file that listHidden has returned.
	openHidden(ctx context.Context, name string) (io.ReadCloser, error)
}

// folder is a local directory.
type folder string

const (
	partialFiles = ".acquired-*.partial"
	// A partial file that has not grown for this long was left by a process that was killed.
	abandonedAfter = 6 * stallTimeout
)

func (f folder) put(_ context.Context, name string, content io.Reader) error {
	if err := f.prepare(); err != nil {
		return err
	}
	file, err := os.CreateTemp(string(f), partialFiles)
	if err != nil {
		return err
	}
	partial := file.Name()
	_, err = io.Copy(file, content)
	if err = durable.Close(file, err); err == nil {
		err = os.Rename(partial, filepath.Join(string(f), name))
	}
	if err != nil {
		return errors.Join(err, os.Remove(partial))
	}
	return durable.SyncFolder(string(f))
}

// prepare creates the directory, or deletes the abandoned partial files in it.
func (f folder) prepare() error {
	entries, err := os.ReadDir(string(f))
	if errors.Is(err, os.ErrNotExist) {
		if err := os.MkdirAll(string(f), 0o700); err != nil {
			return err
		}
		return durable.SyncFolder(filepath.Dir(filepath.Clean(string(f))))
	}
	for _, entry := range entries {
		if partial, _ := filepath.Match(partialFiles, entry.Name()); !partial {
			continue
		}
		// Info fails if another process has just finished the file.
		if info, infoErr := entry.Info(); infoErr == nil && time.Since(info.ModTime()) > abandonedAfter {
			err = errors.Join(err, os.Remove(filepath.Join(string(f), entry.Name())))
		}
	}
	return err
}

func (f folder) open(_ context.Context, name string) (io.ReadCloser, error) {
	return os.Open(filepath.Join(string(f), name))
}

func (f folder) list(_ context.Context, prefix string) (names []string, err error) {
	entries, err := os.ReadDir(string(f))
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), prefix) {
			names = append(names, entry.Name())
		}
	}
	return names, err
}

func (f folder) remove(_ context.Context, name string) error {
	return os.Remove(filepath.Join(string(f), name))
}

func (folder) listHidden(context.Context, string) ([]string, error) { return nil, nil }

func (f folder) openHidden(ctx context.Context, name string) (io.ReadCloser, error) {
	return f.open(ctx, name)
}
