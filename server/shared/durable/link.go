package durable

import (
	"errors"
	"io/fs"
	"os"
)

// LinkNew links a regular file to a new name, and fails if that name is in use. Afterwards the caller
// removes the temporary name, which may already be gone, and syncs the directory.
func LinkNew(temporary, name string) error {
	return linkNew(os.Link, temporary, name)
}

func linkNew(link func(from, to string) error, temporary, name string) error {
	err := link(temporary, name)
	if err != nil && !isSameFile(temporary, name) { // NFS can report an error for a link that it has made
		return err
	}
	// BeeGFS can be set to create a symbolic link instead, which would dangle without the temporary name.
	// Comparing inode numbers cannot detect that: on some FUSE mounts they differ between hard links.
	info, err := os.Lstat(name)
	if err != nil {
		return err
	}
	if info.Mode()&fs.ModeSymlink == 0 {
		return nil
	}
	err = os.Rename(temporary, name)
	if err != nil {
		return errors.Join(err, os.Remove(name))
	}
	return nil
}

func isSameFile(a, b string) bool {
	first, errFirst := os.Stat(a)
	second, errSecond := os.Stat(b)
	return errFirst == nil && errSecond == nil && os.SameFile(first, second)
}
