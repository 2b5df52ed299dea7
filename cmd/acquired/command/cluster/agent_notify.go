package cluster

import (
	"errors"
	"fmt"
	"net"
	"time"
)

// notifyReady tells the service manager (systemd) that the node is listening, as sd_notify(3) describes. It does
// nothing if socket is empty. The agent does not wait for a quorum first, because a script that starts the nodes one
// after another would then hang on the first node.
func notifyReady(socket string) error { return notifyManager(socket, "READY=1") }

// startExtension is how long the service manager is asked to wait for the next file of a conversion or, after the last
// file, for the rest of the start.
const startExtension = 5 * time.Minute

// conversionProgress extends the service manager's start timeout while the node converts its data directory to another
// disk key.
type conversionProgress struct {
	socket     string
	lastReport time.Time
}

func (p *conversionProgress) hasBegun() bool { return !p.lastReport.IsZero() }

// report asks the service manager for more time, at most once a second.
func (p *conversionProgress) report() {
	if time.Since(p.lastReport) < time.Second {
		return
	}
	p.lastReport = time.Now()
	// The error can be ignored, because notifyReady uses the same socket later and reports its failure.
	_ = notifyManager(p.socket, fmt.Sprintf("EXTEND_TIMEOUT_USEC=%d", startExtension.Microseconds()))
}

func notifyManager(socket, message string) error {
	if socket == "" {
		return nil
	}
	manager, err := net.Dial("unixgram", socket)
	if err == nil {
		_, err = manager.Write([]byte(message))
		err = errors.Join(err, manager.Close())
	}
	if err != nil {
		return fmt.Errorf("cannot notify the service manager: %w", err)
	}
	return nil
}
