package server

import (
	"maps"
	"slices"

	"golang.org/x/sys/unix"

	"acquired/fsm/bucket"
	"acquired/fsm/core/command"
	pb "acquired/proto/acquired/v1"
)

// describeEncryption reports the ids of the node's disk keys, and the keys and stores that disk encryption leaves
// unprotected. It returns nil if the node has no disk keys.
func (n *Node) describeEncryption() *pb.DiskEncryption {
	if n.config.DiskKey == nil && n.config.OldDiskKey == nil {
		return nil
	}
	encryption := &pb.DiskEncryption{KeyId: n.config.DiskKey.ID(), OldKeyId: n.config.OldDiskKey.ID()}
	if n.config.DiskKey != nil {
		encryption.ExposedKeys = n.exposedKeys()
		encryption.PlainStores = n.plainFolderStores()
	}
	return encryption
}

// exposedKeys returns the settings whose key files are on the same file system as the data directory. A thief who took
// the disk would get those keys together with the data.
func (n *Node) exposedKeys() (settings []string) {
	for _, setting := range slices.Sorted(maps.Keys(n.config.KeyFiles)) {
		if onSameFileSystem(n.config.KeyFiles[setting], n.config.DataDir) {
			settings = append(settings, setting)
		}
	}
	return settings
}

// onSameFileSystem reports whether two paths are on the same device. It returns false if either is missing, such as a
// key that was unmounted after the node started.
func onSameFileSystem(a, b string) bool {
	var statA, statB unix.Stat_t
	if unix.Stat(a, &statA) != nil || unix.Stat(b, &statB) != nil {
		return false
	}
	return statA.Dev == statB.Dev
}

// plainFolderStores returns the names of the stores that keep unencrypted files in a local folder.
func (n *Node) plainFolderStores() (names []string) {
	v := n.store.View(command.Caller{})
	defer v.Close()
	for _, s := range bucket.Stores(v) {
		if s.Folder && !s.Encrypt {
			names = append(names, s.Name)
		}
	}
	return names
}
