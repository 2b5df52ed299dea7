package testbed

import (
	"fmt"
	"os/exec"
	"runtime"

	"golang.org/x/sys/unix"
)

// Host starts programs in a network namespace of its own, and can delay their syncs.
//
// A child process inherits its namespace and its seccomp filter from the thread that starts it, so
// each host keeps one thread for that.
type Host struct {
	// IP is the address of the host.
	IP    string
	Syncs *SyncDelay

	tasks chan func()
}

// AddHost connects a new host to the network. Numbers count from 1.
func (n *Network) AddHost(number int) (*Host, error) {
	h := &Host{IP: hostAddress(number), tasks: make(chan func())}
	go func() {
		runtime.LockOSThread() // never unlocked, so that no other goroutine gets the thread
		for task := range h.tasks {
			task()
		}
	}()
	err := h.onThread(func() (err error) {
		if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
			return fmt.Errorf("create a network namespace: %w", err)
		}
		if err := n.attach(number); err != nil {
			return err
		}
		h.Syncs, err = interceptSyncs()
		return err
	})
	return h, err
}

// Start starts the command on the host.
func (h *Host) Start(cmd *exec.Cmd) error { return h.onThread(cmd.Start) }

func (h *Host) onThread(task func() error) error {
	done := make(chan error)
	h.tasks <- func() { done <- task() }
	return <-done
}
