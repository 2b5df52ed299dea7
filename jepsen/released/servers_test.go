package released

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"sync"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"acquired/jepsen/estate"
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

// startServers starts what connect.session connects a cluster to, and returns the session's
// environment and a function that stops the servers.
func startServers(t *testing.T) (env []string, stop func()) {
	t.Helper()
	estate.Need(t, "slapd", "minio", "mailpit")
	ldap, store, mail := estate.New(t), estate.New(t), estate.New(t)
	ldap.Port, store.Port, mail.Port = ldapPort, s3Port, smtpPort
	return runServers(t, ldap, store, mail)
}

// runServers is startServers at any ports.
func runServers(t *testing.T, ldap, store, mail *estate.Server) (env []string, stop func()) {
	t.Helper()
	ldap.Start("slapd.sh", "3")
	store.Start("store.sh", "minio")
	mail.Start("mailpit.sh")
	if err := refuseAt(webhookPort); err != nil {
		t.Fatal(err)
	}
	env = []string{
		fmt.Sprint("LDAP=ldaps://127.0.0.1:", ldap.Port+1),
		"LDAP_CA=" + ldap.Getenv("LDAPTLS_CACERT"),
		"S3=" + store.Getenv("S3"),
		"S3_KEY=" + store.Getenv("AWS_ACCESS_KEY_ID") + ":" + store.Getenv("AWS_SECRET_ACCESS_KEY"),
		fmt.Sprint("SMTP=127.0.0.1:", mail.Port),
		fmt.Sprint("WEBHOOK=http://127.0.0.1:", webhookPort),
	}
	return env, func() {
		ldap.Stop()
		store.Stop()
		mail.Stop()
	}
}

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
