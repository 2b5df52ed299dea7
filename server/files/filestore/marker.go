package filestore

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"sync"
	"time"

	"acquired/proto/fault"
	"acquired/server/files/blob"
	"acquired/server/rpc"
)

// Every store has a marker object, which names the cluster that owns the store. Only the owner may write or
// delete. Reading the marker also serves as a health check, because an unmounted folder or a wrong bucket has no
// marker.

// markerKey is the key of the marker object.
const markerKey = "acquired.json"

// Marker is the content of the marker object.
type Marker struct {
	Cluster string `json:"cluster"`
	Owner   string `json:"owner"`
}

// markerStore never encrypts, so that other clusters can read the marker of a folder.
func (o *Opened) markerStore() blob.Store {
	if o.Folder != nil {
		return blob.Guarded(&blob.Folder{Name: o.Folder.Name, Dir: o.Folder.Dir}, o.refuseInDrill)
	}
	return o.Store
}

// ReadMarker returns the store's marker, or the zero Marker if it has none.
func (o *Opened) ReadMarker(ctx context.Context) (Marker, error) {
	return MarkerIn(ctx, o.markerStore())
}

// unknownOwner stands for the cluster and the owner in a marker that cannot be parsed.
const unknownOwner = "(unknown)"

// IsValid reports whether there is a marker, and a cluster has written it.
func (m Marker) IsValid() bool { return m.Owner != "" && m.Owner != unknownOwner }

// MarkerIn is ReadMarker for any location.
func MarkerIn(ctx context.Context, location blob.Store) (m Marker, err error) {
	content, err := blob.ReadRange(ctx, location, markerKey, 0, -1)
	if errors.Is(err, fault.NotFound) {
		return Marker{}, nil
	}
	if err == nil && (json.Unmarshal(content, &m) != nil || m.Owner == "") {
		m = Marker{Cluster: unknownOwner, Owner: unknownOwner}
	}
	return m, err
}

// WriteMarker claims the store for this cluster.
func (o *Opened) WriteMarker(ctx context.Context, owner string) error {
	content, _ := json.Marshal(Marker{o.registry.config.Cluster, owner}) // cannot fail
	return o.markerStore().Put(ctx, markerKey, bytes.NewReader(content), blob.ContentOf(content), blob.Options{})
}

const (
	// Timeout limits a question to a store while a caller waits.
	Timeout = 4500 * time.Millisecond
	// healthLifetime is how long the result of reading the marker is reused.
	healthLifetime = time.Second
)

// health is the latest result of reading the marker.
type health struct {
	mu      sync.Mutex
	checked time.Time
	marker  Marker
	err     error
	// checking is closed when the check in progress ends, and is nil if there is none.
	checking chan struct{}
}

// recentMarker returns the marker, or the error from reading it, and caches the result for healthLifetime.
// Concurrent callers share one request to the store. If the last check failed, callers wait only briefly for the
// new check, and otherwise get the previous error.
func (o *Opened) recentMarker(ctx context.Context) (Marker, error) {
	h := &o.health
	h.mu.Lock()
	defer h.mu.Unlock()
	if time.Since(h.checked) < healthLifetime {
		return h.marker, h.err
	}
	if h.checking == nil {
		h.checking = make(chan struct{})
		go o.checkHealth()
	}
	if h.err != nil {
		// A store that is back answers quickly.
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, healthLifetime/2)
		defer cancel()
	}
	checking := h.checking
	h.mu.Unlock()
	select {
	case <-checking:
	case <-ctx.Done():
	}
	h.mu.Lock()
	if h.checking == checking && h.err == nil {
		return Marker{}, fault.Unserved(fault.Definite, "store %s timed out", o.Record.Name)
	}
	return h.marker, h.err
}

func (o *Opened) checkHealth() {
	ctx, cancel := context.WithTimeout(context.Background(), Timeout)
	defer cancel()
	marker, err := o.ReadMarker(ctx)
	if err == nil && marker.Owner == "" && o.Folder != nil {
		err = fault.Unserved(fault.Definite, "store %s is unavailable: its folder is not mounted on this node (%s is missing): check files.folder in its agent.yaml", o.Record.Name, markerKey)
	}
	h := &o.health
	h.mu.Lock()
	defer h.mu.Unlock()
	close(h.checking)
	h.checked, h.marker, h.err, h.checking = time.Now(), marker, Down(o.Record.Name, err), nil
}

// Down marks an unavailable fault as the store's, so that clients do not retry it on other nodes.
func Down(store string, err error) error {
	if f, ok := errors.AsType[*fault.Fault](err); ok && f.Kind == fault.Unavailable {
		return f.With("store", store)
	}
	return err
}

// Ready returns an error if the store was unreachable within the last second.
func (o *Opened) Ready(ctx context.Context) error {
	_, err := o.recentMarker(ctx)
	return err
}

// CheckPresent reads the marker, bypassing the cache. If it succeeds, the store itself is available, so a missing
// object really is missing. Without this check, an unmounted folder or a wrong bucket would look like lost
// objects.
func (o *Opened) CheckPresent(ctx context.Context) error {
	marker, err := o.ReadMarker(ctx)
	if err == nil && marker.Owner == "" {
		err = fault.Unserved(fault.Definite, "store %s is unavailable: its %s is missing", o.Record.Name, markerKey)
	}
	return Down(o.Record.Name, err)
}

func (o *Opened) refuseInDrill() error {
	if !rpc.InDrill(o.registry.backend) {
		return nil
	}
	return fault.Conflict.New("store %s is read-only because the cluster is in a drill: an operator can end the drill with `acquired cluster resume`", o.Record.Name)
}

// Writable is like Ready, but also returns a conflict during a drill (a recovery rehearsal), or if the store does
// not belong to this cluster. Call it before writing or deleting.
func (o *Opened) Writable(ctx context.Context) error {
	if err := o.refuseInDrill(); err != nil {
		return err
	}
	marker, err := o.recentMarker(ctx)
	switch {
	case err != nil:
		return err
	case marker.Owner == "":
		return fault.Conflict.New(`store %s is read-only because its %s is missing: check its location, and run "acquired drive store put" again with --take-over`, o.Record.Name, markerKey)
	case marker.Owner != o.Record.Owner:
		return fault.Conflict.New("store %s is read-only here because it belongs to cluster %.64s: "+
			"if that cluster no longer uses it, run `acquired cluster resume --take-over`, or put the store again with --take-over", o.Record.Name, marker.Cluster)
	}
	return nil
}
