package client

import (
	"context"
	"crypto/rand"
	"strconv"
	"strings"

	"google.golang.org/grpc/metadata"

	"acquired/proto/api"
	"acquired/proto/fault"
)

// The headers of the API.
const (
	headerAuthorization = "authorization"
	headerRequestID     = "acquired-request-id"
	headerFingerprint   = "acquired-request-fingerprint"
	headerRead          = "acquired-read"
	headerFormat        = "acquired-format"
	headerSeen          = "acquired-seen"
	headerIndex         = "acquired-index"
	headerLeader        = "acquired-leader"
	headerMembers       = "acquired-members"
	headerGeneration    = "acquired-generation"
)

// knownFormat is the newest cluster format whose terms this client knows. A newer cluster answers
// in those terms.
const knownFormat = "8"

// maxRequestID is the length of the longest request id, in bytes.
const maxRequestID = 64

// Read is how fresh the state must be that a read is answered from. The zero
// value is Seen.
type Read string

const (
	// Seen is at least as new as anything the client has seen: it reads its own
	// writes, and never goes back in time. Access checks are also at most 10 seconds old: a node
	// that has lost the cluster refuses them.
	Seen Read = "seen"
	// Latest holds every write, by anyone, that was answered before the read began.
	Latest Read = "latest"
	// Any is what the node has, without waiting; it answers without a leader too.
	Any Read = "any"
)

func (r Read) check() error {
	switch r {
	case "", Seen, Latest, Any:
		return nil
	}
	return fault.Invalid.New("read %q is none of %q, %q and %q", string(r), string(Seen), string(Latest), string(Any))
}

type (
	readKey      struct{}
	requestIDKey struct{}
	insteadKey   struct{}
	forwardKey   struct{}
)

// WithRead gives a context for reads of that freshness, whatever Config says.
func WithRead(ctx context.Context, read Read) context.Context {
	return context.WithValue(ctx, readKey{}, read)
}

// WithWrites gives a context with which the client makes no write: it gives the request to do, and
// returns what that returns. So a program finds out what another part of it would change.
func WithWrites(ctx context.Context, do func(request any) error) context.Context {
	return context.WithValue(ctx, insteadKey{}, do)
}

// WithRequestID gives a context for one write that carries the request id, 1
// to 64 visible ASCII characters. A write made again with the id it had before
// is the same write: it does not take effect twice and gets the stored answer.
// A caller that keeps the id can so go on after it was restarted. Two different
// writes must never have the same id. Reads ignore it.
func WithRequestID(ctx context.Context, id string) context.Context {
	return context.WithValue(ctx, requestIDKey{}, id)
}

// WithRequestFingerprint returns a context for a write whose times differ between retries, such as
// one that ends "a year from now". The cluster normally refuses a request id that comes back with
// other fields. With a fingerprint, it compares that in place of the times. Use what the times are
// computed from, such as "+365d", as 1 to 64 visible ASCII characters. A cluster below format 4
// ignores it.
func WithRequestFingerprint(ctx context.Context, fingerprint string) context.Context {
	return context.WithValue(ctx, fingerprintKey{}, fingerprint)
}

type fingerprintKey struct{}

func fingerprintOf(ctx context.Context) string {
	fingerprint, _ := ctx.Value(fingerprintKey{}).(string)
	return fingerprint
}

// WithForwarding gives a context for writes that the node hands to the leader to which the client
// is connected. Other writes make the client connect to the leader too, where they are a little
// faster. It is for programs of which thousands run, as a node takes only so many connections.
func WithForwarding(ctx context.Context) context.Context {
	return context.WithValue(ctx, forwardKey{}, true)
}

func isForwarding(ctx context.Context) bool { return ctx.Value(forwardKey{}) != nil }

// readOf gives the freshness of a read made with ctx.
func (c *Client) readOf(ctx context.Context) (Read, error) {
	read, ok := ctx.Value(readKey{}).(Read)
	if !ok {
		read = c.read
	}
	if read == "" {
		read = Seen
	}
	return read, read.check()
}

// requestIDOf gives the request id of a write made with ctx: a new one unless
// the caller chose it.
func requestIDOf(ctx context.Context) (string, error) {
	id, ok := ctx.Value(requestIDKey{}).(string)
	if !ok {
		return strings.ToLower(rand.Text()), nil
	}
	if id == "" || len(id) > maxRequestID || !isVisible(id) {
		return "", fault.Invalid.New("request id %q is not 1 to %d visible ASCII characters", id, maxRequestID)
	}
	return id, nil
}

// withCallHeaders returns ctx with the headers of a call of the method.
func (c *Client) withCallHeaders(ctx context.Context, m api.Call) (context.Context, error) {
	if err := checkToken(ctx); err != nil {
		return ctx, err
	}
	if err := checkMetadata(ctx); err != nil {
		return ctx, err
	}
	if m.Read {
		read, err := c.readOf(ctx)
		return c.outgoing(ctx, headerRead, string(read)), err
	}
	id, err := requestIDOf(ctx)
	if err != nil {
		return ctx, err
	}
	headers := []string{headerRequestID, id}
	if fingerprint := fingerprintOf(ctx); fingerprint != "" {
		if len(fingerprint) > maxRequestID || !isVisible(fingerprint) {
			return ctx, fault.Invalid.New("request fingerprint %q is not 1 to %d visible ASCII characters", fingerprint, maxRequestID)
		}
		headers = append(headers, headerFingerprint, fingerprint)
	}
	return c.outgoing(ctx, headers...), nil
}

// outgoing gives ctx with the headers that every call has, and with those in pairs.
func (c *Client) outgoing(ctx context.Context, pairs ...string) context.Context {
	pairs = append(pairs, headerFormat, knownFormat)
	if seen := c.Index(); seen > 0 {
		pairs = append(pairs, headerSeen, strconv.FormatUint(seen, 10))
	}
	return metadata.AppendToOutgoingContext(ctx, pairs...)
}

// Index gives the newest index the client has seen in any answer; 0 is none.
func (c *Client) Index() uint64 { return c.index.Load() }

// observeIndex keeps the index if it is the newest.
func (c *Client) observeIndex(index uint64) {
	for seen := c.index.Load(); index > seen; seen = c.index.Load() {
		if c.index.CompareAndSwap(seen, index) {
			return
		}
	}
}

// indexOf returns the index in the header of an answer, or 0.
func indexOf(header metadata.MD) uint64 { return numberOf(header, headerIndex) }

// generationOf returns the generation in the header of an answer, or 0.
func generationOf(header metadata.MD) uint64 { return numberOf(header, headerGeneration) }

func numberOf(header metadata.MD, key string) uint64 {
	values := header.Get(key)
	if len(values) == 0 {
		return 0
	}
	number, err := strconv.ParseUint(values[0], 10, 64)
	if err != nil {
		return 0
	}
	return number
}
