package logstore

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"

	"acquired/server/shared/durable"
)

// valuesFile is the bbolt file in the log's folder that holds the term and the vote.
const valuesFile = "votes.db"

// partialSuffix marks a folder that is being created or removed.
const partialSuffix = ".partial"

// copyBatchBytes is roughly how much entry data a migration copies in one write.
const copyBatchBytes = 1 << 20

// entryLog stores sealed entries. It is implemented by segments and, for format 1, by raft-boltdb.
type entryLog interface {
	FirstIndex() (uint64, error)
	LastIndex() (uint64, error)
	GetLog(index uint64, log *raft.Log) error
	StoreLogs(logs []*raft.Log) error
	DeleteRange(min, max uint64) error
	Close() error
}

// prepareFolder returns the log's folder, or "" if the log stays in Path. It creates the folder for a new log,
// and moves an existing log there if c.Move is set. An older release cannot find a log in a folder, and refuses
// to start when it has a state but no log.
func prepareFolder(c Config) (folder string, err error) {
	if c.Folder == "" {
		return "", nil
	}
	if err := removeRedundantLog(c); err != nil {
		return "", err
	}
	if _, err := os.Stat(c.Folder); !errors.Is(err, fs.ErrNotExist) {
		return c.Folder, err
	}
	isNew, err := absentOrEmpty(c.Path)
	if err != nil || (!isNew && !c.Move) {
		return "", err
	}
	if err := createFolder(c, isNew); err != nil {
		return "", err
	}
	return c.Folder, removeDurably(c.Path)
}

// removeRedundantLog removes one log if both Path and Folder have one. That happens after a crash during a
// move, or when different releases alternate on a data directory. It only removes a log that was never used or
// that has been copied, and otherwise returns an error.
func removeRedundantLog(c Config) error {
	for _, path := range []string{c.Path, c.Folder} {
		if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
			return nil
		}
	}
	inFile, err := readLogEnd(c, "")
	if err != nil {
		return err
	}
	inFolder, err := readLogEnd(c, c.Folder)
	switch {
	case err != nil:
		return err
	case inFile == logEnd{}, inFile == inFolder:
		return removeDurably(c.Path)
	case inFolder == logEnd{}:
		// Rename it first, because a half-removed folder would look corrupt.
		unused := c.Folder + partialSuffix
		if err := errors.Join(os.RemoveAll(unused), os.Rename(c.Folder, unused)); err != nil {
			return err
		}
		return removeDurably(unused)
	}
	return fmt.Errorf("there are two different logs: this one ends at entry %d, and the one in %s at entry %d; "+
		"move away the one that the node did not use last", inFile.index, c.Folder, inFolder.index)
}

// logEnd summarizes the end of a log, for comparing two logs. It is zero for a log that was never used.
type logEnd struct {
	index, term uint64 // of the last entry
	currentTerm string // as stored
}

func readLogEnd(c Config, folder string) (end logEnd, err error) {
	values, log, err := openLog(c, folder)
	if err != nil {
		return end, err
	}
	defer func() { err = errors.Join(err, log.Close(), values.Close()) }()
	err = guard(func() error {
		term, err := values.Get([]byte("CurrentTerm"))
		if err != nil && !errors.Is(err, raftboltdb.ErrKeyNotFound) {
			return err
		}
		end.currentTerm = string(term)
		end.index, err = log.LastIndex()
		if err != nil || end.index == 0 {
			return err
		}
		var last raft.Log
		err = log.GetLog(end.index, &last)
		end.term = last.Term
		return err
	})
	return end, err
}

func removeDurably(path string) error {
	if err := os.RemoveAll(path); err != nil {
		return err
	}
	return durable.SyncFolder(filepath.Dir(path))
}

// openLog opens the store for the term and the vote, and the store for the entries. If folder is "", both are
// the bbolt file at c.Path.
func openLog(c Config, folder string) (*raftboltdb.BoltStore, entryLog, error) {
	if folder == "" {
		values, err := openFile(c.Path)
		return values, values, err
	}
	path := filepath.Join(folder, valuesFile)
	noValues, err := absentOrEmpty(path)
	if err != nil {
		return nil, nil, err
	}
	var values *raftboltdb.BoltStore
	if !noValues { // opened first, because its lock guards the whole folder
		if values, err = openFile(path); err != nil {
			return nil, nil, err
		}
	}
	log, err := openSegments(folder, c.Key)
	switch {
	case err != nil && noValues:
		return nil, nil, err
	case err != nil:
		return nil, nil, errors.Join(err, values.Close())
	case noValues && log.wasWritten():
		return nil, nil, errors.Join(fmt.Errorf("%w: %s, which holds the term and the vote, is missing or empty", ErrDamaged, valuesFile), log.Close())
	case noValues:
		if values, err = openFile(path); err != nil {
			return nil, nil, errors.Join(err, log.Close())
		}
	}
	if err := trackNewestSegment(log, values); err != nil {
		return nil, nil, errors.Join(err, log.Close(), values.Close())
	}
	return values, log, nil
}

// createFolder atomically creates c.Folder. It holds an empty log if isNew is true, and otherwise a copy of the
// log in c.Path.
func createFolder(c Config, isNew bool) error {
	partial := c.Folder + partialSuffix
	if err := errors.Join(os.RemoveAll(partial), os.Mkdir(partial, 0o700)); err != nil {
		return err
	}
	log, err := createSegments(partial, c.Key)
	if err != nil {
		return err
	}
	if !isNew {
		err = copyLog(c.Path, partial, log)
	}
	if err := errors.Join(err, log.Close()); err != nil {
		return err
	}
	if err := os.Rename(partial, c.Folder); err != nil {
		return err
	}
	return durable.SyncFolder(filepath.Dir(c.Folder))
}

func copyLog(path, folder string, log *segments) error {
	from, err := openFile(path)
	if err != nil {
		return err
	}
	return errors.Join(copyEntries(from, log), from.Close(), copyValues(path, filepath.Join(folder, valuesFile)))
}

// copyEntries verifies the entries and copies them in batches, with their checksums.
func copyEntries(from *raftboltdb.BoltStore, to *segments) error {
	index, err := from.FirstIndex()
	if err != nil {
		return err
	}
	last, err := from.LastIndex()
	if err != nil {
		return err
	}
	var batch []*raft.Log
	for size := 0; index <= last; index++ {
		log := new(raft.Log)
		err := from.GetLog(index, log)
		if errors.Is(err, raft.ErrLogNotFound) {
			continue
		}
		if err != nil {
			return err
		}
		// Verify a copy, because unseal removes the checksum.
		if err := unseal(index, new(*log)); err != nil {
			return err
		}
		batch = append(batch, log)
		size += len(log.Data)
		if size < copyBatchBytes && index < last {
			continue
		}
		if err := to.StoreLogs(batch); err != nil {
			return err
		}
		batch, size = nil, 0
	}
	return nil
}

// copyValues copies the stable store's values, with their checksums, from one bbolt file to another.
func copyValues(from, to string) error {
	values, err := openFile(to)
	if err != nil {
		return err
	}
	old, err := bbolt.Open(from, fileMode, &bbolt.Options{ReadOnly: true, Timeout: lockTimeout})
	if err != nil {
		return errors.Join(err, values.Close())
	}
	err = old.View(func(tx *bbolt.Tx) error { return tx.Bucket([]byte("conf")).ForEach(values.Set) })
	return errors.Join(err, old.Close(), values.Close())
}
