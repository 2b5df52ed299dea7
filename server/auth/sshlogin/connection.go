package sshlogin

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"sync"

	"golang.org/x/crypto/ssh"
)

// This file serves one SSH connection. The client first authenticates by proving that it holds a principal's
// private key. It then opens a session, and receives a credential. "The library" is golang.org/x/crypto/ssh.

// MaxPrincipal is the maximum length of a principal's name, in bytes. Config.Known is not called for longer names.
const MaxPrincipal = 600

const (
	serverVersion = "SSH-2.0-acquired"
	// maxLogged is how many bytes of what a client sent go into a line of the log.
	maxLogged = 200

	// These keys of ssh.Permissions.Extensions record the principal and key that authenticated. They must differ
	// from the names that the library interprets itself, which would change the logins that it accepts.
	provedPrincipal = "principal@acquired"
	provedKey       = "key@acquired"
)

var (
	// Only key exchanges based on elliptic curves are offered. Finite-field Diffie-Hellman costs the server a
	// hundred times more, before the client has authenticated.
	keyExchanges = []string{
		ssh.KeyExchangeMLKEM768X25519, ssh.KeyExchangeCurve25519,
		ssh.KeyExchangeECDHP256, ssh.KeyExchangeECDHP384, ssh.KeyExchangeECDHP521,
	}
	// Only AES-GCM is offered, because pacedConn needs packet lengths to be unencrypted.
	ciphers = []string{ssh.CipherAES128GCM, ssh.CipherAES256GCM}

	// errRefused is the only error for a refused key. The reason is not logged either, because only Config.Known
	// knows the reason.
	errRefused = errors.New("key refused")
)

// A login is one connection.
type login struct {
	server *Server
	conn   *pacedConn
	named  string // the principal that the client named last, for the log
	// refusedKeys counts the keys that the client has offered in vain.
	refusedKeys int
}

func (s *Server) serve(conn net.Conn) {
	l := &login{server: s, conn: newPacedConn(conn)}
	defer l.conn.Close()
	proved, channels, requests, err := l.prove()
	if err != nil {
		l.logRefused(err)
		return
	}
	l.serveSession(proved, channels, requests)
}

// timed returns a context that expires after Limits.HandshakeTimeout, or when the server closes. The connection is
// then closed, unless stop was called first.
func (l *login) timed() (ctx context.Context, stop func()) {
	ctx, cancel := context.WithTimeout(l.server.running, l.server.limits.HandshakeTimeout)
	detach := context.AfterFunc(ctx, func() { _ = l.conn.Close() })
	return ctx, func() {
		detach()
		cancel()
	}
}

// prove performs the SSH handshake, and authenticates the client by its public key.
func (l *login) prove() (*ssh.ServerConn, <-chan ssh.NewChannel, <-chan *ssh.Request, error) {
	ctx, stop := l.timed()
	defer stop()
	config := &ssh.ServerConfig{
		Config:                  ssh.Config{KeyExchanges: keyExchanges, Ciphers: ciphers},
		PublicKeyAuthAlgorithms: signatures,
		MaxAuthTries:            l.server.limits.KeysTried,
		ServerVersion:           serverVersion,
		PublicKeyCallback: func(client ssh.ConnMetadata, key ssh.PublicKey) (*ssh.Permissions, error) {
			l.named = client.User()
			// MaxAuthTries does not count the first keys that a client only asks about.
			if l.refusedKeys >= l.server.limits.KeysTried {
				return nil, errRefused
			}
			permissions, err := l.offered(ctx, client.User(), key)
			if err != nil {
				l.refusedKeys++
			}
			return permissions, err
		},
		AuthLogCallback: func(client ssh.ConnMetadata, _ string, _ error) { l.named = client.User() },
	}
	config.AddHostKey(l.server.config.HostKey)
	proved, channels, requests, err := ssh.NewServerConn(l.conn, config)
	if err != nil && ctx.Err() != nil {
		err = ctx.Err() // the library only saw the connection closed
	}
	return proved, channels, requests, err
}

// offered checks whether a key that the client offers may log in as the principal. The client has not yet proved
// that it holds the key, and may go on to authenticate with a different key. So offered records the principal and
// key only in the returned permissions, which the library keeps for the key that finally authenticates.
func (l *login) offered(ctx context.Context, principal string, key ssh.PublicKey) (*ssh.Permissions, error) {
	if len(principal) > MaxPrincipal || checkKey(key) != nil || !l.server.config.Known(ctx, principal, key) {
		return nil, errRefused
	}
	return &ssh.Permissions{Extensions: map[string]string{
		provedPrincipal: principal,
		provedKey:       string(key.Marshal()),
	}}, nil
}

