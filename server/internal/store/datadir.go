package store

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"acquired/proto/fault"
	"acquired/server/durable"
)

// A data directory:
//
//	lock         held while a process uses the directory
//	node.json    whose it is, and its disk number
//	site.json    its generation, and the other nodes' addresses and disks: see siteRecord
//	log/         the log, the term and the vote
//	raft.db      the same, as format 1 has it
//	state/       see stateDir
//	committed    see commitMark
//	temporary/   emptied at every start
//	quarantine   why the node must not serve any more, if it must not
type dataDir struct {
	path string
	lock *os.File
	// admission is what node.json said when the directory was opened.
	admission admission
}

const (
	lockFile       = "lock"
	identityFile   = "node.json"
	logFolder      = "log"
	oldLogFile     = "raft.db"
	stateFolder    = "state"
	temporary      = "temporary"
	quarantineFile = "quarantine"
)

const quarantineRunbook = "docs/runbooks/quarantined-node.md"

// dirIdentity is the content of node.json.
type dirIdentity struct {
	owner
	admission
}

// admission says when and where an empty directory joined. It is zero for one that founded its cluster.
type admission struct {
	// Disk is the Number of its diskVersion.
	Disk uint64 `json:"disk,omitempty"`
	// Site is the cluster's site id, which a new directory must know before it has a state.
	Site uint64 `json:"site,omitempty"`
}

// owner is the node that a directory belongs to.
type owner struct {
	Cluster string `json:"cluster"`
	Node    string `json:"node"`
}

// openDataDir makes the directory if need be, locks it, and checks that it is
// this node's.
func openDataDir(path string, own owner) (d *dataDir, err error) {
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, fmt.Errorf("data directory: %w", err)
	}
	lock, err := os.OpenFile(filepath.Join(path, lockFile), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("data directory: %w", err)
	}
	d = &dataDir{path: path, lock: lock}
	defer func() {
		if err != nil {
			lock.Close() // what is returned is nil then
		}
	}()
	if err := unix.Flock(int(lock.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		return nil, fault.Conflict.New("data directory %s is in use by another process", path)
	}
	err = d.checkUsableBy(own)
	if errors.Is(err, fs.ErrNotExist) {
		err = d.writeIdentity(own, admission{})
	}
	if err != nil {
		return nil, err
	}
	if err := os.RemoveAll(d.in(temporary)); err != nil {
		return nil, fmt.Errorf("data directory: %w", err)
	}
	return d, os.MkdirAll(d.in(temporary), 0o700)
}

func (d *dataDir) in(name string) string { return filepath.Join(d.path, name) }

// CheckDataDir refuses a directory that is in quarantine or belongs to another node. It only reads.
func CheckDataDir(path, cluster, node string) error {
	d := &dataDir{path: path}
	err := d.checkUsableBy(owner{Cluster: cluster, Node: node})
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// checkUsableBy returns fs.ErrNotExist for a directory that has no owner yet.
func (d *dataDir) checkUsableBy(own owner) error {
	if reason, err := os.ReadFile(d.in(quarantineFile)); err == nil {
		return fault.Conflict.New("data directory %s is in quarantine: %s; see %s", d.path, reason, quarantineRunbook)
	}
	b, err := os.ReadFile(d.in(identityFile))
	if err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	var found dirIdentity
	if err := json.Unmarshal(b, &found); err != nil {
		return fault.Conflict.New("data directory %s: %s is damaged: %v", d.path, identityFile, err)
	}
	if found.owner != own {
		return fault.Conflict.New("data directory %s is of node %s in cluster %s, not of node %s in cluster %s",
			d.path, found.Node, found.Cluster, own.Node, own.Cluster)
	}
	d.admission = found.admission
	return nil
}

func (d *dataDir) writeIdentity(own owner, a admission) error {
	content, err := json.Marshal(dirIdentity{own, a})
	if err != nil {
		return err
	}
	return writeFile(d.in(identityFile), content)
}

// quarantine marks the directory: no process serves from it any more.
func (d *dataDir) quarantine(reason string) error {
	return writeFile(d.in(quarantineFile), []byte(reason))
}

// close gives the lock up.
func (d *dataDir) close() { d.lock.Close() }

// writeFile atomically and durably replaces a file in a data directory that this process has locked.
func writeFile(path string, content []byte) error {
	return durable.ReplaceFile(path, content, durable.ReplaceOptions{SoleWriter: true})
}
