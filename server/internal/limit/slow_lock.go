package limit

// SlowLock is a mutex that may be held while waiting for other nodes. Waiting for a sync.Mutex would
// stop the virtual time of tests, so that the holder never finished.
type SlowLock chan struct{}

// NewSlowLock returns an unlocked lock.
func NewSlowLock() SlowLock { return make(SlowLock, 1) }

// Lock implements sync.Locker.
func (l SlowLock) Lock() { l <- struct{}{} }

// Unlock implements sync.Locker.
func (l SlowLock) Unlock() { <-l }