// serveSession serves one session channel until the connection ends. It explicitly rejects all other channels and
// global requests, because the library blocks until each of them has been received.
func (l *login) serveSession(proved *ssh.ServerConn, channels <-chan ssh.NewChannel, requests <-chan *ssh.Request) {
	ctx, stop := l.timed()
	defer stop()
	var working sync.WaitGroup
	defer working.Wait()
	working.Go(func() {
		for request := range requests {
			l.reply(request, false)
		}
	})
	taken := false
	for offered := range channels {
		if taken || offered.ChannelType() != "session" {
			_ = offered.Reject(ssh.Prohibited, "one session is served and nothing else")
			continue
		}
		channel, asked, err := offered.Accept()
		if err != nil {
			continue // the connection ended, and so will channels
		}
		taken = true
		working.Go(func() {
			l.serveRequests(ctx, proved.Permissions, channel, asked)
			_ = l.conn.Close()
		})
	}
}

func (l *login) serveRequests(ctx context.Context, proved *ssh.Permissions, channel ssh.Channel, asked <-chan *ssh.Request) {
	newline := "\n"
	answered := false
	for request := range asked {
		switch {
		case answered:
			l.reply(request, false)
		case request.Type == "pty-req":
			newline = "\r\n" // nothing at the client's side adds the CR
			l.reply(request, true)
		case request.Type == "shell", request.Type == "exec":
			answered = true
			l.reply(request, true)
			l.answer(ctx, proved, channel, newline)
		default:
			l.reply(request, false)
		}
	}
}

// reply answers a request. If the client wants no reply, nothing is written, so reply itself must tell the
// pacedConn that the packet has been handled.
func (l *login) reply(request *ssh.Request, ok bool) {
	if !request.WantReply {
		l.conn.used()
		return
	}
	_ = request.Reply(ok, nil) // it fails if the connection ended
}

// answer sends the credential and the exit status. It leaves closing the connection to the client, because closing
// it here could lose data in transit. Write errors are ignored: they mean that the connection has ended, which the
// client notices itself.
func (l *login) answer(ctx context.Context, proved *ssh.Permissions, channel ssh.Channel, newline string) {
	var status struct{ Code uint32 }
	credential, err := l.issue(ctx, proved)
	if err == nil {
		_, _ = channel.Write([]byte(credential + newline))
	} else {
		status.Code = 1
		_, _ = channel.Stderr().Write([]byte("acquired: no credential was issued" + newline))
	}
	_ = channel.CloseWrite()
	_, _ = channel.SendRequest("exit-status", false, ssh.Marshal(&status))
	_ = channel.Close()
	l.conn.drain()
}

// issue returns a credential for the principal that authenticated, and logs the result.
func (l *login) issue(ctx context.Context, proved *ssh.Permissions) (string, error) {
	principal := proved.Extensions[provedPrincipal]
	key, err := ssh.ParsePublicKey([]byte(proved.Extensions[provedKey]))
	if err != nil {
		return "", fmt.Errorf("cannot parse the authenticated key: %w", err)
	}
	credential, err := l.server.config.Issue(ctx, principal, key)
	attributes := append(l.attributes(principal), slog.String("key", ssh.FingerprintSHA256(key)))
	if err != nil {
		l.server.config.Log.LogAttrs(ctx, slog.LevelWarn, "ssh login got no credential", append(attributes, slog.Any("error", err))...)
		return "", err
	}
	l.server.config.Log.LogAttrs(ctx, slog.LevelInfo, "ssh login accepted", attributes...)
	return credential, nil
}

// logRefused logs a connection that failed to authenticate. If the client did not even name a principal, as in a
// port scan, it logs at debug level.
func (l *login) logRefused(err error) {
	level := slog.LevelInfo
	if l.named == "" {
		level = slog.LevelDebug
	}
	l.server.config.Log.LogAttrs(l.server.running, level, "ssh login refused",
		append(l.attributes(l.named), slog.String("error", quoted(err.Error())))...)
}

func (l *login) attributes(principal string) []slog.Attr {
	if exists := l.server.config.Exists; exists != nil && !exists(principal) {
		principal = ""
	}
	return []slog.Attr{
		slog.String("source", l.conn.RemoteAddr().String()),
		slog.String("principal", quoted(principal)),
	}
}

// quoted truncates and escapes text from a client, so that it is safe to log.
func quoted(text string) string {
	return strconv.QuoteToASCII(text[:min(len(text), maxLogged)])
}
