package cluster

import (
	"cmp"
	"crypto/ed25519"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"golang.org/x/crypto/ssh"

	"acquired/cmd/acquired/cli"
)

const diskKeySetting = "disk_key"

// keyFiles returns the paths of the node's key files, by setting. Doctor warns about those on the data disk.
func (c AgentConfig) keyFiles() map[string]string {
	files := map[string]string{
		diskKeySetting:    c.diskKeyFile(),
		sealingKeySetting: c.Path(c.SealingKey),
		gossipKeySetting:  c.Path(c.Gossip.Key),
		"tls.key":         c.Path(c.TLS.Key),
		"ssh_host_key":    c.Path(cmp.Or(c.SSHHostKey, filepath.Join(c.Data, "ssh_host_key"))),
	}
	if c.HTTPS.Key != "" {
		files["https.key"] = c.Path(c.HTTPS.Key)
	}
	// An operator who moves a key may leave a copy at its default path, so also list the default paths that no setting
	// uses.
	inUse := slices.Collect(maps.Values(files))
	for _, original := range []string{"node.key", "sealing.key", "gossip.key", filepath.Join(c.Data, "ssh_host_key")} {
		if path := c.Path(original); !slices.Contains(inUse, path) {
			files["the unused file "+original] = path
		}
	}
	return files
}

// sshHostKey reads the configured SSH host key, or returns nil if none is configured. It never creates the file,
// because a mistyped path would then change the host key that users have accepted.
func (c AgentConfig) sshHostKey() (ed25519.PrivateKey, error) {
	if c.SSHHostKey == "" {
		return nil, nil
	}
	encoded, err := c.readKey(c.SSHHostKey)
	if err != nil {
		return nil, fmt.Errorf("ssh_host_key: %w", err)
	}
	parsed, _ := ssh.ParseRawPrivateKey(encoded) // a parse error falls through to the error below
	switch key := parsed.(type) {
	case *ed25519.PrivateKey: // OpenSSH's format
		return *key, nil
	case ed25519.PrivateKey: // PKCS #8
		return key, nil
	}
	return nil, cli.Usage("ssh_host_key: %s is not an Ed25519 private key without a passphrase", c.Path(c.SSHHostKey))
}
