package filestore

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"acquired/fsm/bucket"
	"acquired/fsm/core/command"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/files/blob"
	"acquired/server/rpc"
)

// This file implements the storage tests of `acquired cluster doctor`. To check that all nodes share one folder,
// each node writes a probe file ("write"), looks for the other nodes' files ("find"), and deletes its own
// ("remove"). The separate step "upload" writes, reads and deletes an object in the way that uploads do.

const (
	// probePrefix starts the name of a probe file. No object's key starts with a dot, and listings skip
	// such files.
	probePrefix = ".acquired-doctor-"
	// probeLifetime is the age at which a probe file counts as left behind by an interrupted test.
	probeLifetime  = 10 * time.Minute
	maxProbedNodes = 256
	// maxProbesPerStore bounds the threads that a hung mount can block.
	maxProbesPerStore = 8
)

// probedNode matches the node ids that can be part of a file name.
var probedNode = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[a-z0-9-]{1,63}$`) })

// A Prober runs the steps of pb.FolderProbe on one node. Each test has file names of its own, so tests can
// overlap, and an NFS client cannot have cached that a file is missing.
type Prober struct {
	registry *Registry
	node     string

	mu sync.Mutex
	// running holds a token for each step in progress, by store.
	running map[string]chan struct{}
}

// NewProber returns the prober of a node.
func NewProber(registry *Registry, node string) *Prober {
	return &Prober{registry: registry, node: node}
}

// Probe runs a step in every folder store, and the step upload also in buckets. It returns within Timeout, and
// does nothing in a drill.
func (p *Prober) Probe(ctx context.Context, probe *pb.FolderProbe) ([]*pb.ProbedFolder, error) {
	if err := validateProbe(probe); err != nil {
		return nil, fault.In("folder_probe", err)
	}
	v := p.registry.backend.View(command.Caller{})
	stores := slices.DeleteFunc(bucket.Stores(v), func(s bucket.Store) bool { return len(s.Tiers) == 0 })
	v.Close()
	if rpc.InDrill(p.registry.backend) {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	running := p.semaphores(stores)
	if probe.Step != "upload" {
		stores = slices.DeleteFunc(stores, func(s bucket.Store) bool { return !s.Folder })
	}
	results := make([]*pb.ProbedFolder, len(stores))
	var probing sync.WaitGroup
	for i, store := range stores {
		probing.Go(func() { results[i] = p.awaitStep(ctx, store, probe, running[store.Name]) })
	}
	probing.Wait()
	return results, nil
}

func validateProbe(probe *pb.FolderProbe) error {
	switch {
	case probe.Id == 0:
		return fault.Invalid.New("the probe's id must be a random number other than 0")
	case !slices.Contains([]string{"write", "find", "remove", "upload"}, probe.Step):
		return fault.Invalid.New("the probe's step is %s: it must be write, find, remove or upload", fault.Quote(probe.Step))
	case len(probe.Nodes) > maxProbedNodes:
		return fault.Invalid.New("too many nodes: %d given, and the limit is %d", len(probe.Nodes), maxProbedNodes)
	}
	for _, node := range probe.Nodes {
		if !probedNode().MatchString(node) {
			return fault.Invalid.New("node id %s must have 1 to 63 lower-case letters, digits or hyphens", fault.Quote(node))
		}
	}
	return nil
}

// semaphores returns the semaphore of each given store, and discards the semaphores of all other stores.
func (p *Prober) semaphores(stores []bucket.Store) map[string]chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	current := make(map[string]chan struct{})
	for _, store := range stores {
		semaphore, ok := p.running[store.Name]
		if !ok {
			semaphore = make(chan struct{}, maxProbesPerStore)
		}
		current[store.Name] = semaphore
	}
	p.running = current
	return current
}

// awaitStep runs the step in the background, because a call to a hung mount cannot be interrupted.
func (p *Prober) awaitStep(ctx context.Context, store bucket.Store, probe *pb.FolderProbe, running chan struct{}) *pb.ProbedFolder {
	dir, silent := "", "the store"
	if store.Folder {
		dir, silent = filepath.Join(p.registry.config.Folder, store.Name), "the file system"
	}
	done := make(chan *pb.ProbedFolder, 1)
	select {
	case running <- struct{}{}:
		go func() {
			defer func() { <-running }()
			done <- p.runStep(ctx, store, dir, probe)
		}()
	case <-ctx.Done():
	}
	select {
	case result := <-done:
		return result
	case <-ctx.Done():
		return &pb.ProbedFolder{Store: store.Name, Directory: dir, Error: silent + " did not answer within " + Timeout.String()}
	}
}

func (p *Prober) runStep(ctx context.Context, store bucket.Store, dir string, probe *pb.FolderProbe) *pb.ProbedFolder {
	result := &pb.ProbedFolder{Store: store.Name, Directory: dir}
	var err error
	switch probe.Step {
	case "write":
		err = checkFolderOwner(ctx, store, dir)
		result.NotOwned = errors.Is(err, errNoMarker) || errors.Is(err, errForeignMarker)
		if err == nil {
			err = writeProbe(probeFile(dir, probe.Id, p.node))
		}
	case "find":
		result.Found, err = findProbes(dir, probe)
	case "remove":
		err = os.RemoveAll(probeFile(dir, probe.Id, p.node)) // which succeeds if there is none
	case "upload":
		err = p.upload(ctx, store)
	}
	if pathError, ok := errors.AsType[*fs.PathError](err); ok {
		err = pathError.Err
	}
	if err != nil {
		result.Error = err.Error()
	}
	return result
}

// upload runs a test upload, and checks that a bucket is still private. It fails without writing anything if the store
// does not belong to this cluster.
func (p *Prober) upload(ctx context.Context, store bucket.Store) error {
	v := p.registry.backend.View(command.Caller{})
	opened, err := p.registry.Open(v, store)
	v.Close()
	if err != nil {
		return err
	}
	if err := opened.Writable(ctx); err != nil {
		return err
	}
	withChecksums := p.registry.config.URL() == "" // only uploads to a node's HTTPS port lack them
	if opened.S3 == nil {
		return blob.ProbeUpload(ctx, opened, withChecksums)
	}
	// A bucket can become public at any time. That check runs beside the upload, so that it takes none of its time.
	privacy := make(chan error, 1)
	go func() {
		_, err := opened.S3.CheckPrivate(ctx, blob.ProbePrefix)
		privacy <- err
	}()
	uploadErr := blob.ProbeUpload(ctx, opened, withChecksums)
	if err := <-privacy; blob.IsPublic(err) {
		return err
	}
	return uploadErr
}

var (
	errNoMarker      = errors.New("its " + markerKey + " is missing")
	errForeignMarker = errors.New("its " + markerKey + " names another owner")
)

// checkFolderOwner keeps probe files out of empty mount points and the stores of other clusters.
func checkFolderOwner(ctx context.Context, store bucket.Store, dir string) error {
	marker, err := MarkerIn(ctx, &blob.Folder{Name: store.Name, Dir: dir})
	switch {
	case err != nil:
		return err
	case marker.Owner == "":
		return errNoMarker
	case marker.Owner != store.Owner:
		return errForeignMarker
	}
	return nil
}

func probeFile(dir string, id uint64, node string) string {
	return filepath.Join(dir, fmt.Sprintf("%s%016x-%s", probePrefix, id, node))
}

func writeProbe(file string) error {
	// An empty file would fit on a full disk.
	if err := os.WriteFile(file, []byte("acquired cluster doctor wrote this file. You can delete it.\n"), 0o600); err != nil {
		_ = os.Remove(file) // it may not exist
		return err
	}
	written, err := os.Stat(file)
	if err != nil {
		return err
	}
	// Ages are measured with the file server's clock, which may differ from the node's.
	removeProbesBefore(filepath.Dir(file), written.ModTime().Add(-probeLifetime))
	return nil
}

// removeProbesBefore ignores errors, because other nodes are removing the same files.
func removeProbesBefore(dir string, oldest time.Time) {
	entries, _ := os.ReadDir(dir)
	for _, entry := range entries {
		if !strings.HasPrefix(entry.Name(), probePrefix) {
			continue
		}
		if info, err := entry.Info(); err == nil && info.ModTime().Before(oldest) {
			_ = os.Remove(filepath.Join(dir, entry.Name()))
		}
	}
}

// findProbes looks up each name, because NFS clients cache the listings of directories.
func findProbes(dir string, probe *pb.FolderProbe) (found []string, err error) {
	for _, node := range probe.Nodes {
		_, err := os.Stat(probeFile(dir, probe.Id, node))
		switch {
		case err == nil:
			found = append(found, node)
		case !errors.Is(err, fs.ErrNotExist):
			return nil, err
		}
	}
	return found, nil
}
