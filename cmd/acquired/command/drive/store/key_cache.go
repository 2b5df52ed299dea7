package store

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const (
	// clientRefreshWindow is the period before a key's expiry in which aws and boto3 ask for a new key before every
	// request.
	clientRefreshWindow = 15 * time.Minute
	// longestKey is the longest lifetime of a key, after which its file is of no use.
	longestKey = 12 * time.Hour
)

// keyCache is a file that caches a temporary S3 key for one combination of login, dataset, operations and lifetime.
// It is needed because S3 clients run their credential_process for every command, and some for every request.
type keyCache struct{ file string }

type cachedKey struct {
	Credentials     processCredentials
	Issued, Expires time.Time
}

func cachedKeyOf(key *pb.LendResponse, now time.Time) cachedKey {
	credentials := processCredentials{1, key.AccessKeyId, key.SecretAccessKey, key.SessionToken, expiry(key)}
	return cachedKey{Credentials: credentials, Issued: now, Expires: time.Unix(0, key.ExpiresUnixNanos)}
}

// isFresh reports whether a cached key can still be handed out. A key is replaced one minute before
// clientRefreshWindow begins. A short-lived key is kept for half its lifetime instead, because its replacement would
// be just as short.
func (k *cachedKey) isFresh(now time.Time) bool {
	margin := min(clientRefreshWindow+time.Minute, k.Expires.Sub(k.Issued)/2)
	return k.Expires.Sub(now) > max(margin, 0)
}

func openKeyCache(ctx context.Context, g *cli.Globals, req *pb.LendRequest) (keyCache, error) {
	login, _, err := g.AwaitContextFile(ctx)
	if err != nil {
		return keyCache{}, err
	}
	contexts, err := cli.OpenContexts()
	if err != nil {
		return keyCache{}, err
	}
	asked := fmt.Sprintf("%q %q %d", []string{login.Cluster, login.Certificate, login.Token, g.As, req.Path}, req.Operations, req.LifetimeSeconds)
	return keyCache{filepath.Join(contexts.Home, "dataset-keys", fmt.Sprintf("%x.json", sha256.Sum256([]byte(asked))))}, nil
}

// read returns the zero key if none can be read.
func (c keyCache) read() (key cachedKey) {
	content, err := cli.ReadSecretBytes(c.file)
	if err != nil || json.Unmarshal(content, &key) != nil {
		return cachedKey{}
	}
	return key
}

// write saves a key, and deletes the files of keys that have expired.
func (c keyCache) write(key cachedKey) error {
	directory := filepath.Dir(c.file)
	others, _ := filepath.Glob(filepath.Join(directory, "*.json"))
	for _, other := range others {
		if info, err := os.Stat(other); err == nil && key.Issued.Sub(info.ModTime()) > longestKey {
			_ = os.Remove(other) // the next write tries again
		}
	}
	content, err := json.Marshal(key)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(directory, 0o700); err != nil {
		return err
	}
	return cli.ReplaceFile(c.file, content)
}

// lock makes processes that start together share one key. Where files cannot be locked, each gets its own.
func (c keyCache) lock(ctx context.Context) (unlock func()) {
	const longestWait, poll = 30 * time.Second, 50 * time.Millisecond
	directory := filepath.Dir(c.file)
	_ = os.MkdirAll(directory, 0o700) // write reports it
	file, err := os.OpenFile(filepath.Join(directory, "lock"), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return func() {}
	}
	for began := time.Now(); ctx.Err() == nil && time.Since(began) < longestWait; time.Sleep(poll) {
		if err := syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); !errors.Is(err, syscall.EWOULDBLOCK) {
			break
		}
	}
	return func() { file.Close() }
}

// get returns the cached key, or else one from lend.
func (c keyCache) get(ctx context.Context, stderr io.Writer, lend func() (*pb.LendResponse, error)) (processCredentials, error) {
	if key := c.read(); key.isFresh(time.Now()) {
		return key.Credentials, nil
	}
	defer c.lock(ctx)()
	old := c.read()
	if old.isFresh(time.Now()) {
		return old.Credentials, nil
	}
	lent, err := lend()
	if err != nil {
		// Fall back on the old key while it has more than a minute left. A running transfer can then survive an
		// outage of the cluster, and can use the last minutes of a login, during which STS issues no new key.
		if time.Until(old.Expires) > time.Minute && (errors.Is(err, fault.Unavailable) || errors.Is(err, fault.Conflict)) {
			return old.Credentials, nil
		}
		return processCredentials{}, err
	}
	key := cachedKeyOf(lent, time.Now())
	c.writeOrWarn(stderr, key)
	return key.Credentials, nil
}

func (c keyCache) writeOrWarn(stderr io.Writer, key cachedKey) {
	if err := c.write(key); err != nil {
		fmt.Fprintf(stderr, "warning: the key cannot be kept for reuse: %v; set ACQUIRED_HOME to a writable directory\n", err)
	}
}
