package cluster

import (
	"context"
	"crypto/sha256"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	"time"

	"acquired/server"
)

// This file reloads the node's certificates and gossip keys when their files change, or on SIGHUP.

// filesInterval is how often the agent polls the files for changes.
const filesInterval = 5 * time.Second

// watchedFiles is a group of files that are reloaded together, such as a certificate and its key.
type watchedFiles struct {
	paths  []string
	reload func() error
	// loaded is the hash of the content at the last reload, even if that reload failed. seen is the hash at the last
	// poll.
	loaded, seen [sha256.Size]byte
}

// watchFiles starts a goroutine that reloads the node's certificates, CAs and gossip keys whenever their files change,
// or immediately on SIGHUP. The goroutine exits when ctx is cancelled.
func (c AgentConfig) watchFiles(ctx context.Context, node *server.Node, logTo io.Writer) error {
	log, err := c.Log.logger(logTo)
	if err != nil {
		return err
	}
	watched := []*watchedFiles{
		{paths: []string{c.Path(c.TLS.CA), c.Path(c.TLS.Certificate), c.Path(c.TLS.Key)}, reload: func() error {
			credentials, err := c.credentials()
			if err != nil {
				return err
			}
			return node.RenewCredentials(credentials)
		}},
		{paths: []string{c.Path(c.Gossip.Key)}, reload: func() error {
			gossip, err := c.gossip()
			if err != nil {
				return err
			}
			return node.SetGossipKeys(gossip.Key, gossip.OtherKey)
		}},
	}
	if c.HTTPS.Certificate != "" {
		watched = append(watched, &watchedFiles{paths: []string{c.Path(c.HTTPS.Certificate), c.Path(c.HTTPS.Key)}, reload: func() error {
			certificate, err := c.webCertificate()
			if err == nil {
				node.SetWebCertificate(certificate)
			}
			return err
		}})
	}
	for _, f := range watched {
		f.loaded = f.checksum()
		f.seen = f.loaded
	}
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	go func() {
		defer signal.Stop(hangups)
		ticker := time.NewTicker(filesInterval)
		defer ticker.Stop()
		for {
			forced := false
			select {
			case <-ticker.C:
			case <-hangups:
				forced = true
			case <-ctx.Done():
				return
			}
			for _, f := range watched {
				if err := f.reloadIfChanged(forced); err != nil {
					log.LogAttrs(ctx, slog.LevelError, "changed files are of no use: the node goes on with what it has", slog.Any("error", err))
				}
			}
		}
	}()
	return nil
}

// reloadIfChanged reloads the files if they have changed, or unconditionally if forced is set. A change counts only
// once two consecutive polls see the same content, because a certificate and its key are not written at the same
// moment.
func (f *watchedFiles) reloadIfChanged(forced bool) error {
	current := f.checksum()
	settled := current == f.seen
	f.seen = current
	if !forced && (!settled || current == f.loaded) {
		return nil
	}
	f.loaded = current
	return f.reload()
}

// checksum returns a hash of the files' content. For an unreadable file, it hashes the error instead.
func (f *watchedFiles) checksum() (sum [sha256.Size]byte) {
	hash := sha256.New()
	for _, path := range f.paths {
		content, err := os.ReadFile(path)
		if err != nil {
			content = []byte(err.Error())
		}
		part := sha256.Sum256(content)
		hash.Write(part[:])
	}
	hash.Sum(sum[:0])
	return sum
}
