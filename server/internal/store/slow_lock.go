package store

// slowLock is a mutex that is held while other nodes answer. Waiting for a sync.Mutex would stop the
// virtual time of testing/synctest, so the answer would never come.
type slowLock chan struct{}

func newSlowLock() slowLock { return make(slowLock, 1) }

func (l slowLock) Lock()   { l <- struct{}{} }
func (l slowLock) Unlock() { <-l }
