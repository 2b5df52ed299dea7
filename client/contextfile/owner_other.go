//go:build !unix

package contextfile

import "io/fs"

func isProvidedByRoot(fs.FileInfo) bool { return false }
