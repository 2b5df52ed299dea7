package driveapi

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"acquired/fsm/core/command"
	"acquired/proto/fault"
	"acquired/server/auth/authn"
	"acquired/server/files/dav"
	"acquired/server/rest"
	"acquired/server/transport/call"
	"acquired/server/transport/limit"
)

// These are the limits on failed logins per minute. A credential that is over its limit is not even checked. An
// address that is over its limit gets status 429 only for logins that fail, so that stale mounts do not lock out the
// other users of a machine.
const (
	failuresByCredential = 10
	failuresBySource     = 100
)

// davLogins authenticates WebDAV requests. It never reads a cookie.
type davLogins struct {
	authenticator        *authn.Authenticator
	credentials, sources *limit.Failures
}

func newDAVLogins(authenticator *authn.Authenticator) *davLogins {
	return &davLogins{authenticator, limit.NewFailures(failuresByCredential), limit.NewFailures(failuresBySource)}
}

// authenticate returns the caller, and the Authorization header for API calls on the caller's behalf. If ok is false,
// authenticate has already written the error response.
func (l *davLogins) authenticate(w http.ResponseWriter, r *http.Request) (caller command.Caller, authorization string, ok bool) {
	authorization, name := credentialOf(r)
	source, now := limit.Source(r.RemoteAddr), time.Now()
	sum := sha256.Sum256([]byte(name))
	key := source + " " + string(sum[:])
	if authorization != "" && !l.credentials.Allows(key, now) {
		refuseRepeatedFailure(w)
		return caller, "", false
	}
	caller, err := l.callerOf(r, authorization, now)
	switch {
	case err == nil:
		return caller, authorization, true
	case !errors.Is(err, fault.Unauthenticated):
		rest.Refuse(w, r, err)
		return caller, "", false
	case authorization != "":
		l.credentials.Attempt(key, now, true)
		if !l.sources.Attempt(source, now, true) {
			refuseRepeatedFailure(w)
			return caller, "", false
		}
	default:
		err = errors.New("log in with a WebDAV client: the user name is the ID of an access key, and the password is its secret")
	}
	// Do not ask a browser (which sends Sec-Fetch-Site) for a password. It would remember the password, and send it
	// with requests that other sites start.
	if r.Header.Get("Sec-Fetch-Site") == "" {
		w.Header().Set("WWW-Authenticate", dav.Challenge)
	} else {
		w.Header().Set("WWW-Authenticate", "Bearer")
	}
	http.Error(w, fault.Message(err), http.StatusUnauthorized)
	return caller, "", false
}

func refuseRepeatedFailure(w http.ResponseWriter) {
	w.Header().Set("Retry-After", "60")
	http.Error(w, "too many failed logins: try again in a minute", http.StatusTooManyRequests)
}

// credentialOf returns the Authorization header in the form that the API accepts, and the name under which the
// credential's failures are counted. Most WebDAV clients can only send a name and a password, so the password may be
// a token.
func credentialOf(r *http.Request) (authorization, name string) {
	authorization = r.Header.Get("Authorization")
	if strings.EqualFold(strings.TrimSpace(authorization), "Bearer") { // Office asks how to log in
		return "", ""
	}
	user, password, basic := r.BasicAuth()
	if isJWT := strings.Count(password, ".") == 2; basic && isJWT {
		authorization = "Bearer " + password
	} else if basic {
		return authorization, user
	}
	return authorization, cmp.Or(authn.AccessKeyID(authorization), authorization)
}

func isAnonymous(r *http.Request) bool {
	authorization, _ := credentialOf(r)
	return authorization == "" && (r.TLS == nil || len(r.TLS.PeerCertificates) == 0)
}

func (l *davLogins) callerOf(r *http.Request, authorization string, now time.Time) (command.Caller, error) {
	ctx, cancel := context.WithTimeout(r.Context(), call.DefaultTimeout)
	defer cancel()
	address, _ := netip.ParseAddrPort(r.RemoteAddr)
	var connection credentials.TLSInfo
	if r.TLS != nil {
		connection.State = *r.TLS
	}
	ctx = peer.NewContext(ctx, &peer.Peer{Addr: net.TCPAddrFromAddrPort(address), AuthInfo: connection})
	if authorization != "" {
		ctx = metadata.NewIncomingContext(ctx, metadata.Pairs(call.HeaderToken, authorization))
	}
	c, err := l.authenticator.Authenticate(ctx, now)
	if err != nil {
		return command.Caller{}, err
	}
	if c.Node != "" {
		return command.Caller{}, fault.Denied.New("a node's certificate cannot be used to access files")
	}
	if err := l.authenticator.ExpireWith(ctx, &c.Caller, now); err != nil {
		return command.Caller{}, err
	}
	return c.Caller, l.authenticator.CheckStanding(ctx, c.Caller)
}
