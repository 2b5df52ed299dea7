// Package sshlogin is an ssh server that does one thing: a caller that proves a key of a
// principal gets a credential, and the connection is closed.
//
//	TOKEN=$(ssh -p PORT -l /user/hpe/alice HOST)
//
// The login name is the principal. For a shell or any command, the server writes the
// credential and a newline to standard output and exits with status 0, or it writes a line to
// standard error and exits with status 1. It supports nothing else: only public keys, no
// forwarding, no subsystems. It grants a terminal, because people ask for one without knowing,
// and then ends lines with CR LF.
//
// A refused client learns only that its key was refused. The answer is the same for a
// principal that does not exist, that has no keys, or that has other keys.
//
// Strangers can reach this port. Each connection has limits for time, keys and bytes, and each
// source for its connections, so that a flood only fills its own limits. To keep these limits,
// the server offers only some algorithms of the library: see connection.go. It does not recover
// from panics: a panic would be a bug, and panics in goroutines of the library could not be
// recovered anyway.
package sshlogin

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/time/rate"

	"acquired/proto/fault"
)

// Config configures a Server. All fields except Log, Exists and Limits are required.
type Config struct {
	// Listener accepts the connections. Once Start has succeeded, the Server owns it.
	Listener net.Listener
	// HostKey proves the server to its clients.
	HostKey ssh.Signer
	// Known reports whether the key currently belongs to the principal. It is called before the client has proved
	// that it holds the key, so it must have no side effects, and must take equally long for a principal that does
	// not exist. principal is untrusted input of at most MaxPrincipal arbitrary bytes. Known must return when ctx
	// is done.
	Known func(ctx context.Context, principal string, key ssh.PublicKey) bool
	// Issue creates a credential for the principal that authenticated with the key. It is called at most once per
	// connection, when the client has asked for a session. Issue must refuse if the key has been removed since
	// Known was called, and must return when ctx is done. Its error is logged, but not sent to the client.
	Issue func(ctx context.Context, principal string, key ssh.PublicKey) (string, error)
	// Log receives a line for each login and each refusal, which never contains a credential. If it is nil, nothing
	// is logged.
	Log *slog.Logger
	// Exists reports whether a principal exists. Unknown names are not logged, because they may be passwords. If
	// Exists is nil, all names are logged.
	Exists func(principal string) bool
	// Limits bound what clients may use.
	Limits Limits
}

func (c Config) check() error {
	switch {
	case c.Listener == nil:
		return fault.Invalid.New("ssh login config: Listener is required")
	case c.HostKey == nil:
		return fault.Invalid.New("ssh login config: HostKey is required")
	case c.Known == nil:
		return fault.Invalid.New("ssh login config: Known is required")
	case c.Issue == nil:
		return fault.Invalid.New("ssh login config: Issue is required")
	}
	return nil
}

// Server serves ssh logins until it is closed.
type Server struct {
	config    Config
	limits    Limits
	admission *admission

	// running is cancelled when Close begins. It is the parent of every connection's context.
	running context.Context
	end     context.CancelFunc
	// stopped is closed once all of the server's goroutines have exited.
	stopped     chan struct{}
	connections sync.WaitGroup

	// turnedAway counts the connections rejected since the last warning, and telling limits those warnings to one a
	// second. Only the accepting goroutine uses these fields.
	turnedAway int
	telling    rate.Sometimes
}

// Start serves the listener's connections in the background. It returns fault.Invalid for a bad Config, and the
// caller then still owns the listener.
func Start(config Config) (*Server, error) {
	if err := config.check(); err != nil {
		return nil, err
	}
	limits, err := config.Limits.complete()
	if err != nil {
		return nil, err
	}
	if config.Log == nil {
		config.Log = slog.New(slog.DiscardHandler)
	}
	s := &Server{
		config:    config,
		limits:    limits,
		admission: newAdmission(limits),
		stopped:   make(chan struct{}),
		telling:   rate.Sometimes{Interval: time.Second},
	}
	s.running, s.end = context.WithCancel(context.Background())
	go s.run()
	return s, nil
}

// Addr returns the address of the listener.
func (s *Server) Addr() net.Addr { return s.config.Listener.Addr() }

// Close stops listening, closes all connections, and waits until the server's goroutines have exited or ctx is
// done. It is safe to call Close more than once.
func (s *Server) Close(ctx context.Context) error {
	s.end()
	_ = s.config.Listener.Close() // an error says that it is closed
	select {
	case <-s.stopped:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("close ssh login: %w", context.Cause(ctx))
	}
}

const (
	firstPause = 5 * time.Millisecond
	lastPause  = time.Second
)

func (s *Server) run() {
	defer close(s.stopped)
	defer s.connections.Wait()
	pause := firstPause
	for {
		conn, err := s.config.Listener.Accept()
		switch {
		case err == nil:
			pause = firstPause
			s.take(conn)
		case s.running.Err() != nil:
			return
		case errors.Is(err, net.ErrClosed):
			s.config.Log.LogAttrs(s.running, slog.LevelError, "ssh listener was closed", slog.Any("error", err))
			return
		default:
			s.config.Log.LogAttrs(s.running, slog.LevelWarn, "ssh connection not accepted", slog.Any("error", err))
			s.wait(pause)
			pause = min(2*pause, lastPause)
		}
	}
}

func (s *Server) wait(pause time.Duration) {
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-s.running.Done():
	}
}

// take serves a connection in a new goroutine, or closes it if the limits for its source or for all sources are
// reached.
func (s *Server) take(conn net.Conn) {
	from := sourceOf(conn.RemoteAddr())
	if full := s.admission.admit(from); full != "" {
		_ = conn.Close()
		s.turnedAway++
		s.telling.Do(func() {
			s.config.Log.LogAttrs(s.running, slog.LevelWarn, "ssh connections turned away",
				slog.Int("count", s.turnedAway), slog.String("source", conn.RemoteAddr().String()), slog.String("limit", full))
			s.turnedAway = 0
		})
		return
	}
	s.connections.Go(func() {
		defer s.admission.release(from)
		s.serve(conn)
	})
}
