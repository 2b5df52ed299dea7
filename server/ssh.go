package server

import (
	"context"
	"log/slog"
	"path/filepath"

	"golang.org/x/crypto/ssh"

	"acquired/server/api/identityapi"
	"acquired/server/auth/sshlogin"
)

func (c *Config) sshHostKey() (ssh.Signer, error) {
	if c.SSHHostKey != nil {
		return ssh.NewSignerFromKey(c.SSHHostKey)
	}
	return sshlogin.LoadOrCreateHostKey(filepath.Join(c.DataDir, "ssh_host_key"))
}

// startSSH serves logins with the ssh program.
func (n *Node) startSSH(ctx context.Context, logins *identityapi.API) error {
	if n.ports.ssh == nil {
		return nil
	}
	hostKey, err := n.config.sshHostKey()
	if err != nil {
		return err
	}
	issue := func(ctx context.Context, principal string, key ssh.PublicKey) (string, error) {
		if err := n.store.RequireServedFormat(ctx); err != nil {
			return "", err
		}
		return logins.LoginSSH(ctx, principal, key)
	}
	n.ssh, err = sshlogin.Start(sshlogin.Config{
		Listener: n.ports.ssh, HostKey: hostKey, Log: n.log,
		Known: logins.KnowsSSHKey, Issue: issue, Exists: n.authn.Exists,
	})
	if err != nil {
		return err
	}
	n.log.LogAttrs(ctx, slog.LevelInfo, "ssh login", slog.String("address", n.ssh.Addr().String()))
	return nil
}
