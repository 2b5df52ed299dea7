// Package datadir defines the layout of a node's data directory, locks it, and checks that it belongs
// to the node. The directory contains:
//
//	lock         locked while a process uses the directory
//	node.json    the cluster and node that own it, its disk number, and the ids of its disk keys
//	site.json    its generation, and the other nodes' addresses and disks: see store/site.go
//	log/         the Raft log, term and vote
//	raft.db      the same, at format 1
//	state/       the state machine's data: see [States]
//	committed    the newest entry known to be committed: see store/commit_mark.go
//	temporary/   emptied at every start
//	quarantine   if present, the reason why the node must not start
package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"acquired/proto/fault"
	"acquired/server/shared/durable"
)

// Dir is a data directory. A Dir with only Path set holds no lock, and is just for building paths.
type Dir struct {
	Path string
	lock *os.File
	// Identity is read from node.json when the directory is opened.
	Identity Identity
}

// The names of files and folders in a data directory.
const (
	LockFile        = "lock"
	IdentityFile    = "node.json"
	LogFolder       = "log"
	OldLogFile      = "raft.db"
	StateFolder     = "state"
	TemporaryFolder = "temporary"
	QuarantineFile  = "quarantine"
)

// QuarantineRunbook is the page that tells an operator how to recover a quarantined node.
const QuarantineRunbook = "docs/runbooks/quarantined-node.md"

// Admission records how an empty directory joined its cluster. It is zero if the directory founded the cluster.
type Admission struct {
	// Disk is higher for each new disk of a node, so that peers can detect an old one: see
	// store/stale_disk.go.
	Disk uint64 `json:"disk,omitempty"`
	// Site is the cluster's site id, which a new directory must know before it has a state.
	Site uint64 `json:"site,omitempty"`
}

// Owner is the node that a directory belongs to.
type Owner struct {
	Cluster string `json:"cluster"`
	Node    string `json:"node"`
}

// Open creates the directory if necessary, locks it, and checks that it belongs to the given owner.
func Open(path string, own Owner) (d *Dir, err error) {
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, fmt.Errorf("data directory: %w", err)
	}
	lock, err := os.OpenFile(filepath.Join(path, LockFile), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("data directory: %w", err)
	}
	d = &Dir{Path: path, lock: lock, Identity: Identity{Owner: own}}
	defer func() {
		if err != nil {
			lock.Close() // the caller gets no Dir to close
		}
	}()
	if err := unix.Flock(int(lock.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		return nil, fault.Conflict.New("data directory %s is in use by another process", path)
	}
	err = d.checkUsableBy(own)
	if errors.Is(err, fs.ErrNotExist) {
		err = d.WriteIdentity(own, Admission{})
	}
	if err != nil {
		return nil, err
	}
	if err := os.RemoveAll(d.Join(TemporaryFolder)); err != nil {
		return nil, fmt.Errorf("data directory: %w", err)
	}
	return d, os.MkdirAll(d.Join(TemporaryFolder), 0o700)
}

// Join returns the path of a file in the directory.
func (d *Dir) Join(name string) string { return filepath.Join(d.Path, name) }

// Check refuses a directory that is in quarantine or belongs to another node. It only reads.
func Check(path, cluster, node string) error {
	d := &Dir{Path: path}
	err := d.checkUsableBy(Owner{Cluster: cluster, Node: node})
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// checkUsableBy rejects a directory that is in quarantine or has another owner, and otherwise loads d.Identity. It
// returns fs.ErrNotExist for a directory that has no owner yet.
func (d *Dir) checkUsableBy(own Owner) error {
	if reason, err := os.ReadFile(d.Join(QuarantineFile)); err == nil {
		return fault.Conflict.New("data directory %s is in quarantine: %s; see %s", d.Path, reason, QuarantineRunbook)
	}
	found, err := d.ReadIdentity()
	if err != nil {
		return err
	}
	if found.Owner != own {
		return fault.Conflict.New("data directory %s belongs to node %s in cluster %s, not to node %s in cluster %s",
			d.Path, found.Node, found.Cluster, own.Node, own.Cluster)
	}
	d.Identity = found
	return nil
}

// ReadIdentity reads node.json.
func (d *Dir) ReadIdentity() (Identity, error) {
	b, err := os.ReadFile(d.Join(IdentityFile))
	if err != nil {
		return Identity{}, fmt.Errorf("data directory: %w", err)
	}
	var found Identity
	if err := json.Unmarshal(b, &found); err != nil {
		return Identity{}, fault.Conflict.New("data directory %s: %s is damaged: %v", d.Path, IdentityFile, err)
	}
	return found, nil
}

// WriteIdentity replaces node.json, and keeps its disk keys.
func (d *Dir) WriteIdentity(own Owner, a Admission) error {
	content, err := json.Marshal(Identity{own, a, d.Identity.DiskKeys})
	if err != nil {
		return err
	}
	return WriteFile(d.Join(IdentityFile), content)
}

// Quarantine marks the directory as unsafe, so that Open refuses it from now on.
func (d *Dir) Quarantine(reason string) error {
	return WriteFile(d.Join(QuarantineFile), []byte(reason))
}

// Close releases the lock.
func (d *Dir) Close() { d.lock.Close() }

// WriteFile atomically and durably replaces a file in a data directory that this process has locked.
func WriteFile(path string, content []byte) error {
	return durable.ReplaceFile(path, content, durable.ReplaceOptions{SoleWriter: true})
}
