package logstore

import (
	"errors"
	"fmt"

	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

// newestSegmentKey is the stable store's key for the name of the newest non-empty segment. Frame numbers reveal
// a missing segment between two others, but not that the last one is missing.
var newestSegmentKey = []byte("NewestSegment")

// trackNewestSegment checks that the log still has the newest segment that was recorded, and makes it
// record each later one. A release that does not record them leaves an older name, which is harmless.
func trackNewestSegment(l *segments, values *raftboltdb.BoltStore) error {
	var recorded []byte
	err := guard(func() error {
		sealed, err := values.Get(newestSegmentKey)
		if errors.Is(err, raftboltdb.ErrKeyNotFound) {
			return nil
		}
		if err == nil {
			recorded, err = unsealValue(newestSegmentKey, sealed)
		}
		return err
	})
	if err != nil {
		return err
	}
	// Names have a fixed width, so they sort like their frame numbers.
	if segmentName(l.number) <= string(recorded) {
		return fmt.Errorf("%w: the newest log file, %s, is missing or empty", ErrDamaged, recorded)
	}
	l.recordNewest = func(name string) error {
		return values.Set(newestSegmentKey, sealValue(newestSegmentKey, []byte(name)))
	}
	if name := l.writing().name; l.offset > 0 && name != string(recorded) {
		return guard(func() error { return l.recordNewest(name) })
	}
	return nil
}
