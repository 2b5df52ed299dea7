package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"net/netip"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	"acquired/server/transport/pki"
)

// lookupTimeout limits how long a slow DNS server delays a start for the sake of a warning.
const lookupTimeout = 2 * time.Second

// checkAgentConfig is "agent --check". If candidate is not empty, that file is checked in place of config. If
// both are empty, the environment is checked.
func checkAgentConfig(cmd *cobra.Command, config, candidate string, strict bool) error {
	if config == "" && candidate != "" {
		return cli.Usage("--check COPY requires --config, the file that COPY would replace")
	}
	file := cmp.Or(candidate, config)
	c, err := loadAgentConfig(file)
	if err != nil {
		return err
	}
	// Relative paths in a candidate are resolved as if it had already replaced config.
	c.folder, err = filepath.Abs(filepath.Dir(config))
	if err != nil {
		return err
	}
	if err := refuseUnknownVariables(); strict && err != nil {
		return err
	}
	err = c.check(cmd.Context(), cmd.ErrOrStderr())
	if missing, ok := errors.AsType[*fs.PathError](err); ok && strings.HasPrefix(missing.Path, systemdCredentials+"/") {
		return cli.WithHint(err, "a systemd credential exists only while a unit that loads it is running")
	}
	if errors.Is(err, fs.ErrNotExist) && candidate == "" && !c.hasNoFile {
		return cli.WithHint(err, "paths are relative to the file's directory; to check a copy that is elsewhere: acquired agent --config NODE/agent.yaml --check %s", file)
	}
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s is valid\n", cmp.Or(file, environmentSource))
	return err
}

// check returns the error that starting the node would return, without starting it.
func (c AgentConfig) check(ctx context.Context, logTo io.Writer) error {
	log, err := c.Log.logger(logTo)
	if err != nil {
		return err
	}
	config, err := c.serverConfig(log)
	if err != nil {
		return err
	}
	c.warnOfLoopback(ctx, log, net.DefaultResolver.LookupNetIP)
	c.warnOfUnknownVariables(ctx, log)
	c.warnOfReplacedKeepLog(ctx, log)
	if err := config.Check(ctx); err != nil {
		return c.explainStartError("check", err)
	}
	return nil
}

// A lookupFunc is net.Resolver.LookupNetIP.
type lookupFunc func(ctx context.Context, network, host string) ([]netip.Addr, error)

// warnOfLoopback logs a warning for each of the node's host names that resolves to a loopback address, which other
// machines cannot reach. Debian's /etc/hosts maps the machine's own name to such an address.
func (c AgentConfig) warnOfLoopback(ctx context.Context, log *slog.Logger, lookup lookupFunc) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	seen := make(map[string]bool)
	for _, address := range []string{c.Listen, c.Advertise, c.Gossip.Listen} {
		host, _, _ := net.SplitHostPort(address)
		if host == "" || seen[host] || namesLoopback(host) {
			continue
		}
		seen[host] = true
		ips, _ := lookup(ctx, "ip", host) // if a required name does not resolve, the start reports it
		for _, ip := range ips {
			if ip.IsLoopback() {
				log.LogAttrs(ctx, slog.LevelWarn,
					"the host name resolves to loopback, which other machines cannot reach: correct /etc/hosts, or use an IP address in agent.yaml",
					slog.String("host", host), slog.String("address", ip.Unmap().String()))
				break
			}
		}
	}
}

// namesLoopback reports whether a host means loopback on every machine.
func namesLoopback(host string) bool {
	host = strings.ToLower(strings.TrimSuffix(host, "."))
	return pki.IsLoopback(host) || strings.HasSuffix(host, ".localhost")
}
