package testutil

import (
	"errors"
	"testing"
	"time"
)

// A Poller waits for a condition by checking it repeatedly.
type Poller struct {
	// Timeout is how long to keep trying before the test is stopped. Zero means one attempt.
	Timeout time.Duration
	// Interval is the pause between attempts. Zero means no pause.
	Interval time.Duration
}

// Await waits until check returns nil. After the timeout, it stops the test with the last error.
func (p Poller) Await(t testing.TB, check func() error) {
	t.Helper()
	deadline := time.Now().Add(p.Timeout)
	for {
		err := check()
		if err == nil {
			return
		}
		if !time.Now().Before(deadline) {
			t.Fatalf("timed out after %s: %v", p.Timeout, err)
		}
		time.Sleep(p.Interval)
	}
}

// Until waits until done returns true. After the timeout, it stops the test and prints the description.
func (p Poller) Until(t testing.TB, description string, done func() bool) {
	t.Helper()
	p.Await(t, func() error {
		if done() {
			return nil
		}
		return errors.New("still waiting: " + description)
	})
}
