package sourceapi

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"time"

	"acquired/fsm/core/command"
	"acquired/fsm/source"
	pb "acquired/proto/acquired/v1"
	"acquired/server/auth/idp"
)

const metadataMaxAge = time.Hour

// cachedFederation is a node's copy of the metadata for one version of a source. A federation's metadata
// is too large for the log, so each node keeps it in a file.
type cachedFederation struct {
	version uint64
	cache   *idp.Cache[*idp.Federation]
}

func (a *API) metadataFile(source string) string {
	return filepath.Join(a.metadataFolder, source+".xml")
}

// federation returns the metadata cache for a version of a SAML source, and creates the cache if necessary.
func (a *API) federation(c *pb.SourceConfig, version uint64) *idp.Cache[*idp.Federation] {
	a.mu.Lock()
	defer a.mu.Unlock()
	before := a.federations[c.Name]
	if before.version == version {
		return before.cache
	}
	a.forgetRemovedFederations()
	var cache *idp.Cache[*idp.Federation]
	cache = idp.NewCache(metadataMaxAge, a.server.Go, func() (*idp.Federation, error) {
		known, ok := cache.Peek()
		if !ok {
			if known = a.loadMetadata(c); known != nil {
				cache.Set(known) // logins need not wait for the federation's server
			}
		}
		f, err := idp.FetchFederation(a.server.Life(), c, known, a.now())
		if err != nil {
			a.warnOfMetadata("SAML metadata was not updated", c.Name, err)
			return nil, err
		}
		a.saveMetadata(c.Name, f)
		return f, nil
	})
	a.federations[c.Name] = cachedFederation{version, cache}
	return cache
}

// forgetRemovedFederations drops the copies of sources that no longer exist. The caller holds a.mu.
func (a *API) forgetRemovedFederations() {
	v := a.server.View(command.Caller{})
	defer v.Close()
	removed := func(name string) bool {
		_, err := source.Find(v, name)
		return err != nil
	}
	maps.DeleteFunc(a.federations, func(name string, _ cachedFederation) bool { return removed(name) })
	files, _ := os.ReadDir(a.metadataFolder) // it is created with the first file
	for _, file := range files {
		if name, _, _ := strings.Cut(file.Name(), "."); removed(name) {
			_ = os.Remove(filepath.Join(a.metadataFolder, file.Name())) // tried again with the next source
		}
	}
}

// loadMetadata returns the copy on disk, or nil.
func (a *API) loadMetadata(c *pb.SourceConfig) *idp.Federation {
	f, err := idp.LoadFederation(a.metadataFile(c.Name), c, a.now())
	if err == nil {
		return f
	}
	if !errors.Is(err, os.ErrNotExist) {
		a.warnOfMetadata("saved SAML metadata is not used", c.Name, err)
	}
	return nil
}

func (a *API) saveMetadata(name string, f *idp.Federation) {
	a.savingMetadata.Lock()
	defer a.savingMetadata.Unlock()
	if err := f.Save(a.metadataFile(name)); err != nil {
		a.warnOfMetadata("SAML metadata was not saved", name, err)
	}
}

func (a *API) warnOfMetadata(message, source string, err error) {
	a.server.Log.LogAttrs(a.server.Life(), slog.LevelWarn, message, slog.String("source", source), slog.Any("error", err))
}

// fetchMetadata asks the federation's server now. It reuses the node's copy if nothing has changed.
func (a *API) fetchMetadata(ctx context.Context, c *pb.SourceConfig) (*idp.Federation, error) {
	a.mu.Lock()
	cache := a.federations[c.Name].cache
	a.mu.Unlock()
	var known *idp.Federation
	if cache != nil {
		known, _ = cache.Peek()
	}
	return idp.FetchFederation(ctx, c, known, a.now())
}

// keepMetadata makes the result of fetchMetadata the node's copy for a version of the source.
func (a *API) keepMetadata(c *pb.SourceConfig, version uint64, f *idp.Federation) {
	a.saveMetadata(c.Name, f)
	a.federation(c, version).Set(f)
}

// metadata returns the source's last valid metadata, or an error if it has expired and cannot be refreshed.
func (a *API) metadata(ctx context.Context, s loaded) (*idp.Federation, error) {
	cache := a.federation(s.config, s.Version)
	f, err := cache.Get(ctx)
	if err == nil && f.CheckExpiry(a.now()) != nil {
		f, err = cache.Refresh(ctx)
	}
	if err != nil {
		return nil, err
	}
	return f, f.CheckExpiry(a.now())
}
