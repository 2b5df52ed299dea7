//go:build unix

package pki

import (
	"io/fs"
	"os"
	"slices"
	"syscall"
)

// IsKeyExposed reports whether a node's key file is open to anyone but its owner and one of this
// process's groups. Kubernetes gives such a group access to every file in a volume.
func IsKeyExposed(file fs.FileInfo) bool {
	forbidden := fs.FileMode(0o077)
	stat, ok := file.Sys().(*syscall.Stat_t)
	if ok && isOwnGroup(int(stat.Gid)) {
		forbidden = 0o007
	}
	return file.Mode()&forbidden != 0
}

func isOwnGroup(id int) bool {
	others, _ := os.Getgroups() // an error only makes the check stricter
	return id == os.Getegid() || slices.Contains(others, id)
}
