package kv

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
	opener, ok := v.v.snapshot.(sessionOpener)
	if !ok || !v.inSession {
		return v.v.snapshot
	}
	v.session = opener.Session()
	return v.session
}
