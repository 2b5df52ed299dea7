package books

import (
	"errors"
	"io"
	"io/fs"
	"os"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/command/ledger/journal"
	"acquired/proto/fault"
	"acquired/server/shared/durable"
)

// exportFile is the destination of an export.
type exportFile struct {
	w io.Writer
	// file is nil for standard output. Its first size bytes are complete pages.
	file *os.File
	size int64
	// format is the format of the existing contents, or nil for a new file.
	format journal.Format
	// fresh is set if this export created the file.
	fresh bool
}

// openExport creates the file. If resume is set, the file may exist, and is opened for reading and appending.
func openExport(path string, resume bool) (*exportFile, error) {
	mode := os.O_RDWR | os.O_CREATE
	if !resume {
		mode |= os.O_EXCL
	}
	file, err := os.OpenFile(path, mode, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return nil, cli.WithHint(fault.Exists.New("%s already exists", path), "to append to it, use --after")
	}
	if err != nil {
		return nil, &cli.UsageError{Err: err}
	}
	size, err := file.Seek(0, io.SeekEnd)
	if err != nil {
		return nil, errors.Join(&cli.UsageError{Err: err}, file.Close())
	}
	return &exportFile{w: file, file: file, size: size, fresh: !resume}, nil
}

// write writes a page.
func (f *exportFile) write(page []byte) error {
	if _, err := f.w.Write(page); err != nil {
		return err
	}
	f.size += int64(len(page))
	return nil
}

// close closes the file, and returns the export's error err or its own. After a failed export it first
// truncates any incomplete page, and removes a new file that is empty.
func (f *exportFile) close(err error) error {
	if f.file == nil {
		return err
	}
	if err != nil {
		_ = f.file.Truncate(f.size)
	}
	if err != nil && f.fresh && f.size == 0 {
		_ = os.Remove(f.file.Name())
	}
	return durable.Close(f.file, err)
}
