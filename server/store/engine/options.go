package engine

import (
	"os"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// format is Pebble's on-disk format version. A folder is never downgraded, so raise it only when every release
// that may have to open the folder supports the new version. This version protects every byte of a table with a
// checksum, including the footer. The next version adds separate files for values, which we do not use.
const format = pebble.FormatTableFormatV6

const (
	bloomBitsPerKey = 10        // gives a false positive rate of about 1%
	blockBytes      = 16 << 10  // what a lookup reads and unpacks for one key
	indexBlockBytes = 256 << 10 // so that most tables have an index of one level
)

// tableBytes is the target size of a table at each level. Tables stay small because a lookup that misses the cache
// reads a whole table's filter, and because a damage report can name nothing finer than a table.
var tableBytes = [...]int64{4 << 20, 8 << 20, 16 << 20, 32 << 20, 32 << 20, 32 << 20, 32 << 20}

func pebbleOptions(p *Pebble, c Config) *pebble.Options {
	log := logger{p, c.Log}
	events := pebble.TeeEventListener(pebble.MakeLoggingEventListener(log), eventListener(p))
	o := &pebble.Options{
		FS:                 p.disk,
		Lock:               handlesOf(p).lock,
		Logger:             log,
		EventListener:      &events,
		FormatMajorVersion: format,
		DisableWAL:         true, // the Raft log serves as the write-ahead log

		CacheSize:    c.CacheBytes,
		MemTableSize: c.MemTableBytes,
		// Room for bursts: with the default of 2 every flush stops the commits.
		MemTableStopWritesThreshold: 4,
		// Most tables have 32 MiB, so this keeps all files of a 30 GB state open.
		MaxOpenFiles: 1000,

		// A read searches every sublevel of level 0. Even so, with a threshold of 8, ledger statements and lookups
		// of old ids are as fast as with 2, and a ledger transfer uses a fifth less CPU. Commits stop only when
		// compaction is far behind.
		L0CompactionThreshold: 8,
		L0StopWritesThreshold: 24,
		// A large base level, and flushes that are split into several tables, reduce write amplification.
		LBaseMaxBytes:   64 << 20,
		TargetFileSizes: tableBytes,
		FlushSplitBytes: 2 << 20,

		// A second compaction starts only when the first does not keep up. More
		// would take the processors away from the commits.
		CompactionConcurrencyRange: func() (lower, upper int) { return 1, 2 },
		// Deleting many files at once makes other writes to some disks wait.
		TargetByteDeletionRate: 128 << 20,
	}
	// Fast compression where data is rewritten often, zstd where most of it rests.
	o.ApplyCompressionSettings(func() pebble.DBCompressionSettings { return pebble.DBCompressionBalanced })
	// Without columnar blocks, Pebble would write tables of an older version than the constant format allows.
	o.Experimental.EnableColumnarBlocks = func() bool { return true }
	for i := range o.Levels {
		o.Levels[i].BlockSize = blockBytes
		o.Levels[i].IndexBlockSize = indexBlockBytes
		o.Levels[i].FilterPolicy = bloom.FilterPolicy(bloomBitsPerKey)
	}
	o.EnsureDefaults()
	return o
}

// private is a file system whose folders are for the owner only. Pebble would
// let everybody read the folder of a checkpoint.
type private struct{ vfs.FS }

func (p private) MkdirAll(dir string, _ os.FileMode) error { return p.FS.MkdirAll(dir, 0o700) }

func (p private) Unwrap() vfs.FS { return p.FS }
