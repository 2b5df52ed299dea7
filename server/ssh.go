package server

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"

	"acquired/server/internal/identityapi"
	"acquired/server/sshlogin"
)

// startSSH serves logins with the ssh program.
func (n *Node) startSSH(ctx context.Context, logins *identityapi.API) error {
	if n.config.SSHListen == "" {
		return nil
	}
	hostKey, err := sshlogin.LoadOrCreateHostKey(filepath.Join(n.config.DataDir, "ssh_host_key"))
	if err != nil {
		return err
	}
	listener, err := n.config.ListenFunc(ctx, n.config.SSHListen)
	if err != nil {
		return err
	}
	n.ssh, err = sshlogin.Start(sshlogin.Config{
		Listener: listener, HostKey: hostKey, Log: n.log,
		Known: logins.KnowsSSHKey, Issue: logins.LoginSSH, Exists: n.authn.Exists,
	})
	if err != nil {
		return errors.Join(err, listener.Close())
	}
	n.log.LogAttrs(ctx, slog.LevelInfo, "ssh login", slog.String("address", n.ssh.Addr().String()))
	return nil
}
