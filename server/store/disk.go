package store

import (
	"os"
	"path/filepath"
	"strings"
	"sync"

	"golang.org/x/sys/unix"

	"acquired/server/store/datadir"
	"acquired/server/store/engine"
)

// disk is the free space and total size, in bytes, of the file system that holds the data directory.
type disk struct {
	free, size uint64
	// reserved is further space that only root can use. It is zero for other users.
	reserved uint64
}

// diskRoom measures the file system. It returns zeros if the measurement fails.
func (s *Store) diskRoom() disk {
	var stat unix.Statfs_t
	if err := unix.Statfs(s.data.Path, &stat); err != nil {
		return disk{}
	}
	block := uint64(stat.Bsize)
	room := disk{free: stat.Bavail * block, size: stat.Blocks * block}
	if isSystemRoot() {
		room.reserved = blocksReservedForRoot(&stat) * block
	}
	return room
}

// blocksReservedForRoot returns the blocks that root can still write on ext2, ext3 or ext4 when df shows none.
// On other file systems, the difference between free and available blocks may be usable by nobody.
func blocksReservedForRoot(stat *unix.Statfs_t) uint64 {
	const (
		extMagic = 0xef53
		// ext4 keeps up to this many blocks for its own metadata, even from root.
		metadataBlocks = 4096
	)
	if stat.Type != extMagic || stat.Bfree < stat.Bavail+metadataBlocks {
		return 0
	}
	return stat.Bfree - stat.Bavail - metadataBlocks
}

// isSystemRoot reports whether the file system sees this process as root, which it does not in a rootless container.
var isSystemRoot = sync.OnceValue(func() bool {
	userMap, err := os.ReadFile("/proc/self/uid_map")
	if err != nil || os.Geteuid() != 0 {
		return false
	}
	ids := strings.Fields(string(userMap)) // the first user inside, the same user outside, and a count
	return len(ids) >= 2 && ids[0] == "0" && ids[1] == "0"
})

// logBytes is the size of the files of the log.
func (s *Store) logBytes() (sum uint64) {
	files, _ := filepath.Glob(s.data.Join(filepath.Join(datadir.LogFolder, "*"))) // The pattern is good.
	for _, path := range append(files, s.data.Join(datadir.OldLogFile)) {
		if info, err := os.Stat(path); err == nil {
			sum += uint64(info.Size())
		}
	}
	return sum
}

// stateBytes returns the size of the state on disk.
func (s *Store) stateBytes() (size uint64) {
	s.engine.use(func(e *engine.Pebble) { size = uint64(e.Metrics().DiskBytes) })
	return size
}
