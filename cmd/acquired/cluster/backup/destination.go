package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"acquired/server/durable"
)

// A Destination keeps backups under their names.
type Destination interface {
	// put stores all of the content, or nothing if reading it fails.
	put(ctx context.Context, name string, content io.Reader) error
	// list returns the names that start with a prefix.
	list(ctx context.Context, prefix string) ([]string, error)
	remove(ctx context.Context, name string) error
}

// Folder is a local directory.
type Folder string

func (f Folder) put(_ context.Context, name string, content io.Reader) error {
	if err := os.MkdirAll(string(f), 0o700); err != nil {
		return err
	}
	// The name is the same each time, so a killed process leaves at most one.
	partial := filepath.Join(string(f), "."+clusterOf(name)+".partial")
	file, err := os.OpenFile(partial, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(file, content)
	if err = durable.Close(file, err); err == nil {
		err = os.Rename(partial, filepath.Join(string(f), name))
	}
	if err != nil {
		return errors.Join(err, os.Remove(partial))
	}
	return durable.SyncFolder(string(f))
}

func (f Folder) list(_ context.Context, prefix string) (names []string, err error) {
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

func (f Folder) remove(_ context.Context, name string) error {
	return os.Remove(filepath.Join(string(f), name))
}

// partSize is how much of a backup is in memory on its way to a bucket. It allows backups of 625 GiB.
const partSize = 64 << 20

type bucket struct {
	client       *minio.Client
	name, prefix string
}

// NewBucket returns the destination s3://BUCKET/PREFIX at an endpoint such as https://s3.example.org.
func NewBucket(location, endpoint, region, keyID, secret string) (Destination, error) {
	u, err := url.Parse(endpoint)
	if err != nil || u.Host == "" || strings.Trim(u.Path, "/") != "" {
		return nil, fmt.Errorf("the endpoint %q is not https://HOST", endpoint)
	}
	if ip, _ := netip.ParseAddr(u.Hostname()); u.Scheme != "https" && (u.Scheme != "http" || !ip.IsLoopback() && u.Hostname() != "localhost") {
		return nil, fmt.Errorf("the endpoint %q must use https, unless it is on loopback", endpoint)
	}
	b := &bucket{}
	if b.name, b.prefix, _ = strings.Cut(strings.TrimPrefix(location, "s3://"), "/"); b.prefix != "" {
		b.prefix = strings.TrimSuffix(b.prefix, "/") + "/"
	}
	b.client, err = minio.New(u.Host, &minio.Options{Creds: credentials.NewStaticV4(keyID, secret, ""), Secure: u.Scheme == "https", Region: region})
	return b, err
}

func (b *bucket) put(ctx context.Context, name string, content io.Reader) error {
	_, err := b.client.PutObject(ctx, b.name, b.prefix+name, content, -1, minio.PutObjectOptions{PartSize: partSize, SendContentMd5: true})
	return err
}

func (b *bucket) list(ctx context.Context, prefix string) (names []string, err error) {
	for object := range b.client.ListObjectsIter(ctx, b.name, minio.ListObjectsOptions{Prefix: b.prefix + prefix}) {
		if object.Err != nil {
			return nil, object.Err
		}
		names = append(names, strings.TrimPrefix(object.Key, b.prefix))
	}
	return names, nil
}

func (b *bucket) remove(ctx context.Context, name string) error {
	return b.client.RemoveObject(ctx, b.name, b.prefix+name, minio.RemoveObjectOptions{})
}
