package drive

import (
	"cmp"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// fileMode is the type of file that a download creates from a version. Only requests from format 4 on can set it.
type fileMode uint8

const (
	// modeUnset is a regular file whose uploader specified no mode.
	modeUnset fileMode = iota
	modeRegular
	modeExecutable
	// modeSymlink is a symbolic link, whose content is its target. Clients without support for links see a small
	// text file.
	modeSymlink
)

// maxSymlinkTarget is Linux's limit, in bytes.
const maxSymlinkTarget = 4095

func (m *fileMode) fields(f kv.Fields) kv.Fields { return f.Uint8((*uint8)(m)) }

func modeOf(u *pb.NewUpload) fileMode {
	switch {
	case u.Symlink:
		return modeSymlink
	case u.Executable == nil:
		return modeUnset
	case *u.Executable:
		return modeExecutable
	}
	return modeRegular
}

func checkMode(u *pb.NewUpload) error {
	switch {
	case !u.Symlink:
		return nil
	case u.GetExecutable():
		return fault.Invalid.New("%s cannot be both a symbolic link and executable", u.Path)
	case u.Size < 1 || u.Size > maxSymlinkTarget:
		return fault.Invalid.New("%s: the target of a symbolic link must be 1 to %d bytes long, but has %d bytes", u.Path, maxSymlinkTarget, u.Size)
	}
	return nil
}

// inheritFrom returns the mode of a new version, given the previous version's mode. A script stays executable when
// it is edited with a client that does not support modes.
func (m fileMode) inheritFrom(previous fileMode) fileMode {
	if m == modeUnset && previous == modeExecutable {
		return modeExecutable
	}
	return m
}

// canBecome reports whether a version's mode can be changed in place. A symbolic link and a regular file are
// different versions even if their bytes are the same.
func (m fileMode) canBecome(other fileMode) bool {
	return other == modeUnset || (m == modeSymlink) == (other == modeSymlink)
}

// updateAttributes copies the mode and modification time of a skipped upload to the unchanged file, so that the
// next upload can skip the file without reading it.
func updateAttributes(tx *command.Tx, file *item, req *pb.NewUpload) {
	v := file.current
	v.mode = modeOf(req)
	v.modified = cmp.Or(req.ModifiedUnixNanos, v.modified)
	if v.mode == modeUnset || v == file.current {
		return
	}
	file.current = v
	versions.Put(tx.Tx, v)
	items.Put(tx.Tx, *file)
}
