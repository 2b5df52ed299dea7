package cluster

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"

	"acquired/client/contextfile"
	"acquired/cmd/acquired/cli"
)

// addToContext appends a node's address to a context of the cluster, so that a copy of the file finds
// that node when all others are gone. It reports whether it changed the file, which need not exist.
func addToContext(path, cluster, address string) (bool, error) {
	path, err := filepath.EvalSymlinks(path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	file, err := cli.ReadContextFile(path)
	if err != nil {
		return false, err
	}
	membersDir := contextfile.MembersDir()
	members := file.ReadMembers(membersDir)
	knowsMembers := len(members.Addresses) > 0
	usesProxy := knowsMembers && !members.Direct
	if file.Cluster != cluster || usesProxy || slices.Contains(file.Addresses, address) {
		return false, nil
	}
	file.Addresses = append(file.Addresses, address)
	// Learned members are saved under the context's addresses, and may be the only nodes that still run.
	if knowsMembers {
		if err := file.WriteMembers(membersDir, members); err != nil {
			return false, err
		}
	}
	content, err := file.Encode()
	if err != nil {
		return false, err
	}
	if err := cli.ReplaceFile(path, content); err != nil {
		return false, err
	}
	return true, nil
}
