package server

import (
	"acquired/server/store"
	"acquired/server/store/atrest"
)

// DiskKey encrypts the state and the log of one node. Create it with ParseDiskKey. A nil *DiskKey means
// no encryption.
type DiskKey = atrest.Key

// ParseDiskKey reads the content of a key file: 64 hex digits. Its error never quotes the text.
func ParseDiskKey(text []byte) (*DiskKey, error) { return atrest.ParseKey(text) }

// NeededDiskKeys returns the ids of the keys that a data directory is encrypted with: two during a
// rotation, and none if it is plain or cannot be read. The node may be running.
func NeededDiskKeys(dir string) []string { return store.NeededDiskKeys(dir) }
