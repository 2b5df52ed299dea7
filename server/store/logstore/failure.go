package logstore

import (
	"errors"
	"fmt"
	"runtime/debug"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	bbolterrors "go.etcd.io/bbolt/errors"
)

// ErrDamaged means that a file is corrupt.
var ErrDamaged = errors.New("the file is damaged")

var errClosed = errors.New("log store is closed")

// guard calls do, and converts a panic or memory fault into ErrDamaged. On a corrupt file, bbolt may panic or
// read past the end of its memory map. A fault also occurs when the disk cannot read a mapped page.
//
// guard cannot catch panics in bbolt's own goroutines. bbolt starts one to open a file, which checkFile makes
// safe, and one to roll back a failed commit, where a corrupt file stops the process without a message.
func guard(do func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("%w: %v", ErrDamaged, r)
		}
	}()
	return do()
}

// checkFatal returns the errors that callers expect: "not found" and "closed". It does not wrap them, because
// Raft compares them by identity or by text. Any other error stops the process.
func (s *Store) checkFatal(operation string, err error) error {
	switch {
	case errors.Is(err, raft.ErrLogNotFound), errors.Is(err, raftboltdb.ErrKeyNotFound):
		return err
	case errors.Is(err, bbolterrors.ErrDatabaseNotOpen), errors.Is(err, errClosed):
		return errClosed
	}
	return s.fail(fmt.Errorf("log store %s: %s: %w", s.path, operation, err))
}

// fail calls Config.Fatal with the store's first error. It never returns, and has a result only so that callers
// can use it in a return statement.
func (s *Store) fail(err error) error {
	s.failure.CompareAndSwap(nil, &err)
	err = *s.failure.Load()
	s.fatal(err)
	panic(fmt.Errorf("log store: the Fatal callback returned instead of stopping the process, after this error: %w", err))
}

// stopIfFailed prevents any use of a failed store while the process is exiting.
func (s *Store) stopIfFailed() {
	if err := s.failure.Load(); err != nil {
		s.fail(*err)
	}
}
