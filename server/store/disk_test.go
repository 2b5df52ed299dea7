package store

import (
	"testing"

	"golang.org/x/sys/unix"
)

func TestBlocksReservedForRoot(t *testing.T) {
	const ext4, btrfs = 0xef53, 0x9123683e
	for name, test := range map[string]struct {
		stat unix.Statfs_t
		want uint64
	}{
		"ext4 with space for everyone": {unix.Statfs_t{Type: ext4, Bfree: 64_096, Bavail: 10_000}, 50_000},
		"ext4 that users have filled":  {unix.Statfs_t{Type: ext4, Bfree: 54_096}, 50_000},
		"ext4 that root has filled":    {unix.Statfs_t{Type: ext4, Bfree: 4096}, 0},
		"small ext4 that is full":      {unix.Statfs_t{Type: ext4, Bfree: 2048}, 0},
		"another file system":          {unix.Statfs_t{Type: btrfs, Bfree: 54_096}, 0},
	} {
		if got := blocksReservedForRoot(&test.stat); got != test.want {
			t.Errorf("%s: got %d blocks, want %d", name, got, test.want)
		}
	}
}
