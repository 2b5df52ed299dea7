package kv

import "iter"

// sessionOpener is a Snapshot that is faster for a short series of reads by one goroutine.
type sessionOpener interface{ Session() Snapshot }

// BeginSession speeds up repeated reads of stored tables. Until end is called, which should be soon, only
// one goroutine may read the view.
func (v *View) BeginSession() (end func()) {
	v.inSession = true
	return v.endSession
}

func (v *View) endSession() {
	if v.session != nil {
		v.session.Close()
	}
	v.inSession, v.session = false, nil
}

// stored returns the snapshot to read. It opens the session lazily, because many queries need none.
func (v *View) stored() Snapshot {
	if v.session != nil {
		return v.session
	}
	if !v.inSession {
		return v.v.snapshot
	}
	v.session = &session{Snapshot: openSession(v.v.snapshot)}
	return v.session
}

// openSession opens the engine's session. If the engine has none, it wraps the snapshot, so that queries run
// the same code on every engine.
func openSession(snapshot Snapshot) Snapshot {
	if opener, ok := snapshot.(sessionOpener); ok {
		return opener.Session()
	}
	return borrowedSnapshot{snapshot}
}

// borrowedSnapshot ignores Close, because the snapshot's owner closes it.
type borrowedSnapshot struct{ Snapshot }

func (borrowedSnapshot) Close() {}

// session caches a query's latest reads. For example, a query over all projects reads the plan and the funds of
// each project several times in a row.
type session struct {
	Snapshot
	values     map[string]lookupResult
	valueBytes int
	scans      scanCache
	memos      map[any]memo
}

// maxSessionBytes is the size at which a session clears its cached values, or its cached scans.
const maxSessionBytes = 128 << 10

func (s *session) Get(key []byte) (value []byte, exists bool) {
	known, ok := s.values[string(key)]
	if ok {
		return known.value, known.exists
	}
	if s.values == nil {
		s.values = make(map[string]lookupResult)
	}
	if s.valueBytes > maxSessionBytes {
		clear(s.values)
		s.valueBytes = 0
	}
	value, exists = s.Snapshot.Get(key)
	s.values[string(key)] = lookupResult{value, exists}
	s.valueBytes += pairOverhead + len(key) + len(value)
	return value, exists
}

func (s *session) Scan(from, to []byte, backward bool) iter.Seq2[[]byte, []byte] {
	if s.scans.bytes > maxSessionBytes {
		s.scans = scanCache{}
	}
	return s.scans.scan(s.Snapshot, nil, scanRange{string(from), string(to), backward})
}
