package cluster

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"go.yaml.in/yaml/v3"

	"acquired/client/contextfile"
	"acquired/cmd/acquired/cli"
)

// addToContext appends a node's address to a context file (a client's configuration), so that a copy of the file can
// still find that node when all other nodes are gone. It reports whether it changed the file. It skips a file that is
// missing, belongs to another cluster, reaches the cluster through a proxy, or already has the address.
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
	// Clients cache the members that they have discovered, keyed by the context's addresses. Save the cache under the
	// new key too, because those members may be the only nodes that still run.
	if knowsMembers {
		if err := file.WriteMembers(membersDir, members); err != nil {
			return false, err
		}
	}
	content, err := os.ReadFile(path)
	if err != nil {
		return false, err
	}
	content, err = appendAddress(content, address)
	if err != nil {
		return false, err
	}
	if err := rewriteFile(path, content); err != nil {
		return false, err
	}
	return true, nil
}

// appendAddress adds an address to the YAML text of a context, and preserves its comments.
func appendAddress(content []byte, address string) ([]byte, error) {
	var document yaml.Node
	if err := yaml.Unmarshal(content, &document); err != nil {
		return nil, err
	}
	for _, mapping := range document.Content {
		for i := 0; i+1 < len(mapping.Content); i += 2 {
			key, list := mapping.Content[i], mapping.Content[i+1]
			if key.Value == "addresses" && list.Kind == yaml.SequenceNode {
				list.Content = append(list.Content, &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: address})
				return yaml.Marshal(&document)
			}
		}
	}
	return nil, errors.New(`its "addresses" setting is not a plain list`)
}

// statWritable is like os.Stat, but fails for a read-only file. Replacing a file by a rename would ignore its mode.
func statWritable(path string) (fs.FileInfo, error) {
	info, err := os.Stat(path)
	if err == nil && info.Mode().Perm()&0o200 == 0 {
		return nil, errors.New("the file is read-only")
	}
	return info, err
}

// rewriteFile replaces a file's content, and preserves its mode and owner. Otherwise the owner could not read the file
// after root has run join.
func rewriteFile(path string, content []byte) error {
	info, err := statWritable(path)
	if err != nil {
		return err
	}
	if err := cli.ReplaceFile(path, content); err != nil {
		return err
	}
	if err := os.Chmod(path, info.Mode().Perm()); err != nil {
		return err
	}
	if os.Geteuid() != 0 {
		return nil
	}
	owner := info.Sys().(*syscall.Stat_t)
	return os.Lchown(path, int(owner.Uid), int(owner.Gid))
}
