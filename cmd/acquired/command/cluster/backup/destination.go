package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"acquired/server/shared/durable"
)

// A Destination stores backup files by name, in a local directory or an S3 bucket.
type Destination interface {
	// put stores all of the content, or nothing if reading it fails.
	put(ctx context.Context, name string, content io.Reader) error
	open(ctx context.Context, name string) (io.ReadCloser, error)
	// list returns the names that start with a prefix.
	list(ctx context.Context, prefix string) ([]string, error)
	remove(ctx context.Context, name string) error
}

// folder is a local directory.
type folder string

const (
	partialFiles = ".acquired-*.partial"
	// A partial file that has not grown for this long was left by a process that was killed.
	abandonedAfter = 6 * stallTimeout
)

func (f folder) put(_ context.Context, name string, content io.Reader) error {
	if err := f.prepare(); err != nil {
		return err
	}
	file, err := os.CreateTemp(string(f), partialFiles)
	if err != nil {
		return err
	}
	partial := file.Name()
	_, err = io.Copy(file, content)
	if err = durable.Close(file, err); err == nil {
		err = os.Rename(partial, filepath.Join(string(f), name))
	}
	if err != nil {
		return errors.Join(err, os.Remove(partial))
	}
	return durable.SyncFolder(string(f))
}

// prepare creates the directory, or deletes the abandoned partial files in it.
func (f folder) prepare() error {
	entries, err := os.ReadDir(string(f))
	if errors.Is(err, os.ErrNotExist) {
		if err := os.MkdirAll(string(f), 0o700); err != nil {
			return err
		}
		return durable.SyncFolder(filepath.Dir(filepath.Clean(string(f))))
	}
	for _, entry := range entries {
		if partial, _ := filepath.Match(partialFiles, entry.Name()); !partial {
			continue
		}
		// Info fails if another process has just finished the file.
		if info, infoErr := entry.Info(); infoErr == nil && time.Since(info.ModTime()) > abandonedAfter {
			err = errors.Join(err, os.Remove(filepath.Join(string(f), entry.Name())))
		}
	}
	return err
}

func (f folder) open(_ context.Context, name string) (io.ReadCloser, error) {
	return os.Open(filepath.Join(string(f), name))
}

func (f folder) list(_ context.Context, prefix string) (names []string, err error) {
	entries, err := os.ReadDir(string(f))
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), prefix) {
			names = append(names, entry.Name())
		}
	}
	return names, err
}

func (f folder) remove(_ context.Context, name string) error {
	return os.Remove(filepath.Join(string(f), name))
}

// partSize is the part size of multipart uploads, and so the amount of a backup that is buffered in memory. With S3's
// limit of 10,000 parts, it allows backups of 625 GiB.
const partSize = 64 << 20

type s3Bucket struct {
	client       *minio.Client
	name, prefix string
	// anonymous signs no requests. isPrivate is set once it has failed to read from the bucket.
	anonymous *minio.Client
	isPrivate atomic.Bool
}

// newBucket returns the destination s3://BUCKET/PREFIX at an endpoint such as https://s3.example.org.
func newBucket(location, endpoint, region, keyID, secret string) (Destination, error) {
	u, err := url.Parse(endpoint)
	if err != nil || u.Host == "" || strings.Trim(u.Path, "/") != "" {
		return nil, fmt.Errorf("the endpoint %q is not https://HOST", endpoint)
	}
	ip, _ := netip.ParseAddr(u.Hostname())
	isLocalHTTP := u.Scheme == "http" && (ip.IsLoopback() || u.Hostname() == "localhost")
	if u.Scheme != "https" && !isLocalHTTP {
		return nil, fmt.Errorf("the endpoint %q must use https, unless it is on loopback", endpoint)
	}
	b := &s3Bucket{}
	b.name, b.prefix, _ = strings.Cut(strings.TrimPrefix(location, "s3://"), "/")
	if b.prefix != "" {
		b.prefix = strings.TrimSuffix(b.prefix, "/") + "/"
	}
	transport, err := minio.DefaultTransport(u.Scheme == "https")
	if err != nil {
		return nil, err
	}
	dial := transport.DialContext
	transport.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return idleTimeoutConn{conn}, nil
	}
	options := minio.Options{Secure: u.Scheme == "https", Region: region, Transport: transport}
	if b.anonymous, err = minio.New(u.Host, new(options)); err != nil {
		return nil, err
	}
	options.Creds = credentials.NewStaticV4(keyID, secret, "")
	b.client, err = minio.New(u.Host, &options)
	return b, err
}

// idleTimeout limits one attempt of an S3 request that makes no progress. The client makes ten attempts.
const idleTimeout = time.Minute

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

func (b *s3Bucket) put(ctx context.Context, name string, content io.Reader) error {
	if err := b.checkPrivate(ctx); err != nil {
		return err
	}
	_, err := b.client.PutObject(ctx, b.name, b.prefix+name, content, -1, minio.PutObjectOptions{PartSize: partSize, SendContentMd5: true})
	return err
}

// privacyProbe is the name of an object without secrets, which checkPrivate tries to read.
const privacyProbe = "privacy-check"

// checkPrivate refuses a bucket whose objects can be read without a key.
func (b *s3Bucket) checkPrivate(ctx context.Context) error {
	if b.isPrivate.Load() {
		return nil
	}
	key := b.prefix + privacyProbe
	content := strings.NewReader(privacyProbe)
	stored, err := b.client.PutObject(ctx, b.name, key, content, content.Size(), minio.PutObjectOptions{SendContentMd5: true})
	if err != nil {
		return err
	}
	_, err = b.anonymous.StatObject(ctx, b.name, key, minio.StatObjectOptions{})
	// A key that may only add objects leaves the probe behind, which is harmless.
	_ = b.client.RemoveObject(ctx, b.name, key, minio.RemoveObjectOptions{VersionID: stored.VersionID})
	if err == nil {
		return fmt.Errorf("anyone can read bucket %s without a key: make it private", b.name)
	}
	if status := minio.ToErrorResponse(err).StatusCode; status/100 != 4 {
		return fmt.Errorf("cannot check that bucket %s is private: %w", b.name, err)
	}
	b.isPrivate.Store(true)
	return nil
}

func (b *s3Bucket) open(ctx context.Context, name string) (io.ReadCloser, error) {
	content, _, _, err := minio.Core{Client: b.client}.GetObject(ctx, b.name, b.prefix+name, minio.GetObjectOptions{})
	return content, err
}

func (b *s3Bucket) list(ctx context.Context, prefix string) (names []string, err error) {
	for object := range b.client.ListObjectsIter(ctx, b.name, minio.ListObjectsOptions{Prefix: b.prefix + prefix}) {
		if object.Err != nil {
			return nil, object.Err
		}
		names = append(names, strings.TrimPrefix(object.Key, b.prefix))
	}
	return names, ctx.Err() // a cancelled listing ends without an error
}

func (b *s3Bucket) remove(ctx context.Context, name string) error {
	return b.client.RemoveObject(ctx, b.name, b.prefix+name, minio.RemoveObjectOptions{})
}
