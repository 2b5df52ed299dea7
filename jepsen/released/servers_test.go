package released

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// The recorded data names the servers of connect.session, so their ports are fixed. They are below
// those of cluster.FreePorts.
const (
	ldapPort    = 19300
	ldapsPort   = ldapPort + 1
	s3Port      = 19340
	smtpPort    = 19380
	webhookPort = 19390
)

// holdServerPorts occupies the ports of those servers until the tests end, so that an agent on
// recorded data finds its servers out of order, and never reaches another program.
var holdServerPorts = sync.OnceValue(func() error {
	for _, port := range []int{ldapsPort, s3Port, smtpPort, webhookPort} {
		if err := refuseAt(port); err != nil {
			return fmt.Errorf("the recorded data needs port %d: %w", port, err)
		}
	}
	return nil
})

// refuseAt answers every request at a loopback port with an error. Test runs can share the port.
func refuseAt(port int) error {
	config := net.ListenConfig{Control: func(_, _ string, conn syscall.RawConn) error {
		var optionErr error
		err := conn.Control(func(fd uintptr) {
			optionErr = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_REUSEPORT, 1)
		})
		if err != nil {
			return err
		}
		return optionErr
	}}
	listener, err := config.Listen(context.Background(), "tcp", fmt.Sprint("127.0.0.1:", port))
	if err != nil {
		return err
	}
	go http.Serve(listener, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusForbidden)
	}))
	return nil
}
