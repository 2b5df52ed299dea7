package testbed

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// diskBytes is the size of a disk. Its image is sparse, and in memory so that syncs are fast.
const diskBytes = 1 << 30

// Disk is the ext4 file system of one node.
type Disk struct {
	image, dir string
}

func newDisk(dir string) (*Disk, error) {
	d := &Disk{image: dir + ".img", dir: dir}
	if err := errors.Join(os.WriteFile(d.image, nil, 0o600), os.Truncate(d.image, diskBytes), os.Mkdir(dir, 0o700)); err != nil {
		return nil, err
	}
	if _, err := run("mkfs.ext4", "-q", "-m", "0", "-N", "4096", "-J", "size=8", d.image); err != nil {
		return nil, err
	}
	if err := d.mount(); err != nil {
		return nil, err
	}
	return d, d.writeCanary("synced", os.O_SYNC)
}

func (d *Disk) mount() error {
	_, err := run("mount", "-o", "loop", d.image, d.dir)
	return err
}

func (d *Disk) path(name string) string { return filepath.Join(d.dir, name) }

const canary = "canary"

func (d *Disk) writeCanary(name string, flag int) error {
	file, err := os.OpenFile(d.path(name), os.O_CREATE|os.O_EXCL|os.O_WRONLY|flag, 0o600)
	if err != nil {
		return err
	}
	_, err = file.WriteString(canary)
	return errors.Join(err, file.Close())
}

// EXT4_IOC_SHUTDOWN with EXT4_GOING_FLAGS_NOLOGFLUSH stops a file system without another write.
const (
	shutdownRequest    = 0x8004587d
	shutdownNoLogFlush = 2
)

// CutPower discards everything that was not synced, including a canary file.
func (d *Disk) CutPower() error {
	if err := d.writeCanary("unsynced", 0); err != nil {
		return err
	}
	root, err := os.Open(d.dir)
	if err != nil {
		return err
	}
	defer root.Close()
	return unix.IoctlSetPointerInt(int(root.Fd()), shutdownRequest, shutdownNoLogFlush)
}

// RestorePower mounts the disk again. It returns an error unless the synced canary survived and the
// unsynced one did not.
func (d *Disk) RestorePower() error {
	if err := unix.Unmount(d.dir, 0); err != nil {
		return fmt.Errorf("unmount %s: %w", d.dir, err)
	}
	if err := d.mount(); err != nil {
		return err
	}
	if kept, err := os.ReadFile(d.path("synced")); string(kept) != canary {
		return fmt.Errorf("a synced file did not survive the power loss: %q, %v", kept, err)
	}
	if lost, err := os.ReadFile(d.path("unsynced")); string(lost) == canary || err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("an unsynced file survived the power loss: %q, %v", lost, err)
	}
	return os.RemoveAll(d.path("unsynced"))
}

// Fill allocates all free space. It can be called again to take space that was freed since.
func (d *Disk) Fill() error {
	file, err := os.OpenFile(d.path("ballast"), os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer file.Close()
	// A failed allocation keeps the blocks that it got.
	if err := unix.Fallocate(int(file.Fd()), 0, 0, diskBytes); !errors.Is(err, unix.ENOSPC) {
		return fmt.Errorf("fill %s: got %v, want %v", d.dir, err, unix.ENOSPC)
	}
	return nil
}

// Free releases the space that Fill took.
func (d *Disk) Free() error {
	if err := os.Remove(d.path("ballast")); err != nil {
		return err
	}
	root, err := os.Open(d.dir)
	if err != nil {
		return err
	}
	defer root.Close()
	return root.Sync() // ext4 reuses blocks only after a commit of its journal
}

// DataDir returns the data directory of the node.
func (d *Disk) DataDir() string { return d.path("data") }

// Wipe deletes the data directory of the node.
func (d *Disk) Wipe() error { return os.RemoveAll(d.DataDir()) }
