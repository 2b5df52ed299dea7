package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"acquired/proto/fault"
	"acquired/server/files/blob"
)

const (
	// bucketAttempts is more than a node makes, because nobody waits for a backup.
	bucketAttempts = 10
	// idleTimeout limits one attempt of an S3 request that makes no progress.
	idleTimeout = time.Minute
)

// bucket is a prefix of an S3 bucket.
type bucket struct {
	store *blob.S3
	warn  func(warning string)
	// lastWarning is the result of the latest privacy check. It is not repeated for every file.
	lastWarning string
}

// newBucket returns the destination s3://BUCKET/PREFIX at an endpoint such as https://s3.example.org.
func newBucket(location, endpoint, region, keyID, secret string, warn func(string)) (Destination, error) {
	u, err := url.Parse(endpoint)
	if err != nil || u.Host == "" || strings.Trim(u.Path, "/") != "" {
		return nil, fmt.Errorf("the endpoint %q is not https://HOST", endpoint)
	}
	ip, _ := netip.ParseAddr(u.Hostname())
	isLocalHTTP := u.Scheme == "http" && (ip.IsLoopback() || u.Hostname() == "localhost")
	if u.Scheme != "https" && !isLocalHTTP {
		return nil, fmt.Errorf("the endpoint %q must use https, unless it is on loopback", endpoint)
	}
	name, prefix, _ := strings.Cut(strings.TrimPrefix(location, "s3://"), "/")
	if prefix != "" {
		prefix = strings.TrimSuffix(prefix, "/") + "/"
	}
	transport := blob.NewTransport()
	dial := transport.DialContext
	transport.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return idleTimeoutConn{conn}, nil
	}
	origin := u.Scheme + "://" + u.Host
	store, err := blob.NewS3(blob.S3Config{
		Name: location, Endpoint: origin, PublicEndpoint: origin, Region: region, AccessKeyID: keyID, SecretKey: secret,
		Bucket: name, Prefix: prefix, Transport: transport, Attempts: bucketAttempts,
	})
	if err != nil {
		return nil, err
	}
	return &bucket{store: store, warn: warn}, nil
}

// idleTimeoutConn fails when no data moves in either direction. Without it, a service that stops in the
// middle of a body blocks the schedule forever, because HTTP only times out the wait for a response's header.
type idleTimeoutConn struct{ net.Conn }

func (c idleTimeoutConn) Read(p []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(idleTimeout)) // if the connection is closed, Read reports it
	return c.Conn.Read(p)
}

func (c idleTimeoutConn) Write(p []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(idleTimeout)) // also extends the pending Read of the response
	return c.Conn.Write(p)
}

// bucketError keeps the command line from taking a bucket's failure for the cluster's, and giving advice about nodes.
func bucketError(err error) error {
	if errors.Is(err, fault.Unavailable) && !errors.Is(err, errSnapshot) {
		return errors.New(err.Error())
	}
	return err
}

// put checks the bucket before every file, because it can become public at any time.
func (b *bucket) put(ctx context.Context, name string, content io.Reader) error {
	warning, err := b.store.CheckPrivate(ctx, "")
	if err != nil {
		return bucketError(err)
	}
	if warning != "" && warning != b.lastWarning {
		b.warn(warning)
	}
	b.lastWarning = warning
	return bucketError(b.store.PutStream(ctx, name, content))
}

func (b *bucket) open(ctx context.Context, name string) (io.ReadCloser, error) {
	content, err := b.store.Get(ctx, name, 0, -1)
	return content, bucketError(err)
}

func (b *bucket) list(ctx context.Context, prefix string) (names []string, err error) {
	for object, err := range b.store.List(ctx, prefix, "") {
		if err != nil {
			return nil, bucketError(err)
		}
		if !isInSubdirectory(object.Key) {
			names = append(names, object.Key)
		}
	}
	return names, nil
}

func isInSubdirectory(name string) bool { return strings.Contains(name, "/") }

func (b *bucket) remove(ctx context.Context, name string) error {
	return bucketError(b.store.Delete(ctx, name))
}

func (b *bucket) listHidden(ctx context.Context, prefix string) ([]string, error) {
	names, err := b.store.ListHidden(ctx, prefix)
	return slices.DeleteFunc(names, isInSubdirectory), bucketError(err)
}

func (b *bucket) openHidden(ctx context.Context, name string) (io.ReadCloser, error) {
	content, err := b.store.GetHidden(ctx, name)
	return content, bucketError(err)
}
