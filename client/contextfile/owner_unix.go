//go:build unix

package contextfile

import (
	"io/fs"
	"os"
	"syscall"
)

// isProvidedByRoot reports whether root owns the file, and this process runs as another user.
func isProvidedByRoot(file fs.FileInfo) bool {
	stat, ok := file.Sys().(*syscall.Stat_t)
	return ok && stat.Uid == 0 && os.Geteuid() != 0
}
