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

// stored returns the snapshot to read. It opens a session only now, because many queries need none.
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

// openSession also serves engines without sessions, so that queries run the same code on every engine.
func openSession(snapshot Snapshot) Snapshot {
	if opener, ok := snapshot.(sessionOpener); ok {
		return opener.Session()
	}
	return borrowedSnapshot{snapshot}
}

// borrowedSnapshot is closed by its owner.
type borrowedSnapshot struct{ Snapshot }

func (borrowedSnapshot) Close() {}

// session remembers its latest reads. A query that goes through all projects reads the plan and the funds
// of each several times in a row.
type session struct {
	Snapshot
	values     map[string]found
	valueBytes int
	scans      scans
	memos      map[any]memo
}

// At maxSessionBytes, a session forgets its values, or its scans.
const maxSessionBytes = 128 << 10

func (s *session) Get(key []byte) (value []byte, exists bool) {
	known, ok := s.values[string(key)]
	if ok {
		return known.value, known.exists
	}
	if s.values == nil {
		s.values = make(map[string]found)
	}
	if s.valueBytes > maxSessionBytes {
		clear(s.values)
		s.valueBytes = 0
	}
	value, exists = s.Snapshot.Get(key)
	s.values[string(key)] = found{value, exists}
	s.valueBytes += pairBytes + len(key) + len(value)
	return value, exists
}

func (s *session) Scan(from, to []byte, backward bool) iter.Seq2[[]byte, []byte] {
	if s.scans.bytes > maxSessionBytes {
		s.scans = scans{}
	}
	return s.scans.scan(s.Snapshot, nil, scanRange{string(from), string(to), backward})
}
