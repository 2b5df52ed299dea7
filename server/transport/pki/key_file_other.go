//go:build !unix

package pki

import "io/fs"

// IsKeyExposed reports whether a node's key file is open to anyone but its owner.
func IsKeyExposed(file fs.FileInfo) bool { return file.Mode()&0o077 != 0 }
