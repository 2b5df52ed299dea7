package cluster

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"acquired/cmd/acquired/cli"
	"acquired/server"
)

// diskKeyOff is the value of disk_key that turns encryption off.
const diskKeyOff = "none"

// systemdCredentials has a directory for each running unit that loads credentials.
const systemdCredentials = "/run/credentials"

// diskKeyFile returns the path of disk_key, or "" if the node is not to be encrypted.
func (c AgentConfig) diskKeyFile() string {
	if c.DiskKey == "" || c.DiskKey == diskKeyOff {
		return ""
	}
	return c.Path(c.DiskKey)
}

// diskKeys reads disk_key and old_disk_key. A key that is not set is nil.
func (c AgentConfig) diskKeys() (key, oldKey *server.DiskKey, err error) {
	if c.DiskKey == "" && c.OldDiskKey != "" {
		return nil, nil, cli.Usage("old_disk_key requires disk_key: set it to the file of the new key, or to %s to turn encryption off", diskKeyOff)
	}
	key, err = c.diskKeySetting("disk_key", c.DiskKey)
	if err != nil {
		return nil, nil, err
	}
	oldKey, err = c.diskKeySetting("old_disk_key", c.OldDiskKey)
	return key, oldKey, err
}

// diskKeySetting reads the key file that one setting names, or returns nil if the setting is off. It refuses a key
// inside the data directory.
func (c AgentConfig) diskKeySetting(setting, value string) (*server.DiskKey, error) {
	if value == "" || value == diskKeyOff {
		return nil, nil
	}
	path, dataDir := c.Path(value), c.Path(c.Data)
	target, err := filepath.EvalSymlinks(path)
	if err == nil && isInside(filepath.Dir(target), dataDir) {
		return nil, cli.Usage("%s %s is inside the data directory, so every copy of the data would include it: keep it on another file system", setting, path)
	}
	return readDiskKey(setting, path, dataDir)
}

// readDiskKey reads a key file. If that fails, the error says which keys the data directory needs.
func readDiskKey(setting, path, dataDir string) (*server.DiskKey, error) {
	var key *server.DiskKey
	text, err := readKeyFile(path)
	if err == nil {
		key, err = server.ParseDiskKey(text)
		setting += " " + path // unlike a read error, a parse error does not name the file
	}
	if err == nil {
		return key, nil
	}
	if needed := server.NeededDiskKeys(dataDir); len(needed) > 0 {
		err = fmt.Errorf("%w; data directory %s needs disk key %s", err, dataDir, strings.Join(needed, " and "))
	}
	return nil, cli.Usage("%s: %w", setting, err)
}

// isSystemdCredential reports whether a file is a credential that systemd has provided to a unit. Such a file is owned
// by root, and an ACL lets the unit's user read it. The ACL makes the mode appear as 0440, which would otherwise be
// refused as readable by the group.
func isSystemdCredential(path string, info fs.FileInfo) bool {
	if info.Mode().Perm() != 0o440 {
		return false
	}
	dir := filepath.Dir(path)
	return isInside(dir, os.Getenv("CREDENTIALS_DIRECTORY")) || isInside(dir, systemdCredentials)
}
