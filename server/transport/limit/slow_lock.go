package limit

// SlowLock is a mutex that may be held while waiting for other nodes. It is a channel because a goroutine that waits
// for a sync.Mutex stops the virtual clock of tests, so the holder would never finish.
type SlowLock chan struct{}

// NewSlowLock returns an unlocked lock.
func NewSlowLock() SlowLock { return make(SlowLock, 1) }

// Lock implements sync.Locker.
func (l SlowLock) Lock() { l <- struct{}{} }

// Unlock implements sync.Locker.
func (l SlowLock) Unlock() { <-l }
